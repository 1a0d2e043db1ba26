// Finds the index rows that a commit compares its mutations with. Clients' writes wait meanwhile,
// and a point read for each key would take most of the time of a transfer. If the cache cannot
// answer, two shortcuts avoid that:
//
// - A bulk copy writes keys that are new. A Bloom filter proves that without reading.
// - A purge or a transfer of tombstones goes bucket by bucket. The rows of its keys are adjacent,
//   so one scan finds them, or shows that there are none.
import { crc32 } from "node:zlib";
import type { Pacer } from "@dnd/async";
import { bucketOf, BUCKETS_PER_PARTITION, partitionOf } from "@dnd/protocol";
import { type Database, type Row, sortsBefore, successorOf } from "../database.ts";
import { indexRange, indexRow, keyOfRow } from "./row_layout.ts";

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
  readonly #bytes: Uint8Array;

  constructor(expectedKeys: number) {
    const size = Math.min(Math.ceil(expectedKeys) * FILTER_BYTES_PER_KEY, MAX_FILTER_BYTES);
    this.#bytes = new Uint8Array(size + 1);
  }

  add(key: string): void {
    const { index, mask } = this.#locate(key);
    this.#bytes[index] = (this.#bytes[index] ?? 0) | mask;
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

export class IndexLookup {
  readonly #database: Database;
  #filter: KeyFilter | undefined;

  constructor(database: Database) {
    this.#database = database;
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

    const slices = this.#addExistingKeys(filter, load.partitions, signal);
    let slice: IteratorResult<void>;
    do {
      slice = await pacer.run(() => slices.next(), { signal });
    } while (slice.done !== true);
  }

  dropFilter(): void {
    this.#filter = undefined;
  }

  /** Adds the stored keys of the partitions to the filter, and yields after each slice of keys. */
  async *#addExistingKeys(
    filter: KeyFilter,
    partitions: readonly number[],
    signal: AbortSignal,
  ): AsyncGenerator<void> {
    let keyCount = 0;
    for (const partition of partitions) {
      signal.throwIfAborted();
      const from = partition * BUCKETS_PER_PARTITION;
      const range = indexRange(from, from + BUCKETS_PER_PARTITION);

      for await (const rows of this.#database.scan({ ...range, values: false })) {
        for (const [name] of rows) {
          filter.add(keyOfRow(name));
          if (++keyCount % LOADED_KEYS_PER_SLICE === 0) {
            yield;
          }
        }
      }
      filter.partitions.add(partition);
    }
  }

  async #scanInto(contents: Map<string, Buffer | undefined>, keys: string[]): Promise<void> {
    const names = keys.map(indexRow);
    const first = names.reduce((a, b) => (sortsBefore(a, b) ? a : b));
    const last = names.reduce((a, b) => (sortsBefore(a, b) ? b : a));
    const range = { gte: first, lt: successorOf(last) };
    const limit = MAX_SCANNED_ROWS_PER_KEY * keys.length;

    const scanned: Row[] = [];
    for await (const rows of this.#database.scan({ ...range, limit, extent: "short" })) {
      scanned.push(...rows);
    }

    const found = new Map(scanned);
    const isComplete = scanned.length < limit;
    for (const [position, key] of keys.entries()) {
      const content = found.get(names[position] as string);
      if (content !== undefined || isComplete) {
        contents.set(key, content);
      }
    }
  }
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
