// How many replicas a consistency level asks for. verdict.ts says what it does without them.
import { type ConsistencyLevel, DndError } from "@dnd/api";
import type { Placement } from "../../placement/placement.ts";

/** The part of a request's trace (gate/client_request.ts) that an exchange reports to. */
export interface IntentWaitTrace {
  /** Records that the request has begun to wait for the intent that a transaction has on a key. */
  recordIntentWait?(key: string, ended: Promise<unknown>): void;
}

/** What one request asks of the replicas. */
export interface Consistency {
  readonly level: ConsistencyLevel;
  /** Ends the wait for replicas. */
  readonly signal: AbortSignal;
  /** Whether pending keys are taken as they are. Default: false. */
  readonly ignoresIntents?: boolean;
  readonly trace?: IntentWaitTrace | undefined;
  /** Wraps each wait for a large value, during which the request needs little memory. */
  whileFetching?<T>(fetch: Promise<T>): Promise<T>;
}

/** Returns the level of work that must fail without a majority, unless it asks for `one`. */
export function strictLevel(level: ConsistencyLevel = "quorum"): ConsistencyLevel {
  return level === "prefer-quorum" ? "quorum" : level;
}

/**
 * Whether a level asks for a quorum. `quorum` does so even with a replication factor of one, since
 * previous replicas may not have handed the partition off yet.
 */
export function needsQuorum(level: ConsistencyLevel): boolean {
  return level !== "one" && level !== 1;
}

export function majorityOf(replicaCount: number): number {
  return Math.floor(replicaCount / 2) + 1;
}

/**
 * Converts a consistency level to a number of replicas. The node must have joined its cluster.
 *
 * @throws {DndError} `invalid-argument` if the partition has fewer replicas
 */
export function requiredResponses(
  placement: Placement,
  level: ConsistencyLevel,
  partition: number,
): number {
  if (!needsQuorum(level)) {
    return 1;
  }

  const replicaCount = placement.preferenceList(partition).length;
  if (level === "all") {
    return replicaCount;
  }
  if (level === "quorum" || level === "prefer-quorum") {
    return majorityOf(replicaCount);
  }
  if (Number(level) > replicaCount) {
    const message = `Cannot require ${level} replicas: the key has only ${replicaCount}`;
    throw new DndError("invalid-argument", message);
  }
  return Number(level);
}
