// Returns the space of deleted and overwritten rows to the file system. LevelDB compacts by itself
// only in response to a large volume of writes, and a delete is a very small write.
//
// A call of `compactRange` cannot be interrupted, delays `close()`, and temporarily needs as much
// space as the live data that it rewrites. The key space is therefore compacted in chunks.
// Their boundaries come from LevelDB's list of tables, because a scan cannot see deleted rows.
import { performance, sleepInBackground, type TaskList, type WorkContext } from "@dnd/async";
import type { ClassicLevel } from "classic-level";
import { AFTER_ALL_ROWS, BEFORE_ALL_ROWS } from "../level.ts";
import type { Sizes } from "../sizes.ts";

/**
 * The size of a chunk on a full disk, where its compaction must fit into the space that the reserve
 * file frees. It leaves a margin, because LevelDB may also rewrite overlapping tables.
 */
const MIN_TABLES_PER_CHUNK = 4;

/**
 * The size of a chunk if the free space allows it. Large chunks are more efficient, because each
 * also rewrites the write buffer and the overlapping tables. A shutdown waits for the running
 * chunk, however, so it must end within seconds.
 */
const MAX_TABLES_PER_CHUNK = 16;
const MAX_PART_OF_FREE_SPACE = 0.1;

/** The period over which the task's rate is measured. Under load, chunks are minutes apart. */
const RATE_WINDOW_MS = 10 * 60_000;

const PAUSE_POLL_INTERVAL_MS = 100;

/**
 * The longest that a compaction waits between chunks for other tasks, such as a transfer. A chunk
 * slows requests down for seconds, and the pacer would throttle the transfer because of that.
 */
const MAX_CHUNK_DELAY_MS = 5 * 60_000;

/** The tasks that a compaction does not wait for. They are not urgent, and can take very long. */
const HOUSEKEEPING_KINDS = ["cache-load", "compaction", "scrub", "sweep", "table-check"];

/** A line of the `leveldb.sstables` property: ` 17:2048['first' @ 5 : 1 .. 'last' @ 9 : 1]`. */
const TABLE_PATTERN = /^ \d+:(?<bytes>\d+)\['(?<firstName>.*?)' @ \d+ : \d+ \.\. '/gm;

/** Turns a row name into one that sorts just after it and is unused, because it is not UTF-8. */
const UNUSED_NAME_SUFFIX = Buffer.of(0x00, 0xff);

const BINARY_NAMES = { keyEncoding: "buffer" } as const;

export interface CompactionOptions {
  /**
   * Whether to rewrite every table. Otherwise LevelDB rewrites a table of the last level only if
   * newer rows overlap it. That is cheaper, but misses the obsolete rows that an earlier compaction
   * copied into the last level because an open snapshot still needed them.
   */
  rewriteAll: boolean;
  sizes: Sizes;
  tasks: TaskList;
  availableBytes: () => Promise<number>;
  /** Waits after each chunk, which takes too long to be a slice of the pacer. */
  pauseAfter: (durationMs: number) => Promise<void>;
  /** Called before each chunk. The compaction stops if it resolves to false. */
  mayContinue: () => Promise<boolean>;
  /** Resolves when the scans that are open at the time of the call have ended. */
  waitForOpenScans: () => Promise<unknown>;
}

interface Table {
  firstName: Buffer;
  bytes: number;
}

/** A range of row names, and the tables that begin in it. */
interface Chunk {
  start: Buffer;
  end: Buffer;
  tables: Table[];
}

/**
 * Compacts a whole database, one chunk at a time. After an error, the database must be reopened.
 *
 * @returns false if `mayContinue` stopped the compaction
 */
export async function compact(level: ClassicLevel, options: CompactionOptions): Promise<boolean> {
  const { rewriteAll, tasks, pauseAfter, mayContinue, waitForOpenScans } = options;

  // Wait for open scans. They keep the replaced tables on disk, so no space would be freed.
  await waitForOpenScans();
  if (!(await mayContinue())) {
    return false;
  }
  await flushWriteBuffer(level);

  const allTables = listTables(level);
  const task = tasks.start("compaction", allTables.length, { rateWindowMs: RATE_WINDOW_MS });
  try {
    for await (const { start, end, tables } of splitIntoChunks(allTables, options)) {
      const startedAt = performance.now();
      if (rewriteAll) {
        await markForRewrite(level, tables);
      }
      await level.compactRange(start, end, BINARY_NAMES);
      await assertWritable(level);
      task.advance(tables.length);

      await pauseAfter(performance.now() - startedAt);
      if (!(await mayContinue())) {
        return false;
      }
    }
  } finally {
    task.end();
  }

  // Wait for the scans that began during the compaction, and flush once more. They kept the
  // replaced tables on disk, and LevelDB deletes those only with its next flush or compaction.
  await waitForOpenScans();
  if (await mayContinue()) {
    await flushWriteBuffer(level);
  }
  return true;
}

/** Pauses between two chunks. It ends early if the requests stop, or once `isUrgent` says so. */
export async function pauseAfterChunk(
  { pacer, tasks }: WorkContext,
  durationMs: number,
  isUrgent: () => Promise<boolean>,
): Promise<void> {
  const startedAt = performance.now();
  const isYielding = () =>
    performance.now() - startedAt < MAX_CHUNK_DELAY_MS &&
    tasks.isAnyAdvancing({ except: HOUSEKEEPING_KINDS });
  const isOver = () => {
    const pauseMs = pacer.pauseAfterHousekeeping(durationMs);
    return pauseMs === 0 || (performance.now() - startedAt >= pauseMs && !isYielding());
  };
  while (!isOver() && !(await isUrgent())) {
    await sleepInBackground(PAUSE_POLL_INTERVAL_MS);
  }
}

/** Makes LevelDB write its log to a table, and delete the files that it no longer needs. */
export async function flushWriteBuffer(level: ClassicLevel): Promise<void> {
  await level.compactRange(AFTER_ALL_ROWS, AFTER_ALL_ROWS);
  await assertWritable(level);
}

/**
 * Throws if a compaction has failed. `compactRange` does not report that it ran out of space, but
 * LevelDB then rejects writes, so this attempts a write that changes nothing.
 */
export function assertWritable(level: ClassicLevel): Promise<void> {
  return level.del(BEFORE_ALL_ROWS);
}

/** Forces LevelDB to rewrite the tables, by deleting an unused row name in the range of each. */
function markForRewrite(level: ClassicLevel, tables: Table[]): Promise<void> {
  const names = tables.map(({ firstName }) => Buffer.concat([firstName, UNUSED_NAME_SUFFIX]));
  return level.batch(
    names.map((key) => ({ type: "del", key })),
    BINARY_NAMES,
  );
}

/** Returns the tables of all levels, ordered by their first row. */
function listTables(level: ClassicLevel): Table[] {
  const matches = level.getProperty("leveldb.sstables").matchAll(TABLE_PATTERN);
  const tables = Array.from(matches, ({ groups }) => ({
    firstName: unescapeName(groups?.firstName ?? ""),
    bytes: Number(groups?.bytes),
  }));
  return tables.sort((a, b) => Buffer.compare(a.firstName, b.firstName));
}

/** Decodes a row name in the list of tables. An ambiguous one only moves a chunk's boundary. */
function unescapeName(escaped: string): Buffer {
  const toCharacter = (_: string, hex: string) => String.fromCharCode(parseInt(hex, 16));
  return Buffer.from(escaped.replace(/\\x([0-9a-f]{2})/g, toCharacter), "latin1");
}

async function chunkLimit({ sizes, availableBytes }: CompactionOptions): Promise<number> {
  const affordable = (MAX_PART_OF_FREE_SPACE * (await availableBytes())) / sizes.tableBytes;
  const tableCount = Math.min(Math.max(affordable, MIN_TABLES_PER_CHUNK), MAX_TABLES_PER_CHUNK);
  return tableCount * sizes.tableBytes;
}

async function* splitIntoChunks(
  sortedTables: Table[],
  options: CompactionOptions,
): AsyncGenerator<Chunk> {
  let start: Buffer = Buffer.from(BEFORE_ALL_ROWS);
  let tables: Table[] = [];
  let remainingBytes = await chunkLimit(options);

  for (const table of sortedTables) {
    if (remainingBytes <= 0) {
      yield { start, end: table.firstName, tables };
      start = table.firstName;
      tables = [];
      remainingBytes = await chunkLimit(options);
    }
    tables.push(table);
    remainingBytes -= table.bytes;
  }
  yield { start, end: Buffer.from(AFTER_ALL_ROWS), tables };
}
