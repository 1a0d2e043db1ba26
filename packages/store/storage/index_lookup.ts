// Finds the index rows that a commit compares its mutations with. Clients' writes wait meanwhile,
// and a point read for each key would take most of the time of a transfer. If the cache cannot
// answer, two shortcuts avoid that:
//
// - A bulk copy writes keys that are new. A Bloom filter proves that without reading.
// - A purge or a transfer of tombstones goes bucket by bucket. The rows of its keys are adjacent,
//   so one scan finds them, or shows that there are none.
//
// Damage can hide rows from a scan. Both shortcuts therefore take a key for absent only if the rows
// that were scanned add up to the digests (see index_scanner.ts).
import { crc32 } from "node:zlib";
import type { Pacer } from "@dnd/async";
import { bucketOf, type EntryHeader, partitionOf } from "@dnd/protocol";
import type { Database, Row } from "../database.ts";
import type { DigestTracker } from "./digest_tracker.ts";
import { hashOfVersion } from "./digests.ts";
import type { IndexScanner } from "./index_scanner.ts";
import { decodeRow, indexRange, indexRow } from "./row_layout.ts";

/** With one hash function, this gives the Bloom filter a false positive rate of about 6%. */
const FILTER_BYTES_PER_KEY = 2;
const MAX_FILTER_BYTES = 32 * 1024 * 1024;

const LOADED_KEYS_PER_SLICE = 2_000;

const MIN_KEYS_PER_SCAN = 8;

/** A scan stops after this many rows per wanted key, because point reads are then cheaper. */
const MAX_SCANNED_ROWS_PER_KEY = 4;

/** Many new keys that are about to be written. */
export interface BulkLoad {
  partitions: readonly number[];
  /** About how many keys those partitions will have. */
  keyCount: number;
}

/** A Bloom filter of the keys in the index, including those of tombstones. */
class KeyFilter {
  /** The partitions whose existing keys have been added. Only their keys can be ruled out. */
  readonly partitions = new Set<number>();
  addedCount = 0;
  readonly #bytes: Uint8Array;

  constructor(expectedKeys: number) {
    const size = Math.min(Math.ceil(expectedKeys) * FILTER_BYTES_PER_KEY, MAX_FILTER_BYTES);
    this.#bytes = new Uint8Array(size + 1);
  }

  add(key: string): void {
    const { index, mask } = this.#locate(key);
    this.#bytes[index] = (this.#bytes[index] ?? 0) | mask;
    this.addedCount++;
  }

  rulesOut(key: string): boolean {
    const { index, mask } = this.#locate(key);
    return ((this.#bytes[index] ?? mask) & mask) === 0 && this.partitions.has(partitionOf(key));
  }

  #locate(key: string): { index: number; mask: number } {
    const hash = crc32(key);
    return { index: (hash >>> 3) % this.#bytes.length, mask: 1 << (hash & 7) };
  }
}

interface IndexLookupOptions {
  scanner: IndexScanner;
  digestTracker: DigestTracker;
}

export class IndexLookup {
  readonly #database: Database;
  readonly #options: IndexLookupOptions;
  #filter: KeyFilter | undefined;

  constructor(database: Database, options: IndexLookupOptions) {
    this.#database = database;
    this.#options = options;
  }

  /** Returns index rows by key. A key without one is absent, or maps to undefined. */
  async read(keys: readonly string[]): Promise<Map<string, Buffer | undefined>> {
    const contents = new Map<string, Buffer | undefined>();
    const candidates = keys.filter((key) => this.#filter?.rulesOut(key) !== true);
    if (candidates.length >= MIN_KEYS_PER_SCAN) {
      const groups = groupAdjacent(candidates).filter(({ length }) => length >= MIN_KEYS_PER_SCAN);
      await Promise.all(groups.map((group) => this.#scanInto(contents, group)));
    }

    const rest = candidates.filter((key) => !contents.has(key));
    if (rest.length > 0) {
      const rows = await this.#database.getEach(rest.map(indexRow));
      rest.forEach((key, position) => contents.set(key, rows[position]));
    }
    return contents;
  }

  /** Adds a key to the filter. Call it before writing the key, or a lookup could miss the row. */
  recordWrite(key: string): void {
    this.#filter?.add(key);
  }

  /** Builds a new filter. Call it between commits, or it could miss the running commit's keys. */
  async loadFilter(load: BulkLoad, pacer: Pacer, signal: AbortSignal): Promise<void> {
    const filter = new KeyFilter(load.keyCount);
    this.#filter = filter;

    const pages = this.#addExistingKeys(filter, load.partitions, signal);
    let isDone = false;
    const addSlice = async () => {
      const end = filter.addedCount + LOADED_KEYS_PER_SLICE;
      while (!isDone && filter.addedCount < end) {
        isDone = (await pages.next()).done === true;
      }
    };

    try {
      while (!isDone) {
        await pacer.run(addSlice, { signal });
      }
    } finally {
      await pages.return(undefined);
    }
  }

  dropFilter(): void {
    this.#filter = undefined;
  }

  /** Adds the stored keys of the partitions to the filter, and yields after each page of keys. */
  async *#addExistingKeys(
    filter: KeyFilter,
    partitions: readonly number[],
    signal: AbortSignal,
  ): AsyncGenerator<void> {
    const addPage = (headers: EntryHeader[]) => {
      headers.forEach(({ key }) => filter.add(key));
      return !signal.aborted;
    };

    for (const partition of partitions) {
      signal.throwIfAborted();
      if (yield* this.#options.scanner.scan({ from: partition, to: partition + 1 }, addPage)) {
        filter.partitions.add(partition);
      }
    }
  }

  /** Scans the buckets of adjacent keys, and adds their rows, or undefined if proven absent. */
  async #scanInto(contents: Map<string, Buffer | undefined>, keys: string[]): Promise<void> {
    const buckets = keys.map(bucketOf);
    const range = indexRange(buckets[0] as number, (buckets.at(-1) as number) + 1);
    const limit = MAX_SCANNED_ROWS_PER_KEY * keys.length;

    const scanned: Row[] = [];
    for await (const rows of this.#database.scan({ ...range, limit, extent: "short" })) {
      scanned.push(...rows);
    }

    const found = new Map(scanned);
    let scannedDigests: Map<number, bigint> | undefined;
    const hasWholeBucket = (bucket: number) => {
      scannedDigests ??= bucketDigestsOf(scanned);
      const expected = this.#options.digestTracker.digests?.ofBucket(bucket);
      return (scannedDigests.get(bucket) ?? 0n) === expected;
    };

    for (const key of keys) {
      const content = found.get(indexRow(key));
      if (content !== undefined || hasWholeBucket(bucketOf(key))) {
        contents.set(key, content);
      }
    }
  }
}

/** Returns the digest of the intact index rows in each bucket that has any. */
function bucketDigestsOf(rows: Row[]): Map<number, bigint> {
  const digests = new Map<number, bigint>();
  for (const { kind, record } of rows.map(decodeRow)) {
    if (kind === "index") {
      const bucket = bucketOf(record.key);
      digests.set(bucket, (digests.get(bucket) ?? 0n) ^ hashOfVersion(record));
    }
  }
  return digests;
}

/** Splits keys into runs in which each key is in the previous key's bucket, or the next bucket. */
function groupAdjacent(keys: readonly string[]): string[][] {
  const groups: string[][] = [];
  let previous = -Infinity;
  for (const key of keys) {
    const bucket = bucketOf(key);
    if (bucket !== previous && bucket !== previous + 1) {
      groups.push([]);
    }
    groups.at(-1)?.push(key);
    previous = bucket;
  }
  return groups;
}
