import type { ClusterInfo, Ring } from "@dnd/api";

export type Severity = "ok" | "warning" | "error";

/** The responses of one node to `cluster()` and `ring()`. */
export interface ClusterState {
  cluster: ClusterInfo;
  ring: Ring;
  /** Whether the dashboard has lost contact with its node, which makes the other fields stale. */
  isDisconnected: boolean;
  /** The time of the node's last response, on its own clock. */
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
