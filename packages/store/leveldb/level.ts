// The part of the abstract-level API that the store depends on, and its errors.
import type { RowWrite } from "../database.ts";

/**
 * A database with the [abstract-level](https://github.com/Level/abstract-level) interface, such as
 * a `ClassicLevel`, a `MemoryLevel` or a sublevel. Batches must be atomic, and an iterator must
 * read from a snapshot taken when it is created.
 */
export interface Level {
  open(): Promise<void>;
  close(): Promise<void>;
  getSync(key: Buffer, options: object): unknown;
  getMany(keys: string[], options: object): Promise<unknown[]>;
  batch(): {
    put(key: string, value: unknown, options?: object): unknown;
    del(key: string, options?: object): unknown;
    write(options: { sync: boolean }): Promise<void>;
  };
  iterator(options: object): {
    nextv(size: number): Promise<unknown[]>;
    /** Needed only if the iterator can skip unreadable rows without failing at once. */
    seek?(target: string): void;
    close(): Promise<void>;
  };
}

export const ROW_ENCODING = { keyEncoding: "utf8", valueEncoding: "buffer" } as const;

/** An unused name that sorts before every row. */
export const BEFORE_ALL_ROWS = "-";

/** An unused name that sorts after every row. */
export const AFTER_ALL_ROWS = "~";

/** Writes rows atomically. `rowOptions` are needed unless `ROW_ENCODING` is the default. */
export function writeBatch(
  level: Level,
  rowWrites: RowWrite[],
  { sync, rowOptions }: { sync: boolean; rowOptions: object | undefined },
): Promise<void> {
  const batch = level.batch();
  for (const rowWrite of rowWrites) {
    if (rowWrite.type === "put") {
      batch.put(rowWrite.name, rowWrite.content, rowOptions);
    } else {
      batch.del(rowWrite.name, rowOptions);
    }
  }
  return batch.write({ sync });
}

/** Returns LevelDB's own error, which abstract-level sometimes wraps in another. */
export function rootCause(error: unknown): NodeJS.ErrnoException {
  return ((error as Error).cause ?? error) as NodeJS.ErrnoException;
}

/**
 * Whether LevelDB found invalid data, a missing file, or an offset beyond the end of a table. It
 * reports the last two as ordinary I/O errors, so only the message identifies them.
 */
export function isCorruptionError(error: unknown): boolean {
  return /^Corruption|No such file|\.ldb: Invalid argument/.test(rootCause(error).message);
}
