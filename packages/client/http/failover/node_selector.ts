// Chooses the node for a client's requests: the first of its URLs that it has not left. That is
// normally its *home*, and clients differ in their homes. Spreading one client's keys instead would
// split its batches.
//
// A client leaves a node only when another has served a call that the first has failed or has not
// answered. If no node serves it, the fault may lie with the key, the cluster or this process.
//
// A quorum sees every quorum write through any node, so only calls at the level `one` are tied to
// the home. Any other call on a key is *routed* to the first URL that is a replica of the key,
// which splits the batches only by replica group.
//
// Nodes that update one key at the same time outbid each other. When a node reports such a
// *contended* key, each client therefore routes it to the same replica: the one with the highest
// rendezvous score. Scores come from the nodes' ids, because clients may know different URLs.
// A transaction goes where its most contended key would, and otherwise where its first key would.
//
// A single URL may be a load balancer. The next node is then a new *channel* to the same URL, which
// the balancer may well send to the same node again.
import type { DndError } from "@dnd/api";
import { performance } from "@dnd/async";
import type { Get } from "../runtime/http_client.ts";
import { Ejections, IDLE_MS } from "./ejections.ts";
import { Endpoint } from "./endpoint.ts";
import { HealthChecks } from "./health_checks.ts";
import { Outages, partitionOf } from "./outages.ts";
import { PartitionMap } from "./partition_map.ts";
import { RecentLatency } from "./recent_latency.ts";

/** How many failures end a rotation through a single URL. */
const MAX_FAILED_CHANNELS = 3;

/**
 * How many channels that lead to no further node end a search for a majority. The first search of
 * an outage has to find the nodes. Later ones know them, and only look out for one that has
 * returned.
 */
const MAX_FRUITLESS_CHANNELS = { first: 12, later: 2 };

/** Failed searches that are less far apart belong to one outage. */
const OUTAGE_GAP_MS = 10_000;

/** How long a key counts as contended after a node has said so, and how many keys can. */
const CONTENTION_MEMORY_MS = 30_000;
const MAX_CONTENDED_KEYS = 1_000;

/** The order in which a client tries its nodes. */
const RANKS = { replica: 0, other: 1, ejected: 2, silent: 3 };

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

/** What decides the node for a call on a key. */
export interface Routing {
  key: string;
  partition: number;
}

/** A node that has failed a call. */
export interface Failure {
  endpoint: Endpoint;
  error: DndError;
}

/** A node that had not served a call when another one did. */
interface Loser {
  endpoint: Endpoint;
  /** Whether it seems to be gone, so that its other calls should not wait for it either. */
  isSilent: boolean;
}

interface Choice {
  failures?: readonly Failure[];
  /** The nodes that are already working on the call. */
  busy?: readonly Endpoint[];
  routing?: Routing | undefined;
  /** Set during a search for a majority. */
  search?: { isCandidate(endpoint: Endpoint): boolean; nodeIds: ReadonlySet<string> } | undefined;
}

/** Fails over from a client's nodes, and returns to them once they have recovered. */
export class NodeSelector {
  readonly outages: Outages = new Outages();
  readonly latency: RecentLatency = new RecentLatency();
  readonly checks: HealthChecks;
  readonly ejections: Ejections;
  /** The home, followed by the other nodes in the order of failover. */
  readonly #endpoints: Endpoint[];
  readonly #partitions: PartitionMap | undefined;
  readonly #listeners: (() => void)[] = [];
  /** How often each key was reported, and when last, by the monotonic clock. Oldest first. */
  readonly #contention = new Map<string, { count: number; reportedAt: number }>();
  /** Behind a single URL, the channel on which each node has last responded. */
  readonly #channels = new Map<string, Endpoint>();

  constructor(urls: readonly string[], { get, closing }: { get: Get; closing: AbortSignal }) {
    this.#endpoints = [...new Set(urls)].map((url) => new Endpoint(url));
    this.#partitions = urls.length > 1 ? new PartitionMap(urls, get, closing) : undefined;
    this.checks = new HealthChecks(get, closing, this.latency);
    this.ejections = new Ejections(this.checks, closing, () => this.#notify());
  }

  get hasOneUrl(): boolean {
    return this.#endpoints.length === 1;
  }

  /** Whether a node is silent during an outage. Its checks notice when it answers again. */
  isLostInOutage(url: string): boolean {
    return this.outages.ageMs < IDLE_MS && this.ejections.of(url)?.isSilent === true;
  }

  /** Returns the nodes at the other URLs. */
  othersThan({ url }: Endpoint): Endpoint[] {
    return this.#endpoints.filter((endpoint) => endpoint.url !== url);
  }

  /** Calls the listener whenever the client has left a node, or returned to one. */
  onChange(listener: () => void): void {
    this.#listeners.push(listener);
  }

  /** Returns the routing of a key, if this client has several URLs. */
  routingOf(key: string): Routing | undefined {
    this.#partitions?.refresh(this.preferredUrl());
    return this.#partitions && { key, partition: partitionOf(key) };
  }

  recordContention(key: string): void {
    const count = this.#reportCountOf(key) + 1;
    this.#contention.delete(key);
    this.#contention.set(key, { count, reportedAt: performance.now() });
    if (this.#contention.size > MAX_CONTENDED_KEYS) {
      this.#contention.delete(this.#contention.keys().next().value as string);
    }
    this.#partitions?.includeAllNodes(this.preferredUrl());
  }

  isContended(key: string): boolean {
    return this.#reportCountOf(key) > 0;
  }

  /**
   * Returns the key that was reported most often, if any was. A report of a transaction counts for
   * all of its keys, so the busy one is that which the reports have in common. Of two, the lesser
   * wins, so that transactions agree whatever the order of their keys.
   */
  mostContended(keys: readonly string[]): string | undefined {
    const contended = keys.filter((key) => this.isContended(key)).sort();
    return contended.sort((a, b) => this.#reportCountOf(b) - this.#reportCountOf(a))[0];
  }

  #reportCountOf(key: string): number {
    const reports = this.#contention.get(key);
    const isRecent = reports && performance.now() - reports.reportedAt < CONTENTION_MEMORY_MS;
    return isRecent ? reports.count : 0;
  }

  /** Returns the node to which a new call goes. */
  preferredUrl(routing?: Routing): string {
    return (this.#bestOf(this.#endpoints, routing) as Endpoint).url;
  }

  /** Returns the best node for a send, or undefined if none is left in this rotation. */
  next({ failures = [], busy = [], routing, search }: Choice): Endpoint | undefined {
    const isUntried = (endpoint: Endpoint) =>
      !busy.includes(endpoint) &&
      !failures.some((failure) => failure.endpoint === endpoint) &&
      search?.isCandidate(endpoint) !== false;
    const best = this.#bestOf(this.#endpoints.filter(isUntried), routing);

    if (this.hasOneUrl && best === undefined) {
      return this.#otherChannels(failures, search?.nodeIds).find(isUntried);
    }

    // If a node finds no quorum, the silent ones are the cause. A send for them would only turn a
    // prompt `not-applied` into a timeout with an unknown outcome.
    const lacksQuorum = failures.some(({ error }) => error.code === "quorum-unavailable");
    const isSilent = best !== undefined && this.#rankOf(best.url) === RANKS.silent;
    return lacksQuorum && isSilent ? undefined : best;
  }

  /** Returns the ways through a single URL that are worth trying, the most promising first. */
  #otherChannels(failures: readonly Failure[], searchedIds?: ReadonlySet<string>): Endpoint[] {
    // If the URL is a single node after all, it must not get more requests for being overloaded.
    if (failures.some(({ error }) => error.status === 429)) {
      return [];
    }
    const fresh = (this.#endpoints[0] as Endpoint).createSibling();
    if (searchedIds === undefined) {
      return failures.length < MAX_FAILED_CHANNELS ? [fresh] : [];
    }

    const known = [...this.#channels].filter(([id]) => !searchedIds.has(id));
    const channels = known.map(([, channel]) => channel);
    const limit = MAX_FRUITLESS_CHANNELS[this.outages.ageMs < OUTAGE_GAP_MS ? "later" : "first"];
    return failures.length - searchedIds.size < limit ? [...channels, fresh] : channels;
  }

  /** Records which node an endpoint leads to, or that none has responded there. */
  recordResponder(endpoint: Endpoint, nodeId: string | undefined): void {
    if (!this.hasOneUrl) {
      return;
    }
    for (const [id, channel] of this.#channels) {
      if (channel === endpoint && id !== nodeId) {
        this.#channels.delete(id);
      }
    }
    if (nodeId !== undefined) {
      this.#channels.set(nodeId, endpoint);
    }
  }

  /** Records that a node has served a call, and leaves those that were asked in vain before it. */
  recordWin(winner: Endpoint, losers: readonly Loser[]): void {
    const others = losers.filter(({ endpoint }) => endpoint !== winner);
    for (const { endpoint, isSilent } of others) {
      this.ejections.readmit(winner.url);
      if (endpoint.url === winner.url) {
        this.#endpoints[0] = winner;
        winner.needsNewConnection = false;
      } else {
        this.ejections.eject(endpoint.url, { isSilent });
      }
    }

    // Move the pending calls only now, or they could go to another of the losers.
    for (const { endpoint } of others.filter(({ isSilent }) => isSilent)) {
      this.recordResponder(endpoint, undefined);
      [...endpoint.transfers].forEach((transfer) => transfer.onSilence());
    }
    if (others.length > 0) {
      this.#notify();
    }
    this.ejections.keepChecking();
  }

  #bestOf(endpoints: readonly Endpoint[], routing: Routing | undefined): Endpoint | undefined {
    const isContended = routing !== undefined && this.isContended(routing.key);
    let best: { endpoint: Endpoint; rank: number; score: number } | undefined;
    for (const endpoint of endpoints) {
      const rank = this.#rankOf(endpoint.url, routing?.partition);
      const isScored = isContended && rank === RANKS.replica;
      const score =
        (isScored ? this.#partitions?.scoreOf(endpoint.url, routing.partition) : 0) ?? 0;
      if (best === undefined || rank < best.rank || (rank === best.rank && score > best.score)) {
        best = { endpoint, rank, score };
      }
    }
    return best?.endpoint;
  }

  #rankOf(url: string, partition?: number): number {
    const ejection = this.ejections.of(url);
    if (ejection !== undefined) {
      return ejection.isSilent ? RANKS.silent : RANKS.ejected;
    }
    const isReplica = partition !== undefined && this.#partitions?.isReplica(url, partition);
    return isReplica === true ? RANKS.replica : RANKS.other;
  }

  #notify(): void {
    this.#listeners.forEach((listener) => listener());
  }
}
