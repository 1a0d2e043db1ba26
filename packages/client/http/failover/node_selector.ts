// Chooses the node for a client's requests. A client has one *home* node, and clients differ in
// their homes. Spreading one client's keys instead would split its batches, and no node could list
// what the client has just written: only its coordinator is sure to see a plain write at once.
//
//            the node fails                  the home passes its checks
//     home -------------------> away ------------------------------------> returning
//       ^                   (on a stand-in)                                    |
//       +-------------------------- after a pause of the writes ---------------+
//
// A failed call does not always show that its node has failed. The caller may have given up, or the
// key may lack a quorum on every node. So a node that falls silent or refuses a key is *checked*,
// and is left for a node that is in a better condition. A node that passes its checks is left only
// if another serves a call that it has failed, or if it fails several keys in a row.
import { performance, setTimeout, sleep } from "@dnd/async";
import type { Verdict } from "./decide.ts";
import type { HealthProber } from "./health_prober.ts";

/** How many checks in a row the home must pass. It doubles with a failure soon after a return. */
const MIN_PASSED_CHECKS = 2;
const MAX_PASSED_CHECKS = 64;
const RELAPSE_MS = 60_000;

const CHECK_INTERVAL_MS = 2_000;

/** A node that fails calls on this many keys, and serves none in between, is at fault itself. */
const MAX_FAILED_KEYS = 3;

/** Failing checks stop this long after the last call, so that an unused client can be collected. */
const IDLE_MS = 60_000;

/**
 * Without a pause, a home whose clock is slightly behind could give a write an earlier timestamp
 * than the previous one got from the stand-in, and the later write would be discarded.
 */
const WRITE_PAUSE_MS = 100;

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

interface Away {
  name: "away";
  url: string;
  /** When the latest call ended, by the monotonic clock. */
  usedAt: number;
  isCheckingHome: boolean;
}

type State =
  | { name: "home"; url: string; returnedAt: number }
  | Away
  | { name: "returning"; url: string; pause: Promise<void> };

/** Fails over from a client's home node, and returns to it once it has recovered. */
export class NodeSelector {
  /** The home, followed by the other nodes in the order of failover. */
  readonly urls: readonly string[];
  /** Aborts when the client closes. */
  readonly closing: AbortSignal;
  readonly prober: HealthProber;
  readonly #homeUrl: string;
  readonly #listeners: (() => void)[] = [];
  /** What the current node has failed since it last served a call. */
  readonly #failedActions = new Set<string>();
  #state: State;
  #requiredChecks = MIN_PASSED_CHECKS;

  constructor(urls: readonly string[], prober: HealthProber, closing: AbortSignal) {
    this.urls = urls;
    this.closing = closing;
    this.prober = prober;
    this.#homeUrl = String(urls[0]);
    this.#state = { name: "home", url: this.#homeUrl, returnedAt: -Infinity };
  }

  /** The home, or its stand-in. */
  get currentUrl(): string {
    return this.#state.url;
  }

  /** Set while writes should wait for a return. */
  get writePause(): Promise<void> | undefined {
    return this.#state.name === "returning" ? this.#state.pause : undefined;
  }

  /** Calls the listener whenever `currentUrl` has changed. */
  onChange(listener: () => void): void {
    this.#listeners.push(listener);
  }

  /** The node for a call that has just failed on these: the current one, or else the next. */
  nextUrl(failedUrls: readonly string[]): string {
    if (!failedUrls.includes(this.currentUrl)) {
      return this.currentUrl;
    }
    return this.urlsExcept(failedUrls)[0] ?? this.currentUrl;
  }

  /** The remaining nodes in the order of failover, from the current one on. */
  urlsExcept(failedUrls: readonly string[]): string[] {
    const index = this.urls.indexOf(this.currentUrl);
    const rotation = [...this.urls.slice(index), ...this.urls.slice(0, index)];
    return rotation.filter((url) => !failedUrls.includes(url));
  }

  /**
   * Acts on what an attempt has shown about a node.
   *
   * @param call its `action` identifies its key, and its `failedUrls` have failed it before
   */
  report(
    url: string,
    verdict: Verdict,
    call: { action: string; failedUrls: readonly string[] },
  ): void {
    this.#keepCheckingHome();
    if (verdict === "served") {
      this.prober.recordServed(url);
      if (url === this.currentUrl) {
        this.#failedActions.clear();
      } else if (call.failedUrls.includes(this.currentUrl)) {
        this.#failOverTo(url);
      }
      return;
    }

    // A concurrent call may have moved the client past this node already.
    if (url !== this.currentUrl || this.urls.length === 1) {
      return;
    }
    if (verdict === "failed-key") {
      this.#failedActions.add(call.action);
    }
    if (verdict === "failed" || this.#failedActions.size >= MAX_FAILED_KEYS) {
      this.#failOverTo(this.nextUrl([url]));
    } else {
      // A slow call says nothing against an unready node, which `init` or `join` may be using.
      void this.leaveIfUnhealthy(url, { mustBeReady: verdict !== "unanswered" });
    }
  }

  /** Checks a node. If that fails, continues as {@linkcode leaveForHealthier}. */
  async leaveIfUnhealthy(
    url: string,
    { mustBeReady }: { mustBeReady: boolean },
  ): Promise<string | undefined> {
    const health = await this.prober.check(url);
    const hasFailed = health === "silent" || (health === "unready" && mustBeReady);
    return hasFailed ? this.leaveForHealthier(url, health) : undefined;
  }

  /**
   * Returns a healthier node than this one, and moves there unless the client has moved already. If
   * there is none, the fault may lie with the whole cluster or this process, and moving is no help.
   */
  async leaveForHealthier(
    url: string,
    health: "unready" | "silent",
    timeoutMs?: number,
  ): Promise<string | undefined> {
    const otherUrls = this.urls.filter((other) => other !== url);
    const best = await this.prober.findHealthiest(otherUrls, timeoutMs);
    if (best === undefined || best.health === health) {
      return undefined;
    }

    if (url === this.currentUrl && best.url === this.#homeUrl) {
      // One check is enough even after a relapse, since the alternative is a worse node.
      await this.#returnHome();
    } else if (url === this.currentUrl) {
      this.#failOverTo(best.url);
    }
    return best.url;
  }

  #failOverTo(url: string): void {
    const state = this.#state;
    const now = performance.now();

    if (url === this.#homeUrl) {
      // This is no return. While all nodes are down, the client passes its home again and again.
      this.#enter({ name: "home", url, returnedAt: -Infinity });
      return;
    }
    if (state.name === "home") {
      // A node can pass its checks and still fail calls. Each return would then cost a timeout.
      const isRelapse = now - state.returnedAt < RELAPSE_MS;
      const doubled = Math.min(this.#requiredChecks * 2, MAX_PASSED_CHECKS);
      this.#requiredChecks = isRelapse ? doubled : MIN_PASSED_CHECKS;
    }

    // A change of the stand-in does not interrupt the checks of the home, or a return.
    this.#enter(
      state.name === "home"
        ? { name: "away", url, usedAt: now, isCheckingHome: false }
        : Object.assign(state, { url }),
    );
    this.#keepCheckingHome();
  }

  /** Pauses the writes, and then uses the home. Concurrent callers share one pause. */
  #returnHome(): Promise<void> {
    if (this.#state.name === "returning") {
      return this.#state.pause;
    }

    const pause = sleep(WRITE_PAUSE_MS, this.closing).then(() => {
      if (this.#state === returning) {
        this.#enter({ name: "home", url: this.#homeUrl, returnedAt: performance.now() });
      }
    });
    const returning: State = { name: "returning", url: this.currentUrl, pause };
    this.#state = returning;
    return pause;
  }

  #enter(state: State): void {
    this.#state = state;
    this.#failedActions.clear();
    this.#listeners.forEach((listener) => listener());
  }

  #keepCheckingHome(): void {
    const state = this.#state;
    if (state.name === "away") {
      state.usedAt = performance.now();
      if (!state.isCheckingHome) {
        void this.#returnWhenReady(state);
      }
    }
  }

  async #returnWhenReady(away: Away): Promise<void> {
    let passedCount = 0;
    away.isCheckingHome = true;

    while (passedCount < this.#requiredChecks) {
      await nextCheckOfHome();
      const isUnused = passedCount === 0 && performance.now() - away.usedAt > IDLE_MS;
      if (this.closing.aborted || this.#state !== away || isUnused) {
        away.isCheckingHome = false;
        return;
      }
      const isReady = (await this.prober.check(this.#homeUrl)) === "ready";
      passedCount = isReady ? passedCount + 1 : 0;
    }

    if (this.#state === away) {
      await this.#returnHome();
    }
  }
}

/**
 * A check in flight keeps the process alive, so all clients check at the same moments. Overlapping
 * checks of a silent node would never let the process exit.
 */
function nextCheckOfHome(): Promise<void> {
  const remainingMs = CHECK_INTERVAL_MS - (performance.now() % CHECK_INTERVAL_MS);
  // A timer can fire early, and the same moment must not count as two checks.
  const delayMs = Math.ceil(remainingMs < 10 ? remainingMs + CHECK_INTERVAL_MS : remainingMs);
  // A browser's timer is a number, and has no `unref`.
  return new Promise((resolve) => setTimeout(resolve, delayMs).unref?.());
}
