// The most recently used index rows and small value rows, in decoded form. A hit avoids a trip to
// LevelDB's thread pool, and never waits for the disk.
//
// The cache must never return a row that is older than one that a reader has already seen on disk.
// A key is therefore hidden while it is being written and updated afterwards, and a read that
// overlaps a write of its key does not fill the cache.
import { InFlightMap } from "@dnd/async";
import { type Entry, type EntryHeader, isInternalKey } from "@dnd/protocol";
import { LRUCache } from "lru-cache";
import { headerOf, type RecordForm, type Records } from "../model/header.ts";
import type { KeyChange } from "./row_layout.ts";

const INDEX_CACHE_BYTES = 12 * 1024 * 1024;
const VALUE_CACHE_BYTES = 20 * 1024 * 1024;

/** Larger values are not cached, because copying them costs more than reading them again. */
const MAX_ROW_BYTES = 16 * 1024;

/**
 * A commit that changes more keys than this adds none of them to the cache. The cache saves a later
 * commit its trip to the thread pool only if it has all of that commit's keys. That is unlikely
 * when commits are large, so adding their keys would cost more than it saves.
 */
const MAX_ADDED_KEYS_PER_WRITE = 4;

/** The approximate memory use of a cached row, apart from its strings. */
const ROW_OVERHEAD_BYTES = 300;

/** What the cache knows about a row. `record` is undefined if the row does not exist. */
export interface CacheHit<T> {
  record: T | undefined;
}

/**
 * The value is kept as a Latin-1 string. Unlike a buffer, a string cannot be modified by a caller,
 * and does not keep alive the larger allocation that it was cut from.
 */
interface CachedEntry extends Omit<Entry, "value"> {
  value: string | undefined;
}

/** Caches rows, and keeps them consistent with the writes of the group commit. */
export class RecordCache {
  readonly #headers = new LRUCache<string, CacheHit<EntryHeader>>({ maxSize: INDEX_CACHE_BYTES });
  readonly #entries = new LRUCache<string, CachedEntry>({ maxSize: VALUE_CACHE_BYTES });
  /** A token for each row being read. A write removes it, so that a stale result is not cached. */
  readonly #readTokens = {
    header: new InFlightMap<string, object>(),
    entry: new InFlightMap<string, object>(),
  };
  #keysBeingWritten = new Set<string>();
  readonly #setters: { [F in RecordForm]: (key: string, record: Records[F] | undefined) => void } =
    {
      header: (key, record) => {
        this.#headers.set(key, { record }, { size: ROW_OVERHEAD_BYTES + 2 * key.length });
      },
      entry: (key, entry) => {
        if (entry?.value !== undefined && entry.value.length <= MAX_ROW_BYTES) {
          const size = ROW_OVERHEAD_BYTES + 2 * key.length + entry.value.length;
          this.#entries.set(key, toCachedEntry(entry), { size });
        }
      },
    };

  /** Looks up the value row of a key for its `entry`, or its index row for its `header`. */
  get<F extends RecordForm>(key: string, form: F): CacheHit<Records[F]> | undefined;
  get(key: string, form: RecordForm): CacheHit<Entry | EntryHeader> | undefined {
    if (this.#keysBeingWritten.has(key)) {
      return undefined;
    }
    if (form === "header") {
      return this.#headers.get(key);
    }
    const cached = this.#entries.get(key);
    return cached && { record: toEntry(cached) };
  }

  /** Returns a key's cached version: "" if the key is cached as absent, undefined on a miss. */
  versionOf(key: string): string | undefined {
    const entry = this.#entries.peek(key);
    if (entry !== undefined) {
      return entry.version;
    }
    const hit = this.#headers.peek(key);
    return hit && (hit.record?.version ?? "");
  }

  /** True for an uncached row, unless its value is known to be absent or too large to cache. */
  shouldPrefetch(key: string, form: RecordForm): boolean {
    const indexed = this.#headers.get(key);
    if (form === "header") {
      return indexed === undefined;
    }
    const mayFit = indexed === undefined || (indexed.record?.size ?? Infinity) <= MAX_ROW_BYTES;
    return mayFit && !this.#entries.has(key);
  }

  /**
   * Call this before reading a row from disk, and the returned function afterwards, even after a
   * failure. It caches the result, if there is one.
   */
  trackRead<F extends RecordForm>(
    key: string,
    form: F,
  ): (result: CacheHit<Records[F]> | undefined) => void {
    const tokens = this.#readTokens[form];
    const token = tokens.get(key) ?? {};
    if (!this.#keysBeingWritten.has(key)) {
      tokens.set(key, token);
    }

    return (result) => {
      if (tokens.get(key) === token) {
        tokens.delete(key);
        if (result !== undefined) {
          this.#setters[form](key, result.record);
        }
      }
    };
  }

  /** Runs the write of a group commit, and updates the cache if it succeeds. */
  async write(changes: readonly KeyChange[], write: () => Promise<void>): Promise<void> {
    for (const { key } of changes) {
      this.#invalidateReads(key);
      this.#keysBeingWritten.add(key);
    }

    try {
      await write();
    } catch (error) {
      // Clear the cache, because the failed write may have reached the disk and made it stale.
      this.clear();
      throw error;
    } finally {
      this.#keysBeingWritten = new Set();
    }

    const addsKeys = changes.length <= MAX_ADDED_KEYS_PER_WRITE;
    for (const { key, after } of changes) {
      // Always cache the header of a Paxos register, because the acceptor is about to read it.
      const isRegister = after !== undefined && isInternalKey(key);
      if (addsKeys || isRegister || this.#headers.has(key)) {
        this.#setters.header(key, after && headerOf(after));
      }
      // Update a value only if it is already cached. Otherwise, values that are never read would
      // evict those that are.
      if (this.#entries.delete(key)) {
        this.#setters.entry(key, after);
      }
    }
  }

  invalidate(key: string): void {
    this.#headers.delete(key);
    this.#entries.delete(key);
    this.#invalidateReads(key);
  }

  clear(): void {
    this.#headers.clear();
    this.#entries.clear();
    this.#readTokens.header.clear();
    this.#readTokens.entry.clear();
  }

  #invalidateReads(key: string): void {
    this.#readTokens.header.delete(key);
    this.#readTokens.entry.delete(key);
  }
}

function toCachedEntry(entry: Entry): CachedEntry {
  const { key, version, value, contentType, expiresAt, shortTombstone, receivedAt } = entry;
  const text =
    value && Buffer.from(value.buffer, value.byteOffset, value.length).toString("latin1");
  return { key, version, value: text, contentType, expiresAt, shortTombstone, receivedAt };
}

function toEntry(row: CachedEntry): Entry {
  const { key, version, contentType, expiresAt, shortTombstone, receivedAt } = row;
  const value = row.value === undefined ? undefined : Buffer.from(row.value, "latin1");
  return { key, version, value, contentType, expiresAt, shortTombstone, receivedAt };
}
