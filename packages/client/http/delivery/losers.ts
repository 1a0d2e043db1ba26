// When a send wins, the client leaves the nodes that were slower or have failed. This file decides
// which of them those are, and which are silent, so that all their pending calls are repeated.
import { performance } from "@dnd/async";
import { MIN_DELAY_MS } from "./hedge_delay.ts";
import type { Failure } from "../failover/node_selector.ts";
import type { DeliveryContext } from "./plan.ts";
import type { Send } from "./send.ts";

/** A node is silent once it has had this many times as long as another needed for an answer. */
const SILENCE_RATIO = 3;

/** The sends of one delivery, at the moment that one of them has won. */
export interface Race {
  winner: Send;
  /** The unanswered sends from before the winner. */
  earlier: readonly Send[];
  failures: readonly Failure[];
  isStandIn: boolean;
  /** Whether the request goes to the replicas of a key. */
  isRouted: boolean;
}

/** Tells the node selector of a win. Returns the overtaken sends whose nodes are still busy. */
export function leaveLosers(
  { winner, earlier, failures, isStandIn, isRouted }: Race,
  { nodes, delay }: DeliveryContext,
): Send[] {
  const now = performance.now();
  const latencyMs = now - winner.sentAt;

  // After a narrow or a slow win, the earlier node may only be overloaded, and repeats of all its
  // calls would add to that. The client still moves, to stay with its latest write.
  const isConclusive = isStandIn || latencyMs < MIN_DELAY_MS;
  const isSilent = ({ sentAt }: Send) => isConclusive && now - sentAt > SILENCE_RATIO * latencyMs;
  const overtaken = earlier.filter((send) => isSilent(send) || !isStandIn);
  if (overtaken.length < earlier.length) {
    // The stand-in was inconclusive. The next waits longer, or a distant node could never win.
    delay.addSample(latencyMs, delay.ms);
  }

  // If several replicas refuse calls, routing around them would add to their load, and could
  // sustain an overload after its cause has gone.
  const isOneOfSeveral = isRouted && (failures.length > 1 || nodes.ejections.size > 0);
  const failed = failures.filter(({ error }) => !isOneOfSeveral || error.status === 0);

  nodes.recordWin(winner.endpoint, [
    ...overtaken.map((send) => ({ endpoint: send.endpoint, isSilent: isSilent(send) })),
    ...failed.map(({ endpoint }) => ({ endpoint, isSilent: false })),
  ]);
  return overtaken.filter(({ endpoint }) => endpoint.transfers.size > 1);
}
