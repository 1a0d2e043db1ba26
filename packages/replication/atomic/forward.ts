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
import { findNewestKnown } from "./newest_known.ts";
import type { Operation, OperationResult, Request } from "./operations.ts";
import { applyOnPrimary } from "./primary.ts";

/** Writes made this soon after a request was sent count as concurrent with it. */
const CONCURRENCY_WINDOW_MS = 50;

type ForwardedRequest = Omit<ReadModifyWrite, "supersededAfter">;

/**
 * Has the key's primary replica apply a request at most once, and replicates the result.
 *
 * @throws {DndError} with the outcome `unknown` if the primary may have applied it
 */
export async function forwardToPrimary(
  context: NodeContext,
  request: Request,
  signal: AbortSignal,
  awaitTurn?: () => Promise<void>,
): Promise<OperationResult> {
  const partition = partitionOf(request.key);
  const newestKnown = await findNewestKnown(context, request.key, signal);
  await awaitTurn?.();
  let lastRefusal: OperationResult = { status: ModifyStatus.notReplica };

  for (const member of context.placement.rankLiveMembers(partition)) {
    const result = await sendToMember(context, { ...request, newestKnown }, member, signal);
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
  signal: AbortSignal,
): Promise<OperationResult | "unreachable"> {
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
