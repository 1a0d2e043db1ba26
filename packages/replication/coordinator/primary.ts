// The primary replica's side of a read-modify-write. Operations run inside the store's group
// commit, so they need no lock and no retry, and all waiting updates of a hot key share one fsync.
import {
  type Entry,
  type ModifyResult,
  ModifyStatus,
  partitionOf,
  type ReadModifyWrite,
} from "@dnd/protocol";
import { type Modification, StoreError } from "@dnd/store";
import { versionTime } from "@dnd/store/replica";
import type { NodeContext } from "../context.ts";
import { MAX_MESSAGE_BYTES } from "../rpc/transport.ts";

/** A `ModifyResult` in which the fields that do not apply to its status are omitted. */
export type PrimaryResult = Partial<ModifyResult>;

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
  return Promise.all(operations.map((operation) => apply(context, operation, { response })));
}

async function apply(
  { map, placement, changeFeed }: NodeContext,
  operation: ReadModifyWrite,
  { response }: { response: { bytes: number } },
): Promise<PrimaryResult> {
  const { key, newestKnown, requestedAt } = operation;
  if (!placement.states.isReadable(partitionOf(key))) {
    return { status: ModifyStatus.notReplica };
  }

  let decision: Decision = { result: { status: ModifyStatus.deferred } };
  const modify = (current: Entry | undefined) => {
    if (response.bytes < MAX_MESSAGE_BYTES) {
      decision = decide(operation, current);
      response.bytes += decision.modification?.value?.length ?? 0;
    }
    return decision.modification;
  };

  try {
    if (newestKnown?.key === key) {
      changeFeed.publish(await map.merge([newestKnown]));
    }
    const valueBytes = operation.replace?.value?.length;
    const entry = await map.readModifyWrite(key, modify, { requestedAt, valueBytes });
    if (entry !== undefined) {
      changeFeed.publish([entry]);
    }
    return { ...decision.result, entry };
  } catch (error) {
    if (!(error instanceof StoreError)) {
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

/** Evaluates an operation against the key's current entry or tombstone. */
function decide(operation: ReadModifyWrite, current: Entry | undefined): Decision {
  const live = current?.value === undefined ? undefined : current;
  // A touch writes the current value again.
  const content = operation.touch ? live : operation.replace;
  if (content === undefined) {
    return { result: { status: ModifyStatus.notFound } };
  }
  if (!meetsPreconditions(operation, live?.version)) {
    return { result: { status: ModifyStatus.preconditionFailed } };
  }

  const modifiedAt = current === undefined ? 0 : versionTime(current.version);
  if (modifiedAt > operation.supersededAfter) {
    return { result: { status: ModifyStatus.superseded, modifiedAt: Math.ceil(modifiedAt) } };
  }

  return {
    result: { status: ModifyStatus.applied, existed: live !== undefined },
    modification: {
      value: content.value,
      contentType: content.contentType,
      ttlMs: operation.ttlMs,
    },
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
