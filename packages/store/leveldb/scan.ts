// Scans whose rows can be trusted as soon as they are yielded.
//
// A LevelDB iterator that cannot read a block skips it, and yields the overwritten and deleted rows
// that lie beneath it in older tables. classic-level reports the error only when the iterator
// reaches its end. A caller that stops early, or acts on each page, would never learn of it. A page
// is therefore yielded only after its iterator has reported an end, in one of two ways:
//
// - `scanPages` reads a page to find where it ends, and then again with an iterator whose range
//   ends there. A `limit` would not do, because abstract-level applies it without asking LevelDB.
// - `scanSnapshot` keeps one iterator, and moves it to the end and back after each page. Seeks are
//   synchronous, so it may block the event loop as `getSync` does.
//
// A page ends with the row that reaches its limit of rows or bytes. Nothing is predicted from the
// sizes of earlier rows, so any row is read twice, or three times if it starts a page.
import {
  type Row,
  type RowRange,
  type ScanRange,
  type SnapshotScanOptions,
  sortsBefore,
  successorOf,
} from "../database.ts";
import { type Level, ROW_ENCODING } from "./level.ts";
import { openIterator } from "./open_iterator.ts";

const PAGE_ROWS = 1_000;

/** The limits of the first page, by the `extent` of the scan. */
const FIRST_PAGE = {
  // Start with a small page, because many scans stop after a few rows.
  unknown: { maxRows: 100, maxBytes: 256 * 1024 },
  // Try to fit the range on one page, which is then read only once.
  short: { maxRows: 2 * PAGE_ROWS, maxBytes: 512 * 1024 },
  // Use large pages, because on a busy node each page waits for the event loop.
  long: { maxRows: PAGE_ROWS, maxBytes: 1024 * 1024 },
};

const READ_AHEAD_BYTES = 512 * 1024;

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
  /** The rows that were read beyond the limits. If there are none, the iterator has ended. */
  excess: Row[];
}

interface PageLimits {
  maxRows: number;
  maxBytes: number;
  /** How many rows to request in one trip to the thread pool. Default: `maxRows`. */
  tripRows?: number;
}

/**
 * Yields the rows of a range. Each page has its own snapshot, and none stays open in between.
 *
 * @param run calls the read of a page, and may delay or repeat it
 */
export async function* scanPages(
  level: Level,
  { gte, lt, limit = Infinity, values = true, extent }: ScanRange,
  run: <T>(read: () => Promise<T>) => Promise<T> = (read) => read(),
): AsyncGenerator<Row[]> {
  const firstPage = FIRST_PAGE[extent ?? "unknown"];
  let maxRows = firstPage.maxRows;
  let remaining = limit;

  while (remaining > 0 && gte !== lt) {
    const limits = { ...firstPage, maxRows: Math.min(maxRows, remaining) };
    const { rows, end } = await run(() => readCheckedPage(level, { gte, lt, values }, limits));
    if (rows.length > 0) {
      yield rows.slice(0, remaining);
      maxRows = Math.min(4 * rows.length, PAGE_ROWS);
    }
    remaining -= rows.length;

    // Resume right after the last row. Callers take it for the scan's position, so they would miss
    // a row that is written between it and `end`. If its name is out of order, resume at `end`.
    const next = successorOf(rows.at(-1)?.[0] ?? end);
    const hasGap = end !== lt && sortsBefore(gte, next) && sortsBefore(next, end);
    gte = hasGap ? next : end;
  }
}

/** Returns all rows of a range that precede `end`, from an iterator that has ended there. */
async function readCheckedPage(
  level: Level,
  range: ScanRange,
  limits: PageLimits,
): Promise<{ rows: Row[]; end: string }> {
  let page = await readRange(level, range, limits);

  // Read again, up to the first excess row. Double the limits, to leave room for concurrent writes.
  while (page.excess[0] !== undefined) {
    range = { ...range, lt: boundaryAt(page.excess[0], range) };
    page = await readRange(level, range, {
      maxRows: 2 * limits.maxRows,
      maxBytes: 2 * limits.maxBytes,
      tripRows: page.rows.length,
    });
  }
  return { rows: page.rows, end: range.lt };
}

/** Yields the rows of a range from one snapshot. The end of the range must be an unused name. */
export async function* scanSnapshot(
  level: Level,
  { gte, lt }: RowRange,
  { isReadToEnd }: SnapshotScanOptions,
): AsyncGenerator<Row[]> {
  if (isReadToEnd) {
    yield* scanAhead(level, { gte, lt });
    return;
  }

  const { maxBytes } = FIRST_PAGE.unknown;
  // Include `lt` in the range, because a seek beyond the range would read the end of the database.
  const iterator = openRows(level, { gte, lt: successorOf(lt) }, maxBytes);
  try {
    for (let { maxRows } = FIRST_PAGE.unknown; ; maxRows = PAGE_ROWS) {
      const { rows, excess } = await readPage(iterator, { maxRows, maxBytes });
      const lastRow = excess.at(-1);
      if (lastRow === undefined) {
        yield rows;
        return;
      }

      if (iterator.seek !== undefined) {
        gte = successorOf(boundaryAt(lastRow, { gte, lt }));
        iterator.seek(lt);
        await iterator.nextv(1);
        iterator.seek(gte);
      }
      yield [...rows, ...excess];
    }
  } finally {
    await iterator.close();
  }
}

/** Yields unchecked pages. The thread pool reads the next one while the caller is busy. */
async function* scanAhead(level: Level, { gte, lt }: RowRange): AsyncGenerator<Row[]> {
  const iterator = openRows(level, { gte, lt }, READ_AHEAD_BYTES);
  try {
    let rows = await iterator.nextv(PAGE_ROWS);
    while (rows.length > 0) {
      const next = iterator.nextv(PAGE_ROWS);
      // Avoid an unhandled rejection if the caller gives up the scan. Otherwise it is thrown below.
      next.catch(() => undefined);
      yield rows as Row[];
      rows = await next;
    }
  } finally {
    await iterator.close();
  }
}

function openRows(level: Level, range: object, highWaterMarkBytes: number): RowIterator {
  return openIterator(level, { ...range, ...ROW_ENCODING, highWaterMarkBytes });
}

async function readRange(level: Level, range: object, limits: PageLimits): Promise<Page> {
  const iterator = openRows(level, range, limits.maxBytes);
  try {
    return await readPage(iterator, limits);
  } finally {
    await iterator.close();
  }
}

/** Reads until a limit is reached, and then one more row, to learn whether the range has ended. */
async function readPage(
  iterator: RowIterator,
  { maxRows, maxBytes, tripRows = maxRows }: PageLimits,
): Promise<Page> {
  const rows: Row[] = [];
  let bytes = 0;
  const isFull = () => rows.length >= maxRows || bytes >= maxBytes;

  while (true) {
    const trip = (await iterator.nextv(isFull() ? 1 : tripRows)) as Row[];
    if (trip.length === 0) {
      return { rows, excess: [] };
    }

    for (const [position, row] of trip.entries()) {
      if (isFull()) {
        retainedRows.register(trip, undefined);
        return { rows, excess: trip.slice(position) };
      }
      rows.push(row);
      // The content is undefined if the scan reads only names.
      bytes += row[0].length + (row[1]?.length ?? 0);
    }

    if (trip.length < tripRows && !isFull()) {
      // Register the last trip too, because the iterator keeps its native copy. See `retainedRows`.
      retainedRows.register(trip, undefined);
    }
  }
}

function boundaryAt([name]: Row, { gte, lt }: RowRange): string {
  if (!sortsBefore(gte, name) || !sortsBefore(name, lt)) {
    // Fail, because with this name as its boundary, a scan would read the same rows forever.
    throw new Error("Corruption: the name of a row is out of order");
  }
  return name;
}
