import { setImmediate } from "node:timers/promises";
import { checkAmount, DndError, type EncodedValue, hasCode } from "@dnd/api";
import type { Entry } from "@dnd/protocol";
import type {
  CoordinatorReadOptions,
  CoordinatorWriteOptions,
  WriteResult,
} from "@dnd/replication";
import { checkKey } from "@dnd/store/replica";
import pLimit from "p-limit";
import type { Core } from "../node/core.ts";
import { keyNotFoundError, toDndError } from "./errors.ts";
import { checkValueSize } from "./validation.ts";

export const MAX_OPERATIONS = 1000;

/** The limit on the total size of the values that one batch returns. */
const MAX_RESPONSE_BYTES = 16 * 1024 * 1024;

/** The approximate memory use of a running operation, apart from its value. */
const OPERATION_WORKING_BYTES = 8 * 1024;

/** A batch yields to the event loop after starting this many operations. */
const OPERATIONS_PER_TICK = 50;

interface OperationBase extends Pick<CoordinatorWriteOptions, "ifMatch" | "ifNoneMatch" | "ttlMs"> {
  key: string;
}

interface PutOperation extends OperationBase {
  op: "put";
  /** Encodes the value. This is deferred so that an invalid value fails only its own operation. */
  value: () => EncodedValue;
  keepTtl?: boolean;
}

interface PatchOperation extends OperationBase {
  op: "patch";
  /** Encodes the patch as JSON text. This is deferred, like the value of a put. */
  patch: () => Uint8Array;
}

interface IncrementOperation extends OperationBase {
  op: "increment";
  by?: number;
}

interface KeyOperation extends OperationBase {
  op: "get" | "delete" | "touch";
}

/** One operation of a batch. */
export type Operation = PutOperation | PatchOperation | IncrementOperation | KeyOperation;

type OperationKind = Pick<Operation, "op" | "ifMatch" | "ifNoneMatch">;

/** The result of one operation. Exactly one of `entry`, `write` and `error` is set. */
export interface OperationResult {
  /** The HTTP status that the operation would have had as a separate request. */
  status: number;
  /** The entry that a get found. */
  entry?: Entry;
  /** The result of a write. Its entry has a value only after an increment or a patch. */
  write?: WriteResult;
  error?: DndError;
}

interface BatchOptions extends CoordinatorReadOptions, Pick<CoordinatorWriteOptions, "w"> {
  /** How many values may be read at a time. Default: as many as fit into the response. */
  maxReads?: number;
  /** Returns whether the results may keep a value of this size. Default: always. */
  tryReserve?: (bytes: number) => boolean;
}

/**
 * Runs operations concurrently, so that their writes share disk flushes. Operations on the same key
 * run in the given order. A batch is not atomic: each operation succeeds or fails separately.
 *
 * @returns one result per operation, in the same order
 * @throws {DndError} `invalid-argument` if there are more than 1,000 operations
 */
export async function runBatch(
  core: Core,
  operations: readonly Operation[],
  options: BatchOptions = {},
): Promise<OperationResult[]> {
  if (operations.length > MAX_OPERATIONS) {
    throw new DndError(
      "invalid-argument",
      `Cannot run a batch of ${operations.length} operations: the limit is ${MAX_OPERATIONS}`,
    );
  }

  // The size of a value is unknown until it has been read, so only as many are read at a time as
  // would fit into the rest of the response.
  const { maxReads = Infinity, tryReserve = () => true } = options;
  let remainingBytes = MAX_RESPONSE_BYTES;
  const readConcurrency = () =>
    Math.max(1, Math.min(maxReads, Math.floor(remainingBytes / core.settings.maxValueBytes)));
  const limitReads = pLimit(readConcurrency());

  const addToResponse = (bytes: number) => {
    remainingBytes -= bytes;
    limitReads.concurrency = readConcurrency();
    if (remainingBytes < 0) {
      const message = `The batch response would exceed ${MAX_RESPONSE_BYTES} bytes: read this key separately`;
      throw new DndError("body-too-large", message);
    }
  };

  const run = async (operation: Operation): Promise<OperationResult> => {
    try {
      if (operation.op === "get") {
        // Once the response is full, the remaining keys are not even read.
        addToResponse(0);
        const result = await runOperation(core, operation, options);
        const bytes = result.entry?.value?.length ?? 0;
        addToResponse(bytes);
        if (!tryReserve(bytes)) {
          throw new DndError("too-many-requests", "The node has no memory to spare; retry later");
        }
        return result;
      }

      const result = await runOperation(core, operation, options);
      const bytes = result.write?.entry.value?.length ?? 0;
      // A patch has been applied by now, so a full response drops the document instead of failing.
      if (operation.op === "patch" && bytes <= remainingBytes && tryReserve(bytes)) {
        addToResponse(bytes);
        return result;
      }
      return operation.op === "increment" ? result : withoutValue(result);
    } catch (thrown) {
      const error = toDndError(thrown);
      // If the caller has cancelled the batch, the remaining operations are not failures.
      if (error.status >= 500 && !isCancelled(options.signal)) {
        core.failures.report("batch operation", error, { op: operation.op });
      }
      return toFailedResult(operation, error);
    }
  };

  const runWithinLimit = (operation: Operation) =>
    readsValue(operation) ? limitReads(() => run(operation)) : run(operation);

  const lastResultByKey = new Map<string, Promise<OperationResult>>();
  const results: Promise<OperationResult>[] = [];
  for (const operation of operations) {
    const previous = lastResultByKey.get(operation.key);
    const start = () => runWithinLimit(operation);
    const result = previous === undefined ? start() : previous.then(start);
    lastResultByKey.set(operation.key, result);
    results.push(result);

    if (results.length % OPERATIONS_PER_TICK === 0) {
      await setImmediate();
    }
  }
  return Promise.all(results);
}

function isCancelled(signal: AbortSignal | undefined): boolean {
  return signal?.aborted === true && !hasCode(signal.reason, "timeout");
}

/** Estimates the memory that a batch needs apart from the values that it reads, in bytes. */
export function batchWorkingBytes(operations: readonly OperationKind[]): number {
  return operations.length * OPERATION_WORKING_BYTES;
}

/** Returns how many values a batch could read at a time. */
export function maxConcurrentReads(
  { settings }: Core,
  operations: readonly OperationKind[],
): number {
  const fitting = Math.floor(MAX_RESPONSE_BYTES / settings.maxValueBytes);
  return Math.max(1, Math.min(operations.filter(readsValue).length, fitting));
}

/** Whether an operation loads the stored value. A plain put or delete needs only its version. */
function readsValue({ op, ifMatch, ifNoneMatch }: OperationKind): boolean {
  return (op !== "put" && op !== "delete") || ifMatch !== undefined || ifNoneMatch !== undefined;
}

/** A touch returns the whole entry, which the batch must not keep until it ends. */
function withoutValue({ status, write }: OperationResult): OperationResult {
  return { status, write: write && { ...write, entry: { ...write.entry, value: undefined } } };
}

async function runOperation(
  { replicator, settings: { maxValueBytes } }: Core,
  operation: Operation,
  { r, w, signal }: BatchOptions,
): Promise<OperationResult> {
  if (signal?.aborted === true) {
    throw new DndError("timeout", "The batch timed out before this operation started", {
      outcome: "not-applied",
    });
  }

  const { key, ttlMs, ifMatch, ifNoneMatch } = operation;
  const options = { r, w, signal, ttlMs, ifMatch, ifNoneMatch };
  // Embedded callers are not validated by a request schema.
  checkKey(key);

  switch (operation.op) {
    case "get": {
      const entry = await replicator.read(key, options);
      if (entry === undefined) {
        throw keyNotFoundError(key);
      }
      return { status: 200, entry };
    }
    case "put": {
      const { bytes: value, contentType } = operation.value();
      checkValueSize(value, maxValueBytes);
      const putOptions = { ...options, keepTtl: operation.keepTtl };
      return {
        status: 200,
        write: await replicator.write({ key, value, contentType }, putOptions),
      };
    }
    case "increment": {
      const { by = 1 } = operation;
      checkAmount(by);
      return { status: 200, write: await replicator.increment({ key, by }, { ttlMs, w, signal }) };
    }
    case "patch": {
      const patch = operation.patch();
      checkValueSize(patch, maxValueBytes);
      return { status: 200, write: await replicator.patch({ key, patch, maxValueBytes }, options) };
    }
    case "delete":
      return { status: 204, write: await replicator.write({ key }, options) };
    case "touch":
      return { status: 200, write: await replicator.touch(key, options) };
    default: {
      const name = JSON.stringify((operation as Operation).op);
      throw new DndError(
        "invalid-argument",
        `Unknown operation ${name}: expected get, put, delete, touch, increment or patch`,
      );
    }
  }
}

function toFailedResult(operation: Operation, error: DndError): OperationResult {
  const { code, message, status } = error;

  if (operation.op === "get") {
    // `outcome` says whether a write was applied, so the error of a read is rebuilt without it.
    return { status, error: new DndError(code, message, { status }) };
  }
  return { status, error };
}
