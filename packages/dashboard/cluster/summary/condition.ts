import type { ClusterInfo, Ring } from "@dnd/api";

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
