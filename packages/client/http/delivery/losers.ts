// When a send wins, the client leaves the nodes that were slower or have failed. This file decides
// which of them those are, and which are silent, so that all their pending calls are repeated.
import { performance } from "@dnd/async";
import { MIN_DELAY_MS, SILENCE_RATIO } from "./hedge_delay.ts";
import type { Failure } from "../failover/node_selector.ts";
import type { DeliveryContext } from "./plan.ts";
import type { Send } from "./send.ts";

/** The sends of one delivery, at the moment that one of them has won. */
export interface Race {
  winner: Send;
  /** The unanswered sends from before the winner. */
  earlier: readonly Send[];
  failures: readonly Failure[];
  /** Whether the request goes to the replicas of a key. */
  isRouted: boolean;
}

/** Tells the node selector of a win. Returns the overtaken sends whose nodes are still busy. */
export function leaveLosers(
  { winner, earlier, failures, isRouted }: Race,
  { nodes, budget }: DeliveryContext,
): Send[] {
  const now = performance.now();
  const latencyMs = now - winner.sentAt;

  // After a narrow or a slow win, the earlier node may only be overloaded, and repeats of all its
  // calls would add to that. The client still moves, to stay with its latest write.
  const isConclusive = latencyMs < MIN_DELAY_MS;
  const isSilent = ({ sentAt }: Send) => isConclusive && now - sentAt > SILENCE_RATIO * latencyMs;

  // If several replicas refuse calls, routing around them would add to their load, and could
  // sustain an overload after its cause has gone.
  const isOneOfSeveral = isRouted && (failures.length > 1 || nodes.ejections.size > 0);
  // A low budget shows the same of refusals, which then reach all nodes in turn.
  const isShared = ({ error }: Failure) =>
    (isOneOfSeveral && error.status !== 0) || (isRouted && error.status === 429 && budget.isLow);
  const failed = failures.filter((failure) => !isShared(failure));

  nodes.recordWin(winner.endpoint, [
    ...earlier.map((send) => ({ endpoint: send.endpoint, isSilent: isSilent(send) })),
    ...failed.map(({ endpoint }) => ({ endpoint, isSilent: false })),
  ]);
  return earlier.filter(({ endpoint }) => endpoint.transfers.size > 1);
}
