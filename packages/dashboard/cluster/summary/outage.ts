// Answers an operator's questions about members that are down: since when, which requests work,
// what the cluster will do by itself, and what is left for the operator.
import type { ClusterInfo, Member, Ring } from "@dnd/api";
import { formatCount, formatDateTime, describeDuration, formatNames } from "../../shared/format.ts";
import { isResponding, reportersOf } from "../cluster_stats.ts";
import { forgetArgument, type Named } from "./commands.ts";
import type { ClusterState } from "./condition.ts";

/** Fewer replicas have no majority once one of them fails. */
const MIN_FAULT_TOLERANT_REPLICAS = 3;

const MAX_DESCRIBED_MEMBERS = 3;

/** How long degraded answers are reported, so that an outage that has just ended is noticed. */
const RECENT_MS = 600_000;

const DISK_RUNBOOK = "/docs/operations.md#when-a-disk-dies";

export interface Outage {
  /** The members that are not alive. There is at least one. */
  down: readonly Member[];
  ring: Ring;
  /** The time on the connected node, whose clock may differ from the browser's. */
  now: number;
}

/** Names the members by state, as in `a and b are dead, c is stopped`. */
export function describeStates(down: readonly Member[]): string {
  const byState = Map.groupBy(down, ({ state }) => state);
  const clauses = Array.from(byState, ([state, members]) => describeState(members, state));
  return clauses.join(", ");
}

/** Says `a is leaving` or `a and b are leaving`. Returns undefined if there is no member. */
export function describeState(members: readonly Named[], state: string): string | undefined {
  const verb = members.length === 1 ? "is" : "are";
  return members.length === 0 ? undefined : `${formatNames(members)} ${verb} ${state}`;
}

/** Says since when each member has been in its state, one per line. */
export function describeSince({ down, now }: Outage): string {
  const sentences = down.slice(0, MAX_DESCRIBED_MEMBERS).map(({ name, state, stateSince }) => {
    if (stateSince === null) {
      return `${name} was already ${state} when this node started or joined.`;
    }

    const since = Date.parse(stateSince);
    const duration = describeDuration(now - since);
    return `${name} has been ${state} since ${formatDateTime(since)} (${duration}).`;
  });

  if (down.length > sentences.length) {
    sentences.push("The member list shows the others.");
  }
  return sentences.join("\n");
}

/** Says whether default and quorum requests work now. */
export function describeRequests({ cluster, ring }: ClusterState): string {
  const { partitions, partitionsWithoutQuorum, unavailablePartitions } = ring;
  const keysOf = (count: number) => {
    const percent = Math.min(99, Math.max(1, Math.round((100 * count) / partitions)));
    return count === partitions ? "all keys" : `about ${percent}% of the keys`;
  };

  if (partitionsWithoutQuorum === 0 && unavailablePartitions === 0) {
    if (reportersOf(ring, "slow-disk").length > 0) {
      return "Writes that need a member with a slow disk take seconds, and can time out.";
    }

    // The headline calls such a cluster degraded, which says nothing about its answers.
    const majority = " Every key has a majority, so the answers are not degraded.";
    return `Default and quorum requests work.${ring.health === "degraded" ? majority : ""}`;
  }

  const hasDiskFault = reportersOf(ring, "disk-full", "disk-stalled").length > 0;
  if (hasDiskFault && unavailablePartitions === 0) {
    return `Quorum writes fail for ${keysOf(partitionsWithoutQuorum)}. Other requests may fail too.`;
  }

  const affected = keysOf(partitionsWithoutQuorum);
  const reads =
    unavailablePartitions > 0 ? `Reads fail for ${keysOf(unavailablePartitions)}. ` : "";
  const quorum = `${reads}Updates and quorum requests fail for ${affected}.`;
  const level = `default level of ${cluster.name}`;
  if (cluster.consistency === "quorum") {
    return `${quorum} The ${level} is quorum.`;
  }
  return cluster.consistency === "prefer-quorum"
    ? `${quorum} Otherwise the ${level}, prefer-quorum, works, with degraded answers for those keys.`
    : `${quorum} Otherwise the ${level}, one, works, but a read can be stale without saying so.`;
}

/** Names the members that have recently answered without a majority, one per line. */
export function describeDegradedAnswers({ members }: Ring): string | undefined {
  const sentences = members.flatMap(({ name, degraded }) => {
    if (degraded === undefined || degraded.latestAgeMs > RECENT_MS) {
      return [];
    }

    const requests = `${formatCount(degraded.count)} ${degraded.count === 1 ? "request" : "requests"}`;
    const age = describeDuration(degraded.latestAgeMs);
    return `${name} has answered ${requests} without a majority since its start, the latest ${age} ago.`;
  });
  return sentences.length === 0 ? undefined : sentences.join("\n");
}

/** Says what the cluster will do by itself, and when. */
export function describeNextStep({ down, ring, now }: Outage): string {
  if (down.every(({ state }) => state === "suspect")) {
    return "A suspect member is declared dead unless it responds within seconds.";
  }

  const holders = partitionHolders({ down, ring });
  if (holders.length === 0) {
    return "The other members have taken over all partitions.";
  }

  const obstacle = findReplacementObstacle(ring);
  if (obstacle !== undefined) {
    return `No automatic replacement: ${obstacle}.`;
  }

  const [first] = holders
    .flatMap(({ name, replaceAt }) =>
      replaceAt === null ? [] : { name, at: Date.parse(replaceAt) },
    )
    .sort((a, b) => a.at - b.at);
  if (first === undefined) {
    return "No automatic replacement: `--replace-after` is off.";
  }

  const { name, at } = first;
  const when = at > now ? `at ${formatDateTime(at)} (in ${describeDuration(at - now)})` : "now";
  return `Unless ${name} returns, it is replaced ${when}: its data is copied to the other members.`;
}

/** Says what the operator should do. It names `dnd forget` only for members lost for good. */
export function describeRemedy({ down, ring }: Outage, cluster: ClusterInfo): string {
  const failed = down.filter(({ state }) => state !== "suspect");
  const [first] = failed;
  if (first === undefined) {
    return `Check ${formatNames(down)} and the network.`;
  }

  const restart = `Restart ${formatNames(failed)}.`;
  if (ring.health === "unavailable") {
    return describeLastResort(failed, cluster);
  }
  if (ring.partitionsWithoutQuorum > 0) {
    return `${restart} The latest writes may be on no other member. If a node is lost for good, see ${DISK_RUNBOOK}.`;
  }

  const afterSuccession = describeSuccession(first, cluster);
  if (afterSuccession !== undefined) {
    return afterSuccession;
  }

  // A node with the same name removes the old member by itself, so nothing is left to forget.
  const replace =
    `${restart} If ${failed.length === 1 ? "it" : first.name} is lost for good, start an empty ` +
    `node with the same name, which takes its place: see ${DISK_RUNBOOK}.`;
  const forget = `\`dnd forget ${forgetArgument(cluster, first)}\``;
  const remainingCount = ring.members.length - failed.length;
  if (remainingCount < MIN_FAULT_TOLERANT_REPLICAS) {
    return (
      `${replace}\nOr add a node with another name, and then run ${forget}. ` +
      "Forgetting it alone leaves the failure tolerance at 0."
    );
  }

  const group = `, and add a node to the group "${first.group}"`;
  return `${replace}\nOr run ${forget}${first.group === null ? "" : group}.`;
}

/** The remedy for a former member whose name a running node has taken, if that is so. */
export function describeSuccession(former: Named, cluster: ClusterInfo): string | undefined {
  const hasSuccessor = cluster.members.some(
    ({ id, name, state }) => name === former.name && id !== former.id && state === "alive",
  );
  return hasSuccessor
    ? `A new node has the name ${former.name}. If this lasts, and the old one is lost for good, ` +
        `run \`dnd forget ${former.id}\`.`
    : undefined;
}

/** The remedy if some partitions have no in-sync replica. They wait for the failed members. */
function describeLastResort(failed: readonly Member[], cluster: ClusterInfo): string {
  const commands = failed
    .slice(0, MAX_DESCRIBED_MEMBERS)
    .map((member) => `\`dnd forget --force ${forgetArgument(cluster, member)}\``);
  const rest = failed.length > commands.length ? ", and likewise for the others" : "";

  return (
    `Restart ${formatNames(failed)} on the original data, because some keys have no other ` +
    "in-sync replica. If that data is gone for good, run " +
    `${commands.join(", ")}${rest}. The cluster then serves what the remaining members have, ` +
    "and any other writes are lost."
  );
}

/** An ephemeral member loses its partitions as soon as it is dead. */
function partitionHolders({ down, ring }: Pick<Outage, "down" | "ring">): Member[] {
  const holderIds = new Set(
    ring.members.filter(({ assigned }) => assigned > 0).map(({ id }) => id),
  );
  return down.filter(({ id }) => holderIds.has(id));
}

/** A node reports `replacement-blocked` only once the delay is over, so this also looks ahead. */
function findReplacementObstacle(ring: Ring): string | undefined {
  const { replicas, members, partitionsWithoutQuorum } = ring;
  const reachableCount = members.filter(isResponding).length;

  if (partitionsWithoutQuorum > 0) {
    return "it is unsafe without a quorum";
  }
  if (replicas === "all") {
    return "every member already has every partition";
  }
  if (reachableCount < replicas) {
    return `${reachableCount} reachable members are too few for ${replicas} replicas`;
  }
  if (reportersOf(ring, "replacement-blocked").length > 0) {
    return "it is blocked, as the issues below explain";
  }
  return undefined;
}
