// The lowest level of the hash tree: the versions in a set of buckets. They are read in pages, so
// that neither a message nor the memory of a sync grows with the store, or even with one bucket.
import {
  BUCKET_COUNT,
  bucketOf,
  type KeyVersion,
  type ListVersionsRequest,
  type ListVersionsResponse,
} from "@dnd/protocol";
import type { VersionedMap } from "@dnd/store";
import { compareKeys } from "@dnd/store/replica";

export const MAX_BUCKETS_PER_PAGE = 1_024;

/** Even with keys of the maximum size, this many versions fit into one message. */
export const MAX_VERSIONS_PER_PAGE = 2_000;

/** Starting a scan costs about as much as reading this many keys. */
export const SCAN_COST_IN_KEYS = 32;

/**
 * The most unwanted buckets that one scan reads through. `map.size` does not count tombstones, so a
 * gap may have far more rows than `maxGapIn` estimates.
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
  const versions: KeyVersion[] = [];
  for await (const { key, version } of scanBuckets(map, buckets, { after })) {
    if (versions.length === MAX_VERSIONS_PER_PAGE) {
      return { versions, nextCursor: versions.at(-1)?.key };
    }
    versions.push({ key, version });
  }
  return { versions };
}

/** Advances a scan by up to `limit` items. */
export async function take<T>(scan: AsyncIterator<T>, limit: number): Promise<T[]> {
  const items: T[] = [];
  while (items.length < limit) {
    const next = await scan.next();
    if (next.done === true) {
      break;
    }
    items.push(next.value);
  }
  return items;
}

/** Yields the local versions in ascending buckets, ordered by bucket and then by key. */
export async function* scanBuckets(
  map: VersionedMap,
  buckets: readonly number[],
  { after, upTo }: ScanOptions,
): AsyncGenerator<KeyVersion> {
  const lastBucket = upTo === undefined ? Infinity : bucketOf(upTo);
  const wanted = new Set(buckets.filter((bucket) => bucket <= lastBucket));
  const ranges = toRanges(wanted, maxGapIn(map));

  for (const [index, { from, to }] of ranges.entries()) {
    const scan = map.reader.scanHeaders(from, to, index === 0 ? after : undefined);

    for await (const keyVersion of scan) {
      const bucket = bucketOf(keyVersion.key);
      if (upTo !== undefined && bucket === lastBucket && isAfter(keyVersion.key, upTo)) {
        return;
      }
      if (wanted.has(bucket)) {
        yield keyVersion;
      }
    }
  }
}

/** Whether `key` follows `other` in the order of a scan. */
export function isAfter(key: string, other: string): boolean {
  const order = bucketOf(key) - bucketOf(other) || compareKeys(key, other);
  return order > 0;
}

/** How many unwanted buckets are cheaper to read than to skip by starting another scan. */
function maxGapIn(map: VersionedMap): number {
  const keysPerBucket = map.size / BUCKET_COUNT;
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
