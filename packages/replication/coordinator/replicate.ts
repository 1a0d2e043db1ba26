// The two ways of sending an entry to the replicas of its partition.
import { type Entry, partitionOf } from "@dnd/protocol";
import { mergeReplicated, type NodeContext } from "../context.ts";
import { drainingError } from "../rpc/transport.ts";
import { awaitQuorum, type QuorumResult } from "./quorum.ts";

/** Sends an entry to all replicas, and waits until a quorum has stored it. */
export function replicateToQuorum(
  context: NodeContext,
  entry: Entry,
  required: number,
  signal: AbortSignal,
): Promise<QuorumResult> {
  const { placement, rpc, hints, changeFeed } = context;
  const partition = partitionOf(entry.key);
  hints.addForDownReplicas(entry.key);

  return awaitQuorum(context, {
    partition,
    required,
    signal,
    remote: (peer) => rpc.to(peer).replicate(entry),
    async local() {
      if (placement.states.isDraining(partition)) {
        throw drainingError(partition);
      }
      changeFeed.publish(await mergeReplicated(context, [entry]));
      return { isInSync: placement.states.isInSync(partition) };
    },
  });
}

/**
 * Sends an entry that one member has already stored to the other live replicas. Waits only for the
 * local replica, if there is one. Failures are ignored, because they leave hints.
 */
export async function replicateAsync(
  context: NodeContext,
  entry: Entry,
  storedOn: string,
): Promise<void> {
  const { placement, rpc, hints, changeFeed } = context;
  const partition = partitionOf(entry.key);
  hints.addForDownReplicas(entry.key);

  const peers = placement.liveReplicas(partition).filter(({ id }) => id !== storedOn);
  void Promise.allSettled(peers.map((peer) => rpc.to(peer).replicate(entry)));

  if (placement.self.id !== storedOn && placement.states.acceptsWrites(partition)) {
    const [local] = await Promise.allSettled([mergeReplicated(context, [entry])]);
    if (local.status === "fulfilled") {
      changeFeed.publish(local.value);
    }
  }
}
