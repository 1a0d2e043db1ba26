/**
 * The response to `GET /cluster/history`: the recent past, as the responding node saw it. The node
 * keeps it in memory, so it begins at the node's start. All times are in RFC 3339 format.
 */
export interface History {
  /** The current time on the node's clock. */
  time: string;
  /** The length of each interval in `traffic`, in milliseconds. */
  intervalMs: number;
  /** The completed intervals of the last ten minutes, oldest first and without gaps. */
  traffic: TrafficSample[];
  /** The last 100 events, oldest first. */
  events: ClusterEvent[];
}

/** The requests that one node has answered during one interval. */
export interface TrafficSample {
  /** The end of the interval. */
  time: string;
  /** HTTP requests for keys, and Redis commands. Each entry of a batch or import counts as one. */
  requests: number;
  /** The requests that failed through no fault of the client: status 429 or 5xx over HTTP. */
  errors: number;
  /** The median latency in milliseconds, or null if none was measured. */
  p50Ms: number | null;
  /** The 99th percentile of the latency in milliseconds, or null if none was measured. */
  p99Ms: number | null;
}

/** A change in the cluster, such as a member that has failed. */
export interface ClusterEvent {
  /** When the node noticed the change. */
  time: string;
  level: "info" | "warn";
  /** A sentence for display, without a final period. */
  message: string;
}
