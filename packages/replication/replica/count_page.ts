// One replica's page of a count (see coordinator/count.ts). It reads the index, and no values.
import {
  BUCKET_COUNT,
  bucketOf,
  BUCKETS_PER_PARTITION,
  type EntryHeader,
  isInternalKey,
  type Messages,
  PARTITION_COUNT,
  type RpcResponse,
} from "@dnd/protocol";
import { isLive } from "@dnd/store/replica";
import { type ReplicaContext, replicaStatus, trackCoverage } from "./replica.ts";
import { SCAN_COST_IN_KEYS, toRanges } from "./version_pages.ts";

/** About how many index rows one slice of the pacer can read. */
export const INDEX_ROWS_PER_SLICE = 2_000;

/** The result of `Replicator.count`. */
export interface KeyCount {
  /** The number of keys with a live value. */
  keyCount: number;
  /** How many of those have an expiry time. */
  expiringCount: number;
}

/** Returns this node's page. It is also the handler of the `Count` RPC. */
export async function countLocal(
  { map, placement }: ReplicaContext,
  { prefix, buckets, after, excludedKeys }: Messages["CountRequest"],
): Promise<RpcResponse<"Count">> {
  const covered = trackCoverage(placement);
  const selected: EntryHeader[] = [];
  const toPage = (nextCursor?: string) => ({
    keyCount: selected.length,
    expiringCount: selected.filter(({ expiresAt }) => expiresAt !== undefined).length,
    nextCursor,
    status: replicaStatus(placement, covered()),
  });

  const wanted = new Set(buckets);
  const excluded = new Set(excludedKeys);
  const isSelected = ({ key }: EntryHeader) =>
    key.startsWith(prefix) &&
    !isInternalKey(key) &&
    !excluded.has(key) &&
    wanted.has(bucketOf(key));

  const bucketsPerKey = (placement.states.inSync.size * BUCKETS_PER_PARTITION) / (map.size + 1);
  // The size of the map leaves out tombstones and registers, so a range has room for those.
  const maxWidth = (INDEX_ROWS_PER_SLICE / 2) * bucketsPerKey;
  const ranges = toRanges(wanted, SCAN_COST_IN_KEYS * bucketsPerKey, maxWidth);
  let rows = 0;

  for (const [index, { from, to }] of ranges.entries()) {
    rows += SCAN_COST_IN_KEYS;
    for await (const headers of map.reader.scanHeaderPages(
      from,
      to,
      index === 0 ? after : undefined,
    )) {
      const now = map.clock.now();
      selected.push(...headers.filter((header) => isLive(header, now) && isSelected(header)));
      rows += headers.length;
      if (rows >= INDEX_ROWS_PER_SLICE && headers.length > 0) {
        return toPage(headers.at(-1)?.key);
      }
    }
  }
  return toPage();
}

/** Extrapolates the cluster's keys with a prefix from the first local ones in hash order. */
export async function estimateCount(
  { map, placement }: ReplicaContext,
  prefix: string,
): Promise<number> {
  const [firstPartition = 0] = placement.states.inSync.toArray();
  const from = firstPartition * BUCKETS_PER_PARTITION;

  for await (const headers of map.reader.scanHeaderPages(from, BUCKET_COUNT)) {
    const live = headers.filter(
      (header) => !isInternalKey(header.key) && isLive(header, map.clock.now()),
    );
    const share =
      live.filter(({ key }) => key.startsWith(prefix)).length / Math.max(live.length, 1);
    return Math.round(
      (share * map.size * PARTITION_COUNT) / Math.max(placement.states.registered.size, 1),
    );
  }
  return 0;
}
