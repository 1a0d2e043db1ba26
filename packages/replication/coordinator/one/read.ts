// The level `one` asks one in-sync replica, the local one if possible. That replica may have missed
// any number of writes.
import { resultWithin } from "@dnd/async";
import { partitionOf } from "@dnd/protocol";
import type { NodeContext } from "../../context.ts";
import type { Peer } from "../../peer.ts";
import { gatherResponses } from "../../peers/gather_responses.ts";
import type { ReadResponse } from "../../replica/replica.ts";
import { HEDGE_DELAY_MS, type KeyRead } from "../key_read.ts";

/**
 * While the local disk is stalled, the coordinator asks other replicas after this shorter delay.
 * Such a disk answers at once from the page cache or not at all, so a longer wait would be wasted.
 */
const STALLED_HEDGE_DELAY_MS = 10;

interface LookupOptions {
  signal: AbortSignal;
  /** Stops waiting for peers that have gone silent, as a write does. Default: false. */
  isBestEffort?: boolean;
}

/** Whether a read at `r=one` would be answered from the local cache, without a disk or a peer. */
export function isCached({ map, placement }: NodeContext, key: string): boolean {
  return placement.states.isInSync(partitionOf(key)) && map.reader.isCached(key);
}

/** Looks a key up in the cache, or else on the local disk, or else on the other replicas. */
export async function lookUpOne(
  context: NodeContext,
  keyRead: KeyRead,
  options: LookupOptions,
): Promise<ReadResponse[]> {
  const { map, placement, localReplica } = context;
  const { key, detail, partition } = keyRead;

  if (placement.states.isInSync(partition)) {
    const cached = map.reader.peek(key, detail === "header" ? "header" : "entry");
    if (cached !== undefined) {
      return [{ record: cached.record, memberId: placement.self.id, isInSync: true }];
    }

    const hedgeDelayMs = map.writer.isStalled ? STALLED_HEDGE_DELAY_MS : HEDGE_DELAY_MS;
    const local = await resultWithin(keyRead.ask(localReplica, options), hedgeDelayMs);
    if (local?.isInSync === true) {
      return [local];
    }
  }
  return lookUpPeers(context, keyRead, options);
}

/** Asks the preferred replica. If that is slow or out of sync, asks the others as well. */
async function lookUpPeers(
  { placement, rpc, priority }: NodeContext,
  keyRead: KeyRead,
  { signal, isBestEffort = false }: LookupOptions,
): Promise<ReadResponse[]> {
  const replicas = placement.liveReplicas(keyRead.partition);
  const preferred = rpc.preferredOf(replicas);
  if (preferred === undefined) {
    return [];
  }

  let isDecided = false;
  const isNeeded = () => !isDecided;
  const ask = async (peer: Peer) => await keyRead.ask(rpc.to(peer), { signal, isNeeded, priority });
  const first = ask(preferred);
  const prompt = await resultWithin(first, HEDGE_DELAY_MS);
  if (prompt?.isInSync === true) {
    return [prompt];
  }

  const others = replicas.filter((peer) => peer !== preferred).map(ask);
  const responses = await gatherResponses([first, ...others], {
    isSufficient: ({ isInSync }) => isInSync,
    shouldGiveUp: isBestEffort ? () => rpc.areAllUnresponsive(replicas) : undefined,
    signal,
  });
  isDecided = true;
  return responses;
}
