// What a consistency level asks for. `one/` implements the level `one`, and `quorum/` all others.
import { type ConsistencyLevel, DndError } from "@dnd/api";
import type { Placement } from "../placement/placement.ts";

/**
 * Whether a level needs a quorum. `quorum` does so even with a replication factor of one, because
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
  if (level === "quorum") {
    return majorityOf(replicaCount);
  }
  if (Number(level) > replicaCount) {
    const message = `Cannot require ${level} replicas: the key has only ${replicaCount}`;
    throw new DndError("invalid-argument", message);
  }
  return Number(level);
}
