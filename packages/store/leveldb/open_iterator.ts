// Works around a bug in LevelDB 1.20, which classic-level bundles, that can undo a write.
//
// While a snapshot is open, compaction keeps several versions of a key, and may put them into
// adjacent tables of one level. A later compaction can then move only the newer version down a
// level, after which reads find the older one first. LevelDB 1.22 fixed this (`AddBoundaryInputs`).
//
// classic-level holds a snapshot for as long as an iterator is open, which for an export or a
// handoff can be minutes. LevelDB does not need that: an iterator pins the files that it reads, and
// uses the snapshot only when it is created. So the snapshot is released at once.
import { ClassicLevel } from "classic-level";
import type { Level } from "./level.ts";

/** Turns off a snapshot's reference counting, so that its iterator works after it is closed. */
const WITHOUT_REFERENCE_COUNTING = { ref() {}, unref() {} };

/** Opens an iterator over the current contents of a database, without keeping a snapshot open. */
export function openIterator(level: Level, options: object): ReturnType<Level["iterator"]> {
  // Use a plain iterator for another engine, or during a reopen, when no snapshot can be taken.
  if (!(level instanceof ClassicLevel) || level.status !== "open") {
    return level.iterator(options);
  }

  const snapshot = Object.assign(level.snapshot(), WITHOUT_REFERENCE_COUNTING);
  try {
    return level.iterator({ snapshot, ...options });
  } finally {
    // Nothing references the snapshot, so this releases it synchronously and cannot fail.
    void snapshot.close();
  }
}
