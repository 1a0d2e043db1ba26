// Removing a member can leave a cluster that is healthy, but that the next restart takes down.
import type { RemovalResult, Ring } from "@dnd/api";
import { unreachableMembers } from "@dnd/replication";
import type { Core } from "../../core/core.ts";
import { describeRing } from "./ring.ts";

/** The smallest number of replicas that still has a majority after one of them fails. */
const MIN_TOLERANT_REPLICAS = 3;

/** Runs a removal, which may resolve to warnings. They go to the log, the events and the caller. */
export async function removeMember(
  core: Core,
  memberId: string,
  remove: () => Promise<string[] | void>,
): Promise<RemovalResult> {
  const forecast = warnOfRemoval(await describeRing(core), memberId);
  const warnings = (await remove()) ?? [];
  const warning = warnings.concat(forecast ?? []).join(". ");
  if (warning === "") {
    return {};
  }

  core.logger.warn({ member: memberId }, warning);
  core.events.record("warn", warning);
  return { warning };
}

/**
 * Returns a warning if the cluster will tolerate no failure once it has rebalanced without a
 * member. `ring.failureTolerance` cannot predict that, because it is often 0 while partitions are
 * being transferred, even if the transfers will restore it.
 */
export function warnOfRemoval(ring: Ring, memberId: string): string | undefined {
  const remaining = ring.members.filter(({ id }) => id !== memberId);
  const slow = remaining.filter(({ issues }) => issues.some(({ code }) => code === "slow-disk"));
  // Each member may fail to reach different peers. Take the longest such list, because that member
  // is the first to lose a quorum.
  const [unreachable = []] = remaining
    .map(({ issues }) => unreachableMembers(issues))
    .map((ids) => remaining.filter(({ id, inSync }) => inSync === null || ids.includes(id)))
    .sort((a, b) => b.length - a.length);
  const undependable = new Set([...unreachable, ...slow]);
  const replicaCount = Math.min(
    remaining.length,
    ring.replicas === "all" ? Infinity : ring.replicas,
  );
  const toleratedCount = Math.floor((replicaCount - 1) / 2);
  if (remaining.length === 0 || toleratedCount > undependable.size) {
    return undefined;
  }

  let remedy =
    unreachable.length > 0
      ? `Reconnect, restart or replace ${unreachable.map(({ name }) => name).join(", ")}`
      : `Check the slow disk of ${slow.map(({ name }) => name).join(", ")}`;
  if (ring.replicas !== "all" && ring.replicas < MIN_TOLERANT_REPLICAS) {
    remedy = `Tolerating a failure takes ${MIN_TOLERANT_REPLICAS} members and as many replicas`;
  } else if (remaining.length < MIN_TOLERANT_REPLICAS) {
    remedy = remaining.length === 1 ? "Add 2 nodes" : "Add 1 node";
  }
  const members = remaining.length === 1 ? "1 member" : `${remaining.length} members`;
  return (
    `With ${members} left, the failure tolerance is 0: ` +
    `quorum requests may fail if one more stops, even for a restart. ${remedy}`
  );
}
