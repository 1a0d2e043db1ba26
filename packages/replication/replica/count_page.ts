// One replica's page of a count (see coordinator/ranges/count.ts). It reads only the index.
import {
  bucketOf,
  type EntryHeader,
  isInternalKey,
  type Messages,
  type RpcResponse,
} from "@dnd/protocol";
import { isLive } from "@dnd/store/replica";
import { bucketsPerRow, INDEX_ROWS_PER_SLICE, MAX_RANGE_ROWS } from "./index_walk.ts";
import { type ReplicaContext, replicaStatus, trackCoverage } from "./replica.ts";
import { SCAN_COST_IN_KEYS, toRanges } from "./version_pages.ts";

/** The result of `RequestCoordinator.count`. */
export interface KeyCount {
  /** The number of keys with a live value. */
  keyCount: number;
  /** How many of those have an expiry time. */
  expiringCount: number;
}

/** Returns this node's page. It is also the handler of the `Count` RPC. */
export async function countLocal(
  context: ReplicaContext,
  { prefix, buckets, after, excludedKeys }: Messages["CountRequest"],
): Promise<RpcResponse<"Count">> {
  const { map, placement } = context;
  const covered = trackCoverage(placement);
  const selected: EntryHeader[] = [];
  const toPage = (nextCursor?: string) => ({
    keyCount: selected.length,
    expiringCount: selected.filter(({ expiresAt }) => expiresAt !== undefined).length,
    nextCursor,
    laggingPartitions: placement.states.lagging.toBytes(),
    status: replicaStatus(placement, covered()),
  });

  const wanted = new Set(buckets);
  const excluded = new Set(excludedKeys);
  const isSelected = ({ key }: EntryHeader) =>
    key.startsWith(prefix) &&
    !isInternalKey(key) &&
    !excluded.has(key) &&
    wanted.has(bucketOf(key));

  const rowWidth = bucketsPerRow(context);
  const ranges = toRanges(wanted, SCAN_COST_IN_KEYS * rowWidth, MAX_RANGE_ROWS * rowWidth);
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
