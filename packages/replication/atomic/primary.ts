// The primary replica's side of a read-modify-write at the level `one` (see forward.ts). Operations
// run inside the store's group commit, so they need no lock and no retry, and all waiting updates
// of a hot key share one fsync.
import { DndError } from "@dnd/api";
import { type Entry, ModifyStatus, partitionOf, type ReadModifyWrite } from "@dnd/protocol";
import { baseVersionTime, versionTime } from "@dnd/store/replica";
import type { NodeContext } from "../context.ts";
import { MAX_MESSAGE_BYTES } from "../rpc/transport.ts";
import { decide, type Decision, type OperationResult } from "./operations.ts";

/** The bytes of values that the operations of one request have parsed or produced so far. */
interface ResponseSize {
  bytes: number;
}

/** Applies operations in order, until their results fill one response. The rest are deferred. */
export function applyOnPrimary(
  context: NodeContext,
  operations: readonly ReadModifyWrite[],
): Promise<OperationResult[]> {
  const response = { bytes: 0 };
  return Promise.all(operations.map((operation) => apply(context, operation, response)));
}

async function apply(
  context: NodeContext,
  operation: ReadModifyWrite,
  response: ResponseSize,
): Promise<OperationResult> {
  const { placement } = context;
  if (!placement.states.isCaughtUp(partitionOf(operation.key)) || placement.isStopping) {
    return { status: ModifyStatus.notReplica };
  }

  try {
    return await commit(context, operation, response);
  } catch (error) {
    if (!(error instanceof DndError)) {
      throw error;
    }
    if (error.code === "too-many-requests") {
      return { status: ModifyStatus.overloaded };
    }
    return {
      status: error.code === "storage-full" ? ModifyStatus.storageFull : ModifyStatus.storageFailed,
    };
  }
}

/** Queues the coordinator's newest entry and the operation together, so they share an fsync. */
async function commit(
  { map, changeFeed, reservations }: NodeContext,
  operation: ReadModifyWrite,
  response: ResponseSize,
): Promise<OperationResult> {
  const { key, requestedAt, replace, mergePatch } = operation;
  const newestKnown = operation.newestKnown?.key === key ? operation.newestKnown : undefined;

  let decision: Decision = { result: { status: ModifyStatus.deferred }, processedBytes: 0 };
  const modify = (current: Entry | undefined) => {
    if (response.bytes < MAX_MESSAGE_BYTES && !isOlder(current, newestKnown)) {
      decision = reservations.arbitrate(operation, decideUnlessSuperseded(operation, current));
      response.bytes += decision.processedBytes;
    }
    return decision.modification;
  };

  const valueBytes = (replace?.value ?? mergePatch?.patch)?.length;
  const [merged, modified] = await Promise.allSettled([
    newestKnown === undefined ? [] : map.merge([newestKnown]),
    map.readModifyWrite(key, modify, { requestedAt, valueBytes }),
  ]);
  if (merged.status === "fulfilled") {
    changeFeed.publish(merged.value);
  } else if (decision.result.status === ModifyStatus.deferred) {
    throw merged.reason;
  }
  if (modified.status === "rejected") {
    throw modified.reason;
  }

  const entry = modified.value;
  if (entry !== undefined) {
    changeFeed.publish([entry]);
  }
  return { ...decision.result, entry };
}

/**
 * Whether the stored entry is older than `newestKnown`, which means that merging it has failed. An
 * absent key is not older than a tombstone, because merging an old tombstone removes the key.
 */
function isOlder(current: Entry | undefined, newestKnown: Entry | undefined): boolean {
  if (current === undefined || newestKnown === undefined) {
    return newestKnown?.value !== undefined;
  }
  return current.version < newestKnown.version;
}

/** Refuses an operation that would be applied on top of a write from after it was abandoned. */
function decideUnlessSuperseded(operation: ReadModifyWrite, current: Entry | undefined): Decision {
  const decision = decide(operation, current);

  // Increments commute, so a late one conflicts only with a write that has reset the counter.
  const timeOf = operation.increment && current?.value ? baseVersionTime : versionTime;
  const modifiedAt = current === undefined ? 0 : timeOf(current.version);
  if (decision.modification !== undefined && modifiedAt > operation.supersededAfter) {
    const result = { status: ModifyStatus.superseded, modifiedAt: Math.ceil(modifiedAt) };
    return { result, processedBytes: decision.processedBytes };
  }
  return decision;
}
