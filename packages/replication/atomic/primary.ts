// The primary replica's side of a read-modify-write. Operations run inside the store's group
// commit, so they need no lock and no retry, and all waiting updates of a hot key share one fsync.
import { DndError } from "@dnd/api";
import {
  type Entry,
  type ModifyResult,
  ModifyStatus,
  partitionOf,
  type ReadModifyWrite,
} from "@dnd/protocol";
import type { Modification } from "@dnd/store";
import { baseVersionTime, versionTime } from "@dnd/store/replica";
import type { NodeContext } from "../context.ts";
import { MAX_MESSAGE_BYTES } from "../rpc/transport.ts";
import { evaluate } from "./operations.ts";

/** A `ModifyResult` in which the fields that do not apply to its status are omitted. */
export type PrimaryResult = Partial<ModifyResult>;

/** The bytes of values that the operations of one request have parsed or produced so far. */
interface ResponseSize {
  bytes: number;
}

interface Decision {
  result: PrimaryResult;
  /** Present if the operation is to be applied. */
  modification?: Modification;
}

/** Applies operations in order, until their results fill one response. The rest are deferred. */
export function applyOnPrimary(
  context: NodeContext,
  operations: readonly ReadModifyWrite[],
): Promise<PrimaryResult[]> {
  const response = { bytes: 0 };
  return Promise.all(operations.map((operation) => apply(context, operation, response)));
}

async function apply(
  context: NodeContext,
  operation: ReadModifyWrite,
  response: ResponseSize,
): Promise<PrimaryResult> {
  const { placement, claims } = context;
  const { key, requiresClaim = false } = operation;
  const isEligible = () => placement.states.isCaughtUp(partitionOf(key)) && !claims.hasResigned;
  const lacksClaim = () => requiresClaim && !claims.holds(key);

  if (isEligible() && lacksClaim()) {
    await claims.acquire(key);
  }
  if (!isEligible()) {
    return { status: ModifyStatus.notReplica };
  }
  if (lacksClaim()) {
    return { status: claims.wasRefused(key) ? ModifyStatus.notReplica : ModifyStatus.deferred };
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
  { map, changeFeed }: NodeContext,
  operation: ReadModifyWrite,
  response: ResponseSize,
): Promise<PrimaryResult> {
  const { key, requestedAt, replace, mergePatch } = operation;
  const newestKnown = operation.newestKnown?.key === key ? operation.newestKnown : undefined;

  let decision: Decision = { result: { status: ModifyStatus.deferred } };
  const modify = (current: Entry | undefined) => {
    if (response.bytes < MAX_MESSAGE_BYTES && !isOlder(current, newestKnown)) {
      decision = decide(operation, current);
      // A patch parses the whole document even if it fails, which must not block the node for long.
      const parsedBytes = mergePatch === undefined ? 0 : (current?.value?.length ?? 0);
      response.bytes += Math.max(decision.modification?.value?.length ?? 0, parsedBytes);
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

/** Evaluates an operation against the key's current entry or tombstone. */
function decide(operation: ReadModifyWrite, current: Entry | undefined): Decision {
  const live = current?.value === undefined ? undefined : current;
  if (operation.touch !== undefined && live === undefined) {
    return { result: { status: ModifyStatus.notFound } };
  }
  if (!meetsPreconditions(operation, live?.version)) {
    return { result: { status: ModifyStatus.preconditionFailed } };
  }

  // Increments commute, so a late one conflicts only with a write that has reset the counter.
  const timeOf = operation.increment && live ? baseVersionTime : versionTime;
  const modifiedAt = current === undefined ? 0 : timeOf(current.version);
  if (modifiedAt > operation.supersededAfter) {
    return { result: { status: ModifyStatus.superseded, modifiedAt: Math.ceil(modifiedAt) } };
  }

  const evaluation = evaluate(operation, live);
  if (typeof evaluation === "number") {
    return { result: { status: evaluation } };
  }
  return {
    result: { status: ModifyStatus.applied, existed: live !== undefined },
    modification: evaluation,
  };
}

/** Evaluates `If-Match` and `If-None-Match` (RFC 9110, section 13.1). */
function meetsPreconditions(
  { ifMatch, ifNoneMatch }: ReadModifyWrite,
  version: string | undefined,
): boolean {
  const matches = (versions: string) =>
    version !== undefined && (versions === "*" || versions.split(",").includes(version));

  if (ifMatch !== undefined && !matches(ifMatch)) {
    return false;
  }
  return ifNoneMatch === undefined || !matches(ifNoneMatch);
}
