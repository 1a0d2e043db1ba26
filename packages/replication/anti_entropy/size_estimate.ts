// Estimates how much data this node lacks. Keys are spread evenly over the partitions, so any
// peer's key count gives the size of a partition. The estimate only chooses how to fetch the data,
// so an error costs only time.
import { BUCKETS_PER_PARTITION, type RpcResponse } from "@dnd/protocol";
import type { VersionedMap } from "@dnd/store";
import { inSyncPartitionsOf } from "../peers/remote_replica.ts";
import { EMPTY_DIGEST, mayHaveData, valueRowCount } from "../replica/digests.ts";
import type { ReplicaContext } from "../replica/replica.ts";

/** The key counts include registers but not tombstones, which a bulk copy does not carry. */
export interface SizeEstimate {
  peerKeys: number;
  keysPerPartition: number;
  tombstonesPerPartition: number;
  /** The keys that this node lacks. */
  missingKeys: number;
  /** `missingKeys` divided by the number of partitions that this node is bootstrapping. */
  missingKeysPerPartition: number;
}

export function estimateSize(
  { map, placement: { states } }: ReplicaContext,
  response: RpcResponse<"GetDigests">,
): SizeEstimate {
  const { registered, purging } = states;
  const bootstrapping = registered.toArray().filter((partition) => !states.isInSync(partition));
  const peerPartitions = Math.max(inSyncPartitionsOf(response).size, 1);
  const keysPerPartition = response.keyCount / peerPartitions;
  const shortfall = keysPerPartition * (registered.size + purging.length) - valueRowCount(map);
  const bySize = Math.min(shortfall, keysPerPartition * bootstrapping.length);
  // Also estimate from the empty buckets. When both nodes take over a lost member's partitions, the
  // peer lacks as much as this node, so their sizes show no shortfall.
  const byBuckets = estimateFromEmptyBuckets(map, bootstrapping, keysPerPartition);
  const missingKeys = Math.max(bySize, byBuckets, 0);
  return {
    peerKeys: response.keyCount,
    keysPerPartition,
    tombstonesPerPartition: response.tombstoneCount / peerPartitions,
    missingKeys,
    missingKeysPerPartition: missingKeys / Math.max(bootstrapping.length, 1),
  };
}

/** Estimates the missing keys. The result is low, as a bucket with any entry counts as complete. */
function estimateFromEmptyBuckets(
  map: VersionedMap,
  partitions: number[],
  keysPerPartition: number,
): number {
  if (keysPerPartition === 0) {
    return 0;
  }

  let usedBuckets = 0;
  for (const partition of partitions.filter((candidate) => mayHaveData(map, candidate))) {
    const used = map.digests?.bucketsOf(partition).filter((digest) => digest !== EMPTY_DIGEST);
    usedBuckets += used?.length ?? BUCKETS_PER_PARTITION;
  }

  // Use the mean size of a non-empty bucket. Bucket sizes have a Poisson distribution, so some
  // buckets are empty on every replica, and would otherwise count as missing keys.
  const keysPerBucket = keysPerPartition / BUCKETS_PER_PARTITION;
  const keysPerUsedBucket = keysPerBucket / (1 - Math.exp(-keysPerBucket));
  return keysPerPartition * partitions.length - keysPerUsedBucket * usedBuckets;
}
