// How a starting node finds out whether it is joining a cluster or founding one (Dynamo, section
// 4.8.2). A node cannot tell an absent cluster from an unreachable one, so it gives its peers a
// discovery period to respond before it concludes anything from their silence.
import type { NodeContext } from "../peers/context.ts";
import type { ReplicationFactor } from "../placement/consistent_hashing.ts";

/** Shorter than the default request timeout, so requests that wait for startup are served. */
const DISCOVERY_PERIOD_MS = 7_000;

interface DiscoveryOptions {
  /** The replication factor to use if this node founds the cluster. */
  replicationFactor: ReplicationFactor;
}

export class Discovery {
  readonly #context: NodeContext;
  readonly #options: DiscoveryOptions;
  #startedAt = performance.now();
  #wasProvisional = false;

  constructor(context: NodeContext, options: DiscoveryOptions) {
    this.#context = context;
    this.#options = options;
  }

  /** Whether all peers, known or not, have had time to respond. */
  get isComplete(): boolean {
    const { placement } = this.#context;
    const isStandalone = placement.peers.length === 0 && !placement.hasSeeds;
    return isStandalone || performance.now() - this.#startedAt >= DISCOVERY_PERIOD_MS;
  }

  restart(): void {
    this.#startedAt = performance.now();
  }

  /**
   * Tries to learn the replication factor from the peers. If none of them knows it, this node sets
   * it. If this node's seeds have not responded, it operates provisionally on its own.
   */
  async findReplicationFactor(signal: AbortSignal): Promise<void> {
    const { map, placement } = this.#context;
    if (this.#wasProvisional && !placement.isProvisional) {
      // The first peer has appeared. The rest of its cluster needs time to become known.
      this.#wasProvisional = false;
      this.restart();
    }

    const responders = await this.#syncRoutingTables(signal);
    if (placement.isInitialized || !this.isComplete) {
      return;
    }

    const isAlone = placement.peers.length === 0;
    if (isAlone && placement.hasSeeds) {
      placement.beginProvisional(this.#options.replicationFactor);
      this.#wasProvisional = true;
      return;
    }

    // Wait for every live peer. One that has not responded may know the cluster's replication
    // factor, and a factor that is set here would override it, because its version is newer.
    const allResponded =
      responders.size > 0 && placement.livePeers.every(({ id }) => responders.has(id));
    if (isAlone || allResponded) {
      placement.setReplicationFactor(this.#options.replicationFactor, map.clock.now());
    }
  }

  /** Asks the peers until one knows the replication factor. Returns the ids that responded. */
  async #syncRoutingTables(signal: AbortSignal): Promise<Set<string>> {
    const { placement, rpc, events } = this.#context;
    const responders = new Set<string>();

    for (const peer of placement.livePeers) {
      if (placement.isInitialized) {
        break;
      }
      try {
        await rpc.to(peer).syncRoutingTable(signal);
        responders.add(peer.id);
      } catch (error) {
        if (!signal.aborted) {
          events.emit("syncFailure", { peer, error: error as Error });
        }
      }
    }
    return responders;
  }
}
