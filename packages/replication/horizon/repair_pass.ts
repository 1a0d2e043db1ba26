// A *repair pass* shows that this node has nothing from before a full hour that could undo a
// delete:
//
// - it has reached every member, and reconciled each of its partitions with every other replica;
// - it has handed off whatever it kept of other partitions, as a fallback or a previous replica;
// - it has no register of an older ballot, whose proposal a later round might finish.
//
// A pass does no work of its own, and only collects the results of heartbeats and repair sessions.
// Each partition needs to match each peer just once, so steady writes do not keep a pass from
// ending.
import { performance } from "@dnd/async";
import { ALL_PARTITIONS } from "../placement/partition_set.ts";
import { mayHaveData } from "../replica/digests.ts";
import type { ReplicaContext } from "../replica/replica.ts";

/** What a pass is waiting for. */
export type Obstacle =
  | { kind: "peer"; peerId: string }
  | { kind: "transfer"; partition: number }
  | { kind: "registers" };

type RepairPassContext = Pick<ReplicaContext, "map" | "placement">;

export class RepairPass {
  /** The full hour after which the pass began, in milliseconds since the Unix epoch. */
  readonly hour: number;
  /** When the pass began, by the monotonic clock. */
  readonly startedAt: number = performance.now();
  /** The store's epoch when the pass began. A change of the epoch invalidates the pass. */
  readonly epoch: number;
  readonly #context: RepairPassContext;
  /** The reconciled partitions, by peer id. */
  readonly #reconciled = new Map<string, Set<number>>();
  /** The partitions that may have had local data at every check since the pass began. */
  #notHandedOff: ReadonlySet<number> = new Set(ALL_PARTITIONS);

  constructor(context: RepairPassContext, hour: number) {
    this.#context = context;
    this.hour = hour;
    this.epoch = context.map.epoch;
  }

  /** @param comparedAt when the heartbeat or session began, by the monotonic clock */
  recordReconciled(peerId: string, partitions: readonly number[], comparedAt: number): void {
    if (comparedAt >= this.startedAt) {
      const reconciled = this.#reconciled.getOrInsert(peerId, new Set());
      partitions.forEach((partition) => reconciled.add(partition));
    }
  }

  /**
   * Drops the results of removed members. A member that is down can block a pass indefinitely, and
   * the pass would meanwhile keep a result for every member that comes and goes.
   */
  membersChanged(): void {
    this.#context.placement.retainPeers(this.#reconciled);
  }

  /**
   * Returns undefined if the pass is complete.
   *
   * @param sweptUpTo this node has no register from before this time
   */
  findObstacle(sweptUpTo: number): Obstacle | undefined {
    const { map, placement } = this.#context;
    const { states, routingTable, self } = placement;
    this.#notHandedOff = new Set(
      [...this.#notHandedOff].filter((partition) => mayHaveData(map, partition)),
    );

    for (const partition of ALL_PARTITIONS) {
      if (states.isInSync(partition)) {
        const isPending = (id: string) =>
          id !== self.id && this.#reconciled.get(id)?.has(partition) !== true;
        const peerId = routingTable.replicasOf(partition).find(isPending);
        if (peerId !== undefined) {
          return { kind: "peer", peerId };
        }
      } else if (states.acceptsWrites(partition) || this.#notHandedOff.has(partition)) {
        return { kind: "transfer", partition };
      }
    }

    // Require contact with every peer, even one that shares no partition. Otherwise a sole replica
    // that was restored from an old copy could finish a pass in isolation, and would no longer look
    // outdated when it learns the horizon.
    const unreached = placement.peers.find(({ id }) => !this.#reconciled.has(id));
    if (unreached !== undefined) {
      return { kind: "peer", peerId: unreached.id };
    }
    return sweptUpTo < this.hour ? { kind: "registers" } : undefined;
  }
}
