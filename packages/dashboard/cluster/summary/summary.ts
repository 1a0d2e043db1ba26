// Chooses the headline of the cluster page and of `dnd status`. The node reports the cluster's
// health, and the checks look for a cause or another problem. The first check that applies
// wins, so they are ordered by importance.
import type { ClusterInfo, Ring } from "@dnd/api";
import { formatDateTime } from "../../shared/format.ts";
import { doctorCommand, joinCommand } from "./commands.ts";
import type { ClusterState, Condition, Severity } from "./condition.ts";
import * as faults from "./fault_checks.ts";
import { describeDegradedAnswers, describeRequests } from "./outage.ts";
import * as upkeep from "./upkeep_checks.ts";

/** A verdict on a cluster, with its consequences and its remedy. */
export interface Summary {
  severity: Severity;
  title: string;
  /** Short answers by label, in the order of display. Commands are enclosed in backticks. */
  facts: Partial<Record<FactLabel, string>>;
}

type FactLabel =
  "Down" | "Effect" | "Requests" | "Degraded answers" | "Failure tolerance" | "Next" | "What to do";

/** Describes the health of the cluster, and its most important problem, in English sentences. */
export function summarize(state: ClusterState): Summary {
  if (state.cluster.clusterId === null) {
    return describeWaitingNode(state);
  }

  const { ring } = state;
  const condition =
    faults.checkClusterKeys(state) ??
    faults.checkBuilds(state) ??
    faults.checkDataLoss(state) ??
    faults.checkLookups(state) ??
    faults.checkDownMembers(state) ??
    faults.checkFullDisks(state) ??
    faults.checkJoin(state) ??
    faults.checkStalledMembers(state) ??
    faults.checkSlowDisks(state) ??
    faults.checkOverload(state) ??
    faults.checkFailingLinks(state) ??
    faults.checkUnreachablePeers(state) ??
    faults.checkStalledTransfers(state) ??
    upkeep.checkClockSkew(state) ??
    upkeep.checkReloads(state) ??
    upkeep.checkMemberCount(state) ??
    upkeep.checkPurgeHorizon(state) ??
    upkeep.checkRebalancing(state) ??
    upkeep.checkSharedHosts(state) ??
    upkeep.checkGroups(state);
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
      Requests: condition?.requests ?? describeRequests(state),
      ...degradedFact(ring),
      "Failure tolerance": describeTolerance(ring),
      Next: condition?.next,
      "What to do": condition?.remedy ?? `If this lasts, run \`${doctorCommand(state.cluster)}\`.`,
    },
  };
}

function severityOf(ring: Ring, condition: Condition | undefined): Severity {
  if (ring.health === "unavailable" || ring.partitionsWithoutQuorum > 0) {
    return "error";
  }

  const severity = condition?.severity ?? "ok";
  return severity === "ok" && ring.health === "degraded" ? "warning" : severity;
}

function degradedFact(ring: Ring): Summary["facts"] {
  const text = describeDegradedAnswers(ring);
  return text === undefined ? {} : { "Degraded answers": text };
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

/** Describes a node that has not responded since `respondedAt`. */
export function describeLostConnection(cluster: ClusterInfo, respondedAt: number): Summary {
  return {
    severity: "error",
    title: `${cluster.name} is unreachable.`,
    facts: {
      Effect: `This page shows its last response, from ${formatDateTime(respondedAt)}, and keeps retrying.`,
      "What to do":
        cluster.members.length > 1
          ? "Open the dashboard of another member. The rest of the cluster may be working."
          : "Check that the node is running.",
    },
  };
}

/** A node without a cluster cannot judge its health: the cluster may be working elsewhere. */
function describeWaitingNode(state: ClusterState): Summary {
  const mismatch = faults.checkClusterKeys(state) ?? faults.checkBuilds(state);
  const cause = mismatch === undefined ? "" : `: ${mismatch.headline}`;

  return {
    severity: "error",
    title: `${state.cluster.name} is waiting for a cluster${cause}.`,
    facts: {
      Requests: "This node refuses all data requests.",
      "What to do":
        mismatch?.remedy ??
        `Start the members, or check each seed with \`${doctorCommand(state.cluster)}\`. ` +
          "If the cluster is new, run `dnd init`.",
    },
  };
}

function describeHealthyCluster({ cluster, ring }: ClusterState): Summary {
  if (cluster.members.length !== 1) {
    return {
      severity: "ok",
      title: "The cluster is healthy.",
      facts: { ...degradedFact(ring), "Failure tolerance": describeTolerance(ring) },
    };
  }

  return {
    severity: "ok",
    title: "This standalone node is healthy.",
    facts: {
      "Failure tolerance": "0 members. It takes three nodes to tolerate a failure.",
      "What to do": `To add a node, run \`${joinCommand(cluster)}\``,
    },
  };
}
