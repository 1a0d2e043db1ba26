// The one rule that transactions add to reads and writes (paxos/transaction.ts): if a replica of a
// quorum reports its key as pending, the answer waits until that transaction has ended.
import { DndError, hasCode } from "@dnd/api";
import { type Intent, partitionOf } from "@dnd/protocol";
import type { NodeContext } from "../../context.ts";
import { gatherResponses } from "../../peers/gather_responses.ts";
import type { ReplicaResponse } from "../../replica/replica.ts";
import { isOutOfReach } from "./availability.ts";
import { type Consistency, majorityOf } from "./levels.ts";
import type { Outcome } from "./outcome.ts";

export function isAnyPending({ reachedQuorum, responses }: Outcome): boolean {
  return reachedQuorum && responses.some(({ pending }) => pending !== undefined);
}

/**
 * Waits for the transactions that a quorum has met. If one cannot be settled, the result counts as
 * no quorum, which the default level accepts as degraded.
 */
export function awaitPending<T extends ReplicaResponse>(
  context: NodeContext,
  consistency: Consistency,
  key: string,
  outcome: Outcome<T>,
): Promise<Outcome<T>> {
  const ended = awaitAll(context, consistency, outcome);
  consistency.trace?.recordIntentWait?.(key, ended);
  return ended;
}

async function awaitAll<T extends ReplicaResponse>(
  context: NodeContext,
  consistency: Consistency,
  result: Outcome<T>,
): Promise<Outcome<T>> {
  const { level, signal } = consistency;
  try {
    const intents = result.responses.flatMap(({ pending }) => pending ?? []);
    await Promise.all(intents.map((intent) => awaitEnd(context, consistency, intent)));
    return result;
  } catch (error) {
    // Do not pass the error on, because it may name another key of the transaction.
    const isUnavailable = hasCode(error, "quorum-unavailable", "storage-full");
    const isAccepted = level === "prefer-quorum" && isUnavailable && !signal.aborted;
    const shortfall = `a transaction has locked the key, and ${describeDelay(error)}`;
    return { ...result, reachedQuorum: false, isAccepted, shortfall };
  }
}

function describeDelay(error: unknown): string {
  if (hasCode(error, "storage-full")) {
    return "a disk that it needs is full";
  }
  return hasCode(error, "quorum-unavailable")
    ? "cannot reach the replicas that it needs"
    : "has not ended in time";
}

async function awaitEnd(
  context: NodeContext,
  { level, signal }: Consistency,
  intent: Intent,
): Promise<void> {
  const ended = context.settler.awaitEnd(intent, signal);
  if (level === "prefer-quorum") {
    // The settler's strict quorums wait longer for silent replicas than this level may.
    const shouldGiveUp = () => isRecordOutOfReach(context, intent);
    const settled = await gatherResponses([Promise.allSettled([ended])], { shouldGiveUp });
    if (settled.length === 0) {
      throw new DndError("quorum-unavailable", "The record of a transaction is out of reach");
    }
  }
  await ended;
}

function isRecordOutOfReach(context: NodeContext, { record }: Intent): boolean {
  const ids = context.placement.routingTable.replicasOf(partitionOf(record));
  return ids.filter((id) => !isOutOfReach(context, id)).length < majorityOf(ids.length);
}
