// Damage can reveal a deleted value: when LevelDB loses a row, the row that it had replaced becomes
// visible again. If the tombstone has been purged, no replica can overrule that value any more.
//
// In a damaged partition, a value from before the purge horizon is therefore *suspect*, and is
// withheld from every response and push. That hides nothing, because every in-sync replica has all
// live values of that age. For the same reason, a suspect value that such a replica lacks must have
// been deleted, and the partition's bootstrap or handoff quarantines it (anti_entropy/repair.ts).
// The others stay, so one bad block does not cost a copy of the whole store.
//
// Without an in-sync replica, old data is better than none. A sole replica suspects nothing, and
// the replica that merges the survivors asks for their suspect values too.
import { type Entry, type EntryHeader, partitionOf } from "@dnd/protocol";
import { hasValue, versionTime } from "@dnd/store/replica";
import { originTime } from "../paxos/registers.ts";
import { HORIZON_MARGIN_MS } from "../placement/horizon_state.ts";
import { ALL_PARTITIONS } from "../placement/partition_set.ts";
import { mayHaveData } from "./digests.ts";
import { purgeHorizonOf, type ReplicaContext } from "./replica.ts";

type Context = Pick<ReplicaContext, "map" | "placement">;

type SuspectTest = (record: Entry | EntryHeader | undefined) => boolean;

/**
 * Returns a test for suspect records. Call this before a read: the test counts damage from before
 * and after it, because the read may itself detect the damage, or may return a value that a
 * bootstrap has quarantined meanwhile.
 */
export function trackSuspects(context: Context): SuspectTest {
  const { placement } = context;
  const before = placement.states.damaged;

  return function isSuspect(record) {
    if (record === undefined || (before.isEmpty && placement.states.damaged.isEmpty)) {
      return false;
    }

    const partition = partitionOf(record.key);
    if (!before.has(partition) && !placement.states.damaged.has(partition)) {
      return false;
    }

    const replicaIds = placement.routingTable.replicasOf(partition);
    const isSoleReplica = replicaIds.length === 1 && replicaIds[0] === placement.self.id;
    return !isSoleReplica && mayHaveOutlivedTombstone(context, record);
  };
}

/** Whether a record is a value so old that a later tombstone of its key may have been purged. */
export function mayHaveOutlivedTombstone(context: Context, record: Entry | EntryHeader): boolean {
  // Use the later of the known purge horizon and an hour before this node's `repairedAt`. While
  // this node was down, its peers may have advanced the horizon that far.
  const { repairedAt, clock } = context.map;
  const horizon = Math.max(
    purgeHorizonOf(context),
    Math.min(repairedAt, clock.now()) - HORIZON_MARGIN_MS,
  );

  // Judge an updated value by its original write, because a delete also overrules later updates by
  // replicas that had missed it. Such updates end with those replicas' next repair pass, so a
  // version from after the horizon's margin is not suspect.
  const isOld =
    originTime(record) <= horizon && versionTime(record.version) <= horizon + HORIZON_MARGIN_MS;
  return hasValue(record) && isOld;
}

/** Marks partitions as damaged whenever the store reports corruption. */
export function watchForDamage({ map, placement }: Context): void {
  let saved = Promise.resolve();
  map.on("corruption", (partition) => {
    if (placement.markDamaged(partition === undefined ? ALL_PARTITIONS : [partition])) {
      // Ignore a failed save, as on a full disk. The maintenance loop retries it.
      saved = placement.save().catch(() => undefined);
    }
  });
  // Make the store wait for that save before it repairs a key. A repaired key looks intact, so
  // after a crash only the saved placement would show the damage.
  map.writer.beforeRepair = () => saved;

  // After a restart with all partitions damaged, check every key again: the previous process may
  // not have finished its check. A bootstrap cannot replace that, because it compares only the
  // index, and would miss a revealed value that has no index row.
  const isAllDamaged = placement.states.damaged.size === ALL_PARTITIONS.length;
  if (isAllDamaged && map.dataLoss?.cause !== "corruption") {
    map.recheckKeys();
  }
}

/** Clears the damage of other members' partitions, once this node has nothing left of them. */
export async function clearHandedOffDamage({ map, placement }: Context): Promise<void> {
  const { states } = placement;
  const handedOff = states.damaged
    .toArray()
    .filter((partition) => states.stateOf(partition) === "absent" && !mayHaveData(map, partition));
  if (handedOff.length > 0) {
    states.clearDamaged(handedOff);
    await placement.save();
  }
}
