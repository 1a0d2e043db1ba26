// Brings the local store up to date before a backup. One replica may lack acknowledged writes, so
// it first pulls from enough peers to form a quorum of each partition with them. That quorum
// intersects the quorum of every earlier write or delete.
//
// The repair sessions are started here instead of by the scheduler. A scheduled one may have begun
// before the request, or may only push, and would report its partitions as reconciled all the same.
import { type ConsistencyLevel, DndError } from "@dnd/api";
import { performance, sleep } from "@dnd/async";
import type { NodeContext } from "../context.ts";
import { needsQuorum, requiredResponses } from "../coordinator/exchange/levels.ts";
import { countReplicas, isQuorum } from "../coordinator/exchange/tally.ts";
import { displayName, type Peer } from "../peer.ts";
import type { ReplicaResponse } from "../replica/replica.ts";
import { publicReason } from "../rpc/transport.ts";
import type { PartitionPlan } from "./session.ts";
import { isSettled, syncWithPeer } from "./sync.ts";

const RETRY_DELAY_MS = 200;

/**
 * The pull gives up once every peer has been tried, and none has helped for this long. A session is
 * never cut short: during a sweep it scans most of the index, and a large store would never finish.
 */
const MAX_STALL_MS = 15_000;

/**
 * Pulls tombstones even during a sweep. Without them, the next peer or a late hint could bring a
 * deleted value into the snapshot.
 */
const PULL: PartitionPlan = { mode: "exchange", isRepairDue: true };

/** Determines which partitions a snapshot of the local store covers. */
export class BackupSync {
  readonly #context: NodeContext;
  readonly #epoch: number;
  /** For each covered partition, the members that were pulled from or found out of sync. */
  readonly #responses = new Map<number, Map<string, ReplicaResponse>>();
  /** For each partition, the routing table's `changeCount` when its responses were requested. */
  readonly #askedAt = new Map<number, number>();

  constructor(context: NodeContext) {
    const { states, self } = context.placement;
    this.#context = context;
    this.#epoch = context.map.epoch;
    for (const partition of states.inSync.toArray()) {
      this.#responses.set(partition, new Map([[self.id, { isInSync: true }]]));
    }
  }

  /**
   * Returns the partitions for which this node has been in sync, and thus undamaged, at every call.
   * Call it once more after taking the snapshot.
   *
   * @throws {DndError} `not-ready` if the store may have lost what was pulled, or may have values
   *   that were deleted in its absence
   */
  checkCoverage(): number[] {
    const { map, placement, quarantine } = this.#context;
    if (quarantine.isOutdated || quarantine.isRejoining) {
      throw new DndError(
        "not-ready",
        "Cannot back up this node: its data is outdated. Use another node",
      );
    }
    if (map.epoch !== this.#epoch) {
      throw new DndError(
        "not-ready",
        "Cannot back up this node: its store is recovering. Use another node",
      );
    }

    for (const partition of this.#responses.keys()) {
      if (!placement.states.isInSync(partition)) {
        this.#responses.delete(partition);
      }
    }
    return [...this.#responses.keys()];
  }

  /**
   * Pulls until the store has every write that a read at this level would have seen when this
   * object was created. Under load, a session can leave partitions unfinished, so results add up.
   *
   * @throws {DndError} `quorum-unavailable` if too few replicas are alive, if the sessions
   *   keep failing, or once the signal aborts
   */
  async pull(r: ConsistencyLevel, signal: AbortSignal): Promise<void> {
    const { placement, rpc } = this.#context;
    const triedIds = new Set<string>();
    const finished = new Set<number>();
    let advancedAt = performance.now();
    let obstacle = "this node has not caught up with enough in-sync replicas in time";

    while (needsQuorum(r)) {
      const covered = this.checkCoverage();
      for (const partition of covered.filter((candidate) => !finished.has(candidate))) {
        this.#discardStaleResponses(partition);
        if (this.#hasQuorum(partition, r)) {
          finished.add(partition);
        }
      }

      const pending = covered.filter((partition) => !finished.has(partition));
      const [first] = pending;
      if (first === undefined) {
        return;
      }

      const lacks = (partition: number, { id }: Peer) =>
        placement.routingTable.partitionsOf(id).has(partition) &&
        this.#responses.get(partition)?.get(id)?.isInSync !== true;
      const sources = placement.livePeers.filter((peer) => lacks(first, peer));
      const peer = rpc.preferredOf(sources.filter(({ id }) => !triedIds.has(id)));
      const hasStalled = peer === undefined && performance.now() - advancedAt > MAX_STALL_MS;
      if (sources.length === 0 || signal.aborted || hasStalled) {
        const reason = sources.length === 0 ? "too few replicas are alive" : obstacle;
        throw new DndError(
          "quorum-unavailable",
          `Cannot back up partition ${first}: ${reason}. Try another node, or rescue what is left ` +
            "with r=one (--consistency one), which may miss writes and deletes",
        );
      }

      if (peer === undefined) {
        triedIds.clear();
        await sleep(RETRY_DELAY_MS, signal);
        continue;
      }

      triedIds.add(peer.id);
      const wanted = pending.filter((partition) => lacks(partition, peer));
      try {
        await this.#pullFrom(peer, wanted, signal);
        if (wanted.some((partition) => !lacks(partition, peer))) {
          advancedAt = performance.now();
        }
      } catch (error) {
        if (!signal.aborted) {
          obstacle = `cannot sync with ${displayName(peer)}: ${publicReason(error)}`;
        }
      }
    }
  }

  /**
   * Discards a partition's responses once a replica has released it. That replica may have handed a
   * write to a peer after this node pulled from that peer, so the smaller quorum could miss the
   * write.
   */
  #discardStaleResponses(partition: number): void {
    const { routingTable, self } = this.#context.placement;
    if (routingTable.wasReleasedSince(partition, this.#askedAt.get(partition) ?? Infinity)) {
      this.#responses.set(partition, new Map([[self.id, { isInSync: true }]]));
    }
    this.#askedAt.set(partition, routingTable.changeCount);
  }

  #hasQuorum(partition: number, r: ConsistencyLevel): boolean {
    const { placement } = this.#context;
    const responses = this.#responses.get(partition) ?? new Map<string, ReplicaResponse>();
    const required = requiredResponses(placement, r, partition);
    const registered = placement.routingTable.replicasOf(partition);
    return isQuorum(countReplicas({ registered, responseOf: (id) => responses.get(id) }), required);
  }

  async #pullFrom(peer: Peer, partitions: number[], signal: AbortSignal): Promise<void> {
    const context = this.#context;
    const plan = { partitions: new Map(partitions.map((partition) => [partition, PULL])), signal };
    // Make a quarantine wait for this session. The session also pushes, and could otherwise send a
    // deleted value after the quarantine has removed it.
    const { outcomes } = await context.quarantine.guard(() => syncWithPeer(context, peer, plan));

    for (const partition of partitions) {
      const outcome = outcomes[partition];
      const responses = this.#responses.get(partition);
      if (outcome !== undefined && (isSettled(outcome) || !outcome.isPeerInSync)) {
        responses?.set(peer.id, { isInSync: outcome.isPeerInSync });
      }
    }
  }
}
