// The services work on encoded entries, and `KeyValue` on decoded values. These conversions make an
// embedded node return exactly what the HTTP client returns.
import type * as client from "@dnd/api";
import {
  encodePatch,
  encodeValue,
  invalidArgument,
  JSON_TYPE,
  normalizePreconditions,
} from "@dnd/api";
import {
  type ListedEntry,
  type Operation,
  REJECTIONS,
  TRANSACTION_LIMITS,
  type TransactionOperation,
  valueBytesOf,
  type WriteAck,
} from "@dnd/replication";
import type { MemoryLease } from "../limits/byte_budget.ts";
import type { OperationResult } from "../services/batch_response.ts";
import type { WatchEvent } from "../services/watch/watch_event.ts";
import { toDecodedItem, toItem } from "../services/item.ts";

/** The status of a successful delete, the only operation that reports `existed`. */
const NO_CONTENT = 204;

/** Adds the property `degraded` to a result, if that is degraded. */
export function withDegraded<T extends object>(
  result: T,
  { isDegraded }: { isDegraded?: boolean },
): T & client.Degradable {
  return isDegraded === true ? { ...result, degraded: true } : result;
}

export function toWriteResult(result: WriteAck): client.WriteResult {
  const { entry, acked, required, replicas } = result;
  return { version: entry.version, acked, required, replicas };
}

export function toUpdateResult<T>(
  result: WriteAck,
  options: { raw?: boolean } = {},
): client.UpdateResult<T> {
  const value = toNewValue<T>(result, options);
  return { ...toWriteResult(result), value, ...toExpiryProperty(result) };
}

/** The result of an increment is a number, even if the counter is stored as text for Redis. */
function toNewValue<T>({ entry }: WriteAck, options: { raw?: boolean } = {}): T {
  return toDecodedItem<T>({ ...entry, contentType: JSON_TYPE }, options).value;
}

/** Returns the property `expiresAt`, which is absent without a TTL. */
export function toExpiryProperty({ entry: { expiresAt } }: WriteAck): { expiresAt?: number } {
  return expiresAt === undefined ? {} : { expiresAt };
}

export function toListedItem<T>(
  entry: ListedEntry,
  { values = false, raw }: { values?: boolean; raw?: boolean },
): client.Item<T> {
  return values ? toDecodedItem<T>(entry, { raw }) : (toItem(entry) as client.Item<T>);
}

export function toOperation(given: client.BatchOperation): Operation {
  const operation = normalizePreconditions(given);
  // `modify` is an internal operation, which an untyped caller could still pass. Its result would
  // bypass the limit on the size of a batch's response.
  if ((operation as Operation).op === "modify") {
    throw invalidArgument('Unknown operation "modify": use update() instead');
  }
  if (operation.op === "patch") {
    return { ...operation, value: encodePatch(operation.value) };
  }
  if (operation.op !== "put") {
    return operation satisfies { op: "get" | "delete" | "touch" | "increment" };
  }

  const { value, contentType } = operation;
  return { ...operation, ...encodeValue(value, contentType) };
}

/**
 * Converts an operation of a transaction, and adds the copy of its value to the lease.
 *
 * @throws {DndError} `too-many-requests` if the copy does not fit
 */
export function toLeasedOperation(
  operation: client.TransactionOperation,
  lease: MemoryLease,
): TransactionOperation {
  if (operation.op === "check") {
    return normalizePreconditions(operation);
  }

  const converted = toOperation(operation);
  // Stop counting at the limit, so that a transaction beyond it is not told to retry.
  const bytes = Math.min(lease.bytes + valueBytesOf(converted), TRANSACTION_LIMITS.maxWrittenBytes);
  if (!lease.tryResize(bytes)) {
    throw REJECTIONS.memory;
  }
  return converted;
}

export function toBatchResult<T>(
  result: OperationResult,
  options: { raw?: boolean } = {},
): client.BatchResult<T> {
  return withDegraded(describeResult<T>(result, options), result);
}

function describeResult<T>(
  result: OperationResult,
  options: { raw?: boolean },
): client.BatchResult<T> {
  const { status, entry, write, error } = result;

  if (error !== undefined) {
    const { code, message: detail, outcome } = error;
    return { status, error: outcome === undefined ? { code, detail } : { code, detail, outcome } };
  }
  if (entry !== undefined) {
    return { status, item: withDegraded(toDecodedItem<T>(entry, options), result) };
  }
  if (write === undefined) {
    return { status };
  }

  const version = write.entry.version;
  if (write.entry.value !== undefined) {
    return {
      status,
      version,
      value: toNewValue<T>(write),
      ...toExpiryProperty(write),
    };
  }
  return status === NO_CONTENT ? { status, version, existed: write.existed } : { status, version };
}

export function toChange<T>(
  event: WatchEvent,
  options: { raw?: boolean },
): client.Change<T> | client.Synced {
  if (event.type === "reset" || event.type === "synced") {
    return event;
  }

  const { type, id, item, value } = event;
  if (type !== "put") {
    return { type, id, key: item.key, version: item.version };
  }
  if (value === undefined) {
    return { type, id, ...(item as client.Item<T>) };
  }
  return { type, id, ...toDecodedItem<T>({ ...item, value }, options) };
}
