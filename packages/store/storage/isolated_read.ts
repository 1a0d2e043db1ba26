// Confines a failed read to the keys that caused it. Unrelated requests share one database read, so
// a client that retried a key in an unreadable block would otherwise keep failing the others.
import { DndError, hasCode } from "@dnd/api";

/** A row of one key could not be read. A mutation that fails with this has written nothing. */
export class UnreadableKeyError extends DndError {
  constructor({ message, cause }: Error) {
    super("storage-failed", message, { cause });
  }
}

/** Reads rows together, and one by one if that fails. Returns the content or the error of each. */
export async function readIsolated(
  names: string[],
  read: (names: string[]) => Promise<(Buffer | undefined)[]>,
): Promise<(Buffer | undefined | UnreadableKeyError)[]> {
  try {
    return await read(names);
  } catch (error) {
    if (!hasCode(error, "storage-failed")) {
      throw error;
    }
    if (names.length === 1) {
      return [new UnreadableKeyError(error as Error)];
    }

    const results = await Promise.all(names.map((name) => readIsolated([name], read)));
    return results.flat();
  }
}
