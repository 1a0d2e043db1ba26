// Read-modify-writes at the level `one`. Every operation on a key is forwarded to its primary
// replica, the highest-ranked live replica that is in sync, which applies them one at a time. This
// needs only one replica, and is not consensus: during a network partition or a change of members,
// a key can have two primaries, and the updates of one of them are lost.
//
// A request can reach the primary long after the client has given up and written something else. If
// the primary has not seen that later write, the ordering of versions makes the old operation lose
// (see version.ts in @dnd/store). If it has, it must not apply the old operation on top. Comparing
// a deadline with the primary's clock would turn clock skew into an outage. Instead the primary
// reports that a later write has superseded the request, and only a coordinator whose client is
// still waiting sends it again.
import { DndError } from "@dnd/api";
import { ModifyStatus, partitionOf, type ReadModifyWrite } from "@dnd/protocol";
import type { NodeContext } from "../context.ts";
import { replicateAsync } from "../coordinator/replicate.ts";
import { displayName } from "../peer.ts";
import type { PlacementMember } from "../placement/consistent_hashing.ts";
import { isNotDelivered, isOverload } from "../rpc/transport.ts";
import type { Operation, OperationResult } from "./operations.ts";
import { applyOnPrimary } from "./primary.ts";

/** Writes made this soon after a request was sent count as concurrent with it. */
const CONCURRENCY_WINDOW_MS = 50;

type ForwardedRequest = Omit<ReadModifyWrite, "supersededAfter">;

interface ForwardOptions {
  signal: AbortSignal;
  /** Checked before each transmission. If it returns true, the precondition counts as failed. */
  isObsolete?: () => boolean;
}

/**
 * Has the key's primary replica apply a request at most once, and replicates the result.
 *
 * @throws {DndError} with the outcome `unknown` if the primary may have applied it
 */
export async function forwardToPrimary(
  context: NodeContext,
  request: ForwardedRequest,
  options: ForwardOptions,
): Promise<OperationResult> {
  const partition = partitionOf(request.key);
  let lastRefusal: OperationResult = { status: ModifyStatus.notReplica };

  for (const member of context.placement.rankLiveMembers(partition)) {
    const result = await sendToMember(context, request, member, options);
    if (result === "unreachable" || result.status === ModifyStatus.notReplica) {
      continue;
    }
    if (result.status === ModifyStatus.storageFull) {
      lastRefusal = result;
      continue;
    }

    if (result.entry !== undefined) {
      await replicateAsync(context, result.entry, member.id);
    }
    return result;
  }
  return lastRefusal;
}

/** Sends the request to one member, and again whenever the member explicitly allows that. */
async function sendToMember(
  context: NodeContext,
  request: ForwardedRequest,
  member: PlacementMember,
  { signal, isObsolete }: ForwardOptions,
): Promise<OperationResult | "unreachable"> {
  let windowMs = CONCURRENCY_WINDOW_MS;
  let modifiedAt = 0;

  while (!signal.aborted) {
    if (isObsolete?.() === true) {
      return { status: ModifyStatus.preconditionFailed };
    }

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
): Promise<OperationResult | "unreachable"> {
  if (!context.placement.isPeer(member)) {
    const [result] = await applyOnPrimary(context, [operation]);
    return result as OperationResult;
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

export function describeFailure({ key }: Operation, reason: string): string {
  return `Cannot update ${JSON.stringify(key)}: ${reason}`;
}

/** Returns the error for a request that was not applied, at any level. */
export function toError(request: Operation, { status }: OperationResult): DndError {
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
