// The coordinator's side of a conditional write, `touch`, `increment`, `patch` or `modify`. The
// consistency level chooses between two protocols:
//
//     quorum and above   consensus among a majority of the replicas   proposer.ts
//     one                one primary replica decides alone            forward.ts
import { ModifyStatus, partitionOf } from "@dnd/protocol";
import { checkKey, createEntry } from "@dnd/store/replica";
import type { NodeContext } from "../context.ts";
import { awaitSecondClock } from "../coordinator/absent_key.ts";
import { needsQuorum, requiredResponses } from "../coordinator/quorum.ts";
import { queryQuorum } from "../coordinator/read.ts";
import { replicateToQuorum } from "../coordinator/replicate.ts";
import { type CoordinatorWriteOptions, countAcks, type WriteResult } from "../coordinator/write.ts";
import { toClientEntry } from "../coordinator/client_entry.ts";
import type { ChangeOutcome, ChangeRequest } from "./change.ts";
import { forwardToPrimary, toError } from "./forward.ts";
import { findNewestKnown } from "./newest_known.ts";
import type { Operation, Request } from "./operations.ts";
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
  }
  const newestKnown = needsQuorum(w) ? undefined : await findNewestKnown(context, key, signal);
  await awaitTurn?.();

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
    : { ...(await forwardToPrimary(context, { ...request, newestKnown }, { signal })), acked: 1 };

  const { status, entry, existed = false, acked } = result;
  if (status !== ModifyStatus.applied || entry === undefined) {
    throw toError(request, result);
  }
  const replicas = placement.preferenceList(partition).length;
  return { entry: toClientEntry(entry), existed, acked, required, replicas };
}

/** Applies a change function at most once, and returns what the call that counts has yielded. */
export async function modify(
  context: NodeContext & { proposals: ProposalQueue },
  request: ChangeRequest,
  { w = "one", signal }: Pick<CoordinatorWriteOptions, "w"> & { signal: AbortSignal },
): Promise<ChangeOutcome> {
  const { key } = request;
  checkKey(key);
  if (!needsQuorum(w)) {
    return (await context.proposals.submitToPrimary(request, signal)).outcome as ChangeOutcome;
  }

  const required = await requiredResponses(context.placement, w, partitionOf(key), signal);
  await awaitReplicasAndClocks(context, key, required, signal);
  return (await decideByConsensus(context, request, required, signal)).outcome as ChangeOutcome;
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
  request: Request | ChangeRequest,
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
