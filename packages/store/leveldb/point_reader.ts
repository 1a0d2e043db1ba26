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
import { type AreNeighbors, type Row, sortsBefore } from "../database.ts";
import { AFTER_ALL_ROWS, BEFORE_ALL_ROWS, type Level, ROW_ENCODING } from "./level.ts";
import { openIterator } from "./open_iterator.ts";
import { MIB } from "./sizes.ts";

const MIN_LARGE_BYTES = 128 * MIB;

/**
 * A closed iterator keeps a copy of the last row until a full garbage collection. A row beyond this
 * size takes another trip to the thread pool instead, which frees the copy.
 */
const MAX_RETAINED_BYTES = 4096;

/** A large batch must neither block the event loop, nor queue up ahead of a commit. */
const CONCURRENCY = 16;

/** Neighbors with more rows than this between them are read one by one after all. */
const MAX_ROWS_PER_SEEK = 32;

const SLOW_SEEK_MS = 5;
const MAX_GAPS = 256;

/** On a busy machine every seek is slow, and looking for gaps would make it busier. */
const MEASUREMENT_INTERVAL_MS = 100;

/** New rows and compactions close a gap. One that is still open is then found again. */
const GAP_LIFETIME_MS = 60_000;

/** The names between two adjacent rows. It only chooses how to read, so it may be inexact. */
interface Gap {
  from: string;
  to: string;
  expiresAt: number;
}

/** The names that share one seek. */
type Group = [string, ...string[]];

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
  read(names: string[], areNeighbors?: AreNeighbors): Promise<(Buffer | undefined)[]> {
    return this.isLarge ? this.#seekAll(names, areNeighbors) : this.readTogether(names);
  }

  readTogether(names: string[]): Promise<(Buffer | undefined)[]> {
    return this.#level.getMany(names, ROW_ENCODING) as Promise<(Buffer | undefined)[]>;
  }

  async #seekAll(names: string[], areNeighbors?: AreNeighbors): Promise<(Buffer | undefined)[]> {
    const groups = groupNeighbors(names, areNeighbors);
    const contents: (Buffer | undefined)[] = [];
    while (groups.length > 0) {
      const seeks = groups.splice(0, CONCURRENCY).map((group) => this.#seek(group));
      (await Promise.all(seeks)).forEach((found) => contents.push(...found));
    }
    return contents;
  }

  /** Reads one row, or several neighbors in ascending order. */
  async #seek(names: Group): Promise<(Buffer | undefined)[]> {
    const [first] = names;
    const startedAt = performance.now();
    if (this.#isInGap(first, startedAt)) {
      return this.readTogether(names);
    }

    const iterator = openIterator(this.#level, {
      gte: first,
      lte: names.at(-1),
      fillCache: true,
      highWaterMarkBytes: MAX_RETAINED_BYTES,
      ...ROW_ENCODING,
    });
    try {
      const rows = (await iterator.nextv(names.length === 1 ? 2 : MAX_ROWS_PER_SEEK)) as Row[];
      // Until the iterator has reported its end, these may be overwritten rows (see scan.ts).
      const hasEnded = rows.length === 0 || (await iterator.nextv(1)).length === 0;
      if (performance.now() - startedAt > SLOW_SEEK_MS && startedAt > this.#nextMeasurementAt) {
        void this.#measureGap(first);
      }
      if (hasEnded || names.length === 1) {
        return names.map((name) => rows.find((row) => row[0] === name)?.[1]);
      }
    } finally {
      await iterator.close();
    }
    return this.#seekAll(names);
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
      // The database is closed or failing, which the reads themselves report.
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

function groupNeighbors(names: string[], areNeighbors: AreNeighbors | undefined): Group[] {
  const groups: Group[] = [];
  for (const [position, name] of names.entries()) {
    const previous = names[position - 1];
    if (previous !== undefined && areNeighbors?.(previous, name) && sortsBefore(previous, name)) {
      groups.at(-1)?.push(name);
    } else {
      groups.push([name]);
    }
  }
  return groups;
}
