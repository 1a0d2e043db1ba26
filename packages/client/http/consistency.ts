import {
  checkLevel,
  type ConsistencyLevel,
  DEFAULT_TIMEOUT_MS,
  formatDuration,
  type ReadOptions,
  type WriteOptions,
} from "@dnd/api";
import type { Query } from "./paths.ts";

const MAX_NODE_TIMEOUT_MS = 86_400_000;

/** The coordinator times out before the client, so that it can still report a write's outcome. */
const NODE_SHARE_OF_TIMEOUT = 0.9;

/** The options that determine how many replicas a coordinator waits for, and for how long. */
export type ConsistencyOptions = Pick<ReadOptions & WriteOptions, "r" | "w" | "timeoutMs">;

/** Builds the query parameters `w`, `r` and `timeout`. */
export function consistencyQuery(options: ConsistencyOptions, defaultTimeoutMs: number): Query {
  const { r, w, timeoutMs = defaultTimeoutMs } = options;
  checkLevel(r);
  checkLevel(w);

  // A custom timeout matters even for one replica: a starting node queues requests, and must not
  // execute one that the client has abandoned.
  const needsTimeout =
    needsSeveralReplicas(r) || needsSeveralReplicas(w) || timeoutMs !== DEFAULT_TIMEOUT_MS;
  if (!needsTimeout) {
    return { w, r };
  }

  return { w, r, timeout: nodeTimeout(timeoutMs) };
}

/** Returns the level that may wait for the most replicas. A number may mean all of them. */
export function strictestOf(
  levels: readonly (ConsistencyLevel | undefined)[],
): ConsistencyLevel | undefined {
  const strict = levels.filter(needsSeveralReplicas);
  return strict.find((level) => level !== "quorum") ?? strict[0] ?? levels[0];
}

function nodeTimeout(timeoutMs: number): string {
  return formatDuration(Math.min(timeoutMs * NODE_SHARE_OF_TIMEOUT, MAX_NODE_TIMEOUT_MS));
}

export function needsSeveralReplicas(level: ConsistencyLevel | undefined): boolean {
  return level !== undefined && level !== "one" && level !== 1;
}
