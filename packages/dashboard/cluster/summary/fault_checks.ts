// The checks for faults: members, disks and links that have failed. Each returns the condition that
// it has found, or undefined.
import { formatNames } from "../../shared/format.ts";
import { isResponding, reportersOf } from "../cluster_stats.ts";
import { doctorCommand } from "./commands.ts";
import {
  type Check,
  type ClusterState,
  type Condition,
  whenHealthyBut,
  whenReported,
} from "./condition.ts";
import { describeNextStep, describeRemedy, describeSince, describeStates } from "./outage.ts";

/** The failure detector takes a member with another key for dead, but a restart would not help. */
export function checkClusterKeys({ cluster, ring, now }: ClusterState): Condition | undefined {
  if (reportersOf(ring, "key-mismatch", "peer-key-mismatch").length === 0) {
    return undefined;
  }

  const down = cluster.members.filter(
    ({ state, keyMismatch }) => state !== "alive" && !keyMismatch,
  );
  const differing = cluster.members.filter(({ keyMismatch }) => keyMismatch);
  const parties = differing.length === 0 ? "between nodes" : `with ${formatNames(differing)}`;
  // A node that reports `key-mismatch` has found that its own key is the odd one.
  const atFault = reportersOf(ring, "key-mismatch");
  const toCorrect = formatNames(atFault.length > 0 ? atFault : differing);
  return {
    severity: atFault.length > 0 ? "error" : "warning",
    headline: `there is a key mismatch ${parties}`,
    down: down.length === 0 ? undefined : describeSince({ down, ring, now }),
    effect: "Nodes whose cluster keys or encryption settings differ cannot communicate.",
    remedy: `Give ${toCorrect || "the nodes that the issues below name"} the cluster's key file.`,
  };
}

/** A member with another revision of the protocol also looks dead. */
export const checkBuilds: Check = whenReported("incompatible-build", () => ({
  severity: "warning",
  headline: "some nodes run an incompatible build",
  effect: "Nodes with different revisions of the protocol refuse each other.",
  remedy: "Stop all nodes, and start them with the same release of dnd.",
}));

/** The report lasts until it is dismissed, and must not hide the cause of a later outage. */
export const checkDataLoss: Check = whenHealthyBut("data-loss", {
  severity: "error",
  headline: "it may have lost data",
  effect: "Some partitions lost every in-sync replica, so keys may be missing or outdated.",
  remedy: "Check the data or import a backup. The issues below say how to dismiss this report.",
});

/** A member whose name does not resolve looks dead too. */
export const checkLookups: Check = whenReported("dns-failing", (names) => ({
  severity: "warning",
  headline: `DNS lookups are failing on ${names}`,
  effect: "Members whose names do not resolve appear to be down, but may be running.",
  remedy: `Repair the name servers that /etc/resolv.conf lists on ${names}.`,
}));

export function checkDownMembers({ cluster, ring, now }: ClusterState): Condition | undefined {
  const down = cluster.members.filter(({ state }) => state !== "alive");
  if (down.length === 0) {
    return undefined;
  }

  const outage = { down, ring, now };
  return {
    severity: "warning",
    headline: describeStates(down),
    down: describeSince(outage),
    next: describeNextStep(outage),
    remedy: describeRemedy(outage, cluster),
  };
}

export const checkFullDisks: Check = whenReported("disk-full", (names) => ({
  severity: "error",
  headline: `the disk is full on ${names}`,
  effect: "A node with a full disk stores no new values.",
  remedy: "Free disk space or delete keys.",
}));

/** Reports a node that has no peers, and refuses quorum requests because it expects some. */
export function checkJoin({ cluster, ring }: ClusterState): Condition | undefined {
  if (cluster.members.length > 1 || ring.partitionsWithoutQuorum === 0) {
    return undefined;
  }

  return {
    severity: "error",
    headline: `${cluster.name} has not reached any other member`,
    remedy: `Check each of its seeds with \`${doctorCommand(cluster)}\`.`,
  };
}

export function checkStalledMembers({ cluster }: ClusterState): Condition | undefined {
  const stalledMember = cluster.members.find(({ stalled }) => stalled);
  if (stalledMember === undefined) {
    return undefined;
  }

  return {
    severity: "warning",
    headline: `${stalledMember.name} is stalled`,
    effect: "Its main thread is blocked by other work or by disk I/O.",
    remedy: "Send requests to other nodes, and check that machine.",
  };
}

/** Comes before overload, because requests pile up behind a slow disk. */
export const checkSlowDisks: Check = whenReported("slow-disk", (names) => ({
  severity: "warning",
  headline: `the disk is slow on ${names}`,
  effect: "A member with a slow disk cannot stand in for one that fails.",
  remedy: "Stop no other member. Check the disk's latency and its I/O limit, or replace it.",
}));

export const checkOverload: Check = whenReported("overloaded", (names, { ring }) => ({
  severity: "warning",
  headline: `${names} cannot keep up with the requests`,
  requests:
    ring.partitionsWithoutQuorum > 0 ? undefined : "Requests wait, and may time out or be refused.",
  remedy: "Find the source with `dnd top`. Then send less, or add CPU or nodes.",
}));

export function checkFailingLinks({ cluster, ring }: ClusterState): Condition | undefined {
  const links = ring.members.flatMap(({ id, issues }) =>
    issues.filter(({ code }) => code === "link-failing").map(({ member }) => [id, member]),
  );
  if (links.length === 0) {
    return undefined;
  }

  // Both ends report a link, so the member at fault is the one that all the links have in common.
  const common = ring.members.filter(({ id }) => links.every((ends) => ends.includes(id)));
  const others = common.length === 1 ? " and other members" : "";
  return {
    severity: "warning",
    headline: `replication keeps failing between ${formatNames(common) || "several members"}${others}`,
    effect: "The members respond, but new values do not reach all their replicas.",
    requests:
      ring.partitionsWithoutQuorum > 0
        ? undefined
        : "Requests that need such a link can fail, and reads at r=one can be stale.",
    remedy:
      "Stop no member. Remove the cause that the issues below name, and check from another " +
      `member's machine with \`${doctorCommand(cluster, common[0]?.id)}\`.`,
  };
}

export function checkUnreachablePeers({ cluster, ring }: ClusterState): Condition | undefined {
  const issues = ring.members.flatMap((member) => member.issues);
  const reportedIds = new Set(
    issues.filter(({ code }) => code === "peer-unreachable").map(({ member }) => member),
  );
  const unreachable = ring.members.filter(({ id }) => reportedIds.has(id));
  const silent = ring.members.filter((member) => !isResponding(member));
  if (unreachable.length === 0 && silent.length === 0) {
    return undefined;
  }

  // A member that is merely busy, such as one that is joining, can miss the deadline of a status.
  return {
    severity: "warning",
    headline:
      unreachable.length > 0
        ? `RPCs to ${formatNames(unreachable)} are failing`
        : `${formatNames(silent)} did not respond in time`,
    remedy:
      "If this lasts, check the TCP connection from another member's machine with " +
      `\`${doctorCommand(cluster, (unreachable[0] ?? silent[0])?.id)}\`.`,
  };
}

export const checkStalledTransfers: Check = whenReported("transfer-stalled", (names) => ({
  severity: "warning",
  headline: `rebalancing has stalled on ${names}`,
  remedy: "Remove the cause that the issues below name. The transfer then resumes by itself.",
}));
