// A node that has failed is *ejected*, as in the outlier detection of a load balancer: calls avoid
// it, and checks in the background decide when they may return.
import { performance, setTimeout } from "@dnd/async";
import type { HealthProber } from "./health_prober.ts";

/** How many checks in a row a node must pass. It doubles with a failure soon after a return. */
const MIN_PASSED_CHECKS = 2;
const MAX_PASSED_CHECKS = 64;
const RELAPSE_MS = 60_000;

const CHECK_INTERVAL_MS = 2_000;

/** Failing checks stop this long after the last call, so that an unused client can be collected. */
const IDLE_MS = 60_000;

interface Ejection {
  requiredChecks: number;
  isChecking: boolean;
  /** Whether the latest check has failed. */
  isFailing: boolean;
}

/** The nodes that a client avoids. */
export class Ejections {
  readonly #prober: HealthProber;
  readonly #closing: AbortSignal;
  readonly #onRecovery: (url: string) => void;
  readonly #ejections = new Map<string, Ejection>();
  /** When each node has last returned, and after how many checks. */
  readonly #returns = new Map<string, { at: number; requiredChecks: number }>();
  /** When the latest call ended, by the monotonic clock. */
  #usedAt = 0;

  /** @param onRecovery called when a node has passed its checks, and may be readmitted */
  constructor(prober: HealthProber, closing: AbortSignal, onRecovery: (url: string) => void) {
    this.#prober = prober;
    this.#closing = closing;
    this.#onRecovery = onRecovery;
  }

  has(url: string): boolean {
    return this.#ejections.has(url);
  }

  /** Whether a node is ejected, although its latest check, if any, has found it ready. */
  seemsReady(url: string): boolean {
    return this.#ejections.get(url)?.isFailing === false;
  }

  eject(url: string): void {
    if (this.has(url)) {
      return;
    }

    // A node can pass its checks and still fail calls. Each return would then cost a timeout.
    const lastReturn = this.#returns.get(url);
    const isRelapse = lastReturn !== undefined && performance.now() - lastReturn.at < RELAPSE_MS;
    const requiredChecks = isRelapse
      ? Math.min(lastReturn.requiredChecks * 2, MAX_PASSED_CHECKS)
      : MIN_PASSED_CHECKS;
    this.#returns.delete(url);
    this.#ejections.set(url, { requiredChecks, isChecking: false, isFailing: false });
    this.keepChecking();
  }

  /**
   * Ends an ejection. While all nodes are down, the client tries each again and again, although
   * none has recovered. Those failures are no relapses.
   */
  readmit(url: string, { hasRecovered }: { hasRecovered: boolean }): void {
    const ejection = this.#ejections.get(url);
    this.#ejections.delete(url);
    if (ejection !== undefined && hasRecovered) {
      this.#returns.set(url, { at: performance.now(), requiredChecks: ejection.requiredChecks });
    }
  }

  /** Records that the client is in use, and resumes the checks that have stopped. */
  keepChecking(): void {
    for (const [url, ejection] of this.#ejections) {
      this.#usedAt = performance.now();
      if (!ejection.isChecking) {
        void this.#awaitRecovery(url, ejection);
      }
    }
  }

  async #awaitRecovery(url: string, ejection: Ejection): Promise<void> {
    const isCurrent = () => this.#ejections.get(url) === ejection;
    let passedCount = 0;
    ejection.isChecking = true;

    while (passedCount < ejection.requiredChecks) {
      await nextCheck();
      const isUnused = passedCount === 0 && performance.now() - this.#usedAt > IDLE_MS;
      if (this.#closing.aborted || !isCurrent() || isUnused) {
        ejection.isChecking = false;
        return;
      }
      ejection.isFailing = (await this.#prober.check(url)) !== "ready";
      passedCount = ejection.isFailing ? 0 : passedCount + 1;
    }

    if (isCurrent()) {
      this.#onRecovery(url);
    }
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
