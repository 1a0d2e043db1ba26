// What a delivery is given: the calls of one request, and the state that all of a client's share.
import type { ClusterClock } from "../cluster_clock.ts";
import type { Call } from "../failover/call.ts";
import type { Answer } from "../failover/decide.ts";
import type { Question } from "../failover/health_checks.ts";
import type { HedgeDelay } from "./hedge_delay.ts";
import type { NodeSelector, Routing } from "../failover/node_selector.ts";
import type { Probes } from "./probes.ts";
import type { RetryBudget } from "./retry_budget.ts";
import type { Send } from "./send.ts";

/** The place of a request in a window (batching/send_window.ts). */
export interface Slot {
  /**
   * Frees the place. Later calls do nothing.
   *
   * @param refusal which share of the calls an overloaded node has refused, if any
   */
  release(refusal?: { share: number; retryAfterMs: number | undefined }): void;
}

export interface DeliveryPlan<C extends Call> {
  calls: readonly C[];
  /** Makes the request, and returns an answer for each of its calls. */
  transmit(this: void, send: Send<C>): Promise<Answer[]>;
  /** Requests of one group take about the same time, and share a hedge delay. */
  group: string;
  /** Whether a send costs a node little. */
  isCheap: boolean;
  /** What a probe asks a node at which the request is overdue. Default: it is not probed. */
  probe?: Question | undefined;
  slot?: Slot | undefined;
  /** Default: the request goes to the current node. */
  routing?: Routing | undefined;
}

export interface DeliveryContext {
  nodes: NodeSelector;
  clock: ClusterClock;
  delay: HedgeDelay;
  budget: RetryBudget;
  probes: Probes;
  /** Whether the runtime may make a send twice. */
  mayResend: boolean;
  /** Resolves when the clock has a new sample, or the time is up. */
  syncClock(timeoutMs: number): Promise<void>;
}
