// A write at the consistency level `one` is acknowledged by whichever replica stores it first,
// which need not be the primary. An update that follows it at once could therefore be applied to
// the previous value, and either the write or the update would be lost, on a healthy cluster. To
// prevent that, the coordinator compares the versions of the replicas before it sends the update.
import { type Entry, partitionOf } from "@dnd/protocol";
import { gatherResponses, resultWithin } from "../_async.ts";
import type { NodeContext } from "../context.ts";
import type { Member } from "../member.ts";
import { HEDGE_DELAY_MS } from "./read.ts";

interface PeerEntry {
  peer: Member;
  entry: Entry | undefined;
}

/**
 * Returns the entry or tombstone that the primary replica should merge before it applies an update
 * at the level `one`. Replicas that are down or silent are skipped, so this never fails.
 */
export async function findNewestKnown(
  context: NodeContext,
  key: string,
  { signal }: { signal: AbortSignal },
): Promise<Entry | undefined> {
  const { map, placement } = context;
  const partition = partitionOf(key);
  const [local, versions] = await Promise.all([
    resultWithin(map.replica.getRecord(key, { signal }), HEDGE_DELAY_MS),
    readFromPeers(context, key, {
      peers: placement.liveReplicas(partition),
      omitValue: true,
      signal,
    }),
  ]);

  // The value is fetched only if both this node and the primary are behind, which is rare.
  const [primaryId] = placement.preferenceList(partition);
  const onPrimary = versions.find(({ peer }) => peer.id === primaryId)?.entry;
  const ahead = versions.filter(({ entry }) => isNewer(entry, local) && isNewer(entry, onPrimary));
  if (ahead.length === 0) {
    return local;
  }

  const peers = ahead.map(({ peer }) => peer);
  const entries = await readFromPeers(context, key, { peers, omitValue: false, signal });
  return entries.reduce((newest, { entry }) => (isNewer(entry, newest) ? entry : newest), local);
}

function readFromPeers(
  { rpc }: NodeContext,
  key: string,
  { peers, omitValue, signal }: { peers: Member[]; omitValue: boolean; signal: AbortSignal },
): Promise<PeerEntry[]> {
  const pending = new Set(peers.filter((peer) => rpc.to(peer).isResponsive));
  const reads = [...pending].map(async (peer) => {
    try {
      const { entry } = await rpc.to(peer).read(key, { omitValue, signal });
      return { peer, entry };
    } finally {
      pending.delete(peer);
    }
  });

  return gatherResponses(reads, {
    isSufficient: () => false,
    shouldGiveUp: () => rpc.areAllUnresponsive([...pending]),
    signal,
  });
}

function isNewer(entry: Entry | undefined, other: Entry | undefined): boolean {
  return entry !== undefined && (other === undefined || entry.version > other.version);
}
