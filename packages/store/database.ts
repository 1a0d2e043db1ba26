// The interface to the storage engine: sorted rows, atomic writes, and reports of lost data.
// `leveldb/` implements it, so that the code in `storage/` does not depend on LevelDB's files.
import { compareKeys, type DndError } from "@dnd/api";
import type { Pacer, TaskList, WorkContext } from "@dnd/async";
import { prependChecksum, verifyChecksum } from "./checksum.ts";
import type { Health } from "./model/health.ts";
import type { Level } from "./model/level.ts";
import type { DataLoss, StorePosition } from "./model/position.ts";

/** A key-value pair of the engine. See `storage/row_layout.ts`. */
export type Row = [name: string, content: Buffer];

/** One operation of an atomic batch. */
export type RowWrite =
  { type: "put"; name: string; content: Buffer } | { type: "del"; name: string };

/** The rows whose names are at least `gte` and less than `lt`, up to `limit` of them. */
export interface RowRange {
  gte: string;
  lt: string;
  limit?: number;
  /** Whether a scan starts with the greatest name. Default: false. */
  reverse?: boolean | undefined;
}

export interface ScanRange extends RowRange {
  /** With false, only the names are read. */
  values?: boolean;
  /**
   * A hint for the size of the pages. A `short` range has at most about 2,000 small rows, all of
   * which are wanted. A `long` scan is background work. A number is about how many rows the caller
   * needs. Default: the caller may stop at any row.
   */
  extent?: "short" | "long" | number;
}

/** Estimates of what a write adds, and of the rows that it overwrites or deletes. */
export type WriteSizes = Record<"addedBytes" | "obsoleteBytes", number>;

export interface SnapshotScanOptions {
  /**
   * Whether the caller uses no row before the scan has ended without an error. The pages then need
   * no check of their own, and the event loop is never blocked.
   */
  isReadToEnd: boolean;
}

export interface Database {
  readonly recovery: Recovery;
  /** Copies and replaces the files. Undefined if the caller supplied a database without this. */
  readonly snapshots: DatabaseSnapshots | undefined;
  /** Whether the check at open ran out of time, and left some files for `verifyFiles` to check. */
  readonly hasUncheckedFiles: boolean;
  /** The directory, where the caller may keep small files. Only a persistent store has one. */
  readonly path: string | undefined;
  readonly witness: {
    /**
     * Identifies the current contents. A claim about them that is stored elsewhere holds only while
     * the id is the same and the commit number is not lower.
     */
    readonly position: StorePosition;
    /**
     * Records that a numbered version of the caller's own state is durable, so that the caller can
     * recognize an older one by `position.snapshot`. Never rejects.
     */
    recordSequence(sequence: number): Promise<void>;
  };
  /** Called with every I/O error, before it is thrown. */
  onError: ((error: DndError) => void) | undefined;
  /**
   * The digest cache that the previous `close()` saved, provided that it still matches the data.
   */
  readonly digestCache: Uint8Array | undefined;
  /** Reads one row, blocking the event loop while it does. */
  getSync(rowName: string): Buffer | undefined;
  /** Reads rows without blocking the event loop. Each may be from a different moment. */
  getEach(rowNames: string[]): Promise<(Buffer | undefined)[]>;
  /** Reads rows from one snapshot. As with `getSync`, frequent use makes the engine compact. */
  getTogether(rowNames: string[]): Promise<(Buffer | undefined)[]>;
  /** Yields the rows of a range in pages. A write during the scan may or may not be seen. */
  scan(range: ScanRange): AsyncGenerator<Row[]>;
  /** Yields the rows of a range in pages, from a snapshot taken by the first `next()` call. */
  scanSnapshot(range: RowRange, options: SnapshotScanOptions): AsyncGenerator<Row[]>;
  /** Writes an atomic batch. After a failure, `recoverIfNeeded()` must precede the next write. */
  write(rowWrites: RowWrite[], sizes: WriteSizes): Promise<void>;
  /**
   * Checks that no other program has deleted or truncated the write-ahead log. If the result is
   * false, the next `recoverIfNeeded()` stores the affected writes again. Never rejects.
   */
  areRecentWritesIntact(): Promise<boolean>;
  /** When a compaction was last seen to advance while a write waited, by `performance.now()`. */
  readonly compactedAt: number;
  /** Updates {@linkcode compactedAt}. Call it every second. Never rejects. */
  watchCompaction(): Promise<void>;
  /**
   * Reopens, repairs or resets the database if that is pending, and saves the engine's own
   * counters. No write may be in flight.
   *
   * @returns whether the database was reopened
   * @throws {DndError} `storage-full` if there is no space to reopen it; `storage-failed`
   */
  recoverIfNeeded(): Promise<boolean>;
  /**
   * Returns how many bytes remain for new values. At 0, only deletes are accepted. The result is
   * `Infinity` for a temporary or caller-supplied database.
   *
   * @param options.allowsRecent reuse a recent measurement if it showed plenty of space
   */
  availableBytes(options?: { allowsRecent?: boolean }): Promise<number>;
  /**
   * Whether only deletes are accepted, for periodic checks. If there was plenty of space and
   * another program fills the disk, the result may be out of date for up to 5 s.
   */
  isFull(): Promise<boolean>;
  /** Returns the size of the database's files in bytes, or 0 if the caller supplied it. */
  diskUsage(): Promise<number>;
  /** Returns the part of {@linkcode diskUsage} that is set aside for a full disk, in bytes. */
  reserveBytes(): Promise<number>;
  /** Frees the space of obsolete rows, if that is worthwhile now. It may take minutes. */
  reclaimSpace(context: WorkContext): Promise<void>;
  /**
   * Reopens the database if its manifest or its diagnostic file has grown large, which replaces
   * both. No row changes, and no read fails. It must not overlap `reclaimSpace`.
   */
  rotateManifestIfDue(whilePaused: WhilePaused): Promise<void>;
  /** Verifies the checksums of the files in short steps, and records any corruption. */
  verifyFiles(tasks: TaskList): AsyncGenerator<void>;
  /** Moves the rows of the write-ahead log to a table, so that the next open need not replay it. */
  flushLog(): Promise<void>;
  /** Takes the id of the database that this one will replace, and its next commit number. */
  adoptIdentity(position: StorePosition): Promise<void>;
  /**
   * Replaces the files with those of a closed database that has called `adoptIdentity`, and
   * reopens. Asynchronous reads wait for that, and no write may be in flight. After a failure,
   * `recoverIfNeeded()` opens either the old files or the new ones.
   */
  swap(files: StagedFiles): Promise<void>;
  /** Closes the database and releases its directory. Saves `digestCache` only if it is healthy. */
  close(digestCache?: Uint8Array): Promise<void>;
}

/** Calls `run` between two commits, and holds back later ones until it has ended. */
export type WhilePaused = <T>(run: () => Promise<T>) => Promise<T>;

/** Like {@linkcode WhilePaused}, and passes the current digest cache. */
export type CommitPause = <T>(run: (digestCache: Uint8Array) => Promise<T>) => Promise<T>;

/** Copies of the database's files. Damage that they reveal is recorded for the recovery. */
export interface DatabaseSnapshots {
  /** About how large a snapshot would be now. */
  readonly estimatedBytes: number;
  /**
   * Creates a directory with a store that has the rows at the time of the pause. It verifies the
   * files and calls `verifyRows`. If either fails, it removes the directory.
   */
  write(
    directory: string,
    pause: CommitPause,
    options: { pacer: Pacer; verifyRows: () => Promise<void> },
  ): Promise<void>;
  /** Takes a snapshot in a directory that the next open deletes. `take` verifies each file. */
  writeTemporary(pause: CommitPause): Promise<SnapshotFiles>;
  /** Whether the disk can afford to keep the files of a snapshot for a while longer. */
  hasRoom(): Promise<boolean>;
  /** Creates a directory to receive another database's snapshot. The next open deletes it. */
  stage(): Promise<StagedFiles>;
}

/** The files of a snapshot that is being received. */
export interface StagedFiles {
  /** Where to open them as a database, once they are complete. */
  readonly location: string | Level;
  /** Verifies a file's name and checksums, and stores it durably. */
  add(name: string, content: Buffer, pacer: Pacer): Promise<void>;
  /** Replaces the files of the receiving database, atomically. Both databases are closed. */
  swap(): Promise<void>;
  remove(): Promise<void>;
}

/** The files of a snapshot that is being sent. */
export interface SnapshotFiles {
  readonly names: readonly string[];
  readonly bytes: number;
  /** Reads, verifies and deletes a file. The call after next reuses the returned buffer. */
  take(name: string, pacer: Pacer): Promise<Buffer>;
  remove(): Promise<void>;
}

/** The health of a database. */
export interface Recovery {
  /** Called when a reopen has found corruption, in the same tick as the database's id changes. */
  onCorruption: () => void;
  readonly health: Health;
  /** The latest loss that an open has detected. It stays after the database has recovered. */
  readonly dataLoss: DataLoss | undefined;
  record(event: "row-vanished" | "rows-hidden" | "scrubbed" | "reset-requested"): void;
}

/** Returns the smallest string that sorts after `name`, for resuming a scan. */
export function successorOf(name: string): string {
  return `${name}\0`;
}

/** Selects keys, and their order. Keys are compared by their UTF-8 bytes. */
export interface KeyRange {
  /** Yields only keys that start with this prefix. */
  prefix?: string | undefined;
  /** Yields only this key and greater ones, in either direction. */
  start?: string | undefined;
  /** Yields only keys that are less than this one, in either direction. */
  end?: string | undefined;
  /** Resumes after this key: with greater keys, or with lesser ones if `reverse` is set. */
  after?: string | undefined;
  /** Yields the greatest key first. Default: false. */
  reverse?: boolean | undefined;
}

export function sortsBefore(left: string, right: string): boolean {
  return compareKeys(left, right) < 0;
}

const COUNTER_BYTES = Float64Array.BYTES_PER_ELEMENT;

/** Returns the write that sets a row that holds numbers. */
export function counterRowWrite(name: string, ...counts: number[]): RowWrite {
  const payload = Buffer.alloc(counts.length * COUNTER_BYTES);
  counts.forEach((count, index) => payload.writeDoubleLE(count, index * COUNTER_BYTES));
  return { type: "put", name, content: prependChecksum(payload) };
}

/** Decodes one of the numbers of a row. Returns undefined if it is missing or corrupted. */
export function decodeCounter(content: Buffer | undefined, index = 0): number | undefined {
  const bytes = content && verifyChecksum(content)?.subarray(index * COUNTER_BYTES);
  return bytes !== undefined && bytes.length >= COUNTER_BYTES ? bytes.readDoubleLE() : undefined;
}
