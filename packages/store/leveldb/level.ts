// How the store calls the abstract-level API, and what its errors mean.
import type { RowWrite } from "../database.ts";
import type { Level } from "../model/level.ts";

export type { Level };

export const ROW_ENCODING = { keyEncoding: "utf8", valueEncoding: "buffer" } as const;
const BINARY_ENCODING = { keyEncoding: "buffer", valueEncoding: "buffer" } as const;

/** An unused name that sorts before every row. */
export const BEFORE_ALL_ROWS = "-";

/** An unused name that sorts after every row. */
export const AFTER_ALL_ROWS = "~";

/** Reads a row. It passes the name as bytes, as classic-level 3.0.0 truncates non-ASCII strings. */
export function getRowSync(level: Level, rowName: string): Buffer | undefined {
  return level.getSync(Buffer.from(rowName), BINARY_ENCODING) as Buffer | undefined;
}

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
