// A node that has failed is *ejected*, as in the outlier detection of a load balancer: calls avoid
// it, and checks in the background decide when they may return.
import { performance, setTimeout, withTimeout } from "@dnd/async";
import { type Get, isFromNode } from "../runtime/http_client.ts";
import type { Endpoint } from "./endpoint.ts";

const READINESS_PATH = "/health/ready";

/** How many checks in a row a node must pass. It doubles with a failure soon after a return. */
const MIN_PASSED_CHECKS = 2;
const MAX_PASSED_CHECKS = 64;
const RELAPSE_MS = 60_000;

const CHECK_INTERVAL_MS = 2_000;
const CHECK_TIMEOUT_MS = 1_500;

/** Failing checks stop this long after the last call, so that an unused client can be collected. */
export const IDLE_MS = 60_000;

type Health = "ready" | "unready" | "silent";

interface Ejection {
  readonly requiredChecks: number;
  /** As of the latest check, or else of the ejection. */
  isSilent: boolean;
  isChecking: boolean;
}

/** The nodes that a client avoids. */
export class Ejections {
  readonly #get: Get;
  readonly #closing: AbortSignal;
  readonly #onReturn: () => void;
  readonly #ejections = new Map<string, Ejection>();
  /** When each node has last returned, and after how many checks. */
  readonly #returns = new Map<string, { at: number; requiredChecks: number }>();
  readonly #checksInFlight = new Map<string, Promise<Health>>();
  /** When the latest call ended, by the monotonic clock. */
  #usedAt = 0;

  /** @param onReturn called when a node has passed its checks */
  constructor(get: Get, closing: AbortSignal, onReturn: () => void) {
    this.#get = get;
    this.#closing = closing;
    this.#onReturn = onReturn;
  }

  get size(): number {
    return this.#ejections.size;
  }

  of(url: string): { readonly isSilent: boolean } | undefined {
    return this.#ejections.get(url);
  }

  eject(url: string, { isSilent }: { isSilent: boolean }): void {
    const ejection = this.#ejections.get(url);
    if (ejection !== undefined) {
      ejection.isSilent ||= isSilent;
      return;
    }

    // A node can pass its checks and still fail calls. Each return would then delay some.
    const lastReturn = this.#returns.get(url);
    const isRelapse = lastReturn !== undefined && performance.now() - lastReturn.at < RELAPSE_MS;
    const requiredChecks = isRelapse
      ? Math.min(lastReturn.requiredChecks * 2, MAX_PASSED_CHECKS)
      : MIN_PASSED_CHECKS;
    this.#returns.delete(url);
    this.#ejections.set(url, { isSilent, requiredChecks, isChecking: false });
  }

  /** Ends an ejection without checks, because the node has done better than the others. */
  readmit(url: string): void {
    this.#ejections.delete(url);
  }

  /** Records that the client is in use, and starts the checks that are not running. */
  keepChecking(): void {
    for (const [url, ejection] of this.#ejections) {
      this.#usedAt = performance.now();
      if (!ejection.isChecking) {
        void this.#awaitRecovery(url, ejection);
      }
    }
  }

  async #awaitRecovery(url: string, ejection: Ejection): Promise<void> {
    const { requiredChecks } = ejection;
    const isCurrent = () => this.#ejections.get(url) === ejection;
    let passedCount = 0;
    ejection.isChecking = true;

    while (passedCount < requiredChecks) {
      await nextCheck();
      const isUnused = passedCount === 0 && performance.now() - this.#usedAt > IDLE_MS;
      if (this.#closing.aborted || !isCurrent() || isUnused) {
        ejection.isChecking = false;
        return;
      }
      // Without `quorum`, a node that is cut off from its peers would count as ready.
      const health = await this.#check(`${url}${READINESS_PATH}?quorum=true`);
      ejection.isSilent = health === "silent";
      passedCount = health === "ready" ? passedCount + 1 : 0;
    }

    if (isCurrent()) {
      this.#ejections.delete(url);
      this.#returns.set(url, { at: performance.now(), requiredChecks });
      this.#onReturn();
    }
  }

  /** Whether a node is ready, with or without a majority. */
  async isServing(endpoint: Endpoint): Promise<boolean> {
    return (await this.#check(endpoint.url + READINESS_PATH, endpoint)) === "ready";
  }

  /** Sends a health check. Concurrent callers share one request. */
  #check(url: string, via?: Endpoint): Promise<Health> {
    const name = `${url} ${via?.channel}`;
    const ask = async (signal: AbortSignal): Promise<Health> => {
      const response = await this.#get(url, signal, via);
      await response.bytes();
      if (!isFromNode(response)) {
        return "silent";
      }
      return response.status === 200 ? "ready" : "unready";
    };
    // The reason does not matter here. Calls to the node report it, if no other node serves them.
    const limits = { timeoutMs: CHECK_TIMEOUT_MS, signal: this.#closing };
    const check =
      this.#checksInFlight.get(name) ??
      withTimeout(ask, limits)
        .catch((): Health => "silent")
        .finally(() => this.#checksInFlight.delete(name));
    this.#checksInFlight.set(name, check);
    return check;
  }
}

/**
 * A check in flight keeps the process alive, so all clients check at the same moments. Overlapping
 * checks of a silent node would never let the process exit.
 */
function nextCheck(): Promise<void> {
  const remainingMs = CHECK_INTERVAL_MS - (performance.now() % CHECK_INTERVAL_MS);
  // A timer can fire early, and the same moment must not count as two checks.
  const delayMs = Math.ceil(remainingMs < 10 ? remainingMs + CHECK_INTERVAL_MS : remainingMs);
  // A browser's timer is a number, and has no `unref`.
  return new Promise((resolve) => setTimeout(resolve, delayMs).unref?.());
}
