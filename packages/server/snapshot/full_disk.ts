import { DndError, hasCode } from "@dnd/api";

/** Whether a full local disk has caused an error. LevelDB reports that only in its text. */
export function isFullDisk(error: unknown): boolean {
  for (let cause = error; cause instanceof Error; cause = cause.cause) {
    if (/no space left/i.test(cause.message)) {
      return true;
    }
  }
  return false;
}

/** Like {@linkcode isFullDisk}, for an error of a local store, which may also refuse a write. */
export function isFullStore(error: unknown): boolean {
  return hasCode(error, "storage-full") || isFullDisk(error);
}

export function fullDiskError(path: string, remedy = "use another disk"): DndError {
  return new DndError(
    "storage-full",
    `Cannot write ${path}: the disk is full. Free some space, or ${remedy}`,
  );
}
