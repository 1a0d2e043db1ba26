// How commands describe the health of a cluster and the issues of its members.
import type { Issue, Ring } from "@dnd/api";
import { formatCount } from "./output.ts";

/** With more reporters than this, only the first is named. */
const MAX_NAMED_REPORTERS = 2;

/** The fewest replicas of which one can fail and leave a majority. */
const MIN_TOLERANT_REPLICAS = 3;

/** A member's name, and the issues that it reports. */
interface Reporter {
  name: string;
  issues: readonly Issue[];
}

/** Returns the health of a cluster, with the number of partitions that are affected. */
export function describeHealth(ring: Ring): string {
  const { health, partitions, underReplicatedPartitions, unavailablePartitions } = ring;

  switch (health) {
    case "healthy":
      return health;
    case "degraded":
      return `${health} (${underReplicatedPartitions} of ${partitions} partitions under-replicated)`;
    case "unavailable":
      return `${health} (${unavailablePartitions} of ${partitions} partitions without a reachable replica)`;
  }
}

/** Returns the failure tolerance of a cluster, and what it means. */
export function describeTolerance(ring: Ring): string {
  const { failureTolerance, partitions, partitionsWithoutQuorum } = ring;

  if (partitionsWithoutQuorum > 0) {
    return `0 (${partitionsWithoutQuorum} of ${partitions} partitions without a quorum)`;
  }
  if (failureTolerance === 0) {
    return "0 (quorum requests may fail if one more member stops)";
  }
  return `${failureTolerance} (quorums survive ${formatCount(failureTolerance, "more failure")})`;
}

/**
 * Returns a warning if the cluster will tolerate no failure once it has rebalanced without a
 * member. The current figure cannot tell: it is 0 during many transfers that restore it.
 */
export function warnOfRemoval(ring: Ring, memberId: string): string | undefined {
  const remaining = ring.members.filter(({ id }) => id !== memberId);
  const unreachable = remaining.filter(({ inSync }) => inSync === null);
  const replicaCount = Math.min(
    remaining.length,
    ring.replicas === "all" ? Infinity : ring.replicas,
  );
  const toleratedCount = Math.floor((replicaCount - 1) / 2);
  if (remaining.length === 0 || toleratedCount > unreachable.length) {
    return undefined;
  }

  let remedy = `Restart or replace ${listNames(unreachable.map(({ name }) => name))}`;
  if (ring.replicas !== "all" && ring.replicas < MIN_TOLERANT_REPLICAS) {
    remedy = `Tolerating a failure takes ${MIN_TOLERANT_REPLICAS} members and as many replicas`;
  } else if (remaining.length < MIN_TOLERANT_REPLICAS) {
    remedy = `Add ${formatCount(MIN_TOLERANT_REPLICAS - remaining.length, "node")}`;
  }
  return (
    `With ${formatCount(remaining.length, "member")} left, the failure tolerance is 0: ` +
    `quorum requests may fail if one more stops, even for a restart. ${remedy}`
  );
}

/** Returns one line for each distinct issue, which begins with the members that report it. */
export function describeIssues(reporters: readonly Reporter[]): string[] {
  const groups = new Map<string, { message: string; names: string[] }>();

  for (const { name, issues } of reporters) {
    for (const { code, member, message } of issues) {
      // Members can word the same problem with a peer differently.
      const key = `${code} ${member ?? message}`;
      const group = groups.get(key) ?? { message, names: [] };
      group.names.push(name);
      groups.set(key, group);
    }
  }

  return [...groups.values()].map(({ message, names }) => `${listNames(names)}: ${message}`);
}

function listNames(names: readonly string[]): string {
  return names.length > MAX_NAMED_REPORTERS
    ? `${names[0]} and ${names.length - 1} others`
    : names.join(", ");
}
