// Reads single rows without making LevelDB write.
//
// LevelDB charges a table for each `get` that passes through it, and compacts the table after one
// such read per 16 kB. That *seek compaction* was meant for spinning disks, cannot be turned off,
// and makes a large database rewrite itself all the time. Iterators are charged only about
// once per MiB. They take more time, so a small database, with little to rewrite, keeps `getMany`.
//
// An iterator is slow in a *gap*, a long run of deleted rows, because it steps over all of them to
// find the next row. Reads in a known gap use `getMany` too. Using it for all reads after a slow
// one would be simpler, but on a busy machine or a cold disk that would be most of the time.
import { performance } from "@dnd/async";
import type { Row } from "../database.ts";
import { AFTER_ALL_ROWS, BEFORE_ALL_ROWS, type Level, ROW_ENCODING } from "./level.ts";
import { openIterator } from "./open_iterator.ts";
import { MIB } from "./sizes.ts";

const MIN_LARGE_BYTES = 128 * MIB;

/**
 * The largest row of which a closed iterator may keep a copy, until a full garbage collection. A
 * larger row takes another trip to the thread pool, which frees the copy.
 */
const MAX_RETAINED_BYTES = 4096;

/** The most concurrent seeks of one read. More would block the event loop, or delay a commit. */
const CONCURRENCY = 32;

const SLOW_SEEK_MS = 5;
const MAX_GAPS = 256;

/** The least time between two searches for a gap. On a busy machine, every seek would start one. */
const MEASUREMENT_INTERVAL_MS = 100;

/** How long a gap is remembered. New rows and compactions may close it at any time. */
const GAP_LIFETIME_MS = 60_000;

/** The names between two adjacent rows. It only chooses how to read, so it may be inexact. */
interface Gap {
  from: string;
  to: string;
  expiresAt: number;
}

export class PointReader {
  /** The size of the database's tables, which the owner keeps up to date. */
  tableBytes = 0;
  readonly #level: Level;
  /** The oldest comes first. */
  readonly #gaps: Gap[] = [];
  #nextMeasurementAt = 0;

  constructor(level: Level) {
    this.#level = level;
  }

  get isLarge(): boolean {
    return this.tableBytes >= MIN_LARGE_BYTES;
  }

  /** Reads rows, not necessarily from one snapshot. */
  read(names: string[]): Promise<(Buffer | undefined)[]> {
    return this.isLarge ? this.#seekAll(names) : this.readTogether(names);
  }

  readTogether(names: string[]): Promise<(Buffer | undefined)[]> {
    return this.#level.getMany(names, ROW_ENCODING) as Promise<(Buffer | undefined)[]>;
  }

  async #seekAll(names: string[]): Promise<(Buffer | undefined)[]> {
    const contents: (Buffer | undefined)[] = [];
    while (contents.length < names.length) {
      const next = names.slice(contents.length, contents.length + CONCURRENCY);
      contents.push(...(await Promise.all(next.map((name) => this.#seek(name)))));
    }
    return contents;
  }

  async #seek(name: string): Promise<Buffer | undefined> {
    const startedAt = performance.now();
    if (this.#isInGap(name, startedAt)) {
      return (await this.readTogether([name]))[0];
    }

    const iterator = openIterator(this.#level, {
      gte: name,
      lte: name,
      fillCache: true,
      highWaterMarkBytes: MAX_RETAINED_BYTES,
      ...ROW_ENCODING,
    });
    try {
      const [row] = (await iterator.nextv(2)) as Row[];
      if (row !== undefined) {
        // Read to the end, where the iterator reports errors. The row may be stale (see scan.ts).
        await iterator.nextv(1);
      }
      if (performance.now() - startedAt > SLOW_SEEK_MS && startedAt > this.#nextMeasurementAt) {
        void this.#measureGap(name);
      }
      return row?.[0] === name ? row[1] : undefined;
    } finally {
      // Do not wait for this, which on a busy event loop would take as long as the read itself.
      // Ignore an error, because the iterator has already reported any that concerns the row.
      iterator.close().catch(() => undefined);
    }
  }

  #isInGap(name: string, now: number): boolean {
    while (this.#gaps.length > MAX_GAPS || (this.#gaps[0]?.expiresAt ?? Infinity) < now) {
      this.#gaps.shift();
    }
    return this.#gaps.some(({ from, to }) => from <= name && name < to);
  }

  /** Records the gap at a name, if its seek takes longer than a trivial one. Never rejects. */
  async #measureGap(name: string): Promise<void> {
    this.#nextMeasurementAt = Infinity;
    try {
      const [to = AFTER_ALL_ROWS, trivialEndedAt] = await Promise.all([
        this.#firstName({ gt: name }),
        this.#firstName({ gt: AFTER_ALL_ROWS }).then(() => performance.now()),
      ]);
      if (performance.now() - trivialEndedAt > SLOW_SEEK_MS) {
        const from = (await this.#firstName({ lte: name, reverse: true })) ?? BEFORE_ALL_ROWS;
        this.#gaps.push({ from, to, expiresAt: performance.now() + GAP_LIFETIME_MS });
      }
    } catch {
      // Ignore the error. The database is closed or failing, which the reads themselves report.
    } finally {
      this.#nextMeasurementAt = performance.now() + MEASUREMENT_INTERVAL_MS;
    }
  }

  async #firstName(range: object): Promise<string | undefined> {
    const iterator = openIterator(this.#level, { ...range, ...ROW_ENCODING, values: false });
    try {
      return ((await iterator.nextv(1)) as Row[])[0]?.[0];
    } finally {
      await iterator.close();
    }
  }
}
