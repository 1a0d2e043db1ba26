import { isDeepStrictEqual } from "node:util";
import type { Health, Ring } from "@dnd/api";
import { majorityOf } from "../coordinator/exchange/levels.ts";
import type { MemberReplicas } from "../peers/peer_status.ts";
import { ALL_PARTITIONS } from "../placement/partition_set.ts";
import type { Placement } from "../placement/placement.ts";

/**
 * The health of a cluster, counting only the replicas that are reachable and in sync. With fewer
 * members than the replication factor, one replica on each member counts as fully replicated.
 */
export type ClusterHealth = Pick<
  Ring,
  | "health"
  | "underReplicatedPartitions"
  | "unavailablePartitions"
  | "partitionsWithoutQuorum"
  | "failureTolerance"
>;

/**
 * Memoizes {@linkcode assessHealth} until one of its inputs changes. An assessment costs as much as
 * several requests, and every client checks the health while its call is slow. Without the cache,
 * those checks alone could keep the node overloaded.
 */
export function memoizeHealth(
  placement: Placement,
): (reachable: ReadonlyMap<string, MemberReplicas>) => ClusterHealth {
  let latest: { inputs: unknown[]; health: ClusterHealth } | undefined;

  return (reachable) => {
    const members = [...reachable].map(
      ([id, { inSync, isWritable, isDiskSlow, unreachableIds }]) => {
        return [id, inSync.toBytes(), isWritable, isDiskSlow, unreachableIds];
      },
    );
    const inputs = [placement.routingTable.digest, placement.preferenceList(0).length, members];
    if (latest === undefined || !isDeepStrictEqual(inputs, latest.inputs)) {
      latest = { inputs, health: assessHealth(placement, reachable) };
    }
    return latest.health;
  };
}

/** @param reachable the members that have responded, by id */
export function assessHealth(
  placement: Placement,
  reachable: ReadonlyMap<string, MemberReplicas>,
): ClusterHealth {
  const members = [...reachable.values()];
  const membersById = [...reachable];
  let underReplicatedPartitions = 0;
  let unavailablePartitions = 0;

  for (const partition of ALL_PARTITIONS) {
    const replicas = membersById.filter(([, { inSync }]) => inSync.has(partition));
    // Do not count a replica that cannot write, or that another replica cannot reach. It
    // still reports itself as in sync, but is missing new writes.
    const cutOffIds = replicas.flatMap(([, { unreachableIds }]) => unreachableIds);
    const writable = replicas.filter(
      ([id, { isWritable }]) => isWritable && !cutOffIds.includes(id),
    );
    if (writable.length < placement.preferenceList(partition).length) {
      underReplicatedPartitions++;
    }
    if (replicas.length === 0) {
      unavailablePartitions++;
    }
  }

  let health: Health = "healthy";
  if (unavailablePartitions > 0) {
    health = "unavailable";
  } else if (underReplicatedPartitions > 0 || members.some(({ isDiskSlow }) => isDiskSlow)) {
    health = "degraded";
  }

  const spares = ALL_PARTITIONS.map((partition) => spareReplicas(placement, partition, reachable));
  const partitionsWithoutQuorum = spares.filter((count) => count < 0).length;

  // A member with a slow disk still completes a quorum, but cannot carry the load of a failed one.
  // Leave it out of the failure tolerance. It does count for `partitionsWithoutQuorum` above, or it
  // would make other members unready.
  const dependable = membersById.filter(([, { isDiskSlow }]) => !isDiskSlow);
  const fewestSparesWithout = (ids: readonly string[]) => {
    const view = new Map(dependable.filter(([id]) => !ids.includes(id)));
    return Math.min(
      ...ALL_PARTITIONS.map((partition) => spareReplicas(placement, partition, view)),
    );
  };

  // Also count the spare replicas as seen by each member that cannot reach some of the others. Any
  // member may coordinate a request, so the worst view determines the failure tolerance.
  const sparesOfOthers = members
    .filter(({ unreachableIds }) => unreachableIds.some((id) => reachable.has(id)))
    .map(({ unreachableIds }) => fewestSparesWithout(unreachableIds));
  const fewestSpares = Math.min(fewestSparesWithout([]), ...sparesOfOthers);

  return {
    health,
    underReplicatedPartitions,
    unavailablePartitions,
    partitionsWithoutQuorum,
    failureTolerance: partitionsWithoutQuorum > 0 ? 0 : Math.max(0, fewestSpares),
  };
}

/**
 * Returns how many in-sync replicas a partition can lose and keep its quorum, which is negative if
 * it has none. The result is the smaller margin of the two conditions of `isQuorum`, which differ
 * only during rebalancing. First, the in-sync replicas must be a majority of the assigned ones.
 * Second, they must outnumber the registered ones that have failed. That margin is halved, because
 * each failure both removes an in-sync replica and adds a failed one.
 *
 * With too few in-sync replicas, a request for one key can still have a quorum of all replicas, by
 * `isQuorumOfAll`. Such a partition has none to spare.
 */
function spareReplicas(
  placement: Placement,
  partition: number,
  reachable: ReadonlyMap<string, MemberReplicas>,
): number {
  const registered = placement.routingTable.replicasOf(partition);
  const assigned = placement.preferenceList(partition);
  const replicas = registered.map((id) => reachable.get(id));
  const working = replicas.filter((replica) => replica?.isWritable === true);
  const failedCount = replicas.length - working.length;
  const inSyncCount = working.filter((replica) => replica?.inSync.has(partition)).length;
  const required = majorityOf(assigned.length);

  if (inSyncCount > 0 && inSyncCount < required && failedCount === 0) {
    // Count the members that are about to register, because requests wait for them.
    const expected = assigned.filter((id) => reachable.get(id)?.isWritable === true);
    return Math.min(0, new Set([...registered, ...expected]).size - required);
  }
  return Math.min(inSyncCount - required, Math.floor((inSyncCount - failedCount - 1) / 2));
}
