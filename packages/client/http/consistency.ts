import { type ConsistencyLevel, formatDuration } from "@dnd/api";

const MAX_NODE_TIMEOUT_MS = 86_400_000;

/** The coordinator times out before the client, so that it can still report a write's outcome. */
const NODE_SHARE_OF_TIMEOUT = 0.9;

/** Returns the query parameter `timeout` for a call with this much time. */
export function nodeTimeout(timeoutMs: number): string {
  return formatDuration(Math.min(timeoutMs * NODE_SHARE_OF_TIMEOUT, MAX_NODE_TIMEOUT_MS));
}

export function isLevelOne(level: ConsistencyLevel | undefined): boolean {
  return level === "one" || level === 1;
}

/** Whether a read or an unconditional write can succeed without a majority. */
export function allowsMinority(level: ConsistencyLevel | undefined): boolean {
  return level === undefined || level === "prefer-quorum" || isLevelOne(level);
}
