// The coordinator's side of a conditional write, `touch`, `increment` or `patch`. The consistency
// level chooses between two protocols:
//
//     quorum and above   consensus among a majority of the replicas   proposer.ts
//     one                one primary replica decides alone            forward.ts
import { DndError } from "@dnd/api";
import { ModifyStatus, partitionOf } from "@dnd/protocol";
import { createEntry } from "@dnd/store/replica";
import type { NodeContext } from "../context.ts";
import { awaitSecondClock } from "../coordinator/absent_key.ts";
import { needsQuorum, requiredResponses } from "../coordinator/quorum.ts";
import { queryQuorum } from "../coordinator/read.ts";
import { replicateToQuorum } from "../coordinator/replicate.ts";
import { type CoordinatorWriteOptions, countAcks, type WriteResult } from "../coordinator/write.ts";
import { toClientEntry } from "../coordinator/client_entry.ts";
import { describeFailure, forwardToPrimary } from "./forward.ts";
import type { Operation, OperationResult, Request } from "./operations.ts";
import type { CommittedResult, ProposalQueue } from "./proposal_queue.ts";

/** Applies an operation at most once. */
export async function readModifyWrite(
  context: NodeContext & { proposals: ProposalQueue },
  operation: Operation,
  options: CoordinatorWriteOptions & { signal: AbortSignal },
): Promise<WriteResult> {
  const { map, placement } = context;
  const { w = "one", ttlMs, ifMatch, ifNoneMatch, signal, awaitTurn } = options;
  const { key } = operation;
  const receivedAt = map.clock.now();
  const partition = partitionOf(key);

  // Reject invalid input here, where the client gets a precise error.
  createEntry({ key, ...operation.replace }, receivedAt, { ttlMs });
  const required = await requiredResponses(placement, w, partition, signal);
  if (needsQuorum(w)) {
    await awaitReplicasAndClocks(context, key, required, signal);
    await awaitTurn?.();
  }

  // Of two clocks that disagree, a lock must expire by neither before its TTL has passed.
  const requestedAt = Math.floor(needsQuorum(w) ? map.clock.latest() : receivedAt);
  const request = {
    ifMatch,
    ifNoneMatch,
    requestedAt,
    ttlMs: ttlMs && Math.ceil(ttlMs),
    ...operation,
  };
  const result = needsQuorum(w)
    ? await decideByConsensus(context, request, required, signal)
    : { ...(await forwardToPrimary(context, request, signal, awaitTurn)), acked: 1 };

  const { status, entry, existed = false, acked } = result;
  if (status !== ModifyStatus.applied || entry === undefined) {
    throw toError(request, result);
  }
  const replicas = placement.preferenceList(partition).length;
  return { entry: toClientEntry(entry), existed, acked, required, replicas };
}

/** Fails before the request has any effect if it needs more replicas than are up. */
async function awaitReplicasAndClocks(
  context: NodeContext,
  key: string,
  required: number,
  signal: AbortSignal,
): Promise<void> {
  const { map, placement } = context;
  const majority = await requiredResponses(placement, "quorum", partitionOf(key), signal);
  if (required > majority || map.clock.isAlone) {
    await queryQuorum(context, key, "header", required, signal);
    // Ballots and expiry go by the time, and this node's clock alone may be wrong.
    await awaitSecondClock(context, signal);
  }
}

/** Requests of all levels share rounds, which wait for a majority. Each awaits the rest alone. */
async function decideByConsensus(
  context: NodeContext & { proposals: ProposalQueue },
  request: Request,
  required: number,
  signal: AbortSignal,
): Promise<CommittedResult> {
  const { key } = request;
  const result = await context.proposals.submit(request, signal);
  if (result.status !== ModifyStatus.applied || result.acked >= required) {
    return result;
  }
  const acks = await replicateToQuorum(context, result.committed, required, signal);
  return { ...result, acked: countAcks(key, acks, required) };
}

function toError(request: Request, { status }: OperationResult): DndError {
  const describe = (reason: string) => describeFailure(request, reason);

  switch (status) {
    case ModifyStatus.preconditionFailed:
      return new DndError("precondition-failed", describe("the precondition failed"));
    case ModifyStatus.notFound:
      return new DndError("not-found", describe("the key does not exist"));
    case ModifyStatus.wrongType: {
      const expected = request.increment === undefined ? "JSON" : "a JSON integer";
      return new DndError("wrong-type", describe(`its value is not ${expected}`));
    }
    case ModifyStatus.overflow: {
      const limit = Number.MAX_SAFE_INTEGER;
      const reason = `its value and the sum must be between -${limit} and ${limit}`;
      return new DndError("overflow", describe(reason));
    }
    case ModifyStatus.tooLarge: {
      const reason = `the result exceeds the limit of ${request.mergePatch?.maxValueBytes} bytes`;
      return new DndError("value-too-large", describe(reason));
    }
    case ModifyStatus.notReplica: {
      const reason = `no in-sync replica of partition ${partitionOf(request.key)} is reachable`;
      return new DndError("not-ready", describe(reason));
    }
    case ModifyStatus.storageFull:
      return new DndError("storage-full", describe("the disk is full"));
    case ModifyStatus.overloaded:
      return new DndError("too-many-requests", describe("its primary is overloaded"));
    default: {
      const message = describe("storage failed on its primary replica");
      return new DndError("storage-failed", message, { outcome: "unknown" });
    }
  }
}
