// What a node does about unfinished bootstraps when it shuts down gracefully.
//
// A replica that is down counts in the size of every quorum, because it may have acknowledged
// writes. A node that joins and stops again soon, as a script does, would leave such a replica
// behind in a share of all partitions, and a few such nodes would make quorums impossible. So the
// node pushes what it has accepted to the other replicas, and removes itself from the routing
// table. Its data stays on its disk, and is merged if it returns. A node that has left the cluster
// may never return, so it stays a member unless that push has succeeded.
import { withTimeout } from "@dnd/async";
import type { PartitionPlan } from "../anti_entropy/session.ts";
import { type SyncResult, syncWithPeer } from "../anti_entropy/sync.ts";
import type { NodeContext } from "../context.ts";
import type { Peer } from "../peer.ts";
import { fetchReliablePartitions } from "../peers/peer_status.ts";
import { ALL_PARTITIONS } from "../placement/partition_set.ts";
import { mayHaveData } from "../replica/digests.ts";
import { assess, type Attempt, beginAttempt, statesIn } from "./attempt.ts";
import { canUndoBootstrap } from "./transfer.ts";

const PUSH: PartitionPlan = { mode: "push", isRepairDue: true };
const PUSH_TIMEOUT_MS = 3_000;
const ANNOUNCE_TIMEOUT_MS = 1_000;

/**
 * Hands off sloppy writes, and withdraws from the partitions that this node is bootstrapping. A
 * newcomer, which is a node that had no partitions when it started, also withdraws from those that
 * it has bootstrapped, as long as their previous replicas have not released them.
 *
 * @returns whether this node has no partitions left, and other replicas have all its entries
 */
export async function withdraw(
  context: NodeContext,
  { isNewcomer }: { isNewcomer: boolean },
): Promise<boolean> {
  const { map, placement, rpc } = context;
  const { states, livePeers } = placement;

  const isUnfinished = (partition: number) => {
    if (states.isInSync(partition)) {
      const replicaCount = placement.routingTable.replicasOf(partition).length;
      return isNewcomer && replicaCount > placement.preferenceList(partition).length;
    }
    // On a newcomer, also drain the partitions that it does not replicate, even empty ones. It
    // could otherwise accept a write as a fallback, and leave before it has handed that write off.
    const mayBeFallback = isNewcomer && states.stateOf(partition) === "absent";
    return (
      mayBeFallback || mayHaveData(map, partition) || states.stateOf(partition) === "bootstrapping"
    );
  };
  const partitions = ALL_PARTITIONS.filter(isUnfinished);
  if (partitions.length === 0 || livePeers.length === 0) {
    return false;
  }

  states.startDraining(partitions);
  const attempts = partitions.map((partition) => beginAttempt(context, partition));
  const [peersInSync, sessions] = await Promise.all([
    Promise.all(livePeers.map((peer) => fetchReliablePartitions(context, peer))),
    pushToPartners(context, attempts),
  ]);
  const evidence = { stateOf: statesIn(context, sessions), hasHeardFromAllPeers: false };

  const isDispensable = (attempt: Attempt) => {
    if (!states.isInSync(attempt.partition)) {
      // Give up a bootstrapping replica if any peer is in sync. A quorum counts such a replica only
      // when all replicas respond, so that peer has every quorum write that relied on it.
      return peersInSync.some((inSync) => inSync.has(attempt.partition));
    }
    const transfer = assess(context, attempt, evidence);
    const lateIds = [...transfer.partners.keys()].filter((id) => !attempt.partnerIds.includes(id));
    return canUndoBootstrap(transfer, lateIds.length);
  };
  const withdrawn = attempts.filter(isDispensable).map(({ partition }) => partition);

  const isHandedOff = ({ partition, partnerIds }: Attempt) =>
    !mayHaveData(map, partition) ||
    partnerIds.some((id) => evidence.stateOf(id, partition) === "synced");
  // Require a successful session, which proves that the flush has finished. Otherwise a partition
  // could look empty while a slow disk is still committing its writes.
  const hasHandedOff = sessions.size > 0 && attempts.every(isHandedOff);

  if (placement.transition("release", withdrawn)) {
    await placement.save();
    // Announce the withdrawal only to the peers that have just responded. A silent peer would delay
    // the shutdown by another timeout, and learns the routing table from the others.
    const responsivePeers = livePeers.filter(
      ({ id }, index) => sessions.has(id) || peersInSync[index]?.size !== 0,
    );
    await Promise.allSettled(
      responsivePeers.map((peer) =>
        withTimeout((signal) => rpc.to(peer).syncRoutingTable(signal), {
          timeoutMs: ANNOUNCE_TIMEOUT_MS,
        }),
      ),
    );
  }
  return hasHandedOff && states.registered.size === 0;
}

/** Returns the results of the sessions that succeeded in time, by peer id. */
async function pushToPartners(
  context: NodeContext,
  attempts: Attempt[],
): Promise<Map<string, SyncResult>> {
  const sessions = new Map<string, SyncResult>();

  const pushTo = async (peer: Peer, signal: AbortSignal) => {
    // Flush first, or the push would miss accepted writes that are not in the digests yet.
    await context.map.writer.flush();
    const shared = attempts.filter(({ partnerIds }) => partnerIds.includes(peer.id));
    const partitions = new Map(shared.map(({ partition }) => [partition, PUSH]));
    sessions.set(
      peer.id,
      await syncWithPeer(context, peer, { partitions, priority: "unpaced", signal }),
    );
  };

  // Ignore failures and timeouts, so that no peer can block the shutdown. Entries that are not
  // pushed now are handed off after the restart.
  await Promise.allSettled(
    context.placement.livePeers.map((peer) =>
      withTimeout((signal) => pushTo(peer, signal), { timeoutMs: PUSH_TIMEOUT_MS }),
    ),
  );
  return new Map(sessions);
}
