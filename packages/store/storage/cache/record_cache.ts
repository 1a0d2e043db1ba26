// The records in memory. A hit avoids the trips to LevelDB's thread pool, and never waits for the
// disk. Three rules keep the cache from changing any answer:
//
// 1. It never returns a record that is older than one that a reader has seen on disk. A key is
//    hidden while it is being written, and a read or a scan that overlaps the write adds nothing.
// 2. In a *complete* partition, it has every header, so a miss means that the key is absent. That
//    saves the reads for new keys. Losing any header makes its partition incomplete.
// 3. A header comes from an index row or a commit, because the digests describe those. A value
//    joins it only if the two agree. If they do not, and no commit explains it, a row is damaged.
//
// Once the cache is full, a value or a key's absence is admitted only if it is read twice in a
// short time, and a commit updates only the values that are cached. An import, a pass over all keys
// or a flood of reads for unknown keys then displaces no popular value. Headers take precedence
// over values only while all of them fit. Otherwise whatever is not in use is evicted.
import type { CacheStatus } from "@dnd/api";
import { InFlightMap } from "@dnd/async";
import {
  type Entry,
  type EntryHeader,
  isInternalKey,
  PARTITION_COUNT,
  partitionOf,
} from "@dnd/protocol";
import {
  hasValue,
  headerOf,
  type RecordForm,
  type Records,
  tombstoneOf,
} from "../../model/header.ts";
import type { KeyChange } from "../row_layout.ts";
import { Doorkeeper } from "./doorkeeper.ts";
import type { Content, Item } from "./item.ts";
import type { Address } from "./item_log.ts";
import { ItemMap } from "./item_map.ts";
import { RecentReads } from "./recent_reads.ts";

/** Larger values are not cached, because copying them costs more than reading them again. */
const MAX_VALUE_BYTES = 16 * 1024;

/** A commit caches no more of its values than this, so that it does not block the event loop. */
const MAX_BYTES_PER_WRITE = 1024 * 1024;

/** The doorkeeper remembers one key for every 4 KiB of the cache. */
const DOORKEEPER_SHARE = 1 / 1024;

/** Imaginary headers that are added to the average size, so that one long key cannot skew it. */
const PRIOR_HEADERS = { count: 1_000, bytes: 80_000 };

/**
 * The cache begins to keep all headers when they need less than the first share of it, and stops at
 * the second. With one threshold, loading and eviction would alternate.
 */
const HEADER_SHARE = { keepBelow: 0.7, evictFrom: 0.75 };

const ABSENT: Item = { header: undefined, isIndexed: true, lacksValueRow: true };

/** What the cache knows about a row. `record` is undefined if the row does not exist. */
export interface CacheHit<T> {
  record: T | undefined;
}

/** The state of a map's cache. */
export interface CacheStats {
  /** The memory that the cache has taken so far, in bytes. */
  bytes: number;
  /** The most memory that it may take, in bytes. */
  maxBytes: number;
  /** Whether more values would displace others. That begins before `bytes` reaches `maxBytes`. */
  isFull: boolean;
  /** How many reads of single keys it has answered, including those of commits. */
  hits: number;
  /** How many such reads have gone to the disk. */
  misses: number;
  /** How many of the misses were for values above 16 KiB, which are never cached. */
  largeMisses: number;
  /** Returns its size and its recent hit rate. */
  status(): CacheStatus;
  /** Whether it has all headers of a partition, and so also knows which keys are absent. */
  isComplete(partition: number): boolean;
}

/** A scan whose rows may be older than the commits that have run since it began. */
export interface Scan {
  /** The partitions whose index it reads. */
  readonly partitions: readonly number[];
  /** The keys written since the scan began, whose rows it skips. Their items may be evicted. */
  readonly changedKeys: Set<string>;
  /** The keys whose index row and value row disagree. The caller repairs them. */
  readonly damagedKeys: string[];
}

interface PendingChange {
  header: EntryHeader | undefined;
  /** A copy, which no caller can modify. */
  content: Content | undefined;
}

interface RecordCacheOptions {
  /** False while a key without a known index row may still have a value on disk. */
  isIndexReliable: () => boolean;
  /** Returns the number of headers in the store. */
  recordCount: () => number;
}

export class RecordCache implements CacheStats {
  hits = 0;
  misses = 0;
  largeMisses = 0;
  /** Advances whenever the cache is cleared. */
  generation = 0;
  readonly maxBytes: number;
  readonly #items: ItemMap;
  readonly #doorkeeper: Doorkeeper;
  readonly #recentReads = new RecentReads();
  readonly #isIndexReliable: () => boolean;
  readonly #recordCount: () => number;
  readonly #partitions = new Array<"incomplete" | "loading" | "complete">(PARTITION_COUNT);
  /** A token for each row being read. A write removes it, so that a stale result is not cached. */
  readonly #readTokens = {
    header: new InFlightMap<string, object>(),
    entry: new InFlightMap<string, object>(),
  };
  /** The changes of the running write. */
  #pending = new Map<string, PendingChange>();
  #scan: Scan | undefined;
  #keepsAllHeaders = false;

  constructor(maxBytes: number, { isIndexReliable, recordCount }: RecordCacheOptions) {
    const onHeaderLost = (partition: number) => this.#markIncomplete(partition);
    const sparesHeaders = () => this.keepsAllHeaders();
    const doorkeeperBytes = Math.ceil(DOORKEEPER_SHARE * maxBytes);
    this.maxBytes = maxBytes;
    this.#doorkeeper = new Doorkeeper(doorkeeperBytes);
    this.#items = new ItemMap(maxBytes - doorkeeperBytes, { onHeaderLost, sparesHeaders });
    this.#isIndexReliable = isIndexReliable;
    this.#recordCount = recordCount;
    this.#partitions.fill("incomplete");
  }

  get bytes(): number {
    return this.#items.allocatedBytes + this.#doorkeeper.allocatedBytes;
  }

  /** How many more bytes of records it takes until it is full. */
  get roomBytes(): number {
    return this.#items.usage.roomBytes;
  }

  get isFull(): boolean {
    return this.roomBytes === 0;
  }

  status(): CacheStatus {
    this.sampleReads();
    const { bytes, maxBytes, isFull } = this;
    return { sizeBytes: bytes, limitBytes: maxBytes, full: isFull, ...this.#recentReads.ratios };
  }

  /** Updates the recent hit rate. Call this every second or so, or old reads count as recent. */
  sampleReads(): void {
    this.#recentReads.sample(this);
  }

  /** Decides anew whether all headers of the store fit. If so, only values are evicted. */
  keepsAllHeaders(): boolean {
    const { capacityBytes, headerBytes, headerCount } = this.#items.usage;
    const averageBytes = (headerBytes + PRIOR_HEADERS.bytes) / (headerCount + PRIOR_HEADERS.count);
    const neededBytes = Math.max(this.#recordCount() * averageBytes, headerBytes);
    const share = this.#keepsAllHeaders ? HEADER_SHARE.evictFrom : HEADER_SHARE.keepBelow;
    this.#keepsAllHeaders = neededBytes < share * capacityBytes;
    return this.#keepsAllHeaders;
  }

  isComplete(partition: number): boolean {
    return this.#partitions[partition] === "complete" && this.#isIndexReliable();
  }

  /** Returns undefined unless the cache has the answer. */
  get<F extends RecordForm>(key: string, form: F): CacheHit<Records[F]> | undefined;
  get(key: string, form: RecordForm): CacheHit<Entry | EntryHeader> | undefined {
    const hit = this.#pending.has(key) ? undefined : this.#lookUp(key, form);
    if (hit !== undefined) {
      this.hits++;
    }
    return hit;
  }

  /** Whether `get` would return a key's entry. It counts no hit, because the read follows. */
  has(key: string): boolean {
    return !this.#pending.has(key) && this.#lookUp(key, "entry") !== undefined;
  }

  /** Returns a key's last committed version: "" if the key is absent, and undefined on a miss. */
  versionOf(key: string): string | undefined {
    const item = this.#itemOf(key, this.#items.find(key));
    return item && (item.header?.version ?? "");
  }

  /**
   * Call this before reading a row from disk, and the returned function afterwards, even after a
   * failure. That function caches the result, if there is one, and returns false if it is damaged.
   */
  trackRead<F extends RecordForm>(
    key: string,
    form: F,
  ): (result: CacheHit<Records[F]> | undefined) => boolean;
  trackRead(key: string, form: RecordForm): (result: CacheHit<never> | undefined) => boolean {
    const tokens = this.#readTokens[form];
    const token = tokens.get(key) ?? {};
    if (!this.#pending.has(key)) {
      tokens.set(key, token);
    }

    return (result) => {
      this.#countMiss(key, form === "entry" && isTooLarge(result?.record));
      if (tokens.get(key) !== token) {
        return true;
      }
      tokens.delete(key);
      if (form === "header") {
        return result === undefined || this.#addHeader(key, result.record);
      }
      if (result !== undefined && result.record === undefined) {
        this.#confirmAbsence(key);
      }
      return result?.record === undefined || this.#addValue(result.record);
    };
  }

  /** Makes reads of a write's keys miss the cache until {@linkcode endWrite}. */
  beginWrite(changes: readonly KeyChange[]): void {
    const pending = new Map<string, PendingChange>();
    let copiedBytes = 0;
    for (const { key, after } of changes) {
      const isAdmitted =
        copiedBytes < MAX_BYTES_PER_WRITE && (!this.isFull || this.#hasContent(key));
      const content = isAdmitted && after !== undefined ? contentOf(after) : undefined;
      if (content !== undefined) {
        content.value = Buffer.from(content.value);
        copiedBytes += content.value.length;
      }

      pending.set(key, { header: after && headerOf(after), content });
      this.#scan?.changedKeys.add(key);
      this.#cancelReads(key);
    }
    this.#pending = pending;
  }

  /** Caches a write's changes. If it failed, clears the cache: it may have reached the disk. */
  endWrite(outcome: "succeeded" | "failed"): void {
    const changes = this.#pending;
    this.#pending = new Map();
    if (outcome === "failed") {
      this.clear();
      return;
    }

    for (const [key, { header, content }] of changes) {
      if (header === undefined) {
        this.#items.delete(key);
      } else if (this.#admitsHeader(key)) {
        this.#items.set(key, { header, isIndexed: true }, content);
      } else {
        this.#markIncomplete(partitionOf(key));
      }
    }
  }

  /**
   * Starts to track the writes that overlap a scan, before it reads a row. Scans run one at a time.
   *
   * @param partitions those whose index it reads
   */
  beginScan(partitions: readonly number[] = []): Scan {
    for (const partition of partitions) {
      this.#partitions[partition] = "loading";
    }
    this.#scan = { partitions, changedKeys: new Set(this.#pending.keys()), damagedKeys: [] };
    return this.#scan;
  }

  /** Adds a page of the index. Returns false if the scan cannot complete its partitions. */
  addScannedHeaders(scan: Scan, headers: readonly EntryHeader[]): boolean {
    for (const header of headers) {
      const isLoading = this.#partitions[partitionOf(header.key)] === "loading";
      if (scan !== this.#scan || !isLoading || !this.keepsAllHeaders()) {
        return false;
      }
      if (!scan.changedKeys.has(header.key) && !this.#addHeader(header.key, header)) {
        scan.damagedKeys.push(header.key);
      }
    }
    return true;
  }

  /** Adds a page of values while there is room. */
  addScannedValues(scan: Scan, entries: readonly Entry[]): void {
    const isWanted = ({ key }: Entry) =>
      scan === this.#scan && !scan.changedKeys.has(key) && !this.isFull;
    for (const entry of entries) {
      if (isWanted(entry) && !this.#addValue(entry)) {
        scan.damagedKeys.push(entry.key);
      }
    }
  }

  /** @param isComplete whether the scan is proven to have met every header of its partitions */
  endScan({ isComplete }: { isComplete: boolean }): void {
    for (const partition of this.#scan?.partitions ?? []) {
      if (this.#partitions[partition] === "loading") {
        this.#partitions[partition] = isComplete ? "complete" : "incomplete";
      }
    }
    this.#scan = undefined;
  }

  /** Makes the next read of a key go to the disk. */
  invalidate(key: string): void {
    this.#markIncomplete(partitionOf(key));
    this.#items.delete(key);
    this.#scan?.changedKeys.add(key);
    this.#cancelReads(key);
  }

  /** Removes all items, and ignores the running reads and scans, which may be of replaced files. */
  clear(): void {
    this.generation++;
    this.#partitions.fill("incomplete");
    this.#items.clear();
    this.#readTokens.header.clear();
    this.#readTokens.entry.clear();
    this.#scan = undefined;
  }

  /** Gives up the memory, once the store is closed. */
  release(): void {
    this.clear();
    this.#items.release();
  }

  #lookUp(key: string, form: RecordForm): CacheHit<Entry | EntryHeader> | undefined {
    const address = this.#items.find(key);
    const item = this.#itemOf(key, address);
    if (item === undefined || (form === "header" && !item.isIndexed)) {
      return undefined;
    }

    const { header } = item;
    if (address !== undefined) {
      this.#items.markUsed(address);
    }
    if (form === "header") {
      return { record: header };
    }
    if (header === undefined) {
      // Report a client's key as absent only with proof. Damage can hide a value's index row.
      const isProven = item.lacksValueRow === true || this.isComplete(partitionOf(key));
      return isProven || isInternalKey(key) ? { record: undefined } : undefined;
    }
    if (!hasValue(header)) {
      // Serve a tombstone only from a reliable index. Damage may have dropped a newer index row.
      return this.#isIndexReliable() ? { record: tombstoneOf(header) } : undefined;
    }

    const content = address === undefined ? undefined : this.#items.contentAt(address);
    return content && { record: entryOf(header, content) };
  }

  /** Returns what is known about a key, which in a complete partition may be that it is absent. */
  #itemOf(key: string, address: Address | undefined): Item | undefined {
    if (address === undefined) {
      return this.isComplete(partitionOf(key)) && !this.#pending.has(key) ? ABSENT : undefined;
    }
    const item = this.#items.itemAt(address, key);
    return item.header !== undefined || this.#isIndexReliable() ? item : undefined;
  }

  #hasContent(key: string): boolean {
    const address = this.#items.find(key);
    return address !== undefined && this.#items.hasContentAt(address);
  }

  /**
   * Leaves out large internal records. The receipts of a busy key make its Paxos proposal large
   * even if its value is tiny, and neither smaller values nor a larger cache would prevent that.
   */
  #countMiss(key: string, isLarge: boolean): void {
    if (!isLarge) {
      this.misses++;
    } else if (!isInternalKey(key)) {
      this.misses++;
      this.largeMisses++;
    }
  }

  /** Whether to cache a written header. Always true for an internal key, which Paxos rereads. */
  #admitsHeader(key: string): boolean {
    const hasRoom = !this.isFull || this.keepsAllHeaders();
    return hasRoom || isInternalKey(key) || this.#items.find(key) !== undefined;
  }

  #admitsRead(key: string): boolean {
    return !this.isFull || this.#doorkeeper.recordRead(key);
  }

  /** Caches a header from the index. Returns false if it contradicts the key's cached value. */
  #addHeader(key: string, header: EntryHeader | undefined): boolean {
    const address = this.#items.find(key);
    const old = address === undefined ? undefined : this.#items.itemAt(address, key);
    const isUnknownKey = old === undefined && header === undefined;
    if (old?.isIndexed === true || (isUnknownKey && !this.#admitsRead(key))) {
      return true;
    }

    const keepsContent = address !== undefined && describesValue(header, old?.header?.version);
    const content = keepsContent ? this.#items.contentAt(address) : undefined;
    this.#items.set(key, { header, isIndexed: true }, content);
    return old === undefined || keepsContent;
  }

  /** Records that a key has no value row, if the cache knows that it has no index row. */
  #confirmAbsence(key: string): void {
    const address = this.#items.find(key);
    if (address !== undefined && this.#items.itemAt(address, key).header === undefined) {
      this.#items.set(key, ABSENT);
    }
  }

  /** Caches a value if it is admitted. Returns false if it contradicts the key's indexed header. */
  #addValue(entry: Entry): boolean {
    const { key, version } = entry;
    if (!hasValue(entry)) {
      return true;
    }

    const old = this.#itemOf(key, this.#items.find(key));
    if (old?.isIndexed === true && !describesValue(old.header, version)) {
      return false;
    }

    const content = this.#hasContent(key) ? undefined : contentOf(entry);
    if (content !== undefined && this.#admitsRead(key)) {
      const item = old?.isIndexed === true ? old : { header: headerOf(entry), isIndexed: false };
      this.#items.set(key, item, content);
    }
    return true;
  }

  #markIncomplete(partition: number): void {
    this.#partitions[partition] = "incomplete";
  }

  #cancelReads(key: string): void {
    this.#readTokens.header.delete(key);
    this.#readTokens.entry.delete(key);
  }
}

/** Whether a header is that of a value with this version, and not of its tombstone after expiry. */
function describesValue(header: EntryHeader | undefined, version: string | undefined): boolean {
  return header?.version === version && hasValue(header);
}

function isTooLarge(entry: Entry | undefined): boolean {
  return (entry?.value?.length ?? 0) > MAX_VALUE_BYTES;
}

/** Returns undefined unless the entry has a value that is small enough to be cached. */
function contentOf({ value, contentType }: Entry): Content | undefined {
  return value !== undefined && value.length <= MAX_VALUE_BYTES
    ? { value, contentType }
    : undefined;
}

function entryOf(header: EntryHeader, { value, contentType }: Content): Entry {
  const { key, version, expiresAt, shortTombstone, receivedAt } = header;
  return { key, version, value, contentType, expiresAt, shortTombstone, receivedAt };
}
