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

/** An iterator of abstract-level, with the method that classic-level implements. */
interface IteratorImplementation {
  readonly count: number;
  readonly limit: number;
  _nextv(size: number, options: object): Promise<unknown[]>;
}

/**
 * Whether an iterator that is opened now reports a skipped block at its `limit`, as it does at the
 * end of its range. Another engine may hide LevelDB's iterator behind its own, as a sublevel does.
 */
export function failsAtLimit(level: Level): boolean {
  return isOpenLevelDb(level);
}

function isOpenLevelDb(level: Level): level is Level & ClassicLevel {
  return level instanceof ClassicLevel && level.status === "open";
}

/** Opens an iterator over the current contents of a database, without keeping a snapshot open. */
export function openIterator(level: Level, options: object): ReturnType<Level["iterator"]> {
  // Use a plain iterator for another engine, or during a reopen, when no snapshot can be taken.
  if (!isOpenLevelDb(level)) {
    return level.iterator(options);
  }

  const snapshot = Object.assign(level.snapshot(), WITHOUT_REFERENCE_COUNTING);
  try {
    const iterator = level.iterator({ snapshot, ...options });
    checkAtLimit(iterator as unknown as IteratorImplementation);
    return iterator;
  } finally {
    // Nothing references the snapshot, so this releases it synchronously and cannot fail.
    void snapshot.close();
  }
}

/**
 * classic-level checks LevelDB's status only when it is asked for a row that it cannot return, and
 * abstract-level never asks for one beyond the limit.
 */
function checkAtLimit(iterator: IteratorImplementation): void {
  if (iterator.limit === Infinity) {
    return;
  }

  const nextv = iterator._nextv.bind(iterator);
  iterator._nextv = async (size, options) => {
    const remaining = iterator.limit - iterator.count;
    const rows = await nextv(size === remaining ? size + 1 : size, options);
    // The bytes of the last row may have ended the read before the limit did. Otherwise the
    // iterator has ended, and this takes no trip to the thread pool.
    if (rows.length === remaining) {
      await nextv(1, options);
    }
    return rows;
  };
}
