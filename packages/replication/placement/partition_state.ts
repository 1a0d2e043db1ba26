// The state machine of the local replica of each partition.
//
//              startBootstrap                    finishBootstrap
//     absent -----------------> bootstrapping ------------------> caught-up
//       ^                             ^                             |   ^
//       | release                     |                 markLagging |   | catchUp
//       |                             |                             v   |
//     any state                       +---------------------------- lagging
//                                  markOutOfSync (also from caught-up)
//
//     state           accepts writes   in sync: answers reads, counts in quorums
//     absent          no               no
//     bootstrapping   yes              no
//     lagging         yes              yes
//     caught-up       yes              yes
//
// A lagging replica was restarted or paused, or its disk has refused a write, so it may have missed
// recent writes, and is repaired first. It still counts in quorums, because it has every write that
// it acknowledged, and that is all a quorum relies on. A bootstrapping replica counts only if all
// replicas respond.
//
// In any state a partition can also be *draining*, between `startDraining` and `stopDraining`. It
// then refuses writes, so that its contents stay fixed during the last cycle of a handoff, and no
// longer counts as caught up. Draining is a flag and not a state, because it is often cancelled,
// and the replica must then return to the state that it had.
//
// A released partition is *purging* while its data is being deleted. A purge deletes whatever it
// scans, so the partition stays draining, and cannot start a bootstrap, until `stopPurging`.
//
// A partition is *damaged* from a loss of its local data until its next bootstrap or handoff has
// finished. See replica/suspect_values.ts.
//
// A replica can also fall out of sync although it has lost nothing, as when its peers remove it
// during a network partition. It is then still *complete*, and the partition is not lost.
import { ALL_PARTITIONS, PartitionSet } from "./partition_set.ts";

export type PartitionState = "absent" | "bootstrapping" | "lagging" | "caught-up";

export type Transition =
  "startBootstrap" | "finishBootstrap" | "markLagging" | "catchUp" | "markOutOfSync" | "release";

const TRANSITIONS: Record<Transition, { from: PartitionState[]; to: PartitionState }> = {
  // The partition was assigned to this node.
  startBootstrap: { from: ["absent"], to: "bootstrapping" },
  // This node has synced it with a majority of its replicas, or is its first in-sync replica.
  finishBootstrap: { from: ["bootstrapping"], to: "caught-up" },
  // This process was paused, or has missed a write.
  markLagging: { from: ["caught-up"], to: "lagging" },
  // This node has synced it with another replica, or all the others are down or bootstrapping.
  catchUp: { from: ["lagging"], to: "caught-up" },
  // This node has lost some of its entries.
  markOutOfSync: { from: ["lagging", "caught-up"], to: "bootstrapping" },
  // This node has handed it off or withdrawn from it, or was removed.
  release: { from: ["bootstrapping", "lagging", "caught-up"], to: "absent" },
};

/** The part of the state that survives a restart. */
interface PersistedStates {
  registered: PartitionSet;
  inSync: PartitionSet;
}

/** The states of all partitions on this node. */
export class PartitionStates {
  readonly #states: PartitionState[] = ALL_PARTITIONS.map(() => "absent");
  readonly #changeCounts = ALL_PARTITIONS.map(() => 0);
  readonly #draining = new Set<number>();
  readonly #purging = new Set<number>();
  readonly #complete = new Set<number>();
  #damaged = PartitionSet.of([]);
  // Cache these sets until the next change, because most RPC responses carry one of them.
  #inSync: PartitionSet | undefined;
  #lagging: PartitionSet | undefined;

  /** The partitions that belong in this node's registration: all that are not absent. */
  get registered(): PartitionSet {
    return this.#select((partition) => this.stateOf(partition) !== "absent");
  }

  get inSync(): PartitionSet {
    this.#inSync ??= this.#select((partition) => this.isInSync(partition));
    return this.#inSync;
  }

  get lagging(): PartitionSet {
    this.#lagging ??= this.#select((partition) => this.stateOf(partition) === "lagging");
    return this.#lagging;
  }

  get purging(): number[] {
    return [...this.#purging];
  }

  /** The partitions that this node has given up, and whose purge is running or about to start. */
  get released(): PartitionSet {
    return this.#select(
      (partition) => this.stateOf(partition) === "absent" && this.isDraining(partition),
    );
  }

  /** The partitions whose handoff is in its last cycle. */
  get draining(): number[] {
    return [...this.#draining];
  }

  get damaged(): PartitionSet {
    return this.#damaged;
  }

  stateOf(partition: number): PartitionState {
    return this.#states[partition] ?? "absent";
  }

  /** Returns a test for whether a partition has kept its present state without interruption. */
  watch(): (partition: number) => boolean {
    const before = [...this.#changeCounts];
    return (partition) => this.#changeCounts[partition] === before[partition];
  }

  acceptsWrites(partition: number): boolean {
    return this.stateOf(partition) !== "absent" && !this.isDraining(partition);
  }

  isInSync(partition: number): boolean {
    const state = this.stateOf(partition);
    return state === "caught-up" || state === "lagging";
  }

  get isAnyDraining(): boolean {
    return this.#draining.size > 0 || this.#purging.size > 0;
  }

  isDraining(partition: number): boolean {
    return this.#draining.has(partition) || this.isPurging(partition);
  }

  isPurging(partition: number): boolean {
    return this.#purging.has(partition);
  }

  isDamaged(partition: number): boolean {
    return this.#damaged.has(partition) && this.stateOf(partition) === "bootstrapping";
  }

  /** Whether this replica has been in sync, and has neither lost nor given up entries since. */
  isComplete(partition: number): boolean {
    return this.#complete.has(partition) && !this.#damaged.has(partition);
  }

  /**
   * Applies a transition to those of the partitions whose state allows it. The rest are skipped,
   * because their state may have changed while the caller was waiting for a peer.
   *
   * @returns whether any state changed
   */
  apply(transition: Transition, partitions: readonly number[]): boolean {
    const { from, to } = TRANSITIONS[transition];
    const affected = partitions.filter(
      (partition) => from.includes(this.stateOf(partition)) && !this.isPurging(partition),
    );
    for (const partition of affected) {
      this.#setState(partition, to);
    }
    if (transition === "finishBootstrap") {
      this.clearDamaged(affected);
      this.markComplete(affected);
    } else if (transition === "markOutOfSync" || transition === "release") {
      partitions.forEach((partition) => this.#complete.delete(partition));
    }
    return affected.length > 0;
  }

  markComplete(partitions: readonly number[]): void {
    partitions.forEach((partition) => this.#complete.add(partition));
  }

  markDamaged(partitions: readonly number[]): void {
    this.#damaged = PartitionSet.of([...this.#damaged.toArray(), ...partitions]);
  }

  clearDamaged(partitions: readonly number[]): void {
    this.#damaged = this.#select(
      (partition) => this.#damaged.has(partition) && !partitions.includes(partition),
    );
  }

  startDraining(partitions: readonly number[]): void {
    partitions.forEach((partition) => this.#draining.add(partition));
  }

  stopDraining(partitions: readonly number[]): void {
    partitions.forEach((partition) => this.#draining.delete(partition));
  }

  startPurging(partitions: readonly number[]): void {
    partitions.forEach((partition) => this.#purging.add(partition));
  }

  stopPurging(partitions: readonly number[]): void {
    partitions.forEach((partition) => this.#purging.delete(partition));
  }

  /** Replaces all states. In-sync partitions become `lagging`, as they may have missed writes. */
  restore({ registered, inSync }: PersistedStates): void {
    for (const partition of ALL_PARTITIONS) {
      if (registered.has(partition)) {
        this.#setState(partition, inSync.has(partition) ? "lagging" : "bootstrapping");
      } else {
        this.#setState(partition, "absent");
      }
    }
    this.markComplete(inSync.toArray());
  }

  #setState(partition: number, state: PartitionState): void {
    this.#states[partition] = state;
    this.#changeCounts[partition] = (this.#changeCounts[partition] ?? 0) + 1;
    this.#inSync = undefined;
    this.#lagging = undefined;
  }

  #select(predicate: (partition: number) => boolean): PartitionSet {
    return PartitionSet.of(ALL_PARTITIONS.filter(predicate));
  }
}
