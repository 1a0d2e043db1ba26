// A node that has failed is *ejected*, as in the outlier detection of a load balancer: calls avoid
// it, and checks in the background decide when they may return.
import { performance, setTimeout } from "@dnd/async";
import type { HealthChecks } from "./health_checks.ts";

/** How many checks in a row a node must pass. It doubles with a failure soon after a return. */
const MIN_PASSED_CHECKS = 2;
const MAX_PASSED_CHECKS = 64;
const RELAPSE_MS = 60_000;

const CHECK_INTERVAL_MS = 2_000;

/** Failing checks stop this long after the last call, so that an unused client can be collected. */
export const IDLE_MS = 60_000;

interface Ejection {
  readonly requiredChecks: number;
  /** As of the latest check, or else of the ejection. */
  isSilent: boolean;
  isChecking: boolean;
}

/** The nodes that a client avoids. */
export class Ejections {
  readonly #checks: HealthChecks;
  readonly #closing: AbortSignal;
  readonly #onReturn: () => void;
  readonly #ejections = new Map<string, Ejection>();
  /** When each node has last returned, and after how many checks. */
  readonly #returns = new Map<string, { at: number; requiredChecks: number }>();
  /** When the latest call ended, by the monotonic clock. */
  #usedAt = 0;

  /** @param onReturn called when a node has passed its checks */
  constructor(checks: HealthChecks, closing: AbortSignal, onReturn: () => void) {
    this.#checks = checks;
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
      const health = await this.#checks.ask(url, "has-majority");
      ejection.isSilent = health === "silent";
      passedCount = health === "passed" ? passedCount + 1 : 0;
    }

    if (isCurrent()) {
      this.#ejections.delete(url);
      this.#returns.set(url, { at: performance.now(), requiredChecks });
      this.#onReturn();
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
