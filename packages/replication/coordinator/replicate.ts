// The ways of sending an entry to the replicas of its partition.
import { type Entry, partitionOf } from "@dnd/protocol";
import type { NodeContext } from "../context.ts";
import { awaitQuorum, type QuorumRequest, type QuorumResult } from "./quorum.ts";

export interface ReplicateOptions extends Pick<QuorumRequest, "alsoAwaits"> {
  /**
   * In-sync replicas on which a read has just found the entry. They count as having acknowledged
   * it, and are not sent it again.
   */
  holderIds?: readonly string[];
}

/** Sends an entry to all replicas, and waits until a quorum has stored it. */
export function replicateToQuorum(
  context: NodeContext,
  entry: Entry,
  required: number,
  signal: AbortSignal,
  { holderIds, alsoAwaits }: ReplicateOptions = {},
): Promise<QuorumResult> {
  const { hints } = context;
  const partition = partitionOf(entry.key);
  hints.addForDownReplicas(entry.key);

  return awaitQuorum(context, {
    kind: "write",
    partition,
    required,
    signal,
    send: (replica, id) =>
      holderIds?.includes(id) === true
        ? Promise.resolve({ isInSync: true })
        : replica.replicate(entry, context),
    alsoAwaits,
  });
}

/**
 * Like {@linkcode replicateToQuorum}, and ensures that the next read at `r=one` through this node
 * finds the entry. That read prefers the local replica, which a quorum need not include. This
 * function therefore waits briefly for the local replica, and otherwise marks it as lagging.
 */
export async function commitToQuorum(
  context: NodeContext,
  entry: Entry,
  required: number,
  signal: AbortSignal,
): Promise<QuorumResult> {
  const { placement } = context;
  const alsoAwaits = (id: string) => id === placement.self.id;

  const result = await replicateToQuorum(context, entry, required, signal, { alsoAwaits });
  if (result.reachedQuorum && !result.includesSelf) {
    placement.markMissed([entry]);
  }
  return result;
}
