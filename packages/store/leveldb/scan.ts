// Scans whose rows can be trusted as soon as they are yielded.
//
// A LevelDB iterator that cannot read a block skips it, and yields the overwritten and deleted rows
// that lie beneath it in older tables. classic-level reports the error only when the iterator
// reaches its end. A caller that stops early, or acts on each page, would never learn of it. A page
// is therefore yielded only after its iterator has reported an end, in one of two ways:
//
// - `scanPages` gives its iterator a limit of rows: see `failsAtLimit`. If it cannot, or if bytes
//   have filled the page first, it reads the page again, with an iterator whose range ends there.
// - `scanSnapshot` keeps one iterator, and moves it to the end and back after each page. Seeks are
//   synchronous, so it may block the event loop as `getSync` does.
//
// A page ends with the row that reaches its limit of rows or bytes. Nothing is predicted from the
// sizes of earlier rows, so a row is read at most twice, or three times if it starts a page.
import {
  type Row,
  type RowRange,
  type ScanRange,
  type SnapshotScanOptions,
  sortsBefore,
  successorOf,
} from "../database.ts";
import { type Level, ROW_ENCODING } from "./level.ts";
import { failsAtLimit, openIterator } from "./open_iterator.ts";

const PAGE_ROWS = 1_000;

/** The limits of the first page, by the `extent` of the scan. */
const FIRST_PAGE = {
  // Start with a small page, because many scans stop after a few rows.
  unknown: { maxRows: 100, maxBytes: 256 * 1024 },
  // Try to fit the range on one page.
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
  { gte, lt, reverse = false, limit = Infinity, values = true, extent }: ScanRange,
  run: <T>(read: () => Promise<T>) => Promise<T> = (read) => read(),
): AsyncGenerator<Row[]> {
  const firstPage =
    typeof extent === "number"
      ? { ...FIRST_PAGE.short, maxRows: extent }
      : FIRST_PAGE[extent ?? "unknown"];
  let maxRows = firstPage.maxRows;
  let remaining = limit;
  let unread: ScanRange = { gte, lt, reverse, values };

  while (remaining > 0 && sortsBefore(unread.gte, unread.lt)) {
    const limits = { ...firstPage, maxRows: Math.min(maxRows, remaining) };
    const { rows, range } = await run(() => readCheckedPage(level, unread, limits));
    if (rows.length > 0) {
      yield rows.slice(0, remaining);
      maxRows = Math.min(4 * rows.length, PAGE_ROWS);
    }
    remaining -= rows.length;

    const rest = reverse ? { ...unread, lt: range.gte } : { ...unread, gte: range.lt };
    if (rest.gte === rest.lt) {
      return;
    }
    // Resume right after the last row. Callers take it for the scan's position, so they would miss
    // a row that is written between it and the rest. Ignore a name that is out of order.
    const [lastName] = rows.at(-1) ?? [];
    unread = lastName !== undefined && includes(range, lastName) ? after(lastName, unread) : rest;
  }
}

/**
 * Returns all rows of the first part of a range, from an iterator that has ended with that part.
 */
async function readCheckedPage(
  level: Level,
  range: ScanRange,
  limits: PageLimits,
): Promise<{ rows: Row[]; range: RowRange }> {
  const tripRows = limits.maxRows + 1;
  const limit = failsAtLimit(level) ? tripRows : Infinity;
  let page = await readRange(level, { ...range, limit }, { ...limits, tripRows });
  if (page.excess[0] !== undefined && page.rows.length + page.excess.length === limit) {
    return { rows: page.rows, range: before(boundaryAt(page.excess[0], range), range) };
  }

  // Read again, up to the first excess row. Double the limits, to leave room for concurrent writes.
  while (page.excess[0] !== undefined) {
    range = before(boundaryAt(page.excess[0], range), range);
    page = await readRange(level, range, {
      maxRows: 2 * limits.maxRows,
      maxBytes: 2 * limits.maxBytes,
      tripRows: page.rows.length,
    });
  }
  return { rows: page.rows, range };
}

/** Yields the rows of a range from one snapshot. */
export async function* scanSnapshot(
  level: Level,
  { gte, lt, reverse = false }: RowRange,
  { isReadToEnd }: SnapshotScanOptions,
): AsyncGenerator<Row[]> {
  if (isReadToEnd) {
    yield* scanAhead(level, { gte, lt, reverse });
    return;
  }

  const { maxBytes } = FIRST_PAGE.unknown;
  // Let a forward iterator include `lt`, because a seek beyond its range would read the end of the
  // database. A row with that name is left out of the pages.
  let unread: RowRange = { gte, lt: reverse ? lt : successorOf(lt), reverse };
  const withoutEnd = (rows: Row[]) => (rows.at(-1)?.[0] === lt ? rows.slice(0, -1) : rows);
  const iterator = openRows(level, unread, maxBytes);
  try {
    for (let { maxRows } = FIRST_PAGE.unknown; ; maxRows = PAGE_ROWS) {
      const { rows, excess } = await readPage(iterator, { maxRows, maxBytes });
      const lastRow = excess.at(-1);
      if (lastRow === undefined) {
        yield withoutEnd(rows);
        return;
      }

      if (iterator.seek !== undefined) {
        const lastName = boundaryAt(lastRow, unread);
        unread = after(lastName, unread);
        iterator.seek(reverse ? gte : lt);
        await skipToEnd(iterator);
        // A name has no predecessor, so a reverse scan returns to its last row, and skips it.
        iterator.seek(reverse ? lastName : unread.gte);
        if (reverse) {
          await iterator.nextv(1);
        }
      }
      yield withoutEnd([...rows, ...excess]);
    }
  } finally {
    await iterator.close();
  }
}

/** Reads past the row, if any, that has the name of the range's bound. */
async function skipToEnd(iterator: RowIterator): Promise<void> {
  if ((await iterator.nextv(1)).length > 0) {
    await iterator.nextv(1);
  }
}

/** Yields unchecked pages. The thread pool reads the next one while the caller is busy. */
async function* scanAhead(level: Level, range: RowRange): AsyncGenerator<Row[]> {
  const iterator = openRows(level, range, READ_AHEAD_BYTES);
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

/** Returns the part of a range that its scan reads before a name. */
function before<T extends RowRange>(name: string, range: T): T {
  return range.reverse === true ? { ...range, gte: successorOf(name) } : { ...range, lt: name };
}

/** Returns the part of a range that its scan reads after a name. */
function after<T extends RowRange>(name: string, range: T): T {
  return range.reverse === true ? { ...range, lt: name } : { ...range, gte: successorOf(name) };
}

function includes({ gte, lt }: RowRange, name: string): boolean {
  return !sortsBefore(name, gte) && sortsBefore(name, lt);
}

function boundaryAt([name]: Row, range: RowRange): string {
  const { gte, lt } = before(name, range);
  if (!includes(range, name) || gte === lt) {
    // Fail, because with this name as its boundary, a scan would read the same rows forever.
    throw new Error("Corruption: the name of a row is out of order");
  }
  return name;
}
