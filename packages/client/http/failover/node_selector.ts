// Chooses the node for a client's requests. A client has one *home* node, and clients differ in
// their homes. Spreading one client's keys instead would split its batches, and no node could list
// what the client has just written: only its coordinator is sure to see a write at `w=one` at once.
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
//
// A quorum sees every quorum write through any node, so a client at that level is not tied to its
// home. It *routes* each call to the first of its URLs that is a replica of the key, which splits
// its batches only by replica group. It leaves and returns to each node by the rules for the home.
import { BUCKETS_PER_PARTITION, hashKey } from "@dnd/api";
import { sleep } from "@dnd/async";
import type { Verdict } from "./decide.ts";
import { Ejections } from "./ejections.ts";
import type { HealthProber } from "./health_prober.ts";
import type { PartitionMap } from "./partition_map.ts";

/** A node that fails calls on this many keys, and serves none in between, is at fault itself. */
const MAX_FAILED_KEYS = 3;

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

/** The order in which a routing client tries its nodes. */
const RANKS = { replica: 0, refusingReplica: 1, current: 2, other: 3, ejected: 4 };

type State =
  { name: "home" | "away"; url: string } | { name: "returning"; url: string; pause: Promise<void> };

interface SelectorOptions {
  prober: HealthProber;
  closing: AbortSignal;
  /** Without it, the client does not route. */
  partitions: PartitionMap | undefined;
}

/** The attempt that a verdict is about. */
interface ReportedAttempt {
  /** Identifies its key. */
  action: string;
  /** The nodes that have failed its call before. */
  failedUrls: readonly string[];
  /** Whether the node has answered it with an error of its own. */
  isRefusal: boolean;
}

/** Fails over from a client's nodes, and returns to them once they have recovered. */
export class NodeSelector {
  /** The home, followed by the other nodes in the order of failover. */
  readonly urls: readonly string[];
  /** Aborts when the client closes. */
  readonly closing: AbortSignal;
  readonly prober: HealthProber;
  readonly #partitions: PartitionMap | undefined;
  readonly #ejections: Ejections;
  readonly #homeUrl: string;
  readonly #listeners: (() => void)[] = [];
  /** What each node in use has failed since it last served a call. */
  readonly #failedActions = new Map<string, Set<string>>();
  /** The nodes whose latest failure was a refusal. */
  readonly #refusingUrls = new Set<string>();
  #state: State;

  constructor(urls: readonly string[], { prober, closing, partitions }: SelectorOptions) {
    this.urls = urls;
    this.closing = closing;
    this.prober = prober;
    this.#partitions = partitions;
    this.#ejections = new Ejections(prober, closing, (url) => this.#returnTo(url));
    this.#homeUrl = String(urls[0]);
    this.#state = { name: "home", url: this.#homeUrl };
  }

  /** The home, or its stand-in. */
  get currentUrl(): string {
    return this.#state.url;
  }

  /** Set while writes should wait for a return. */
  get writePause(): Promise<void> | undefined {
    return this.#state.name === "returning" ? this.#state.pause : undefined;
  }

  /** Calls the listener whenever the client has left a node, or returned to one. */
  onChange(listener: () => void): void {
    this.#listeners.push(listener);
  }

  /** Returns the partition by which a quorum call is routed, if this client routes. */
  route(key: string): number | undefined {
    this.#partitions?.refresh(this.currentUrl);
    return this.#partitions && Math.floor(hashKey(key) / BUCKETS_PER_PARTITION);
  }

  /** The best node for a call that these nodes have just failed. */
  nextUrl(failedUrls: readonly string[], partition?: number): string {
    const preferredUrl =
      partition === undefined
        ? this.currentUrl
        : this.urls.find((url) => this.#rankOf(url, partition) === RANKS.replica);
    if (preferredUrl !== undefined && !failedUrls.includes(preferredUrl)) {
      return preferredUrl;
    }
    return this.urlsExcept(failedUrls, partition)[0] ?? this.currentUrl;
  }

  /** The remaining nodes in the order of failover: by rank, or else from the current one on. */
  urlsExcept(failedUrls: readonly string[], partition?: number): string[] {
    const index = partition === undefined ? this.urls.indexOf(this.currentUrl) : 0;
    const rotation = [...this.urls.slice(index), ...this.urls.slice(0, index)];
    if (this.#partitions !== undefined) {
      rotation.sort((a, b) => this.#rankOf(a, partition) - this.#rankOf(b, partition));
    }
    return rotation.filter((url) => !failedUrls.includes(url));
  }

  /** Acts on what an attempt has shown about a node. */
  report(url: string, verdict: Verdict, attempt: ReportedAttempt): void {
    this.#ejections.keepChecking();
    if (verdict === "served") {
      this.prober.recordServed(url);
      this.#failedActions.delete(url);
      attempt.failedUrls.forEach((failedUrl) => this.#leave(failedUrl, url));
      return;
    }

    if (attempt.isRefusal) {
      this.#refusingUrls.add(url);
    } else if (verdict !== "unanswered") {
      this.#refusingUrls.delete(url);
    }
    if (!this.#mayUse(url) || this.urls.length === 1) {
      return;
    }

    const failedActions = this.#failedActions.get(url) ?? new Set();
    if (verdict === "failed-key") {
      this.#failedActions.set(url, failedActions.add(attempt.action));
    }
    if (verdict === "failed" || failedActions.size >= MAX_FAILED_KEYS) {
      this.#leave(url, this.nextUrl([url]));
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
    }
    this.#leave(url, best.url);
    return best.url;
  }

  #rankOf(url: string, partition: number | undefined): number {
    const isReplica = (each: string) =>
      partition !== undefined && this.#partitions?.isReplica(each, partition, this.currentUrl);
    if (this.#ejections.has(url)) {
      // If several replicas refuse their keys, another coordinator is unlikely to do better.
      // It would add to their load, and could sustain an overload after its cause has gone.
      const refusing = [...this.#refusingUrls].filter(
        (each) => isReplica(each) && this.#ejections.has(each),
      );
      const isOneOfSeveral = refusing.length > 1 && refusing.includes(url);
      return isOneOfSeveral && this.#ejections.seemsReady(url)
        ? RANKS.refusingReplica
        : RANKS.ejected;
    }
    if (isReplica(url)) {
      return RANKS.replica;
    }
    return url === this.currentUrl ? RANKS.current : RANKS.other;
  }

  /** Without routing, new calls use one node. A concurrent call may have left this one already. */
  #mayUse(url: string): boolean {
    return url === this.currentUrl || this.#partitions !== undefined;
  }

  /** Stops using a node. If it is the current one, the stand-in takes its place. */
  #leave(url: string, standIn: string): void {
    if (!this.#mayUse(url)) {
      return;
    }

    this.#failedActions.delete(url);
    // Without routing, the client returns only to its home, so no other node needs checks.
    if (url === this.#homeUrl || this.#partitions !== undefined) {
      this.#ejections.eject(url);
    }
    if (url === this.currentUrl) {
      this.#moveTo(standIn, { hasRecovered: false });
    }
    this.#notify();
  }

  #returnTo(url: string): void {
    this.#refusingUrls.delete(url);
    if (url === this.#homeUrl) {
      void this.#returnHome();
    } else {
      this.#ejections.readmit(url, { hasRecovered: true });
      this.#notify();
    }
  }

  /** Pauses the writes, and then uses the home. Concurrent callers share one pause. */
  #returnHome(): Promise<void> {
    if (this.#state.name === "returning") {
      return this.#state.pause;
    }

    const pause = sleep(WRITE_PAUSE_MS, this.closing).then(() => {
      if (this.#state === returning) {
        this.#moveTo(this.#homeUrl, { hasRecovered: true });
        this.#notify();
      }
    });
    const returning: State = { name: "returning", url: this.currentUrl, pause };
    this.#state = returning;
    return pause;
  }

  #moveTo(url: string, { hasRecovered }: { hasRecovered: boolean }): void {
    this.#ejections.readmit(url, { hasRecovered });
    this.#failedActions.delete(url);
    if (url === this.#homeUrl) {
      this.#state = { name: "home", url };
    } else if (this.#state.name === "returning") {
      // A change of the stand-in does not interrupt a return.
      this.#state.url = url;
    } else {
      this.#state = { name: "away", url };
    }
  }

  #notify(): void {
    this.#listeners.forEach((listener) => listener());
  }
}
