import type { NodeContext } from "../context.ts";
import { StrictReplicas } from "../coordinator/strict_replicas.ts";
import { expiryHorizon } from "../replica/register_expiry.ts";
import { purgeHorizonOf } from "../replica/replica.ts";
import { Proposer, type ProposerNode } from "./proposer.ts";

/** Narrows a node to what its proposers may know of it. */
export function proposerNodeOf({
  map,
  placement,
  settler,
  shrinker,
  maxReceipts,
}: NodeContext): ProposerNode {
  return {
    selfId: placement.self.id,
    clock: map.clock,
    settler,
    shrinker,
    maxReceipts,
    times: () => ({
      confirmedTime: map.clock.confirmed(),
      expiryHorizon: expiryHorizon(map),
      purgeHorizon: purgeHorizonOf({ map, placement }),
    }),
  };
}

/** Runs a round without commands, which finishes a key's proposal or replaces its intent. */
export function finishProposal(
  context: NodeContext,
  key: string,
  signal: AbortSignal,
): Promise<unknown> {
  // Wait for this node's vote. A quorum without it might miss the proposal, and not finish it.
  const replicas = new StrictReplicas(context, { level: "quorum", signal, awaitsOwnVote: true });
  return new Proposer(proposerNodeOf(context), replicas, key, [], { signal }).decide();
}
