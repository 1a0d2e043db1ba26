// A batch runs its keys concurrently, and the operations on one key in order, in *runs*: adjacent
// operations of one kind, which share their round trips. The caller cannot observe this grouping,
// because it has requested all of them before the first one starts. If a run fails in a way that
// invites a retry, the later operations on its key do not start, so that the retry keeps their
// order. The runs that are ready together go to the coordinator as one set.
import {
  type BatchOptions,
  checkLevel,
  DndError,
  hasCode,
  invalidArgument,
  kindOf,
  type OperationKind,
} from "@dnd/api";
import { type Deadline, gathered, nextIteration, Semaphore, setImmediate } from "@dnd/async";
import {
  type Admission,
  checkOperation,
  classOf,
  type ClientRequest,
  continuesRun,
  type Operation,
  REJECTIONS,
  type Run,
  type RunResult,
  valueBytesOf,
} from "@dnd/replication";
import { commandOf, Trace } from "../core/activity/trace.ts";
import type { Core } from "../core/core.ts";
import {
  BatchResponse,
  type OperationResult,
  type ResponseLimits,
  toFailedResult,
} from "./batch_response.ts";
import { toDndError, withTimeoutAdvice } from "./errors.ts";

export const MAX_OPERATIONS = 1000;

const MIB = 1024 * 1024;

/**
 * Limits the values that a batch loads at once. A value's size is unknown until it is loaded, so
 * each counts as `maxValueBytes`.
 */
const MAX_LOADING_BYTES = 128 * MIB;

/** The updates of a run enter the queue of their key all at once, and must not overflow it. */
const MAX_UPDATE_BYTES_PER_RUN = 16 * MIB;

const KEYS_PER_TICK = 128;

/** A run with more bytes is admitted on its own. */
const MAX_GATHERED_BYTES = 1024;

/** The limits of a batch from the network. An embedded caller has none. */
export interface ClientLimits extends ResponseLimits {
  /** Admits each set of runs like a request of its own. */
  admission: Admission;
  /** Whether the batch has just been admitted, which covers the runs that are ready at once. */
  isAdmitted?: boolean;
}

interface Options extends Pick<BatchOptions, "r" | "w"> {
  /**
   * Its trace describes the slowest run of the key that ends last. Long work has no trace, and its
   * keys are not counted. Once its client has left, no further run starts.
   */
  request: ClientRequest<Trace>;
  limits?: ClientLimits | undefined;
}

/** An operation and its position in the batch. */
interface IndexedOperation {
  operation: Operation;
  index: number;
}

/** A run that is ready to start. */
interface ReadyRun {
  run: Run;
  kind: OperationKind;
  bytes: number;
  /** Whether the batch has later writes of the key. */
  isFollowed: boolean;
  trace: Trace;
}

/** A run that has ended. */
interface TimedRun {
  trace: Trace;
  elapsedMs: number;
  runningMs: number;
}

/**
 * Runs a batch. It is not atomic: each operation succeeds or fails separately.
 *
 * @param parse converts and authorizes one input. An error fails only that operation.
 * @returns one result per input, in the same order
 * @throws {DndError} `invalid-argument` for a malformed level, or more than 1,000 operations
 * @throws {DndError} `too-many-requests` if an operation needs a queue that is overloaded
 * @throws the reason of the caller's signal, if that signal aborts
 */
export async function runBatch<Input extends Pick<Operation, "op">>(
  core: Core,
  inputs: readonly Input[],
  parse: (input: Input, index: number) => Operation,
  options: Options,
): Promise<OperationResult[]> {
  const { trace, signal } = options.request;
  checkOperationCount(core, "batch", inputs.length);
  checkLevel(options.r);
  checkLevel(options.w);

  const results: OperationResult[] = [];
  const operationsByKey = new Map<string, IndexedOperation[]>();
  for (const [index, input] of inputs.entries()) {
    try {
      const operation = parse(input, index);
      checkOperation(operation, core.settings.maxValueBytes);
      operationsByKey.getOrInsert(operation.key, []).push({ operation, index });
      if (trace !== undefined) {
        core.activity.countKey(operation.key, operation.op === "get");
      }
    } catch (error) {
      results[index] = toFailedResult(input, toDndError(error));
    }
  }

  // The overload check before routing had to guess the queue from the query, so repeat it for the
  // actual operations. A batch that joined an overloaded queue would hold its memory until it timed
  // out, at the expense of requests for other queues.
  const isOverloaded = ({ operation }: IndexedOperation) =>
    options.limits?.admission.isOverloadedBy(
      options.request.clientId,
      classOf(kindOf(operation), options, valueBytesOf(operation)),
    );
  const keys = [...operationsByKey.values()];
  if (keys.some((ofKey) => ofKey.some(isOverloaded))) {
    throw REJECTIONS.overloaded;
  }

  const run = await new Batch(core, options, results).run(keys);
  if (run !== undefined) {
    trace?.adopt(run.trace, { runningMs: run.runningMs, batchSize: inputs.length });
  }
  signal?.throwIfAborted();
  return results;
}

/** @throws {DndError} `invalid-argument` for more than 1,000 operations */
export function checkOperationCount(
  core: Core,
  kind: "batch" | "transaction",
  count: number,
): void {
  if (count > MAX_OPERATIONS) {
    const message = `Cannot run a ${kind} of ${count} operations: the limit is ${MAX_OPERATIONS}`;
    core.failures.recordRefusal({ limit: "request-size", message });
    throw invalidArgument(message);
  }
}

class Batch {
  readonly #core: Core;
  readonly #options: Options;
  readonly #results: OperationResult[];
  readonly #deadline: Deadline;
  /** Also ends once a value does not fit, which drops the reads that wait for a disk or a peer. */
  readonly #readDeadline: Deadline;
  readonly #loading = new Semaphore(MAX_LOADING_BYTES);
  /** An update stays alone, because its trace follows it through the queue of its key. */
  readonly #submit = gathered((set: ReadyRun[]) => this.#admit(set), {
    groupOf: ({ kind, bytes }) =>
      kind === "update" || bytes > MAX_GATHERED_BYTES ? undefined : kind,
  });
  readonly #response: BatchResponse;
  #decisiveRun: TimedRun | undefined;
  #hasTurn: boolean;

  constructor(core: Core, options: Options, results: OperationResult[]) {
    this.#core = core;
    this.#options = options;
    this.#results = results;
    this.#deadline = options.request.createDeadline();
    this.#readDeadline = options.request.createDeadline();
    this.#response = new BatchResponse(this.#readDeadline, options.limits);
    this.#hasTurn = options.limits?.isAdmitted === true;
    if (this.#hasTurn) {
      setImmediate(() => (this.#hasTurn = false));
    }
  }

  /** Resolves to the slowest run of the key that has ended last. */
  async run(keys: IndexedOperation[][]): Promise<TimedRun | undefined> {
    const running: Promise<void>[] = [];
    for (const ofKey of keys) {
      running.push(this.#runKey(ofKey));
      // Without admission control, nothing else would keep the event loop responsive.
      if (this.#options.limits === undefined && running.length % KEYS_PER_TICK === 0) {
        await nextIteration();
      }
    }
    await Promise.all(running).finally(() => {
      this.#deadline.release();
      this.#readDeadline.release();
    });
    return this.#decisiveRun;
  }

  async #runKey(remaining: IndexedOperation[]): Promise<void> {
    let isFull = false;
    let slowest: TimedRun | undefined;
    while (remaining.length > 0) {
      if (!isFull && hasCode(this.#readDeadline.signal.reason, "body-too-large")) {
        isFull = true;
        // Reads now fail wherever they are, so they need not split the updates into many runs.
        const isRead = ({ operation }: IndexedOperation) => kindOf(operation) === "read";
        remaining = [...remaining.filter(isRead), ...remaining.filter((each) => !isRead(each))];
      }

      const run = takeRun(remaining);
      const operations = run.map(({ operation }) => operation) as [Operation, ...Operation[]];
      const isFollowed = remaining.some(({ operation }) => kindOf(operation) !== "read");
      const [first] = operations;
      const bytes = operations.reduce((sum, each) => sum + valueBytesOf(each), 0);
      const trace = new Trace(commandOf(first), first.key);
      trace.recordValue(bytes);
      const ready = { run: operations, kind: kindOf(first), bytes, isFollowed, trace };
      let results: OperationResult[];
      try {
        results = await this.#limitLoading(ready);
      } catch (error) {
        this.#options.limits?.onFailure?.(error);
        const failure = withTimeoutAdvice(toDndError(error));
        results = operations.map((operation) => toFailedResult(operation, failure));
      }
      slowest = this.#recordRun(trace, slowest);
      run.forEach(({ index }, position) => {
        this.#results[index] = results[position] as OperationResult;
      });

      const failure = results.find(invitesRetry)?.error;
      if (failure !== undefined) {
        this.#skip(remaining, failure);
        return;
      }
    }
  }

  /** Adds a run's values to the batch's trace, and returns the slowest run of its key so far. */
  #recordRun(trace: Trace, slowest: TimedRun | undefined): TimedRun {
    const batchTrace = this.#options.request.trace;
    batchTrace?.recordValue(batchTrace.sizeBytes + trace.sizeBytes);

    const { elapsedMs, queuedMs } = trace;
    this.#decisiveRun =
      slowest !== undefined && slowest.elapsedMs > elapsedMs
        ? slowest
        : { trace, elapsedMs, runningMs: Math.max(0, elapsedMs - queuedMs) };
    return this.#decisiveRun;
  }

  #skip(remaining: IndexedOperation[], failure: DndError): void {
    const { request } = this.#options;
    const isCancelled = request.signal?.aborted === true || request.isAbandoned;
    if (failure.status >= 500 && !isCancelled) {
      this.#core.failures.report("batch operation", failure);
    }

    const message = `An earlier operation on the key failed: ${failure.message}`;
    // `superseded` would tell the client that these writes have lost to a newer one.
    const code = failure.code === "superseded" ? "outdated" : failure.code;
    const error = new DndError(code, message, { outcome: "not-applied" });
    for (const { operation, index } of remaining) {
      this.#results[index] = toFailedResult(operation, error);
    }
  }

  #limitLoading(ready: ReadyRun): Promise<OperationResult[]> {
    const weight = this.#core.settings.maxValueBytes;
    const execute = async () => this.#response.add(ready, await this.#submit(ready));

    switch (ready.kind) {
      case "write":
        return execute();
      case "update":
        return this.#loading.run(execute, { weight });
      case "read":
        return this.#loading.run(execute, { weight, signal: this.#readDeadline.signal });
    }
  }

  /** Starts a set of runs, once it is admitted. */
  async #admit(set: ReadyRun[]): Promise<Promise<RunResult<unknown>>[]> {
    const { kind, bytes, trace } = set[0] as ReadyRun;
    const deadline = kind === "read" ? this.#readDeadline : this.#deadline;
    const recordStart = () => set.forEach((ready) => ready.trace.recordStart());
    const recordIntentWait = (key: string, ended: Promise<unknown>) =>
      set.find(({ run }) => run[0].key === key)?.trace.recordIntentWait(key, ended);
    const request = this.#options.request.part({
      isBatched: true,
      continuesWait: this.#hasTurn,
      deadline,
      trace: set.length === 1 ? trace : { recordStart, recordIntentWait },
    });
    const start = async () => this.#start(set, request, deadline);

    const { limits } = this.#options;
    if (limits === undefined || this.#hasTurn) {
      request.start({ hasWaited: false });
      return start();
    }

    return limits.admission.run(request, start, classOf(kind, this.#options, bytes));
  }

  #start(
    set: ReadyRun[],
    request: ClientRequest,
    { signal }: Deadline,
  ): Promise<RunResult<unknown>>[] {
    const { kind, isFollowed } = set[0] as ReadyRun;
    const { r, w } = this.#options;
    if (kind === "read") {
      signal.throwIfAborted();
    }
    if (signal.aborted || request.remainingMs <= 0 || request.isAbandoned) {
      const message = "The batch timed out before this operation started";
      throw new DndError("timeout", message, { outcome: "not-applied" });
    }

    const runs = set.map(({ run }) =>
      kind === "update" ? this.#response.limitDocuments(run) : run,
    );
    const { maxValueBytes } = this.#core.settings;
    const options = { r, w, maxValueBytes, request, isFollowed };
    return this.#core.replicator.coordinator.executeAll(runs, options);
  }
}

function invitesRetry({ status, error }: OperationResult): boolean {
  return status === 429 || status >= 500 || hasCode(error, "outdated", "superseded");
}

/** Removes the next run. */
function takeRun(remaining: IndexedOperation[]): IndexedOperation[] {
  const kind = kindOf((remaining[0] as IndexedOperation).operation);
  let bytes = 0;
  const end = remaining.findIndex(({ operation }, position) => {
    bytes += kind === "update" ? valueBytesOf(operation) : 0;
    const previous = remaining[position - 1]?.operation;
    return (
      previous !== undefined &&
      (!continuesRun(previous, operation) || bytes > MAX_UPDATE_BYTES_PER_RUN)
    );
  });
  return remaining.splice(0, end === -1 ? remaining.length : end);
}
