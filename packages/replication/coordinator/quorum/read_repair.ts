// Read repair (Dynamo, section 5).
//
// Dynamo repairs outdated replicas after it has responded. dnd responds only once the newest
// version is on a majority. Otherwise a write that has reached a single replica could be returned
// by one quorum read and missed by the next. This is the write-back phase of Attiya, Bar-Noy and
// Dolev, "Sharing Memory Robustly in Message-Passing Systems", 1995, which Cassandra calls blocking
// read repair. It makes quorum operations linearizable per key.
import { DndError } from "@dnd/api";
import type { Entry } from "@dnd/protocol";
import type { NodeContext } from "../../context.ts";
import type { Consistency } from "../levels.ts";
import { replicateToQuorum } from "./write.ts";

/**
 * Writes the newest entry or tombstone of a quorum read back to the replicas.
 *
 * @param holderIds the in-sync replicas that already have it
 * @throws {DndError} `quorum-unavailable` or `storage-full`
 */
export async function readRepair(
  context: NodeContext,
  newest: Entry,
  consistency: Consistency,
  holderIds?: readonly string[],
): Promise<void> {
  context.events.emit("readRepair");
  const result = await replicateToQuorum(context, newest, consistency, holderIds);
  if (!result.isAccepted) {
    const reason = `read repair did not reach a quorum (${result.shortfall})`;
    throw new DndError(result.errorCode, `Cannot read ${JSON.stringify(newest.key)}: ${reason}`);
  }
}
