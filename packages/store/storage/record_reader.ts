// The read path. A *record* is what the store has for a key: an entry with a value, or a tombstone.
//
// Reads bypass the write queue and never return corrupted data. When the rows of a key look
// inconsistent, the reader requests a repair, which checks them again inside the write queue.
import { batched, DEFERRED, type ItemResult } from "@dnd/async";
import type { Entry } from "@dnd/protocol";
import type { Database } from "../leveldb/database.ts";
import type { RowRange } from "../leveldb/level.ts";
import type { CacheHit, RecordCache, RowKind } from "./record_cache.ts";
import { decodeEntry, decodeEntryOf, indexRow, keyOfRow, valueRow } from "./row_layout.ts";

const EMPTY_VALUE = Buffer.alloc(0);

// The size of a row is unknown until it is read. A burst therefore starts with a few rows per trip,
// and the number doubles for as long as a trip stays within its target size.
const INITIAL_ROWS_PER_TRIP = 64;
const TARGET_BYTES_PER_TRIP = 32 * 1024 * 1024;

/** Options of `LocalReplica.getRecord`. */
export interface RecordOptions {
  /** Return an empty value instead of reading it. Default: false. */
  omitValue?: boolean | undefined;
  /** Drops the read if it is still waiting for the disk. */
  signal?: AbortSignal | undefined;
}

interface RecordReaderOptions {
  cache: RecordCache;
  /** Checks and repairs a key. Never rejects. */
  repairKey: (key: string) => Promise<void>;
}

/** Reads and verifies records. Expired values are returned as they are stored. */
export class RecordReader {
  readonly #database: Database;
  readonly #cache: RecordCache;
  readonly #repairKey: (key: string) => Promise<void>;
  /** Concurrent reads share one trip to LevelDB's thread pool. */
  readonly #readRow = batched<string, Buffer | undefined>((rowNames) => this.#readRows(rowNames), {
    name: "the read queue",
    sizeOf: (rowName) => rowName.length,
  });
  #rowsPerTrip = INITIAL_ROWS_PER_TRIP;

  constructor(database: Database, { cache, repairKey }: RecordReaderOptions) {
    this.#cache = cache;
    this.#database = database;
    this.#repairKey = repairKey;
  }

  /** Reads an entry synchronously. Returns undefined if the key has no intact value. */
  readValueSync(key: string): Entry | undefined {
    const stored = decodeEntryOf(key, this.#database.getSync(valueRow(key)));
    if (stored !== undefined) {
      return stored;
    }

    const indexed = decodeEntryOf(key, this.#database.getSync(indexRow(key)));
    if (indexed?.value !== undefined) {
      void this.#repairKey(key);
    }
    return undefined;
  }

  /**
   * Reads an entry or a tombstone without blocking the event loop. With `omitValue`, only the index
   * is read and a value is returned empty.
   */
  async readRecord(key: string, { omitValue, signal }: RecordOptions): Promise<Entry | undefined> {
    if (!omitValue) {
      const stored = await this.#readCached(key, { kind: "value", signal });
      if (stored !== undefined) {
        return stored;
      }
    }

    const indexed = await this.#readCached(key, { kind: "index", signal });
    if (omitValue || indexed?.value === undefined) {
      return withoutValue(indexed);
    }

    // The index lists a value that was not found. Either it was written between the two reads, or
    // its row is corrupted.
    await this.#repairKey(key);
    return this.#readFromSnapshot(key);
  }

  /** Like {@linkcode readRecord}, but returns undefined unless the cache has the answer. */
  peekRecord(key: string, { omitValue }: RecordOptions): CacheHit | undefined {
    const stored = omitValue ? undefined : this.#cache.get("value", key);
    if (stored !== undefined) {
      return stored;
    }

    const indexed = this.#cache.get("index", key);
    const needsValue = !omitValue && indexed?.entry?.value !== undefined;
    return indexed === undefined || needsValue ? undefined : { entry: withoutValue(indexed.entry) };
  }

  /** Yields the records in a range of value rows or index rows, a page at a time. */
  async *scanRecords(range: RowRange): AsyncGenerator<Entry[]> {
    for await (const rows of this.#database.scan(range)) {
      const records: Entry[] = [];
      for (const [rowName, content] of rows) {
        const record = decodeEntry(content);
        if (record !== undefined && belongsInRow(record, rowName)) {
          records.push(record);
        } else {
          await this.#repairRow(rowName, record);
        }
      }
      yield records;
    }
  }

  /** Yields the keys in a range of rows, a page at a time, without reading the rows' contents. */
  async *scanKeys(range: RowRange): AsyncGenerator<string[]> {
    for await (const rowNames of this.#database.scanNames(range)) {
      yield rowNames.map(keyOfRow);
    }
  }

  async #readCached(
    key: string,
    { kind, signal }: { kind: RowKind; signal: AbortSignal | undefined },
  ): Promise<Entry | undefined> {
    const hit = this.#cache.get(kind, key);
    if (hit !== undefined) {
      return hit.entry;
    }

    return this.#cache.fill(kind, key, async () => {
      const rowName = kind === "index" ? indexRow(key) : valueRow(key);
      const content = await this.#readRow(rowName, { signal });
      const entry = decodeEntryOf(key, content);
      // Only the index can confirm that a key is absent, and a corrupted row confirms nothing.
      const isConclusive = entry !== undefined || (kind === "index" && content === undefined);
      return isConclusive ? { entry } : undefined;
    });
  }

  async #readRows(rowNames: string[]): Promise<ItemResult<Buffer | undefined>[]> {
    const rows = await this.#database.getMany(rowNames.slice(0, this.#rowsPerTrip));

    const bytes = rows.reduce((sum, row) => sum + (row?.length ?? 0), 0);
    const expectedToFit = Math.ceil((rows.length * TARGET_BYTES_PER_TRIP) / bytes);
    this.#rowsPerTrip = Math.min(expectedToFit, Math.max(INITIAL_ROWS_PER_TRIP, 2 * rows.length));

    return rowNames.map((_, position) => (position < rows.length ? rows[position] : DEFERRED));
  }

  /** Reads both rows atomically, so that a concurrent delete yields its tombstone, not nothing. */
  async #readFromSnapshot(key: string): Promise<Entry | undefined> {
    const contents = await this.#database.getMany([valueRow(key), indexRow(key)]);
    const [stored, indexed] = contents.map((content) => decodeEntryOf(key, content));

    if (stored !== undefined) {
      return stored;
    }
    return indexed?.value === undefined ? indexed : undefined;
  }

  async #repairRow(rowName: string, record: Entry | undefined): Promise<void> {
    const keyInName = keyOfRow(rowName);

    // An intact record under another key's name means that its own key has lost this row.
    if (record !== undefined && record.key !== keyInName) {
      await this.#repairKey(record.key);
    }
    await this.#repairKey(keyInName);
  }
}

function withoutValue(indexed: Entry | undefined): Entry | undefined {
  return indexed?.value === undefined ? indexed : { ...indexed, value: EMPTY_VALUE };
}

function belongsInRow({ key }: Entry, rowName: string): boolean {
  return rowName === valueRow(key) || rowName === indexRow(key);
}
