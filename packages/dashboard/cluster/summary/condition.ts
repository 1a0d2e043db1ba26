import type { ClusterInfo, IssueCode, Ring } from "@dnd/api";
import { formatNames } from "../../shared/format.ts";
import { reportersOf } from "../cluster_stats.ts";

export type Severity = "ok" | "warning" | "error";

/** The responses of one node to `cluster()` and `ring()`. */
export interface ClusterState {
  cluster: ClusterInfo;
  ring: Ring;
  /** The current time on the node's clock. */
  now: number;
}

/** A problem, or work in progress. */
export interface Condition {
  severity: Severity;
  /** A sentence without its final period. */
  headline: string;
  down?: string;
  effect?: string;
  /** Replaces what the counts of partitions say about requests. */
  requests?: string;
  next?: string;
  remedy: string;
}

/** Returns the condition that it has found, or undefined. */
export type Check = (state: ClusterState) => Condition | undefined;

/** Creates the check for an issue. `describe` gets the names of the members that report it. */
export function whenReported(
  code: IssueCode,
  describe: (names: string, state: ClusterState) => Condition,
): Check {
  return (state) => {
    const reporters = reportersOf(state.ring, code);
    return reporters.length === 0 ? undefined : describe(formatNames(reporters), state);
  };
}

/** Creates the check for an issue that makes the headline only while the cluster is healthy. */
export function whenHealthyBut(code: IssueCode, condition: Condition): Check {
  return ({ ring }) =>
    ring.health === "healthy" && reportersOf(ring, code).length > 0 ? condition : undefined;
}
