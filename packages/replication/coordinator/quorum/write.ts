// The second phase of a quorum write: sends an entry to the replicas of its partition. The
// first phase, which finds the current version, is `queryQuorum` in read.ts.
import { DndError } from "@dnd/api";
import { type Entry, partitionOf } from "@dnd/protocol";
import type { NodeContext } from "../../context.ts";
import { awaitQuorum, countInSync, type QuorumRequest, type QuorumResult } from "./call.ts";

export interface ReplicateOptions extends Pick<QuorumRequest, "alsoAwaits"> {
  /**
   * In-sync replicas on which a read has just found the entry. They count as having acknowledged
   * it, and are not sent it again.
   */
  holderIds?: readonly string[];
}

/** Sends an entry to all replicas, and waits until a quorum has stored it. */
export function replicateToQuorum(
  context: NodeContext,
  entry: Entry,
  required: number,
  signal: AbortSignal,
  { holderIds, alsoAwaits }: ReplicateOptions = {},
): Promise<QuorumResult> {
  const { hints } = context;
  const partition = partitionOf(entry.key);
  hints.addForDownReplicas(entry.key);

  return awaitQuorum(context, {
    kind: "write",
    partition,
    required,
    signal,
    send: (replica, id) =>
      holderIds?.includes(id) === true
        ? Promise.resolve({ isInSync: true })
        : replica.replicate(entry, context),
    alsoAwaits,
  });
}

/** Like {@linkcode replicateToQuorum}, for the new entry of a client's write or update. */
export function commitToQuorum(
  context: NodeContext,
  entry: Entry,
  required: number,
  signal: AbortSignal,
): Promise<QuorumResult> {
  return withReadYourWrites(context, entry, (options) =>
    replicateToQuorum(context, entry, required, signal, options),
  );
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

/**
 * Ensures that the next read at `r=one` through this node finds the entry. That read prefers the
 * local replica, which a quorum need not include. This step therefore waits briefly for the local
 * replica, and otherwise marks it as lagging. Quorum reads do not depend on it.
 */
async function withReadYourWrites(
  { placement }: NodeContext,
  entry: Entry,
  replicate: (options: ReplicateOptions) => Promise<QuorumResult>,
): Promise<QuorumResult> {
  const result = await replicate({ alsoAwaits: (id) => id === placement.self.id });
  if (result.reachedQuorum && !result.includesSelf) {
    placement.markMissed([entry]);
  }
  return result;
}
