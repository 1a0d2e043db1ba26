// What a delivery is given: the calls of one request, and the state that all of a client's share.
import type { ClusterClock } from "../cluster_clock.ts";
import type { Call } from "../failover/call.ts";
import type { Answer } from "../failover/decide.ts";
import type { Endpoint } from "../failover/endpoint.ts";
import type { HedgeDelay } from "./hedge_delay.ts";
import type { NodeSelector, Routing } from "../failover/node_selector.ts";
import type { Send } from "./send.ts";

export interface DeliveryPlan<C extends Call> {
  calls: readonly C[];
  /** Makes the request, and returns an answer for each of its calls. */
  transmit(this: void, send: Send<C>): Promise<Answer[]>;
  /** Requests of one group take about the same time, and share a hedge delay. */
  group: string;
  /** Whether a send costs a node little. */
  isCheap: boolean;
  /** Hedges a small read that starts at an endpoint, to find out whether that is silent. */
  sendStandIn?: ((endpoint: Endpoint) => void) | undefined;
  /** Default: the request goes to the current node. */
  routing?: Routing | undefined;
  /** Set for a stand-in: the endpoint that it tests. */
  suspect?: Endpoint | undefined;
}

export interface DeliveryContext {
  nodes: NodeSelector;
  clock: ClusterClock;
  delay: HedgeDelay;
  /** Whether the runtime may make a send twice. */
  mayResend: boolean;
  /** Resolves when the clock has a new sample, or the time is up. */
  syncClock(timeoutMs: number): Promise<void>;
}
