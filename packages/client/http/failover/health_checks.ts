// Asks nodes how they are. A node answers that ahead of its queues, so even an overloaded one does.
import { withTimeout } from "@dnd/async";
import { type Get, isFromNode } from "../runtime/http_client.ts";
import type { Endpoint } from "./endpoint.ts";
import type { RecentLatency } from "./recent_latency.ts";

const MIN_TIMEOUT_MS = 1_500;
const MAX_TIMEOUT_MS = 10_000;

/** A check may take this many times as long as a call. */
const PATIENCE_RATIO = 4;

const PATHS = {
  alive: "/health",
  ready: "/health/ready",
  /** Without `quorum`, a node that is cut off from its peers would count as ready. */
  "has-majority": "/health/ready?quorum=true",
};

export type Question = keyof typeof PATHS;
export type Health = "passed" | "failed" | "silent";

export class HealthChecks {
  readonly #get: Get;
  readonly #closing: AbortSignal;
  readonly #inFlight = new Map<string, Promise<Health>>();
  readonly #latency: RecentLatency;

  constructor(get: Get, closing: AbortSignal, latency: RecentLatency) {
    this.#latency = latency;
    this.#get = get;
    this.#closing = closing;
  }

  /**
   * A check that times out loses its connection, and the next must open another. If the whole
   * cluster is slow, the checks of many clients would keep it so, unless they waited longer too.
   */
  get timeoutMs(): number {
    return Math.min(Math.max(PATIENCE_RATIO * this.#latency.ms, MIN_TIMEOUT_MS), MAX_TIMEOUT_MS);
  }

  /** Never rejects. Concurrent callers share one request. */
  ask(node: Endpoint | string, question: Question): Promise<Health> {
    const via = typeof node === "string" ? undefined : node;
    const url = (via?.url ?? (node as string)) + PATHS[question];
    const name = `${url} ${via?.channel ?? 0}`;
    const ask = async (signal: AbortSignal): Promise<Health> => {
      const response = await this.#get(url, signal, via);
      await response.bytes();
      if (!isFromNode(response)) {
        return "silent";
      }
      return response.status === 200 ? "passed" : "failed";
    };

    // The reason does not matter here. Calls to the node report it, if no other node serves them.
    return this.#inFlight.getOrInsertComputed(name, () =>
      withTimeout(ask, { timeoutMs: this.timeoutMs, signal: this.#closing })
        .catch((): Health => "silent")
        .finally(() => this.#inFlight.delete(name)),
    );
  }
}
