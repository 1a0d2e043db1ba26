import { Semaphore } from "@dnd/async";
import { type Entry, partitionOf } from "@dnd/protocol";
import { type Health, Link, type LinkOptions } from "../link/link.ts";
import type { Peer } from "../peer.ts";
import { RemoteReplica, type RemoteReplicaOptions } from "./remote_replica.ts";

/**
 * Limits the probes of silent peers in flight. On an overloaded node all circuits open at once, and
 * a new connection to every peer would keep a large cluster overloaded.
 */
const MAX_CONCURRENT_PROBES = 4;

type PeerTableOptions = RemoteReplicaOptions & Pick<LinkOptions, "transport" | "spansRegions">;

/**
 * One {@linkcode RemoteReplica} for each peer. Their connections belong to the transport, which is
 * `RpcClient` in a node, and a simulated network in the simulator.
 */
export class PeerTable {
  readonly #options: PeerTableOptions;
  readonly #replicas = new Map<string, RemoteReplica>();
  readonly #probeSlots = new Semaphore(MAX_CONCURRENT_PROBES);
  /** Saves building the name of a link for every key. A peer is replaced when it changes. */
  #byPeer = new WeakMap<Peer, RemoteReplica>();
  #isClosed = false;

  constructor(options: PeerTableOptions) {
    this.#options = options;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  to(peer: Peer): RemoteReplica {
    let replica = this.#byPeer.get(peer);
    if (replica === undefined) {
      replica = this.#replicas.get(linkKey(peer)) ?? this.#open(peer);
      this.#byPeer.set(peer, replica);
    }
    return replica;
  }

  /** Whether each of these peers is silent or unreachable. */
  areAllUnresponsive(peers: readonly Peer[]): boolean {
    return peers.every((peer) => !this.to(peer).isResponsive);
  }

  /** Returns the first healthy peer, or else the first slow one, or else the first one. */
  preferredOf(peers: readonly Peer[]): Peer | undefined {
    const first = (health: Health) => peers.find((peer) => this.to(peer).health === health);
    return first("healthy") ?? first("slow") ?? peers[0];
  }

  /** Sends an entry to the live replicas. Failures are ignored, because they leave hints. */
  replicateAsync(entry: Entry): void {
    const peers = this.#options.placement.liveReplicas(partitionOf(entry.key));
    void Promise.allSettled(peers.map((peer) => this.to(peer).replicate(entry)));
  }

  /** Updates the links, and closes those of members that were removed or have moved. */
  membersChanged(): void {
    this.#byPeer = new WeakMap();
    const peers = new Map(this.#options.placement.peers.map((peer) => [linkKey(peer), peer]));
    for (const [key, { link }] of this.#replicas) {
      if (!peers.has(key)) {
        link.close();
        this.#replicas.delete(key);
      }
    }
    for (const peer of peers.values()) {
      this.to(peer).link.update(peer);
    }
  }

  /** Stops probing. RPCs can still be sent. */
  close(): void {
    this.#isClosed = true;
    this.#replicas.forEach(({ link }) => link.close());
  }

  /** The median latency of the live peers other than this one, or `Infinity` without any. */
  #latencyOfOthersMs({ id }: Peer): number {
    const latencies = this.#options.placement.livePeers
      .filter((peer) => peer.id !== id)
      .flatMap((peer) => this.to(peer).link.latency.averageMs ?? [])
      .sort((a, b) => a - b);
    return latencies[Math.floor((latencies.length - 1) / 2)] ?? Infinity;
  }

  #open(peer: Peer): RemoteReplica {
    const link = new Link(peer, {
      ...this.#options,
      probeSlots: this.#probeSlots,
      latencyOfOthersMs: () => this.#latencyOfOthersMs(peer),
    });
    if (this.#isClosed) {
      link.close();
    }

    const replica = new RemoteReplica(link, this.#options);
    this.#replicas.set(linkKey(peer), replica);
    return replica;
  }
}

/** Identifies a link by id and address, because members can move and addresses can be reused. */
function linkKey({ id, address }: Peer): string {
  return `${id} ${address}`;
}
