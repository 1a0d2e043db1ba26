import { setImmediate } from "node:timers/promises";
import { checkAmount, DndError, type EncodedValue, hasCode } from "@dnd/api";
import type { Entry } from "@dnd/protocol";
import type {
  CoordinatorReadOptions,
  CoordinatorWriteOptions,
  WriteResult,
} from "@dnd/replication";
import { checkKey } from "@dnd/store/replica";
import type { Core } from "../node/core.ts";
import { keyNotFoundError, toDndError } from "./errors.ts";
import { type ReadAhead, ReadLimiter } from "./read_limiter.ts";
import { checkValueSize } from "./validation.ts";

export const MAX_OPERATIONS = 1000;

/** The limit on the total size of the values that one batch returns. */
const MAX_RESPONSE_BYTES = 16 * 1024 * 1024;

/** The approximate memory use of a running operation, apart from its value. */
const OPERATION_WORKING_BYTES = 8 * 1024;

/** A batch yields to the event loop after starting this many operations. */
export const OPERATIONS_PER_TICK = 50;

/** In a streamed batch, a larger value would delay the results behind it. */
const MAX_STREAMED_VALUE_BYTES = 64 * 1024;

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

export interface IncrementOperation extends OperationBase {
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

/** The consistency levels, the signal and the memory limits of a batch. */
export interface BatchOptions extends CoordinatorReadOptions, Pick<CoordinatorWriteOptions, "w"> {
  /** Limits the values that are loaded at a time. Default: as many as fit into the response. */
  readAhead?: ReadAhead;
  /** Reserves memory for results, or returns it if `bytes` is negative. Default: no limit. */
  tryReserve?: (bytes: number) => boolean;
  /** Returns whether the caller has left. No further operation starts then. Default: never. */
  isAbandoned?: () => boolean;
  /** Throws if the caller may not run an operation, which then fails. Default: all may run. */
  authorize?: (operation: Operation) => void;
}

/** What an operation takes over from the previous write of its key. */
export interface Predecessor extends Pick<CoordinatorWriteOptions, "pipeline" | "awaitTurn"> {
  /** The acknowledged entry, which a get returns without reading it again. */
  written?: Entry | undefined;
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

  const { run, schedule } = createRunner(core, options, { isStreamed: false });
  const lastResultByKey = new Map<string, Promise<OperationResult>>();
  const results: Promise<OperationResult>[] = [];
  for (const operation of operations) {
    const previous = lastResultByKey.get(operation.key);
    const start = () => schedule(operation, () => run(operation));
    const result = previous === undefined ? start() : previous.then(start);
    lastResultByKey.set(operation.key, result);
    results.push(result);

    if (results.length % OPERATIONS_PER_TICK === 0) {
      await setImmediate();
    }
  }
  return Promise.all(results);
}

/** Creates the functions that keep one batch within its memory limits. */
export function createRunner(
  core: Core,
  options: BatchOptions,
  { isStreamed }: { isStreamed: boolean },
) {
  const maxReadBytes = isStreamed ? MAX_STREAMED_VALUE_BYTES : Infinity;
  // The size of a value is unknown until it has been read, so only as many are read at a time as
  // would fit into the rest of the response.
  const { readAhead = { spareReads: Infinity }, tryReserve = () => true } = options;
  const largestBytes = Math.min(core.settings.maxValueBytes, maxReadBytes);
  let remainingBytes = MAX_RESPONSE_BYTES;
  const limiter = new ReadLimiter(readAhead, () => Math.floor(remainingBytes / largestBytes));

  const addToResponse = (bytes: number) => {
    remainingBytes -= bytes;
    if (remainingBytes < 0) {
      const message = `The batch response would exceed ${MAX_RESPONSE_BYTES} bytes: read this key separately`;
      throw new DndError("body-too-large", message);
    }
  };

  // A streamed patch always returns its document, so it starts only if the largest one would fit.
  const runStreamedPatch = async (operation: Operation): Promise<OperationResult> => {
    const { maxValueBytes } = core.settings;
    if (maxValueBytes > remainingBytes || !tryReserve(maxValueBytes)) {
      throw new DndError("body-too-large", "The document may not fit: patch this key separately");
    }
    remainingBytes -= maxValueBytes;
    let unusedBytes = maxValueBytes;

    try {
      const result = await runOperation(core, operation, options);
      unusedBytes -= result.write?.entry.value?.length ?? 0;
      return result;
    } finally {
      remainingBytes += unusedBytes;
      tryReserve(-unusedBytes);
    }
  };

  const run = async (operation: Operation, predecessor?: Predecessor): Promise<OperationResult> => {
    try {
      if (operation.op === "get") {
        // Once the response is full, the remaining keys are not even read.
        addToResponse(0);
        const result = await runOperation(core, operation, options, predecessor);
        const bytes = result.entry?.value?.length ?? 0;
        if (bytes > maxReadBytes) {
          throw new DndError("body-too-large", "The value is large: read this key separately");
        }
        addToResponse(bytes);
        if (!tryReserve(bytes)) {
          throw new DndError("too-many-requests", "The node has no memory to spare; retry later");
        }
        return result;
      }
      if (operation.op === "patch" && isStreamed) {
        return await runStreamedPatch(operation);
      }

      const result = await runOperation(core, operation, options, predecessor);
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
      if (error.status >= 500 && !isCancelled(options)) {
        core.failures.report("batch operation", error, { op: operation.op });
      }
      return toFailedResult(operation, error);
    }
  };

  return {
    run,
    /** Calls `start` once the operation may load a value. */
    schedule: <T>(operation: Operation, start: () => Promise<T>): Promise<T> =>
      readsValue(operation) ? limiter.run(start) : start(),
    limiter,
  };
}

function isCancelled({ signal, isAbandoned }: BatchOptions): boolean {
  return (
    isAbandoned?.() === true || (signal?.aborted === true && !hasCode(signal.reason, "timeout"))
  );
}

/** Estimates the memory that a batch needs apart from the values that it reads, in bytes. */
export function batchWorkingBytes(operations: readonly OperationKind[]): number {
  return operations.length * OPERATION_WORKING_BYTES;
}

/** Whether an operation loads the stored value. A plain put or delete needs only its version. */
export function readsValue(operation: OperationKind): boolean {
  return (operation.op !== "put" && operation.op !== "delete") || isConditional(operation);
}

export function isConditional({ ifMatch, ifNoneMatch }: OperationKind): boolean {
  return ifMatch !== undefined || ifNoneMatch !== undefined;
}

/** Whether an operation is a write that depends on the stored value. */
export function isReadModifyWrite(operation: OperationKind): boolean {
  return operation.op !== "get" && readsValue(operation);
}

/** A touch returns the whole entry, which the batch must not keep until it ends. */
function withoutValue({ status, write }: OperationResult): OperationResult {
  return { status, write: write && { ...write, entry: { ...write.entry, value: undefined } } };
}

async function runOperation(
  { replicator, settings: { maxValueBytes } }: Core,
  operation: Operation,
  { r, w, signal, isAbandoned, authorize }: BatchOptions,
  { pipeline, awaitTurn, written }: Predecessor = {},
): Promise<OperationResult> {
  if (signal?.aborted === true || isAbandoned?.() === true) {
    throw new DndError("timeout", "The batch timed out before this operation started", {
      outcome: "not-applied",
    });
  }

  const { key, ttlMs, ifMatch, ifNoneMatch } = operation;
  const options = { r, w, signal, ttlMs, ifMatch, ifNoneMatch, pipeline, awaitTurn };
  // Embedded callers are not validated by a request schema.
  checkKey(key);
  authorize?.(operation);

  switch (operation.op) {
    case "get": {
      const entry = written ?? (await replicator.read(key, options));
      if (entry?.value === undefined) {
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
      return { status: 200, write: await replicator.increment({ key, by }, options) };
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

/** Converts an error into the result of an operation. */
export function toFailedResult({ op }: OperationKind, error: DndError): OperationResult {
  const { code, message, status, retryAfterMs } = error;

  if (op === "get") {
    // `outcome` says whether a write was applied, so the error of a read is rebuilt without it.
    return { status, error: new DndError(code, message, { status, retryAfterMs }) };
  }
  return { status, error };
}
