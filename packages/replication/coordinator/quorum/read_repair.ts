// Read repair (Dynamo, section 5).
//
// Dynamo repairs outdated replicas after it has responded. dnd responds only once the newest
// version is on a majority. Otherwise a write that has reached a single replica could be returned
// by one quorum read and missed by the next. This is the write-back phase of Attiya, Bar-Noy and
// Dolev, "Sharing Memory Robustly in Message-Passing Systems", 1995, which Cassandra calls blocking
// read repair. It makes quorum operations linearizable per key.
import { type ConsistencyLevel, DndError } from "@dnd/api";
import { type Entry, partitionOf } from "@dnd/protocol";
import type { NodeContext } from "../../context.ts";
import { requiredResponses } from "../levels.ts";
import { type ReplicateOptions, replicateToQuorum } from "./write.ts";

/**
 * Writes the newest entry or tombstone of a quorum read back to a majority of the replicas, or to
 * as many as `level` requires.
 *
 * @throws {DndError} `quorum-unavailable` or `storage-full`
 */
export async function readRepair(
  context: NodeContext,
  newest: Entry,
  signal: AbortSignal,
  { level = "quorum", ...options }: ReplicateOptions & { level?: ConsistencyLevel } = {},
): Promise<void> {
  const partition = partitionOf(newest.key);
  const required = requiredResponses(context.placement, level, partition);

  context.events.emit("readRepair");
  const { reachedQuorum, shortfall, errorCode } = await replicateToQuorum(
    context,
    newest,
    required,
    signal,
    options,
  );
  if (!reachedQuorum) {
    const reason = `read repair did not reach ${required} replicas (${shortfall})`;
    const message = `Cannot read ${JSON.stringify(newest.key)}: ${reason}`;
    throw new DndError(errorCode, message);
  }
}
