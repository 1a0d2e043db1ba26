// A node that has started or resumed gives its peers a discovery period to respond, before it
// serves an isolated replica or merges the survivors of a partition. Their silence never makes it
// found a cluster: only `Membership.found` does that.
import { performance } from "@dnd/async";
import type { NodeContext } from "../context.ts";
import type { ReplicationFactor } from "../placement/consistent_hashing.ts";

/** How long peers get to respond. Requests may wait for it, so their default timeout is longer. */
const DISCOVERY_PERIOD_MS = 7_000;

export class Discovery {
  readonly #context: NodeContext;
  /** The replication factor to use if no member knows the cluster's any more. */
  readonly #replicationFactor: ReplicationFactor;
  #startedAt = performance.now();

  constructor(context: NodeContext, replicationFactor: ReplicationFactor) {
    this.#context = context;
    this.#replicationFactor = replicationFactor;
  }

  /** Whether all peers, known or not, have had time to respond. */
  get isComplete(): boolean {
    const { isSoleMember } = this.#context.placement;
    return isSoleMember || performance.now() - this.#startedAt >= DISCOVERY_PERIOD_MS;
  }

  restart(): void {
    this.#startedAt = performance.now();
  }

  /**
   * Fetches the routing table for a member that has lost its own. If its peers have lost theirs
   * too, this node starts a new one.
   */
  async recoverRoutingTable(signal: AbortSignal): Promise<void> {
    const { map, placement, rpc, events } = this.#context;
    const responders = new Set<string>();
    for (const peer of placement.livePeers) {
      if (placement.hasJoined) {
        return;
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
    if (placement.hasJoined || !this.isComplete) {
      return;
    }

    // Wait for every live peer. One that has not responded may know the cluster's replication
    // factor, and a factor that is set here would override it, because its version is newer.
    const allResponded =
      responders.size > 0 && placement.livePeers.every(({ id }) => responders.has(id));
    if (allResponded) {
      placement.setReplicationFactor(this.#replicationFactor, map.clock.now());
    }
  }
}
