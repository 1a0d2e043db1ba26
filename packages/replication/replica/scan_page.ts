// One replica's page of a scan (see coordinator/ranges/scan.ts). The store has no rows ordered by
// both prefix and position, so there are two ways to find the keys, which give the same result:
//
// - Walk the index, which is in bucket order, and skip the keys with other prefixes. This reads no
//   values, and suits a prefix that has a large share of the rows, or large values.
// - Read the whole prefix in key order, and keep the keys with the lowest positions. This suits a
//   small prefix, however many other keys, tombstones and registers there are.
//
// A page starts with the walk, whose rows tell how large the prefix is.
import type { Priority } from "@dnd/async";
import { BUCKET_COUNT, bucketOf, POSITIONS_PER_BUCKET, positionOf } from "@dnd/protocol";
import type { VersionedMap } from "@dnd/store";
import { isLive } from "@dnd/store/replica";
import type { PartitionSet } from "../placement/partition_set.ts";
import { INDEX_ROWS_PER_SLICE, PrefixSample, walkIndex } from "./index_walk.ts";
import { MAX_PAGE_ENTRIES, MAX_SCANNED_BYTES, MAX_SCANNED_ENTRIES } from "./list_page.ts";
import { inTurn, type ReplicaContext, trackCoverage } from "./replica.ts";

/** The position after that of every key. */
export const END_POSITION: number = BUCKET_COUNT * POSITIONS_PER_BUCKET;

/** The size of a prefix is estimated from at least this many index rows. */
const MIN_SAMPLE_ROWS = 300;

/** Reading this many bytes of values costs about as much as reading one more row. */
const BYTES_PER_ROW = MAX_SCANNED_BYTES / MAX_SCANNED_ENTRIES;

/** The start and size of one page of `RequestCoordinator.scan`. */
export interface ScanRequest {
  /** Only keys with this prefix. */
  prefix: string;
  /** 0 for the first page, and otherwise the `next` of the previous one. */
  position: number;
  /** About how many keys the page should have, up to 1,000. Among many tombstones it has more. */
  count: number;
  /** Only keys that contain this text. Default: all. */
  substring?: string | undefined;
  /** A `paced` page may wait 2 s on each node. Default: `client`. */
  priority?: Priority | undefined;
  /** Above `one`, omits a deleted key only once a quorum has the delete. Default: false. */
  repairsDeletes?: boolean | undefined;
}

/** The live keys from the requested position (inclusive) to `end` (exclusive). */
export interface KeyRange {
  keys: string[];
  end: number;
}

/** One node's page, and the partitions for which it is complete. */
export interface ReplicaPage extends KeyRange {
  covered: PartitionSet;
}

/** The number of keys on a full page. */
export function pageLimit(count: number): number {
  return Math.min(Math.max(1, Math.ceil(count)), MAX_PAGE_ENTRIES);
}

/** Collects the keys with the lowest positions from keys that arrive in any order. */
export class PageBuilder {
  readonly #start: number;
  readonly #limit: number;
  readonly #substring: string;
  #end: number;
  #found: { key: string; position: number }[] = [];

  constructor({ position, count, substring = "" }: ScanRequest, end: number = END_POSITION) {
    this.#start = position;
    this.#limit = pageLimit(count);
    this.#substring = substring;
    this.#end = end;
  }

  /** How many more keys would fill the page. */
  get missingKeys(): number {
    return Math.max(this.#limit - this.#found.length, 0);
  }

  add(key: string): void {
    if (!key.includes(this.#substring)) {
      return;
    }

    // Check the bucket first. It is much cheaper than the position, and rules out most keys.
    const bucketStart = bucketOf(key) * POSITIONS_PER_BUCKET;
    if (bucketStart >= this.#end || bucketStart + POSITIONS_PER_BUCKET <= this.#start) {
      return;
    }

    const position = positionOf(key);
    if (position >= this.#start && position < this.#end) {
      this.#found.push({ key, position });
    }
    if (this.#found.length > 2 * this.#limit) {
      this.#trim();
    }
  }

  /** @param end the position up to which all keys have been added */
  finish(end: number = END_POSITION): KeyRange {
    this.#end = Math.min(this.#end, end);
    this.#trim();
    return { keys: this.#found.map(({ key }) => key), end: this.#end };
  }

  /**
   * Drops the keys beyond the limit, and moves the end of the page before them. Keys with the same
   * position stay together, because the next page could not start between them.
   */
  #trim(): void {
    const sorted = this.#found.sort((a, b) => a.position - b.position);
    const last = sorted[this.#limit - 1]?.position ?? Infinity;
    const firstDropped = sorted.find(({ position }) => position > last);
    this.#end = Math.min(this.#end, firstDropped?.position ?? Infinity);
    this.#found = sorted.filter(({ position }) => position < this.#end);
  }
}

/** Returns this node's page. It is also the handler of the `Scan` RPC. */
export async function scanLocal(
  context: ReplicaContext,
  request: ScanRequest,
): Promise<ReplicaPage> {
  const covered = trackCoverage(context.placement);
  const range = await inTurn(context, () => readPage(context, request));
  return { ...range, covered: covered() };
}

async function readPage(context: ReplicaContext, request: ScanRequest): Promise<KeyRange> {
  const { map } = context;
  const page = new PageBuilder(request);
  const sample = new PrefixSample(map, request.prefix);
  const now = map.clock.now();
  const firstBucket = Math.floor(request.position / POSITIONS_PER_BUCKET);
  let bucket = firstBucket;
  let maxRows = request.priority === "paced" ? INDEX_ROWS_PER_SLICE : MAX_SCANNED_ENTRIES;
  let mayReadPrefix = true;

  // End a page only at the start of a bucket. Within a bucket, rows are ordered by key and not by
  // position, so stopping there could skip keys.
  for await (const headers of walkIndex(context, firstBucket)) {
    for (const header of headers) {
      const previousBucket = bucket;
      bucket = bucketOf(header.key);
      if (bucket > previousBucket && page.missingKeys === 0) {
        return page.finish(bucket * POSITIONS_PER_BUCKET);
      }
      if (sample.add(header) && isLive(header, now)) {
        page.add(header.key);
      }
    }

    const { rowCount, estimatedKeys, estimatedBytes } = sample;
    const rowsToFill = (page.missingKeys * map.recordCount) / Math.max(estimatedKeys, 1);
    const rowsToWalk = Math.min(rowsToFill, map.recordCount - rowCount, MAX_SCANNED_ENTRIES);
    const isPrefixCheaper = costInRows(estimatedKeys, estimatedBytes) < rowsToWalk;
    if (mayReadPrefix && rowCount >= MIN_SAMPLE_ROWS && isPrefixCheaper) {
      const range = await readPrefix(map, request, rowsToWalk);
      if (range !== undefined) {
        return range;
      }
      // The prefix was larger than estimated, so continue the walk, with the highest row limit.
      // Each later page may repeat the wasted read, and longer pages make that rarer.
      maxRows = MAX_SCANNED_ENTRIES;
      mayReadPrefix = false;
    }

    if (rowCount >= maxRows && bucket > firstBucket) {
      return page.finish(bucket * POSITIONS_PER_BUCKET);
    }
  }
  return page.finish();
}

function costInRows(valueCount: number, bytes: number): number {
  return valueCount + bytes / BYTES_PER_ROW;
}

/**
 * Builds the page by reading the whole prefix in key order. Returns undefined as soon as that has
 * cost more than walking `rowsToWalk` index rows.
 */
async function readPrefix(
  map: VersionedMap,
  request: ScanRequest,
  rowsToWalk: number,
): Promise<KeyRange | undefined> {
  const page = new PageBuilder(request);
  let entries = 0;
  let bytes = 0;

  for await (const { key, value } of map.entries({ prefix: request.prefix, snapshot: false })) {
    entries++;
    bytes += value.length;
    if (costInRows(entries, bytes) > rowsToWalk) {
      return undefined;
    }
    page.add(key);
  }
  return page.finish();
}
