// The second phase of a quorum write, which a read repair and the commit of an update share: sends
// an entry to the replicas of its partition. The first phase is `lookUpQuorum` in read.ts.
import { DndError } from "@dnd/api";
import { type Entry, partitionOf } from "@dnd/protocol";
import type { NodeContext } from "../../context.ts";
import type { Consistency } from "../levels.ts";
import { countInSync, type QuorumResult } from "./call.ts";
import { awaitLevel } from "./prefer_quorum.ts";

/**
 * Sends an entry to all replicas, and waits until as many as the level requires have stored it.
 *
 * @param holderIds in-sync replicas on which a read has just found the entry. They count as having
 *   acknowledged it, and are not sent it again.
 */
export function replicateToQuorum(
  context: NodeContext,
  entry: Entry,
  consistency: Consistency,
  holderIds?: readonly string[],
): Promise<QuorumResult> {
  context.hints.addForDownReplicas(entry.key);

  return awaitLevel(context, consistency, {
    kind: "write",
    partition: partitionOf(entry.key),
    send: (replica, id) =>
      holderIds?.includes(id) === true
        ? Promise.resolve({ isInSync: true })
        : replica.replicate(entry, context),
  });
}

/**
 * Returns the number of replicas that have acknowledged a write.
 *
 * @throws {DndError} `quorum-unavailable` or `storage-full` unless they are a quorum
 */
export function countAcks(key: string, result: QuorumResult, required: number): number {
  const { responses, reachedQuorum, shortfall, errorCode } = result;
  const acked = countInSync(responses);
  if (reachedQuorum) {
    // Report at least `required`: a quorum may include bootstrapping replicas, which `acked` omits.
    return Math.max(acked, required);
  }

  const outcome = acked > 0 ? "partial" : "unknown";
  const message =
    `No quorum for ${JSON.stringify(key)}: ${acked} of ${required} required replicas ` +
    `acknowledged the write (${shortfall}). It is not rolled back`;
  throw new DndError(errorCode, message, { outcome, acked, required });
}
