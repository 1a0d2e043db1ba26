// Chooses the headline of the cluster page and of `dnd status`. The node reports the cluster's
// health, and the checks here look for a cause or another problem. The first check that applies
// wins, so they are ordered by importance.
import type { ClusterInfo, IssueCode, Member, Ring } from "@dnd/api";
import { formatDateTime, describeDuration, formatNames } from "../shared/format.ts";
import {
  groupIssues,
  hasClockSkew,
  isCatchingUp,
  isResponding,
  reportersOf,
} from "./cluster_stats.ts";
import {
  describeNextStep,
  describeRemedy,
  describeRequests,
  describeSince,
  describeStates,
} from "./outage.ts";

/** Advice on the layout of the cluster, which delays no transfer. */
const LAYOUT_ISSUES: readonly IssueCode[] = ["shared-host", "uneven-groups"];

/** The responses of one node to `cluster()` and `ring()`. */
export interface ClusterState {
  cluster: ClusterInfo;
  ring: Ring;
  /** Whether the dashboard has lost contact with its node, which makes the other fields stale. */
  isDisconnected: boolean;
  /** The time of the node's last response, on its own clock. */
  now: number;
}

/** A verdict on a cluster, with its consequences and its remedy. */
export interface Summary {
  severity: "ok" | "warning" | "error";
  title: string;
  /** Short answers by label, in the order of display. Commands are enclosed in backticks. */
  facts: Partial<Record<FactLabel, string>>;
}

type FactLabel = "Down" | "Effect" | "Requests" | "Failure tolerance" | "Next" | "What to do";

/** A problem, or work in progress. */
interface Condition {
  severity: Summary["severity"];
  /** A sentence without its final period. */
  headline: string;
  down?: string;
  effect?: string;
  /** Replaces what the counts of partitions say about requests. */
  requests?: string;
  next?: string;
  remedy: string;
}

/** Describes the health of the cluster, and its most important problem, in English sentences. */
export function summarize(state: ClusterState): Summary {
  if (state.isDisconnected) {
    return describeLostConnection(state);
  }
  if (state.cluster.clusterId === null) {
    return describeWaitingNode(state);
  }

  const { ring } = state;
  const condition =
    checkClusterKeys(state) ??
    checkBuilds(state) ??
    checkDataLoss(state) ??
    checkLookups(state) ??
    checkDownMembers(state) ??
    checkFullDisks(state) ??
    checkJoin(state) ??
    checkStalledMembers(state) ??
    checkSlowDisks(state) ??
    checkOverload(state) ??
    checkFailingLinks(state) ??
    checkUnreachablePeers(state) ??
    checkStalledTransfers(state) ??
    checkClockSkew(state) ??
    checkReloads(state) ??
    checkMemberCount(state) ??
    checkPurgeHorizon(state) ??
    checkRebalancing(state) ??
    checkSharedHosts(state) ??
    checkGroups(state);
  const isImpaired = ring.health !== "healthy" || ring.partitionsWithoutQuorum > 0;
  if (condition === undefined && !isImpaired) {
    return describeHealthyCluster(state);
  }

  const health = `The cluster is ${ring.health}`;
  const connective = ring.health === "healthy" && condition?.severity !== "ok" ? ", but" : ":";
  return {
    severity: severityOf(ring, condition),
    title: condition === undefined ? `${health}.` : `${health}${connective} ${condition.headline}.`,
    facts: {
      Down: condition?.down,
      Effect: condition?.effect,
      Requests: condition?.requests ?? describeRequests(ring),
      "Failure tolerance": describeTolerance(ring),
      Next: condition?.next,
      "What to do": condition?.remedy ?? "If this lasts, run `dnd doctor`.",
    },
  };
}

function severityOf(ring: Ring, condition: Condition | undefined): Summary["severity"] {
  if (ring.health === "unavailable" || ring.partitionsWithoutQuorum > 0) {
    return "error";
  }

  const severity = condition?.severity ?? "ok";
  return severity === "ok" && ring.health === "degraded" ? "warning" : severity;
}

function describeTolerance({ failureTolerance, partitionsWithoutQuorum }: Ring): string {
  if (partitionsWithoutQuorum > 0) {
    return "0 members.";
  }
  if (failureTolerance === 0) {
    return "0 members. If another member fails or restarts, quorum requests can fail.";
  }

  const members = failureTolerance === 1 ? "member" : "members";
  return `${failureTolerance} ${members} can fail without interrupting quorum requests.`;
}

function describeLostConnection({ cluster, now }: ClusterState): Summary {
  return {
    severity: "error",
    title: `${cluster.name} is unreachable.`,
    facts: {
      Effect: `This page shows its last response, from ${formatDateTime(now)}, and keeps retrying.`,
      "What to do":
        cluster.members.length > 1
          ? "Open the dashboard of another member. The rest of the cluster may be working."
          : "Check that the node is running.",
    },
  };
}

/** A node without a cluster cannot judge its health: the cluster may be working elsewhere. */
function describeWaitingNode(state: ClusterState): Summary {
  const mismatch = checkClusterKeys(state) ?? checkBuilds(state);
  const cause = mismatch === undefined ? "" : `: ${mismatch.headline}`;

  return {
    severity: "error",
    title: `${state.cluster.name} is waiting for a cluster${cause}.`,
    facts: {
      Requests: "This node refuses all data requests.",
      "What to do":
        mismatch?.remedy ??
        "Start the members, or check the seeds with `dnd doctor`. If the cluster is new, run `dnd init`.",
    },
  };
}

/** The failure detector takes a member with another key for dead, but a restart would not help. */
function checkClusterKeys({ cluster, ring, now }: ClusterState): Condition | undefined {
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
function checkBuilds({ ring }: ClusterState): Condition | undefined {
  if (reportersOf(ring, "incompatible-build").length === 0) {
    return undefined;
  }

  return {
    severity: "warning",
    headline: "some nodes run an incompatible build",
    effect: "Nodes with different revisions of the protocol refuse each other.",
    remedy: "Stop all nodes, and start them with the same release of dnd.",
  };
}

function checkDataLoss({ ring }: ClusterState): Condition | undefined {
  // The report lasts until it is dismissed, and must not hide the cause of a later outage.
  if (ring.health !== "healthy" || reportersOf(ring, "data-loss").length === 0) {
    return undefined;
  }

  return {
    severity: "error",
    headline: "it may have lost data",
    effect: "Some partitions lost every in-sync replica, so keys may be missing or outdated.",
    remedy: "Check the data or import a backup. The issues below say how to dismiss this report.",
  };
}

/** A member whose name does not resolve looks dead too. */
function checkLookups({ ring }: ClusterState): Condition | undefined {
  const reporters = reportersOf(ring, "dns-failing");
  if (reporters.length === 0) {
    return undefined;
  }

  return {
    severity: "warning",
    headline: `DNS lookups are failing on ${formatNames(reporters)}`,
    effect: "Members whose names do not resolve appear to be down, but may be running.",
    remedy: `Repair the name servers that /etc/resolv.conf lists on ${formatNames(reporters)}.`,
  };
}

function checkDownMembers({ cluster, ring, now }: ClusterState): Condition | undefined {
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
    remedy: describeRemedy(outage),
  };
}

function checkFullDisks({ ring }: ClusterState): Condition | undefined {
  const fullMembers = reportersOf(ring, "disk-full");
  if (fullMembers.length === 0) {
    return undefined;
  }

  return {
    severity: "error",
    headline: `the disk is full on ${formatNames(fullMembers)}`,
    effect: "A node with a full disk stores no new values.",
    remedy: "Free disk space or delete keys.",
  };
}

/** A node without peers refuses quorum requests if it expects to be part of a cluster. */
function checkJoin({ cluster, ring }: ClusterState): Condition | undefined {
  if (cluster.members.length > 1 || ring.partitionsWithoutQuorum === 0) {
    return undefined;
  }

  return {
    severity: "error",
    headline: `${cluster.name} has not reached any other member`,
    remedy: "Check its seeds with `dnd doctor`.",
  };
}

function checkStalledMembers({ cluster }: ClusterState): Condition | undefined {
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
function checkSlowDisks({ ring }: ClusterState): Condition | undefined {
  const slowMembers = reportersOf(ring, "slow-disk");
  if (slowMembers.length === 0) {
    return undefined;
  }

  return {
    severity: "warning",
    headline: `the disk is slow on ${formatNames(slowMembers)}`,
    effect: "A member with a slow disk cannot stand in for one that fails.",
    remedy: "Stop no other member. Check the disk's latency and its I/O limit, or replace it.",
  };
}

function checkOverload({ ring }: ClusterState): Condition | undefined {
  const overloaded = reportersOf(ring, "overloaded");
  if (overloaded.length === 0) {
    return undefined;
  }

  return {
    severity: "warning",
    headline: `${formatNames(overloaded)} cannot keep up with the requests`,
    requests:
      ring.partitionsWithoutQuorum > 0
        ? undefined
        : "Requests wait, and may time out or be refused.",
    remedy: "Find the source with `dnd top`. Then send less, or add CPU or nodes.",
  };
}

function checkFailingLinks({ ring }: ClusterState): Condition | undefined {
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
      "Stop no member. Remove the cause that the issues below name, and check with `dnd doctor`.",
  };
}

function checkUnreachablePeers({ ring }: ClusterState): Condition | undefined {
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
    remedy: "If this lasts, check the TCP connections between the nodes with `dnd doctor`.",
  };
}

function checkStalledTransfers({ ring }: ClusterState): Condition | undefined {
  const stalled = reportersOf(ring, "transfer-stalled");
  if (stalled.length === 0) {
    return undefined;
  }

  return {
    severity: "warning",
    headline: `rebalancing has stalled on ${formatNames(stalled)}`,
    remedy: "Remove the cause that the issues below name. The transfer then resumes by itself.",
  };
}

function checkClockSkew({ cluster }: ClusterState): Condition | undefined {
  const skewedMember = cluster.members.find(hasClockSkew);
  if (skewedMember === undefined) {
    return undefined;
  }

  const offsetMs = skewedMember.clockOffsetMs ?? 0;
  const skew = `${describeDuration(Math.abs(offsetMs))} ${offsetMs > 0 ? "ahead" : "behind"}`;
  return {
    severity: "warning",
    headline: `the clock of ${skewedMember.name} is ${skew}`,
    effect: "Last-write-wins may choose the earlier of two concurrent writes.",
    remedy: "Synchronize the machine's clock with NTP.",
  };
}

function checkReloads({ ring }: ClusterState): Condition | undefined {
  const failed = ring.members.filter(({ credentials }) => credentials?.lastReloadFailed);
  if (failed.length === 0) {
    return undefined;
  }

  return {
    severity: "warning",
    headline: `reloading the credentials has failed on ${formatNames(failed)}`,
    effect: "The previous contents of an unusable file stay in use, and a restart would fail.",
    remedy: "Correct the file that the node's log names, and send SIGHUP again.",
  };
}

function checkMemberCount({ ring }: ClusterState): Condition | undefined {
  if (reportersOf(ring, "too-few-members").length === 0) {
    return undefined;
  }

  return {
    severity: "warning",
    headline: `it has too few members for ${ring.replicas} replicas`,
    effect: `Each key has only ${ring.members.length} replicas.`,
    remedy: "Add a node with `dnd join`.",
  };
}

function checkPurgeHorizon({ cluster, ring }: ClusterState): Condition | undefined {
  const issues = ring.members.flatMap((member) => member.issues);
  const holderIds = new Set(
    issues.filter(({ code }) => code === "purge-horizon-held").map(({ member }) => member),
  );
  if (holderIds.size === 0) {
    return undefined;
  }

  const replaced = cluster.replacedMembers.find(({ id }) => holderIds.has(id));
  const holders = [...cluster.members, ...cluster.replacedMembers].filter(({ id }) =>
    holderIds.has(id),
  );
  return {
    severity: "warning",
    headline: `tombstones are accumulating because of ${formatNames(holders) || "a former member"}`,
    effect: "They take disk space, and slow down scans and transfers.",
    remedy:
      replaced === undefined
        ? "Remove the cause that the issues below name."
        : `Restart ${replaced.name}. If it is lost for good, run \`dnd forget ${replaced.name}\`.`,
  };
}

function checkRebalancing({ ring }: ClusterState): Condition | undefined {
  if (ring.pendingPartitions === 0) {
    return undefined;
  }

  const catchingUp = ring.members.filter(isCatchingUp);
  const verb = catchingUp.length === 1 ? "is" : "are";
  const headline =
    catchingUp.length === 0
      ? "it is rebalancing"
      : `${formatNames(catchingUp)} ${verb} catching up`;

  if (groupIssues(ring).some(({ issue }) => !LAYOUT_ISSUES.includes(issue.code))) {
    return { severity: "warning", headline, remedy: "Check the issues below, which may delay it." };
  }
  return { severity: "ok", headline, remedy: "Nothing. It finishes by itself." };
}

function checkSharedHosts({ ring }: ClusterState): Condition | undefined {
  // The headline of an unhealthy cluster reads as its cause, which a shared host is not.
  if (ring.health !== "healthy" || reportersOf(ring, "shared-host").length === 0) {
    return undefined;
  }

  return {
    severity: "warning",
    headline: "some partitions have a majority of their replicas on one host",
    effect:
      "If that host fails, their quorum requests fail. Losing its disks can lose quorum writes.",
    remedy: "Spread the replicas over the hosts, as the issues below describe.",
  };
}

function checkGroups({ ring }: ClusterState): Condition | undefined {
  if (ring.health !== "healthy" || reportersOf(ring, "uneven-groups").length === 0) {
    return undefined;
  }

  return {
    severity: "warning",
    headline: "its replica groups are uneven",
    effect: "Some members may get more than their share of the data and the load.",
    remedy: "Correct what the issues below describe, restarting one node at a time.",
  };
}

function describeHealthyCluster({ cluster, ring }: ClusterState): Summary {
  const [member] = cluster.members;
  if (member === undefined || cluster.members.length > 1) {
    return {
      severity: "ok",
      title: "The cluster is healthy.",
      facts: { "Failure tolerance": describeTolerance(ring) },
    };
  }

  return {
    severity: "ok",
    title: "This standalone node is healthy.",
    facts: {
      "Failure tolerance": "0 members. It takes three nodes to tolerate a failure.",
      "What to do": `To add a node, run \`${joinCommand(member)}\``,
    },
  };
}

/** Builds the command that starts a second node. On the same machine, it needs its own ports. */
function joinCommand({ address, httpAddress }: Member): string {
  // A shell would take the brackets of an IPv6 address for a pattern.
  const seed = address.startsWith("[") ? `'${address}'` : address;
  const command = `dnd join ${seed}`;
  const isLoopback = address.startsWith("127.") || address.startsWith("[::1]");
  if (!isLoopback || httpAddress === null) {
    return command;
  }

  return `${command} --port ${portOf(address) + 1} --server-port ${portOf(httpAddress) + 1}`;
}

function portOf(address: string): number {
  return Number(address.slice(address.lastIndexOf(":") + 1));
}
