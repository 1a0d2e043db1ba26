// How much data this node lacks. Keys are spread evenly over the partitions, so the size of any
// peer tells. The estimate only chooses how to fetch the data, so it may be wrong.
import type { RpcResponse } from "@dnd/protocol";
import { inSyncPartitionsOf } from "../peers/peer_channel.ts";
import type { ReplicaContext } from "../replica/replica.ts";

export interface SizeEstimate {
  peerKeys: number;
  keysPerPartition: number;
  /** The keys that this node lacks. */
  missingKeys: number;
  /** The same, for each partition that it is bootstrapping. */
  missingKeysPerPartition: number;
}

export function estimateSize(
  { map, placement: { states } }: ReplicaContext,
  response: RpcResponse<"GetDigests">,
): SizeEstimate | undefined {
  const peerKeys = response.keyCount;
  if (peerKeys === undefined) {
    return undefined;
  }

  const registeredCount = states.registered.size;
  const bootstrapCount = registeredCount - states.inSync.size;
  const keysPerPartition = peerKeys / Math.max(inSyncPartitionsOf(response).size, 1);
  const shortfall = keysPerPartition * (registeredCount + states.purging.length) - map.size;
  const missingKeys = Math.max(Math.min(shortfall, keysPerPartition * bootstrapCount), 0);
  const missingKeysPerPartition = missingKeys / Math.max(bootstrapCount, 1);
  return { peerKeys, keysPerPartition, missingKeys, missingKeysPerPartition };
}
