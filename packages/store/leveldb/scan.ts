// Scans whose rows can be trusted as soon as they are yielded.
//
// A LevelDB iterator that cannot read a block skips it, and yields the overwritten and deleted rows
// that lie beneath it in older tables. classic-level reports the error only when the iterator
// reaches its end. A caller that stops early, or acts on each page, would never learn of it. A page
// is therefore yielded only after its iterator has reported an end, in one of two ways:
//
// - `scanPages` finds where a page ends, and then reads it with an iterator whose range ends there.
//   A `limit` would not do, because abstract-level applies it without asking LevelDB.
// - `scanSnapshot` keeps one iterator, and moves it to the end and back after each page. Seeks are
//   synchronous, so it may block the event loop as `getSync` does.
import {
  type Row,
  type RowRange,
  type ScanRange,
  type SnapshotOptions,
  sortsBefore,
  successorOf,
} from "../database.ts";
import { type Level, ROW_ENCODING } from "./level.ts";
import { openIterator } from "./open_iterator.ts";

/** Many scans stop after a few rows, so the first page is small. */
const FIRST_PAGE_ROWS = 100;
const PAGE_ROWS = 1_000;
const MAX_PAGE_BYTES = 512 * 1024;

/** On a busy node each trip waits for the event loop, so a long scan takes few and large ones. */
const MAX_LONG_PAGE_BYTES = 2 * 1024 * 1024;
const SAMPLE_ROWS = 32;

/**
 * An iterator keeps the memory of its last trip to the thread pool until a full garbage collection.
 * A page with a known number of rows can take one large trip, because an empty one follows it.
 */
const TRIP_ROWS = 250;
const TRIP_BYTES = 64 * 1024;

/**
 * Works around memory growth when scans over large values end early. classic-level keeps a native
 * copy of an iterator's last rows until the next full garbage collection, but V8 cannot see that
 * memory and has no reason to collect. A row that is registered here lives just as long and is
 * visible to V8, so large rows trigger the collection.
 */
const retainedRows = new FinalizationRegistry(() => {});

type RowIterator = ReturnType<Level["iterator"]>;

interface Page {
  rows: Row[];
  bytes: number;
  /** Whether the iterator has reported its end, and so has met no error. */
  hasEnded: boolean;
}

interface PageLimits {
  maxRows: number;
  maxBytes?: number;
  /** How many rows the page is expected to have. */
  knownRows?: number | undefined;
}

/** Yields the rows of a range. Each page has its own snapshot, and none stays open in between. */
export async function* scanPages(
  level: Level,
  { gte, lt, limit = Infinity, values = true, extent }: ScanRange,
): AsyncGenerator<Row[]> {
  const maxBytes = extent === "long" ? MAX_LONG_PAGE_BYTES : MAX_PAGE_BYTES;
  let remaining = limit;
  let pageEnd = lt;
  // A range that fits on the first page is read only once.
  let maxRows = Math.min(extent === undefined ? FIRST_PAGE_ROWS : Infinity, limit + 1);
  let knownRows: number | undefined;

  const findPageEnd = async ({ rows, bytes }: Page, wantedRows: number) => {
    // Aim at half of the byte limit, so that rows of varying sizes rarely exceed it.
    const expectedToFit = Math.ceil((rows.length * maxBytes) / (2 * bytes + 1));
    const count = Math.min(expectedToFit, wantedRows, PAGE_ROWS, remaining) + 1;
    const limits = { maxRows: count, knownRows: extent === "long" ? count : undefined };
    const names = await readRange(level, { gte, lt, values: false }, limits);
    pageEnd = names.hasEnded ? lt : lastNameOf(names.rows, { gte, lt });
    knownRows = names.hasEnded ? names.rows.length : names.rows.length - 1;
  };

  if (extent === "long") {
    const sample = await readRange(level, { gte, lt, values }, { maxRows: SAMPLE_ROWS });
    await findPageEnd(sample, PAGE_ROWS);
  }

  while (remaining > 0) {
    const range = { gte, lt: pageEnd, values };
    const page = await readRange(level, range, { maxRows, maxBytes, knownRows });
    const { rows, hasEnded } = page;
    maxRows = 2 * PAGE_ROWS;
    if (!hasEnded) {
      pageEnd = lastNameOf(rows, range);
      knownRows = rows.length - 1;
      continue;
    }

    if (rows.length > 0) {
      yield rows.slice(0, remaining);
    }
    remaining -= rows.length;
    if (pageEnd === lt || remaining <= 0) {
      return;
    }

    gte = pageEnd;
    await findPageEnd(page, 4 * rows.length);
  }
}

/** Yields the rows of a range from one snapshot. The end of the range must be an unused name. */
export async function* scanSnapshot(
  level: Level,
  { gte, lt }: RowRange,
  { isReadToEnd }: SnapshotOptions,
): AsyncGenerator<Row[]> {
  if (isReadToEnd) {
    yield* scanAhead(level, { gte, lt });
    return;
  }

  // The end is inclusive, because a seek beyond the range would read the end of the whole database.
  const iterator = openIterator(level, {
    gte,
    lt: successorOf(lt),
    highWaterMarkBytes: TRIP_BYTES,
    ...ROW_ENCODING,
  });
  try {
    for (let pageRows = FIRST_PAGE_ROWS; ; pageRows = PAGE_ROWS) {
      const { rows, hasEnded } = await readPage(iterator, { maxRows: pageRows });
      if (!hasEnded && iterator.seek !== undefined) {
        gte = successorOf(lastNameOf(rows, { gte, lt }));
        iterator.seek(lt);
        await iterator.nextv(1);
        iterator.seek(gte);
      }

      yield rows;
      if (hasEnded) {
        return;
      }
    }
  } finally {
    await iterator.close();
  }
}

/** Yields unchecked pages. The thread pool reads the next one while the caller is busy. */
async function* scanAhead(level: Level, { gte, lt }: RowRange): AsyncGenerator<Row[]> {
  const iterator = openIterator(level, {
    gte,
    lt,
    highWaterMarkBytes: MAX_PAGE_BYTES,
    ...ROW_ENCODING,
  });
  try {
    let rows = await iterator.nextv(PAGE_ROWS);
    while (rows.length > 0) {
      const next = iterator.nextv(PAGE_ROWS);
      // A failure is thrown below, unless the caller has given up the scan.
      next.catch(() => undefined);
      yield rows as Row[];
      rows = await next;
    }
  } finally {
    await iterator.close();
  }
}

async function readRange(level: Level, range: object, limits: PageLimits): Promise<Page> {
  const { knownRows, maxBytes = MAX_PAGE_BYTES } = limits;
  const highWaterMarkBytes = knownRows === undefined ? TRIP_BYTES : maxBytes;
  const iterator = openIterator(level, { ...range, ...ROW_ENCODING, highWaterMarkBytes });
  try {
    return await readPage(iterator, limits);
  } finally {
    await iterator.close();
  }
}

/** Reads at least two rows, so that a page which ends before the last of them is not empty. */
async function readPage(
  iterator: RowIterator,
  { maxRows, maxBytes = MAX_PAGE_BYTES, knownRows }: PageLimits,
): Promise<Page> {
  const rows: Row[] = [];
  let bytes = 0;

  while (rows.length < 2 || (rows.length < maxRows && bytes < maxBytes)) {
    const tripRows = Math.max(1, Math.min(maxRows - rows.length, knownRows ?? TRIP_ROWS));
    const trip = (await iterator.nextv(tripRows)) as Row[];
    if (trip.length === 0) {
      return { rows, bytes, hasEnded: true };
    }

    // A trip ends as soon as it exceeds its byte limit, so only its last row can be large.
    retainedRows.register(trip.at(-1) as Row, undefined);
    for (const row of trip) {
      rows.push(row);
      // A scan of names has no contents.
      bytes += row[0].length + (row[1]?.length ?? 0);
    }
  }

  if (knownRows !== undefined && bytes >= maxBytes) {
    // The rows were larger than expected, so no empty trip has followed the large one.
    retainedRows.register(rows, undefined);
  }
  return { rows, bytes, hasEnded: false };
}

function lastNameOf(rows: Row[], { gte, lt }: RowRange): string {
  const [lastName] = rows.at(-1) as Row;
  if (!sortsBefore(gte, lastName) || !sortsBefore(lastName, lt)) {
    // With this name as its boundary, a scan would read the same rows forever.
    throw new Error("Corruption: the name of a row is out of order");
  }
  return lastName;
}
