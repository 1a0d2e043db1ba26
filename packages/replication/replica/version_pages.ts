// The lowest level of the hash tree: the versions in a set of buckets. They are read in pages, so
// that neither a message nor the memory of a sync grows with the store, or even with one bucket.
//
// A page carries its tombstones whole, because a tombstone consists only of its index row.
import { compareKeys } from "@dnd/api";
import {
  BUCKET_COUNT,
  bucketOf,
  BUCKETS_PER_PARTITION,
  type EntryHeader,
  type ListVersionsRequest,
  type ListVersionsResponse,
} from "@dnd/protocol";
import type { VersionedMap } from "@dnd/store";
import { hasValue, tombstoneOf } from "@dnd/store/replica";
import { BACKGROUND_MESSAGE_BYTES } from "../rpc/transport.ts";
import { countFitting, headerBytes } from "./message_size.ts";

const MAX_VERSIONS_PER_PAGE = 2_000;

/** A page stops reading at this size. Aiming for the maximum would read rows that do not fit. */
export const MIN_VERSIONS_PER_PAGE = 1_000;

/** Starting a scan costs about as much as reading this many keys. */
export const SCAN_COST_IN_KEYS = 32;

/**
 * The most unwanted buckets that one scan reads through. In a large cluster, a node's rows lie in
 * few partitions, so a gap may have far more rows than `maxGapIn` estimates.
 */
const MAX_GAP_BUCKETS = 16;

interface ScanOptions {
  /** Start after this key, which must be in the first bucket. */
  after?: string | undefined;
  /** Stop after this key. */
  upTo?: string | undefined;
}

/** Handles the `ListVersions` RPC. */
export async function listVersions(
  map: VersionedMap,
  { buckets, after }: ListVersionsRequest,
): Promise<ListVersionsResponse> {
  const scanned = await takePage(scanBuckets(map, buckets, { after }));
  const headers = scanned.slice(0, MAX_VERSIONS_PER_PAGE);
  const excess = headers.splice(countFitting(headers, BACKGROUND_MESSAGE_BYTES, headerBytes));
  const isLast = excess.length === 0 && headers.length < MIN_VERSIONS_PER_PAGE;
  const nextCursor = isLast ? undefined : headers.at(-1)?.key;

  const tombstones = headers.filter((header) => !hasValue(header)).map(tombstoneOf);
  return { versions: headers.filter(hasValue), tombstones, nextCursor };
}

/** Yields pages of the local headers in ascending buckets, ordered by bucket and then by key. */
export async function* scanBuckets(
  map: VersionedMap,
  buckets: readonly number[],
  { after, upTo }: ScanOptions,
): AsyncGenerator<EntryHeader[]> {
  const lastBucket = upTo === undefined ? Infinity : bucketOf(upTo);
  const wanted = new Set(buckets.filter((bucket) => bucket <= lastBucket));
  const ranges = toRanges(wanted, maxGapIn(map));

  for (const [index, { from, to }] of ranges.entries()) {
    const scan = map.reader.scanHeaderPages(from, to, index === 0 ? after : undefined);

    for await (const page of scan) {
      const inRange = upTo === undefined ? page : page.filter(({ key }) => !isAfter(key, upTo));
      yield inRange.filter(({ key }) => wanted.has(bucketOf(key)));
      if (inRange.length < page.length) {
        return;
      }
    }
  }
}

/** Returns at least `MIN_VERSIONS_PER_PAGE` headers of a scan, or fewer if the scan has ended. */
export async function takePage(scan: AsyncIterator<EntryHeader[]>): Promise<EntryHeader[]> {
  const headers: EntryHeader[] = [];
  while (headers.length < MIN_VERSIONS_PER_PAGE) {
    const next = await scan.next();
    if (next.done === true) {
      break;
    }
    headers.push(...next.value);
  }
  return headers;
}

export function bucketsIn(partition: number): number[] {
  const first = partition * BUCKETS_PER_PARTITION;
  return Array.from({ length: BUCKETS_PER_PARTITION }, (_, offset) => first + offset);
}

/** Whether `key` follows `other` in the order of a scan. */
export function isAfter(key: string, other: string): boolean {
  const order = bucketOf(key) - bucketOf(other) || compareKeys(key, other);
  return order > 0;
}

/** How many unwanted buckets are cheaper to read than to skip by starting another scan. */
function maxGapIn(map: VersionedMap): number {
  const keysPerBucket = map.recordCount / BUCKET_COUNT;
  return Math.min(SCAN_COST_IN_KEYS / keysPerBucket, MAX_GAP_BUCKETS);
}

/** Joins nearby buckets into half-open ranges, each of which takes only one scan. */
export function toRanges(
  buckets: Iterable<number>,
  maxGap: number,
  maxWidth: number = Infinity,
): { from: number; to: number }[] {
  const ranges: { from: number; to: number }[] = [];
  for (const bucket of buckets) {
    const last = ranges.at(-1);
    if (
      last !== undefined &&
      bucket >= last.to &&
      bucket - last.to <= maxGap &&
      bucket - last.from < maxWidth
    ) {
      last.to = bucket + 1;
    } else {
      ranges.push({ from: bucket, to: bucket + 1 });
    }
  }
  return ranges;
}
