// How commands describe the health of a cluster and the issues of its members.
import type { Issue, IssueCode, Ring } from "@dnd/api";
import { formatCount } from "./output/output.ts";

/** With more reporters than this, only the first is named. */
const MAX_NAMED_REPORTERS = 2;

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
      return underReplicatedPartitions === 0
        ? `${health} (a member is catching up, or has a slow disk)`
        : `${health} (${underReplicatedPartitions} of ${partitions} partitions under-replicated)`;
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
 * Returns one line for each distinct issue, which begins with the members that report it.
 *
 * @param wanted selects the issues with this code
 */
export function describeIssues(reporters: readonly Reporter[], wanted?: IssueCode): string[] {
  const groups = new Map<string, { message: string; names: string[] }>();

  for (const { name, issues } of reporters) {
    for (const { code, member, message } of issues.filter(
      ({ code }) => (wanted ?? code) === code,
    )) {
      // Members can word the same problem with a peer differently.
      const key = `${code} ${member ?? message}`;
      groups.getOrInsert(key, { message, names: [] }).names.push(name);
    }
  }

  return [...groups.values()].map(({ message, names }) => `${listNames(names)}: ${message}`);
}

function listNames(names: readonly string[]): string {
  return names.length > MAX_NAMED_REPORTERS
    ? `${names[0]} and ${names.length - 1} others`
    : names.join(", ");
}
