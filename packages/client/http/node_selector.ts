// Chooses the node for each request. A client has one *home* node, and clients differ in their
// homes. Spreading one client's keys instead would split its batches, and no node could list what
// the client has just written: only its coordinator is sure to see a plain write at once.
//
// When the home fails, the next URL stands in, and the client checks the home's readiness in the
// background, so that no call pays for finding out. The return is the client's own choice, and
// should not cost it its latest writes, which may still be on their way to the home. Writes
// therefore pause for a moment, and for a while reads follow the writes to the stand-in.
import { sleep, withTimeout } from "@dnd/async";
import { RecentWrites } from "./recent_writes.ts";
import type { ApiRequest } from "./request.ts";

/** How many checks in a row the home must pass. It doubles with a failure soon after a return. */
const MIN_PASSED_CHECKS = 2;
const MAX_PASSED_CHECKS = 64;
const RELAPSE_MS = 60_000;

const CHECK_INTERVAL_MS = 2_000;
const CHECK_TIMEOUT_MS = 1_500;

/** Failing checks stop this long after the last call, so that an unused client can be collected. */
const IDLE_MS = 60_000;

/**
 * Without a pause, a home whose clock is slightly behind could give a write an earlier timestamp
 * than the previous one got from the stand-in, and the later write would be discarded.
 */
const WRITE_PAUSE_MS = 100;

/** How long a former stand-in serves the reads of what was written through it. */
const HANDOVER_MS = 10_000;

/** For each set of URLs, the position of the next client's home. */
const nextHomes = new Map<string, number>();

/**
 * Orders URLs for a new client, its home first. The clients of a process take turns, from a random
 * start. The rest is shuffled, so that the clients of a failed node spread over the others.
 */
export function spreadOrder(urls: readonly string[]): string[] {
  const remaining = [...new Set(urls)].sort();
  const randomIndex = () => Math.floor(Math.random() * remaining.length);
  const name = remaining.join(" ");
  const homeIndex = nextHomes.get(name) ?? randomIndex();
  nextHomes.set(name, (homeIndex + 1) % remaining.length);

  const order = remaining.splice(homeIndex, 1);
  while (remaining.length > 0) {
    order.push(...remaining.splice(randomIndex(), 1));
  }
  return order;
}

interface NodeSelectorOptions {
  /** The home, followed by the other nodes in the order of failover. */
  urls: readonly string[];
  /** Checks a node's readiness. It never rejects. */
  isReady: (url: string, timeoutMs: number) => Promise<boolean>;
  closing: AbortSignal;
}

/** Fails over from a client's home node, and returns to it once it has recovered. */
export class NodeSelector {
  readonly #options: NodeSelectorOptions;
  readonly #listeners: (() => void)[] = [];
  readonly #writes = new RecentWrites();
  #index = 0;
  /** The running series of checks of the home. A series that is no longer here must not act. */
  #checks: { passed: number } | undefined;
  #requiredChecks = MIN_PASSED_CHECKS;
  #usedAt = -Infinity;
  /** The time of the return, or of a later write that the stand-in has acknowledged. */
  #leftStandInAt = -Infinity;
  #writePause: Promise<void> | undefined;

  constructor(options: NodeSelectorOptions) {
    this.#options = options;
  }

  /** The home, or its stand-in. */
  get currentUrl(): string {
    return String(this.#options.urls[this.#index]);
  }

  /** Set while writes should wait for a return. */
  get writePause(): Promise<void> | undefined {
    return this.#writePause;
  }

  get #isAway(): boolean {
    return this.#index !== 0;
  }

  /** Calls the listener whenever `currentUrl` has changed. */
  onChange(listener: () => void): void {
    this.#listeners.push(listener);
  }

  /** The node that should get a request now. */
  urlFor(request: ApiRequest): string {
    if (this.#isAway || this.#writes.isEmpty) {
      return this.currentUrl;
    }
    if (performance.now() - this.#leftStandInAt > HANDOVER_MS) {
      this.#writes.clear();
    }
    return this.#writes.latestCoordinator(request) ?? this.currentUrl;
  }

  /** Notes that a call has begun, which keeps the checks of a failed home going. */
  recordUse(): void {
    if (this.#isAway) {
      this.#usedAt = performance.now();
      if (this.#checks === undefined) {
        void this.#returnWhenReady();
      }
    }
  }

  recordSuccess(request: ApiRequest, url: string): void {
    if (request.isWrite && url !== this.#options.urls[0]) {
      this.#leftStandInAt = performance.now();
      this.#writes.record(request, url);
    } else if (request.isWrite && !this.#writes.isEmpty) {
      this.#writes.record(request, url);
    }
  }

  /** Moves to the next URL, unless a concurrent request has already moved past the failed one. */
  recordFailure(url: string | undefined): void {
    if (url === this.currentUrl) {
      this.#failOverTo((this.#index + 1) % this.#options.urls.length);
    } else if (url !== undefined && !this.#isAway) {
      // The former stand-in has failed, which ends the handover.
      this.#writes.clear();
    }
  }

  /**
   * Moves to the first other node that reports itself ready, and returns whether there is one. An
   * unready node may still serve calls, so it is not given up for one that might be down.
   */
  async moveToReadyNode(remainingMs: number, signal: AbortSignal | undefined): Promise<boolean> {
    const { urls, isReady } = this.#options;
    const unreadyUrl = this.currentUrl;
    const timeoutMs = Math.max(1, Math.min(remainingMs / 2, CHECK_TIMEOUT_MS));
    const checks = urls.map(async (url) => url !== unreadyUrl && isReady(url, timeoutMs));

    for (const [index, check] of checks.entries()) {
      const hasPassed = await withTimeout(check, { signal });
      if (hasPassed && this.#index === index) {
        // A concurrent call has already moved there.
        return true;
      }
      if (hasPassed && this.currentUrl === unreadyUrl) {
        if (index === 0) {
          // One check is enough even after a relapse, since the alternative is an unready node.
          await withTimeout(this.#returnHome(), { signal });
        } else {
          this.#failOverTo(index);
        }
        return true;
      }
    }
    return false;
  }

  #failOverTo(index: number): void {
    if (!this.#isAway && this.#checks === undefined) {
      // A node can pass its checks and still fail calls. Each return would then cost a timeout.
      const isRelapse = performance.now() - this.#leftStandInAt < RELAPSE_MS;
      const doubled = Math.min(this.#requiredChecks * 2, MAX_PASSED_CHECKS);
      this.#requiredChecks = isRelapse ? doubled : MIN_PASSED_CHECKS;
    }
    this.#writes.clear();
    this.#moveTo(index);
    this.recordUse();
  }

  /** Pauses the writes, and then starts the handover. Concurrent callers share one pause. */
  #returnHome(): Promise<void> {
    this.#writePause ??= sleep(WRITE_PAUSE_MS, this.#options.closing).then(() => {
      this.#writePause = undefined;
      this.#checks = undefined;
      this.#leftStandInAt = performance.now();
      this.#moveTo(0);
    });
    return this.#writePause;
  }

  #moveTo(index: number): void {
    this.#index = index;
    this.#listeners.forEach((listener) => listener());
  }

  async #returnWhenReady(): Promise<void> {
    const { urls, isReady, closing } = this.#options;
    const checks = { passed: 0 };
    this.#checks = checks;

    while (checks.passed < this.#requiredChecks) {
      await nextCheck();
      const isIdle = checks.passed === 0 && performance.now() - this.#usedAt > IDLE_MS;
      if (closing.aborted || !this.#isAway || isIdle || this.#checks !== checks) {
        break;
      }
      checks.passed = (await isReady(String(urls[0]), CHECK_TIMEOUT_MS)) ? checks.passed + 1 : 0;
    }

    if (this.#checks !== checks) {
      return;
    }
    if (checks.passed < this.#requiredChecks) {
      this.#checks = undefined;
    } else {
      await this.#returnHome();
    }
  }
}

/**
 * Waits without keeping the process alive. A check in flight does keep it alive, so all clients
 * check at the same moments. Overlapping checks of a silent node would never let the process exit.
 */
function nextCheck(): Promise<void> {
  const remainingMs = CHECK_INTERVAL_MS - (performance.now() % CHECK_INTERVAL_MS);
  // A timer can fire early, and the same moment must not count as two checks.
  const delayMs = remainingMs < 10 ? remainingMs + CHECK_INTERVAL_MS : remainingMs;
  // A browser's timer is a number, and has no `unref`.
  return new Promise((resolve) => void setTimeout(resolve, delayMs).unref?.());
}
