// One replica's page of a scan (see coordinator/ranges/scan.ts). The store has no rows ordered by
// both prefix and position, so there are two ways to find the keys, which give the same result:
//
// - Walk the index, which is in bucket order, and skip the keys with other prefixes. This reads no
//   values, and suits a prefix that has a large share of the rows, or large values.
// - Read the whole prefix in key order, once: the store keeps its keys up to date in memory for the
//   later pages. This suits a small prefix, however many other keys and tombstones there are.
//
// A page whose prefix is not in memory starts with the walk, whose rows tell how large it is.
import type { Priority } from "@dnd/async";
import {
  BUCKET_COUNT,
  bucketOf,
  BUCKETS_PER_PARTITION,
  PARTITION_COUNT,
  POSITIONS_PER_BUCKET,
  positionOf,
} from "@dnd/protocol";
import { isLive, type PrefixKeys } from "@dnd/store/replica";
import type { PartitionSet } from "../placement/partition_set.ts";
import { INDEX_ROWS_PER_SLICE, PrefixSample, walkIndex } from "./index_walk.ts";
import { MAX_PAGE_ENTRIES, MAX_SCANNED_BYTES, MAX_SCANNED_ENTRIES } from "./list_page.ts";
import { inTurn, type ReplicaContext, trackCoverage } from "./replica.ts";

/** The position after that of every key. */
export const END_POSITION: number = BUCKET_COUNT * POSITIONS_PER_BUCKET;

const POSITIONS_PER_PARTITION = BUCKETS_PER_PARTITION * POSITIONS_PER_BUCKET;

/** Reading a prefix serves all later pages, so it may cost as much as the walks of this many. */
const PAGES_PER_PREFIX_READ = 4;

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

/** Returns the partition of a scan's position, which shows how far the scan has come. */
export function partitionAt(position: number): number {
  return Math.floor(position / POSITIONS_PER_PARTITION);
}

/** The number of keys on a full page. */
export function pageLimit(count: number): number {
  return Math.min(Math.max(1, Math.ceil(count)), MAX_PAGE_ENTRIES);
}

/** A key on a page. Its position costs a SHA-256, so it is computed only if the bucket ties. */
interface FoundKey {
  key: string;
  bucketStart: number;
  position?: number;
}

function exactPosition(found: FoundKey): number {
  return (found.position ??= positionOf(found.key));
}

function isBefore(found: FoundKey, position: number): boolean {
  const { bucketStart } = found;
  return (
    bucketStart + POSITIONS_PER_BUCKET <= position ||
    (bucketStart < position && exactPosition(found) < position)
  );
}

/** Collects the keys with the lowest positions from keys that arrive in any order. */
export class PageBuilder {
  readonly #start: number;
  readonly #limit: number;
  readonly #substring: string;
  #end: number;
  #found: FoundKey[] = [];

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

    const found = { key, bucketStart: bucketOf(key) * POSITIONS_PER_BUCKET };
    if (!isBefore(found, this.#start) && isBefore(found, this.#end)) {
      this.#found.push(found);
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
    const sorted = this.#found.sort(
      (a, b) => a.bucketStart - b.bucketStart || exactPosition(a) - exactPosition(b),
    );
    const last = sorted[this.#limit - 1];
    const firstDropped =
      last && sorted.slice(this.#limit).find((each) => exactPosition(each) > exactPosition(last));
    if (firstDropped !== undefined) {
      this.#end = Math.min(this.#end, exactPosition(firstDropped));
    }
    this.#found = sorted.filter((each) => isBefore(each, this.#end));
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
  const now = map.clock.now();
  const cached = map.prefixCache.get(request.prefix);
  if (cached !== undefined) {
    return pageOf(cached, request, now);
  }

  const page = new PageBuilder(request);
  const sample = new PrefixSample(map, request.prefix);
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
    const rowsToWalk = Math.min(
      PAGES_PER_PREFIX_READ * rowsToFill,
      map.recordCount - rowCount,
      MAX_SCANNED_ENTRIES,
    );
    const isPrefixCheaper = costInRows(estimatedKeys, estimatedBytes) < rowsToWalk;
    if (mayReadPrefix && rowCount >= MIN_SAMPLE_ROWS && isPrefixCheaper) {
      const keys = await map.prefixCache.load(request.prefix, {
        isTooCostly: (valueCount, bytes) => costInRows(valueCount, bytes) > rowsToWalk,
        keepAbove: pageLimit(request.count),
      });
      if (keys !== undefined) {
        return pageOf(keys, request, now);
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

function pageOf(keys: PrefixKeys, request: ScanRequest, now: number): KeyRange {
  const page = new PageBuilder(request);
  for (let partition = partitionAt(request.position); partition < PARTITION_COUNT; partition++) {
    const liveKeys = keys.liveKeysOf(partition, now);
    if (liveKeys.length > 0 && page.missingKeys === 0) {
      return page.finish(partition * POSITIONS_PER_PARTITION);
    }
    liveKeys.forEach((key) => page.add(key));
  }
  return page.finish();
}
