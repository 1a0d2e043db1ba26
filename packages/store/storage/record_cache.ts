// The most recently used index rows and small value rows, in decoded form. A hit avoids a trip to
// LevelDB's thread pool, and never waits for the disk.
//
// The cache must never return a row that is older than one that a reader has already seen on disk.
// A key is therefore removed before it is written and stored again afterwards, and a read that
// overlaps a write of its key does not fill the cache.
import type { Entry } from "@dnd/protocol";
import { LRUCache } from "lru-cache";
import { type KeyChange, toIndexEntry } from "./row_layout.ts";

const INDEX_CACHE_BYTES = 12 * 1024 * 1024;
const VALUE_CACHE_BYTES = 20 * 1024 * 1024;

/** For a larger row, copying it costs more than reading it again. */
const MAX_ROW_BYTES = 16 * 1024;

/** The approximate memory use of a cached row, apart from its strings. */
const ROW_OVERHEAD_BYTES = 300;

/** The two rows of a key; see row_layout.ts. */
export type RowKind = "index" | "value";

/** What the cache knows about a row. `entry` is undefined if the row does not exist. */
export interface CacheHit {
  entry: Entry | undefined;
}

/**
 * The value is kept as a Latin-1 string. Unlike a buffer, a string cannot be modified by a caller,
 * and does not keep alive the larger allocation that it was cut from.
 */
interface CachedRow extends Omit<Entry, "value"> {
  value: string | undefined;
}

const ABSENT = Symbol("absent");

/** Caches rows, and keeps them consistent with the writes of the group commit. */
export class RecordCache {
  readonly #rows = { index: createLru(INDEX_CACHE_BYTES), value: createLru(VALUE_CACHE_BYTES) };
  /** A token for each key that is being read. A write removes it, so the read is not cached. */
  readonly #readTokens = new Map<string, object>();
  readonly #keysBeingWritten = new Set<string>();

  get(kind: RowKind, key: string): CacheHit | undefined {
    const row = this.#rows[kind].get(key);
    if (row === undefined) {
      return undefined;
    }
    return { entry: row === ABSENT ? undefined : toEntry(row) };
  }

  /**
   * Reads a row from disk, and caches the result.
   *
   * @param read resolves to undefined if the result must not be cached
   */
  async fill(
    kind: RowKind,
    key: string,
    read: () => Promise<CacheHit | undefined>,
  ): Promise<Entry | undefined> {
    const token = this.#readTokens.get(key) ?? {};
    if (!this.#keysBeingWritten.has(key)) {
      this.#readTokens.set(key, token);
    }

    let result: CacheHit | undefined;
    try {
      result = await read();
    } finally {
      if (this.#readTokens.get(key) === token) {
        this.#readTokens.delete(key);
        if (result !== undefined) {
          this.#set(kind, key, result.entry);
        }
      }
    }
    return result?.entry;
  }

  /** Runs the write of a group commit, and updates the cache if it succeeds. */
  async write(changes: readonly KeyChange[], write: () => Promise<void>): Promise<void> {
    // Values that are only written would displace those that are being read.
    const recentlyRead = changes.filter(({ key }) => this.#rows.value.has(key));
    for (const { key } of changes) {
      this.invalidate(key);
      this.#keysBeingWritten.add(key);
    }

    try {
      await write();
    } finally {
      this.#keysBeingWritten.clear();
    }

    for (const { key, after } of changes) {
      this.#set("index", key, after && toIndexEntry(after));
    }
    for (const { key, after } of recentlyRead) {
      if (after?.value !== undefined) {
        this.#set("value", key, after);
      }
    }
  }

  invalidate(key: string): void {
    this.#rows.index.delete(key);
    this.#rows.value.delete(key);
    this.#readTokens.delete(key);
  }

  clear(): void {
    this.#rows.index.clear();
    this.#rows.value.clear();
    this.#readTokens.clear();
  }

  #set(kind: RowKind, key: string, entry: Entry | undefined): void {
    const valueBytes = entry?.value?.length ?? 0;
    if (valueBytes <= MAX_ROW_BYTES) {
      const size = ROW_OVERHEAD_BYTES + 2 * key.length + valueBytes;
      this.#rows[kind].set(key, entry === undefined ? ABSENT : toCachedRow(entry), { size });
    }
  }
}

function createLru(maxSize: number): LRUCache<string, CachedRow | typeof ABSENT> {
  return new LRUCache({ maxSize });
}

function toCachedRow(entry: Entry): CachedRow {
  const { key, version, value, contentType, expiresAt, shortTombstone, receivedAt } = entry;
  const text =
    value && Buffer.from(value.buffer, value.byteOffset, value.length).toString("latin1");
  return { key, version, value: text, contentType, expiresAt, shortTombstone, receivedAt };
}

function toEntry(row: CachedRow): Entry {
  return { ...row, value: row.value === undefined ? undefined : Buffer.from(row.value, "latin1") };
}
