// An *update* is a write that depends on the current value: a conditional write, `touch`,
// `increment`, `patch` or `modify`. Each is a change function (change.ts), waits in the queue of
// its key (update_queue.ts), and is decided by Paxos (proposer.ts). The consistency level varies
// two things:
//
//     w                the Prepare waits for                       without a majority
//     not given        a majority, and briefly for the others      the update fails
//     quorum or more   a majority                                  the update fails
//     one              a majority, and briefly for the others      sloppy_update.ts
//
// Waiting for the others lets an update build on a plain write that has reached only one replica.
import { DndError } from "@dnd/api";
import { partitionOf } from "@dnd/protocol";
import { checkKey } from "@dnd/store/replica";
import type { NodeContext } from "../context.ts";
import { awaitSecondClock } from "../coordinator/absent_key.ts";
import { toClientEntry } from "../coordinator/client_entry.ts";
import { needsQuorum, requiredResponses } from "../coordinator/quorum.ts";
import { queryQuorum } from "../coordinator/read.ts";
import { replicateToQuorum } from "../coordinator/replicate.ts";
import { type CoordinatorWriteOptions, countAcks, type WriteResult } from "../coordinator/write.ts";
import type { UpdateRequest } from "./change.ts";
import { type Operation, toUpdateRequest } from "./operations.ts";
import type { CommittedResult, UpdateQueue } from "./update_queue.ts";

type UpdateContext = NodeContext & { updates: UpdateQueue };
type UpdateOptions = Pick<CoordinatorWriteOptions, "w" | "awaitTurn"> & { signal: AbortSignal };

/** Applies an operation of the key-value API at most once. */
export async function applyOperation(
  context: UpdateContext,
  operation: Operation,
  options: CoordinatorWriteOptions & UpdateOptions,
): Promise<WriteResult> {
  const request = toUpdateRequest(operation, options);
  // Rate limiters create keys all the time. Any other key may be a lock, whose fencing tokens could
  // go down if a replica returned with a tombstone that the others had purged.
  request.mayLeaveShortTombstone = "increment" in operation && allowsSloppyUpdate(options);

  const { outcome, entry, acked, required } = await update(context, request, options);
  if (outcome.status === "rejected") {
    throw outcome.reason;
  }

  return {
    entry: toClientEntry(entry),
    existed: outcome.value === true,
    // A delete that finds nothing needs no write, because the replicas have confirmed the absence.
    acked: Math.max(acked, required),
    required,
    replicas: context.placement.preferenceList(partitionOf(operation.key)).length,
  };
}

/** Applies a change function at most once. An error of the function is part of the result. */
export async function update(
  context: UpdateContext,
  request: UpdateRequest,
  options: UpdateOptions,
): Promise<CommittedResult & { required: number }> {
  checkKey(request.key);
  if (allowsSloppyUpdate(options)) {
    await options.awaitTurn?.();
    return { ...(await context.updates.submitWithFallback(request, options.signal)), required: 1 };
  }

  try {
    return await updateExactly(context, request, options);
  } catch (error) {
    if (
      options.w === undefined &&
      error instanceof DndError &&
      error.code === "quorum-unavailable"
    ) {
      const remedy =
        "At the consistency level one (w=one), updates go on without a majority, but may be lost";
      throw new DndError(error.code, `${error.message}. ${remedy}`, error);
    }
    throw error;
  }
}

function allowsSloppyUpdate({ w }: UpdateOptions): boolean {
  return w !== undefined && !needsQuorum(w);
}

async function updateExactly(
  context: UpdateContext,
  request: UpdateRequest,
  { w, signal, awaitTurn }: UpdateOptions,
): Promise<CommittedResult & { required: number }> {
  const { map, placement, updates } = context;
  const { key } = request;
  const required = await requiredResponses(placement, w ?? "quorum", partitionOf(key), signal);
  const majority = await requiredResponses(placement, "quorum", partitionOf(key), signal);

  if (required > majority || map.clock.isAlone) {
    // If too few replicas are up, this fails before the update has had any effect.
    await queryQuorum(context, key, "header", required, signal);
    // Ballots and expiry go by the time, and this node's clock alone may be wrong.
    await awaitSecondClock(context, signal);
  }

  await awaitTurn?.();
  const result = await updates.submit(request, { signal, awaitsAllReplicas: w === undefined });
  if (result.status !== "applied" || result.acked >= required) {
    return { ...result, required };
  }

  // Updates of all levels share rounds, which wait for a majority. Each awaits the rest alone.
  const acks = await replicateToQuorum(context, result.committed, required, signal);
  return { ...result, acked: countAcks(key, acks, required), required };
}
