// The coordinator's side of a read-modify-write. Every operation on a key goes to its primary
// replica, the highest-ranked live replica that is in sync, which applies them one at a time. This
// is not consensus: during a network partition or after a crash a key can have two primaries.
// claims.ts prevents that for quorum operations while the replicas can reach each other.
//
// A request can reach the primary long after the client has given up and written something else. If
// the primary has not seen that later write, the ordering of versions makes the old operation lose
// (see version.ts in @dnd/store). If it has, it must not apply the old operation on top. Comparing
// a deadline with the primary's clock would turn clock skew into an outage. Instead the primary
// reports that a later write has superseded the request, and only a coordinator whose client is
// still waiting sends it again.
import { DndError } from "@dnd/api";
import { type Entry, ModifyStatus, partitionOf, type ReadModifyWrite } from "@dnd/protocol";
import { createEntry } from "@dnd/store/replica";
import type { NodeContext } from "../context.ts";
import { needsQuorum, requiredResponses } from "../coordinator/quorum.ts";
import { queryQuorum } from "../coordinator/read.ts";
import { replicateAsync, replicateToQuorum } from "../coordinator/replicate.ts";
import { type CoordinatorWriteOptions, countAcks, type WriteResult } from "../coordinator/write.ts";
import { displayName } from "../peer.ts";
import type { PlacementMember } from "../placement/consistent_hashing.ts";
import { isNotDelivered, isOverload } from "../rpc/transport.ts";
import { findNewestKnown } from "./newest_known.ts";
import { applyOnPrimary, type PrimaryResult } from "./primary.ts";

/** Writes made this soon after a request was sent count as concurrent with it. */
const CONCURRENCY_WINDOW_MS = 50;

/** A key and what to do with it. */
export type Operation = Pick<
  ReadModifyWrite,
  "key" | "replace" | "touch" | "increment" | "mergePatch"
>;

type Request = Omit<ReadModifyWrite, "supersededAfter">;

interface Applied {
  entry: Entry;
  /** Whether the key had a value before. */
  existed: boolean;
  primaryId: string;
}

/** Has the primary replica apply an operation, then replicates the result as an ordinary entry. */
export async function readModifyWrite(
  context: NodeContext,
  operation: Operation,
  {
    w = "one",
    ttlMs,
    ifMatch,
    ifNoneMatch,
    signal,
  }: CoordinatorWriteOptions & { signal: AbortSignal },
): Promise<WriteResult> {
  const { map, placement } = context;
  const { key } = operation;
  const requestedAt = Math.floor(map.clock.now());
  const partition = partitionOf(key);

  // Reject invalid input here, where the client gets a precise error.
  createEntry({ key, ...operation.replace }, requestedAt, { ttlMs });
  const required = await requiredResponses(placement, w, partition, signal);

  // The primary may not yet have received a write that has been acknowledged.
  const newestKnown = needsQuorum(w)
    ? (await queryQuorum(context, key, "entry", required, signal)).newest
    : await findNewestKnown(context, key, signal);

  const request = {
    ...operation,
    ttlMs: ttlMs === undefined ? undefined : Math.ceil(ttlMs),
    ifMatch,
    ifNoneMatch,
    requestedAt,
    newestKnown,
    requiresClaim: needsQuorum(w),
  };
  const { entry, existed, primaryId } = await sendToPrimary(context, request, signal);

  let acked = 1;
  if (needsQuorum(w)) {
    const result = await replicateToQuorum(context, entry, required, signal);
    acked = countAcks(key, result, required);
  } else {
    await replicateAsync(context, entry, primaryId);
  }
  return { entry, existed, acked, required, replicas: placement.preferenceList(partition).length };
}

/**
 * Has the key's primary replica apply an operation, at most once.
 *
 * @throws {DndError} with the outcome `unknown` if the primary may have applied it
 */
async function sendToPrimary(
  context: NodeContext,
  request: Request,
  signal: AbortSignal,
): Promise<Applied> {
  const partition = partitionOf(request.key);
  const describe = (reason: string) => describeFailure(request, reason);
  let sawFullDisk = false;

  for (const member of context.placement.rankLiveMembers(partition)) {
    const result = await sendToMember(context, request, member, signal);
    if (result === "unreachable") {
      continue;
    }

    const { status, entry, existed = false } = result;
    if (status === ModifyStatus.applied && entry !== undefined) {
      return { entry, existed, primaryId: member.id };
    }

    switch (status) {
      case ModifyStatus.notReplica:
        continue;
      case ModifyStatus.storageFull:
        sawFullDisk = true;
        continue;
      case ModifyStatus.preconditionFailed:
        throw new DndError("precondition-failed", describe("the precondition failed"));
      case ModifyStatus.notFound:
        throw new DndError("not-found", describe("the key does not exist"));
      case ModifyStatus.wrongType: {
        const expected = request.increment === undefined ? "JSON" : "a JSON integer";
        throw new DndError("wrong-type", describe(`its value is not ${expected}`));
      }
      case ModifyStatus.overflow: {
        const limit = Number.MAX_SAFE_INTEGER;
        const reason = `its value and the sum must be between -${limit} and ${limit}`;
        throw new DndError("overflow", describe(reason));
      }
      case ModifyStatus.tooLarge: {
        const reason = `the result exceeds the limit of ${request.mergePatch?.maxValueBytes} bytes`;
        throw new DndError("value-too-large", describe(reason));
      }
      case ModifyStatus.overloaded:
        throw new DndError("too-many-requests", describe("its primary is overloaded"));
      default: {
        const message = describe("storage failed on its primary replica");
        throw new DndError("storage-failed", message, { outcome: "unknown" });
      }
    }
  }

  if (sawFullDisk) {
    throw new DndError("storage-full", describe("the disk is full"));
  }
  const reason = `no in-sync replica of partition ${partition} is reachable`;
  throw new DndError("not-ready", describe(reason));
}

/** Sends the request to one member, and again whenever the member explicitly allows that. */
async function sendToMember(
  context: NodeContext,
  request: Request,
  member: PlacementMember,
  signal: AbortSignal,
): Promise<PrimaryResult | "unreachable"> {
  let windowMs = CONCURRENCY_WINDOW_MS;
  let modifiedAt = 0;

  while (!signal.aborted) {
    const supersededAfter = Math.ceil(Math.max(context.map.clock.now(), modifiedAt) + windowMs);
    const result = await deliver(context, { ...request, supersededAfter }, member, signal);
    if (result === "unreachable") {
      return result;
    }

    if (result.status === ModifyStatus.superseded) {
      // On a busy key the window has to outgrow the round-trip time.
      windowMs *= 2;
      modifiedAt = result.modifiedAt ?? 0;
    } else if (result.status !== ModifyStatus.deferred) {
      return result;
    }
  }

  const message = describeFailure(request, "timed out before it was applied");
  throw new DndError("timeout", message, { outcome: "not-applied" });
}

async function deliver(
  context: NodeContext,
  operation: ReadModifyWrite,
  member: PlacementMember,
  signal: AbortSignal,
): Promise<PrimaryResult | "unreachable"> {
  if (!context.placement.isPeer(member)) {
    const [result] = await applyOnPrimary(context, [operation]);
    return result as PrimaryResult;
  }

  try {
    return await context.rpc.to(member).modify(operation, signal);
  } catch (cause) {
    if (isNotDelivered(cause)) {
      return "unreachable";
    }
    if (isOverload(cause)) {
      // Trying the next member would give the key two primaries.
      return { status: ModifyStatus.overloaded };
    }
    const reason = `its primary replica ${displayName(member)} did not respond`;
    const message = describeFailure(operation, reason);
    throw new DndError("timeout", message, { outcome: "unknown", cause });
  }
}

function describeFailure({ key }: Operation, reason: string): string {
  return `Cannot update ${JSON.stringify(key)}: ${reason}`;
}
