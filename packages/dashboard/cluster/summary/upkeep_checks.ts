// The checks for what does not fail requests yet: work in progress, and settings that need an
// operator. Each returns the condition that it has found, or undefined.
import type { IssueCode } from "@dnd/api";
import { describeDuration, formatNames } from "../../shared/format.ts";
import { groupIssues, hasClockSkew, isBehind, isCatchingUp } from "../cluster_stats.ts";
import { forgetArgument, joinCommand } from "./commands.ts";
import {
  type Check,
  type ClusterState,
  type Condition,
  whenHealthyBut,
  whenReported,
} from "./condition.ts";
import { describeState, describeSuccession } from "./outage.ts";

/** Advice on the layout of the cluster, which delays no transfer. */
const LAYOUT_ISSUES: readonly IssueCode[] = ["shared-host", "uneven-groups"];

export function checkClockSkew({ cluster }: ClusterState): Condition | undefined {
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

export function checkReloads({ ring }: ClusterState): Condition | undefined {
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

export const checkMemberCount: Check = whenReported(
  "too-few-members",
  (_names, { cluster, ring }) => ({
    severity: "warning",
    headline: `it has too few members for ${ring.replicas} replicas`,
    effect: `Each key has only ${ring.members.length} replicas.`,
    remedy: `Add a node with \`${joinCommand(cluster)}\`.`,
  }),
);

export function checkPurgeHorizon({ cluster, ring }: ClusterState): Condition | undefined {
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
        : (describeSuccession(replaced, cluster) ??
          `Restart ${replaced.name}. If it is lost for good, ` +
            `run \`dnd forget ${forgetArgument(cluster, replaced)}\`.`),
  };
}

export function checkRebalancing({ cluster, ring }: ClusterState): Condition | undefined {
  const leaving = cluster.members.filter((member) => member.leaving);
  const behind = ring.members.filter(isBehind);
  if (ring.pendingPartitions === 0 && leaving.length === 0 && behind.length === 0) {
    return undefined;
  }

  const headline =
    describeState(leaving, "leaving") ??
    describeState(behind, "catching up") ??
    "it is rebalancing";
  const repairing = behind.filter((member) => !isCatchingUp(member));
  const effect =
    repairing.length === 0
      ? undefined
      : `Quorums already count on ${formatNames(repairing)}, but the writes that were missed there lack a replica until they are repaired.`;

  if (groupIssues(ring).some(({ issue }) => !LAYOUT_ISSUES.includes(issue.code))) {
    return {
      severity: "warning",
      headline,
      effect,
      remedy: "Check the issues below, which may delay it.",
    };
  }
  const remedy = ring.health === "healthy" ? "Nothing." : "Stop no member meanwhile.";
  return { severity: "ok", headline, effect, remedy: `${remedy} It finishes by itself.` };
}

/** The headline of an unhealthy cluster reads as its cause, which a shared host is not. */
export const checkSharedHosts: Check = whenHealthyBut("shared-host", {
  severity: "warning",
  headline: "some partitions have a majority of their replicas on one host",
  effect:
    "If that host fails, they have no majority. Losing its disks can lose acknowledged writes.",
  remedy: "Spread the replicas over the hosts, as the issues below describe.",
});

export const checkGroups: Check = whenHealthyBut("uneven-groups", {
  severity: "warning",
  headline: "its replica groups are uneven",
  effect: "Some members may get more than their share of the data and the load.",
  remedy: "Correct what the issues below describe, restarting one node at a time.",
});
