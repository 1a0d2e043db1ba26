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
import {
  clearTimeout,
  performance,
  resultWithin,
  setTimeout,
  sleep,
  withTimeout,
} from "@dnd/async";

/** How many checks in a row the home must pass. It doubles with a failure soon after a return. */
const MIN_PASSED_CHECKS = 2;
const MAX_PASSED_CHECKS = 64;
const RELAPSE_MS = 60_000;

const CHECK_INTERVAL_MS = 2_000;
const CHECK_TIMEOUT_MS = 1_500;

/** The current node is checked if it has answered no request for this long, and no more often. */
export const SILENCE_MS = 500;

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

/** The result of a check. An unready node may still serve some calls. */
export type Condition = "ready" | "unready" | "silent";

interface NodeSelectorOptions {
  /** The home, followed by the other nodes in the order of failover. */
  urls: readonly string[];
  /** Asks a node whether it is ready. It never rejects. */
  check: (url: string, timeoutMs: number) => Promise<Condition>;
  /** Whether a read is in progress, which would move if the current node fell silent. */
  hasWaitingReads: () => boolean;
  /** Called when the client has left a silent node, whose requests are unlikely to be answered. */
  onSilent: (url: string) => void;
  closing: AbortSignal;
}

interface Away {
  name: "away";
  url: string;
  /** When the latest call began, by the monotonic clock. */
  usedAt: number;
  isCheckingHome: boolean;
}

type State =
  | { name: "home"; url: string; returnedAt: number }
  | Away
  | { name: "returning"; url: string; pause: Promise<void> };

/** Whether the current node is suspected of hanging. */
type Watch =
  /** It has answered since it was last sent a request. */
  | { name: "idle" }
  /** It owes a response, and is checked when the timer fires. */
  | { name: "waiting"; timer: ReturnType<typeof setTimeout> }
  /** A check is running, or has just ended. */
  | { name: "checking"; mustBeReady: boolean; hasAnswered: boolean };

/** Fails over from a client's home node, and returns to it once it has recovered. */
export class NodeSelector {
  readonly #options: NodeSelectorOptions;
  readonly #homeUrl: string;
  readonly #listeners: (() => void)[] = [];
  /** The checks of other nodes that are running, which concurrent calls share. */
  readonly #checks = new Map<string, Promise<Condition>>();
  /** What the current node has failed since it last served a call. */
  readonly #failedActions = new Set<string>();
  #state: State;
  #requiredChecks = MIN_PASSED_CHECKS;
  #watch: Watch = { name: "idle" };

  constructor(options: NodeSelectorOptions) {
    this.#options = options;
    this.#homeUrl = String(options.urls[0]);
    this.#state = { name: "home", url: this.#homeUrl, returnedAt: -Infinity };
    options.closing.addEventListener("abort", () => this.#setWatch({ name: "idle" }));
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
    return this.#otherUrls().find((url) => !failedUrls.includes(url)) ?? this.currentUrl;
  }

  /** Notes that a call has begun, which keeps the checks of a failed home going. */
  recordUse(): void {
    const state = this.#state;
    if (state.name === "away") {
      state.usedAt = performance.now();
      if (!state.isCheckingHome) {
        void this.#returnWhenReady(state);
      }
    }
  }

  /** Notes that a node owes a response. It still does if the caller gives up. */
  recordRequest(url: string): void {
    if (url === this.currentUrl && this.#options.urls.length > 1 && this.#watch.name === "idle") {
      // A slow call says nothing against an unready node, which `init` or `join` may be using.
      const check = () => void this.#checkCurrentNode({ mustBeReady: false });
      this.#setWatch({ name: "waiting", timer: setIdleTimer(check, SILENCE_MS) });
    }
  }

  /** Notes a complete response of any status. */
  recordResponse(url: string): void {
    if (url !== this.currentUrl) {
      return;
    }

    if (this.#watch.name === "checking") {
      this.#watch.hasAnswered = true;
    } else {
      this.#restartWatch();
    }
  }

  /**
   * Notes that a node has served a call.
   *
   * @param suspectUrl a node that has failed the same call, and is therefore at fault
   */
  recordSuccess(url: string, suspectUrl: string | undefined): void {
    this.recordResponse(url);
    if (url === this.currentUrl) {
      this.#failedActions.clear();
    } else {
      this.recordFailure(suspectUrl, url);
    }
  }

  /**
   * Checks a node that has not served a call, which may be due to the node or to the key.
   *
   * @param action identifies the key. Absent if the cause may lie with another node.
   */
  recordSuspicion(url: string | undefined, action?: string): void {
    if (url !== this.currentUrl || this.#options.urls.length === 1) {
      return;
    }

    if (action !== undefined && this.#failedActions.add(action).size >= MAX_FAILED_KEYS) {
      this.recordFailure(url);
    } else if (this.#watch.name !== "checking" || !this.#watch.mustBeReady) {
      // The check of a mere silence would accept an unready node.
      void this.#checkCurrentNode({ mustBeReady: true });
    }
  }

  /**
   * Returns the other nodes that come before the first one that answers a check, in the order of
   * failover. A write that is sent to a hung node ends with an unknown outcome.
   */
  async findSilentNodes(exceptUrls: readonly string[], timeoutMs: number): Promise<string[]> {
    const urls = [this.currentUrl, ...this.#otherUrls()].filter((url) => !exceptUrls.includes(url));
    const checks = urls.map((url) => ({
      url,
      result: resultWithin(this.check(url), timeoutMs),
    }));

    const silentUrls: string[] = [];
    for (const { url, result } of checks) {
      if (((await result) ?? "silent") !== "silent") {
        break;
      }
      silentUrls.push(url);
    }
    return silentUrls;
  }

  /** Asks a node whether it is ready. Concurrent callers share one request. */
  check(url: string): Promise<Condition> {
    const check =
      this.#checks.get(url) ??
      this.#options.check(url, CHECK_TIMEOUT_MS).finally(() => this.#checks.delete(url));
    this.#checks.set(url, check);
    return check;
  }

  /**
   * Leaves a node, unless a concurrent request has already moved past it.
   *
   * @param standIn a node that is known to work. Default: the next one.
   */
  recordFailure(url: string | undefined, standIn?: string): void {
    if (url === this.currentUrl) {
      this.#failOverTo(standIn ?? this.nextUrl([url]));
    }
  }

  /** Moves from an unready node to the first that is ready, and returns whether there is one. */
  async moveToReadyNode(remainingMs: number, signal: AbortSignal | undefined): Promise<boolean> {
    const timeoutMs = Math.max(1, Math.min(remainingMs / 2, CHECK_TIMEOUT_MS));
    return withTimeout(this.#moveToBetterNode("unready", timeoutMs), { signal });
  }

  /** The nodes other than the current one, in the order of failover. */
  #otherUrls(): string[] {
    const { urls } = this.#options;
    const index = urls.indexOf(this.currentUrl);
    return [...urls.slice(index + 1), ...urls.slice(0, index)];
  }

  #setWatch(watch: Watch): void {
    if (this.#watch.name === "waiting") {
      clearTimeout(this.#watch.timer);
    }
    this.#watch = watch;
  }

  /** A node that has just shown a sign of life may yet hang before it answers the other reads. */
  #restartWatch(): void {
    this.#setWatch({ name: "idle" });
    if (this.#options.hasWaitingReads()) {
      this.recordRequest(this.currentUrl);
    }
  }

  async #checkCurrentNode({ mustBeReady }: { mustBeReady: boolean }): Promise<void> {
    const { check, onSilent } = this.#options;
    const url = this.currentUrl;
    const watch: Watch = { name: "checking", mustBeReady, hasAnswered: false };
    this.#setWatch(watch);

    const condition = await check(url, CHECK_TIMEOUT_MS);
    if (this.#watch !== watch && url === this.currentUrl) {
      // A later check has taken over, and has counted the responses since.
      return;
    }

    // On a busy link, the check can wait behind responses that show that the node is working.
    const isSilent = condition === "silent" && !watch.hasAnswered;
    if (url === this.currentUrl && (isSilent || (condition === "unready" && mustBeReady))) {
      await this.#moveToBetterNode(isSilent ? "silent" : "unready", CHECK_TIMEOUT_MS);
    }
    if (url !== this.currentUrl && condition === "silent") {
      onSilent(url);
    }

    await idle(SILENCE_MS);
    if (this.#watch === watch) {
      this.#restartWatch();
    }
  }

  /**
   * Returns whether another node is in a better condition than the current one, and is used now. If
   * none is, the fault may lie with the whole cluster or with this process, and moving is no help.
   */
  async #moveToBetterNode(condition: "unready" | "silent", timeoutMs: number): Promise<boolean> {
    const { urls, check } = this.#options;
    const failedUrl = this.currentUrl;
    const others = urls.filter((url) => url !== failedUrl);
    const checks = others.map((url) => ({ url, result: check(url, timeoutMs) }));
    const betterConditions = condition === "silent" ? ["ready", "unready"] : ["ready"];

    for (const wanted of betterConditions) {
      for (const { url, result } of checks) {
        if ((await result) !== wanted) {
          continue;
        }
        if (this.currentUrl === failedUrl && url === this.#homeUrl) {
          // One check is enough even after a relapse, since the alternative is a worse node.
          await this.#returnHome();
        } else {
          this.recordFailure(failedUrl, url);
        }
        // A concurrent call may have moved the client elsewhere in the meantime.
        if (this.currentUrl === url) {
          return true;
        }
      }
    }
    return false;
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
    this.recordUse();
  }

  /** Pauses the writes, and then uses the home. Concurrent callers share one pause. */
  #returnHome(): Promise<void> {
    if (this.#state.name === "returning") {
      return this.#state.pause;
    }

    const pause = sleep(WRITE_PAUSE_MS, this.#options.closing).then(() => {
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
    this.#setWatch({ name: "idle" });
    this.#failedActions.clear();
    this.#listeners.forEach((listener) => listener());
  }

  async #returnWhenReady(away: Away): Promise<void> {
    const { check, closing } = this.#options;
    let passedCount = 0;
    away.isCheckingHome = true;

    while (passedCount < this.#requiredChecks) {
      await nextCheckOfHome();
      const isUnused = passedCount === 0 && performance.now() - away.usedAt > IDLE_MS;
      if (closing.aborted || this.#state !== away || isUnused) {
        away.isCheckingHome = false;
        return;
      }
      const isReady = (await check(this.#homeUrl, CHECK_TIMEOUT_MS)) === "ready";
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
  return idle(remainingMs < 10 ? remainingMs + CHECK_INTERVAL_MS : remainingMs);
}

function idle(delayMs: number): Promise<void> {
  return new Promise((resolve) => setIdleTimer(resolve, delayMs));
}

/** Sets a timer that does not keep the process alive. */
function setIdleTimer(callback: () => void, delayMs: number): ReturnType<typeof setTimeout> {
  const timer = setTimeout(callback, Math.ceil(delayMs));
  // A browser's timer is a number, and has no `unref`.
  timer.unref?.();
  return timer;
}
