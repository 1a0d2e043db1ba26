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
import { asBuffer } from "./item.ts";
import { type ReadAhead, ReadLimiter } from "./read_limiter.ts";
import { checkValueSize } from "./validation.ts";

export const MAX_OPERATIONS = 1000;

/** The limit on the total size of the values that one batch returns. */
const MAX_RESPONSE_BYTES = 16 * 1024 * 1024;

/** The approximate memory use of a running operation, apart from its value. */
const OPERATION_WORKING_BYTES = 8 * 1024;

/** A batch yields to the event loop after starting this many operations. */
const OPERATIONS_PER_TICK = 50;

/** In a streamed batch, a larger value would delay the results behind it. */
const MAX_STREAMED_VALUE_BYTES = 64 * 1024;

/** A streamed batch that has finished no operation for this long declines those that still wait. */
const STALL_MS = 250;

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

/** The consistency levels, the signal and the memory limits of a batch. */
export interface BatchOptions extends CoordinatorReadOptions, Pick<CoordinatorWriteOptions, "w"> {
  /** Limits the values that are loaded at a time. Default: as many as fit into the response. */
  readAhead?: ReadAhead;
  /** Reserves memory for results, or returns it if `bytes` is negative. Default: no limit. */
  tryReserve?: (bytes: number) => boolean;
  /** Returns whether the caller has left. No further operation starts then. Default: never. */
  isAbandoned?: () => boolean;
}

/** What an operation takes over from the previous write of its key. */
interface Predecessor extends Pick<CoordinatorWriteOptions, "pipeline" | "awaitTurn"> {
  /** The acknowledged entry, which a get returns without reading it again. */
  written?: Entry | undefined;
}

type StartOperation = (operation: Operation, predecessor?: Predecessor) => Promise<StreamResult>;

type StreamResult = OperationResult | "declined";

/** Receives the result of the operation at `index`, or learns that it was declined. */
export type ResultListener = (index: number, result: StreamResult) => void;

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

/**
 * Runs a batch whose operations belong to independent callers, and reports each result as soon as
 * it is ready. Unlike {@linkcode runBatch}:
 *
 * - It declines what would hold others up or be held up: the read of a large value, and operations
 *   that wait for their turn to read while the batch is stalled.
 * - After an operation that is declined, or that may be retried, the later ones on its key do not
 *   start, so the caller can send them all again in order.
 * - Operations on one key overlap where their order allows it, so that a hot key takes few rounds.
 */
export async function streamBatch(
  core: Core,
  operations: readonly Operation[],
  { onResult, ...options }: BatchOptions & { onResult: ResultListener },
): Promise<void> {
  const { run, schedule, limiter } = createRunner(core, options, { isStreamed: true });
  let isStalled = false;
  const stallTimer = setTimeout(() => {
    isStalled = true;
    limiter.lift();
  }, STALL_MS);

  const runOrDecline: StartOperation = async (operation, predecessor) => {
    if (isStalled && readsValue(operation) && predecessor?.written === undefined) {
      return "declined";
    }
    const result = await run(operation, predecessor);
    stallTimer.refresh();
    return result.error?.code === "body-too-large" ? "declined" : result;
  };

  let startedCount = 0;
  const start: StartOperation = (operation, predecessor) => {
    startedCount++;
    if (predecessor?.written !== undefined) {
      return runOrDecline(operation, predecessor);
    }
    return schedule(operation, () => runOrDecline(operation, predecessor));
  };

  const runKey = async ({ waiting, indexes }: KeyOperations) => {
    const report = (result: StreamResult) => onResult(indexes.shift() as number, result);

    while (waiting.length > 0) {
      const results = await runRound(waiting, start, options);
      waiting.splice(0, results.length);
      results.forEach(report);

      const blocker = results.find(mustBeResent);
      if (blocker !== undefined) {
        // Only a write can share the failure of another one.
        const isFailedWrite = blocker !== "declined" && blocker.error?.outcome !== undefined;
        waiting.forEach(({ op }) => report(isFailedWrite && op !== "get" ? blocker : "declined"));
        return;
      }
    }
  };

  const keys: Promise<void>[] = [];
  for (const keyOperations of groupByKey(operations)) {
    keys.push(runKey(keyOperations));
    if (startedCount >= OPERATIONS_PER_TICK) {
      await setImmediate();
      startedCount = 0;
    }
  }
  await Promise.all(keys).finally(() => clearTimeout(stallTimer));
}

/** The operations on one key that have no result yet, and their indexes in the batch. */
interface KeyOperations {
  waiting: Operation[];
  indexes: number[];
}

function groupByKey(operations: readonly Operation[]): Iterable<KeyOperations> {
  const groups = new Map<string, KeyOperations>();
  for (const [index, operation] of operations.entries()) {
    const group = groups.get(operation.key) ?? { waiting: [], indexes: [] };
    groups.set(operation.key, group);
    group.waiting.push(operation);
    group.indexes.push(index);
  }
  return groups.values();
}

/**
 * Runs the first operation on a key together with those after it that may overlap it: gets with
 * gets, increments with increments, and unconditional writes with each other. A get between such
 * writes returns what the previous one wrote. It was requested before that write took effect, so
 * no caller can tell.
 *
 * @returns the results of as many operations as it has run
 */
async function runRound(
  operations: readonly Operation[],
  start: StartOperation,
  { r = "one", w = "one" }: BatchOptions,
): Promise<StreamResult[]> {
  const first = operations[0] as Operation;
  if (operations.length === 1 || (first.op !== "get" && !isPipelined(first))) {
    return [await start(first)];
  }

  const mayReadBack = r === "one" || r === w;
  const inTurn = createTurns();
  const started: Promise<StreamResult>[] = [];
  let lastWrite: Promise<StreamResult> | undefined;
  let previous: Entry | undefined;

  for (const operation of operations) {
    if (operation.op === "get" && first.op === "get") {
      started.push(start(operation));
    } else if (operation.op === "get" && mayReadBack && lastWrite !== undefined) {
      const entry = previous;
      started.push(lastWrite.then((result) => readBack(operation, { result, entry }, start)));
    } else if (operation.op === "increment" && first.op === "increment") {
      lastWrite = inTurn((awaitTurn) => start(operation, { awaitTurn }));
      started.push(lastWrite);
    } else if (!readsValue(operation) && !readsValue(first)) {
      previous = await new Promise<Entry | undefined>((onVersioned, reject) => {
        lastWrite = start(operation, { pipeline: { previous, onVersioned } });
        started.push(lastWrite);
        lastWrite.then(() => onVersioned(undefined), reject);
      });
      if (previous === undefined) {
        break;
      }
    } else {
      break;
    }
  }

  const results = await Promise.all(started);
  if (first.op !== "increment") {
    return preventLateRetries(operations, results);
  }

  // Equal increments are interchangeable, which hides any reordering on the way to the replicas.
  const isEqual = (other?: Operation) =>
    other?.op === "increment" && other.by === first.by && other.ttlMs === first.ttlMs;
  const areEqual = results.every((_, position) => isEqual(operations[position]));
  return areEqual ? results.sort((a, b) => compareIncrements(a, b, first)) : results;
}

/** Returns a function that runs tasks at once, but lets them pass `awaitTurn` only in order. */
function createTurns() {
  let lastTurn = Promise.resolve();

  return <T>(task: (awaitTurn: () => Promise<void>) => Promise<T>): Promise<T> => {
    let arrive = () => {};
    const arrival = new Promise<void>((resolve) => (arrive = resolve));
    const turn = lastTurn.then(() => arrival);
    lastTurn = turn;

    const awaitTurn = () => {
      arrive();
      return turn;
    };
    // A task that fails before its turn must not hold up the others.
    return task(awaitTurn).finally(arrive);
  };
}

function isPipelined(operation: Operation): boolean {
  return operation.op === "increment" || !readsValue(operation);
}

/** Answers a get from the write before it. The result of an unconditional write lacks `entry`. */
async function readBack(
  get: Operation,
  { result, entry }: { result: StreamResult; entry: Entry | undefined },
  start: StartOperation,
): Promise<StreamResult> {
  if (result === "declined" || mustBeResent(result)) {
    return "declined";
  }
  return start(get, { written: result.write && (entry ?? result.write.entry) });
}

/** Reports a write as `unknown`, which is never retried, if a retry could undo a later one. */
function preventLateRetries(
  operations: readonly Operation[],
  results: StreamResult[],
): StreamResult[] {
  const isWrite = (position: number) => operations[position]?.op !== "get";
  const lastKept = results.findLastIndex((result, at) => isWrite(at) && !mustBeResent(result));

  return results.map((result, position) => {
    if (position > lastKept || !isWrite(position) || result === "declined") {
      return result;
    }
    if (result.error === undefined || !mustBeResent(result)) {
      return result;
    }
    const { code, message, status } = result.error;
    return { status, error: new DndError(code, message, { status, outcome: "unknown" }) };
  });
}

/** Orders the results of equal increments as if they had run in turn, with the failures last. */
function compareIncrements(
  a: StreamResult,
  b: StreamResult,
  { by = 1 }: IncrementOperation,
): number {
  const [first, second] = [countOf(a), countOf(b)];
  if (first !== undefined && second !== undefined) {
    return (first - second) * Math.sign(by);
  }

  const rank = (result: StreamResult, count?: number) =>
    Number(count === undefined) + Number(mustBeResent(result));
  return rank(a, first) - rank(b, second);
}

function countOf(result: StreamResult): number | undefined {
  const value = result === "declined" ? undefined : result.write?.entry.value;
  return value && Number(asBuffer(value).toString());
}

function mustBeResent(result: StreamResult): boolean {
  if (result === "declined") {
    return true;
  }
  const { status, error } = result;
  // The error of a read has no outcome.
  return (status === 429 || status >= 500) && (error?.outcome ?? "not-applied") === "not-applied";
}

/** Creates the functions that keep one batch within its memory limits. */
function createRunner(core: Core, options: BatchOptions, { isStreamed }: { isStreamed: boolean }) {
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
function readsValue({ op, ifMatch, ifNoneMatch }: OperationKind): boolean {
  return (op !== "put" && op !== "delete") || ifMatch !== undefined || ifNoneMatch !== undefined;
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
  { r, w, signal, isAbandoned }: BatchOptions,
  { pipeline, awaitTurn, written }: Predecessor = {},
): Promise<OperationResult> {
  if (signal?.aborted === true || isAbandoned?.() === true) {
    throw new DndError("timeout", "The batch timed out before this operation started", {
      outcome: "not-applied",
    });
  }

  const { key, ttlMs, ifMatch, ifNoneMatch } = operation;
  const options = { r, w, signal, ttlMs, ifMatch, ifNoneMatch, pipeline };
  // Embedded callers are not validated by a request schema.
  checkKey(key);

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
      return {
        status: 200,
        write: await replicator.increment({ key, by }, { ttlMs, w, signal, awaitTurn }),
      };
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
