import { reportProgress, Semaphore } from "@dnd/async";
import { type Entry, partitionOf } from "@dnd/protocol";
import type { Peer } from "../peer.ts";
import { LatencyTracker } from "./latency_tracker.ts";
import { type ChannelOptions, PeerChannel } from "./peer_channel.ts";

/**
 * On an overloaded node, the circuits to all peers open at once. Each probe may take a new
 * connection, so probing them all would keep a large cluster overloaded.
 */
const MAX_CONCURRENT_PROBES = 4;

const REPORT_INTERVAL_MS = 100;

/** The client side of the peer RPCs: one {@linkcode PeerChannel} for each peer. */
export class RpcClient {
  readonly #options: ChannelOptions;
  readonly #channels = new Map<string, PeerChannel>();
  readonly #probeSlots = new Semaphore(MAX_CONCURRENT_PROBES);
  #isClosed = false;

  constructor(options: ChannelOptions) {
    this.#options = options;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  to(peer: Peer): PeerChannel {
    return this.#channels.get(channelKey(peer)) ?? this.#open(peer);
  }

  /** Whether it is pointless to keep waiting for these peers. */
  areAllUnresponsive(peers: readonly Peer[]): boolean {
    return peers.every((peer) => !this.to(peer).isResponsive);
  }

  /**
   * Keeps a request that waits for these peers from timing out while their links carry large
   * messages. Those are either its own, or ahead of it in a queue.
   */
  reportTransfers(peers: readonly Peer[], signal: AbortSignal): void {
    peers.forEach((peer) => reportProgress(signal, this.to(peer).transferredAt));
  }

  /** Runs a request to a peer, and calls {@linkcode reportTransfers} until it ends. */
  reportingTransfers<T>(peer: Peer, signal: AbortSignal, request: () => Promise<T>): Promise<T> {
    const timer = setInterval(() => this.reportTransfers([peer], signal), REPORT_INTERVAL_MS);
    return request().finally(() => clearInterval(timer));
  }

  /** Returns the first peer, but passes over unresponsive and then slow ones if it can. */
  preferredOf(peers: readonly Peer[]): Peer | undefined {
    const responsive = peers.filter((peer) => this.to(peer).isResponsive);
    return responsive.find((peer) => !this.to(peer).isSlow) ?? responsive[0] ?? peers[0];
  }

  /** Sends an entry to the live replicas. Failures are ignored, because they leave hints. */
  replicateAsync(entry: Entry): void {
    const peers = this.#options.placement.liveReplicas(partitionOf(entry.key));
    void Promise.allSettled(peers.map((peer) => this.to(peer).replicate(entry)));
  }

  /** Updates the channels, and closes those of members that were removed or have moved. */
  membersChanged(): void {
    const peers = new Map(this.#options.placement.peers.map((peer) => [channelKey(peer), peer]));
    for (const [key, channel] of this.#channels) {
      if (!peers.has(key)) {
        channel.close();
        this.#channels.delete(key);
      }
    }
    for (const peer of peers.values()) {
      this.to(peer).update(peer);
    }
  }

  /** Stops probing. RPCs can still be sent. */
  close(): void {
    this.#isClosed = true;
    for (const channel of this.#channels.values()) {
      channel.close();
    }
  }

  /** The median latency of the live peers other than this one, or `Infinity` without any. */
  #latencyOfOthersMs({ id }: Peer): number {
    const latencies = this.#options.placement.livePeers
      .filter((peer) => peer.id !== id)
      .flatMap((peer) => this.to(peer).latency.averageMs ?? [])
      .sort((a, b) => a - b);
    return latencies[Math.floor((latencies.length - 1) / 2)] ?? Infinity;
  }

  #open(peer: Peer): PeerChannel {
    const latency = new LatencyTracker(() => this.#latencyOfOthersMs(peer), this.#options);
    const channel = new PeerChannel(peer, this.#options, this.#probeSlots, latency);
    this.#channels.set(channelKey(peer), channel);
    if (this.#isClosed) {
      channel.close();
    }
    return channel;
  }
}

/** A member can move to another address, and an address can pass to another member. */
function channelKey({ id, address }: Peer): string {
  return `${id} ${address}`;
}
