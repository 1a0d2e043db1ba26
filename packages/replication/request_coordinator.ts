// Where a client's request enters replication. It is validated, let through the concurrency limits,
// the startup gate and the quarantine, and then passed to the read, write or update path, all
// within the deadline of its `ClientRequest`.
import {
  checkLevel,
  type ConsistencyLevel,
  DEADLINE_GRACE_MS,
  DEFAULT_TIMEOUT_MS,
  type DegradedRequests,
  DndError,
  hasCode,
  invalidArgument,
  kindOf,
  type OperationWith,
} from "@dnd/api";
import {
  EwmaRate,
  MAX_QUEUED_ITEMS,
  performance,
  setImmediate,
  SharedDeadlines,
  sleep,
} from "@dnd/async";
import { type EntryHeader, partitionOf } from "@dnd/protocol";
import { update } from "./atomic/update.ts";
import type { UpdateQueue } from "./atomic/update_queue.ts";
import { ClientRequest } from "./gate/client_request.ts";
import type { OperationClass } from "./gate/concurrency_limits.ts";
import type { NodeContext } from "./context.ts";
import { isBlocked } from "./coordinator/blocked.ts";
import { paceWrites } from "./coordinator/bulk_writes.ts";
import { atLevel, type Consistency, needsQuorum } from "./coordinator/levels.ts";
import { isCached } from "./coordinator/one/read.ts";
import {
  checkOperation,
  continuesRun,
  type ExecuteOptions,
  type Operation,
  type ResultOf,
  soleResult,
  valueBytesOf,
  type WriteOperation,
} from "./coordinator/operation.ts";
import { count, type CountRequest } from "./coordinator/ranges/count.ts";
import { list } from "./coordinator/ranges/list.ts";
import { scan, type ScanResult } from "./coordinator/ranges/scan.ts";
import { read, readHeader } from "./coordinator/read.ts";
import type { StartupGate } from "./gate/startup_gate.ts";
import { timeForTags } from "./coordinator/tags.ts";
import { write } from "./coordinator/write.ts";
import type { KeyCount } from "./replica/count_page.ts";
import { estimateCount } from "./replica/index_walk.ts";
import type { ListRequest, ListResult } from "./replica/list_page.ts";
import type { ScanRequest } from "./replica/scan_page.ts";

const DRAIN_POLL_INTERVAL_MS = 10;
const READS_PER_YIELD = 128;

type CoordinatorContext = NodeContext & { readonly updates: UpdateQueue };

type ReadOptions = Pick<ExecuteOptions, "r" | "request">;

/** What a front end knows of an operation, whose level may be the node's default. */
export type RequestedOperation = Omit<OperationClass, "level"> & {
  level: ConsistencyLevel | undefined;
};

export interface CoordinatorOptions {
  /** The level of a read, a list or a write that names none. Default: `prefer-quorum`. */
  consistency?: ConsistencyLevel | undefined;
}

/** The work of one request. It runs again if a starting node could not serve it yet. */
type Work<T> = (consistency: Consistency) => Promise<T>;

interface CoordinateOptions {
  /** Default: the node's level. */
  level?: ConsistencyLevel | undefined;
  /** Absent for a request for many keys, and for an update, whose round takes the share. */
  operationClass?: OperationClass & { key: string };
  /** The partition that the request writes to. Absent for a read. */
  writesTo?: number;
}

/**
 * Coordinates clients' requests, for any key. Besides the errors listed with each method, a request
 * fails with `too-many-requests`, and has no effect, if 100,000 others are in progress or a queue
 * that it needs is full.
 */
export class RequestCoordinator {
  /**
   * How many single-key client operations this node has coordinated, split by whether it was an
   * in-sync replica of the key.
   */
  readonly operationCounts = { replica: 0, "non-replica": 0 };
  /** The level of requests that name none. */
  readonly defaultLevel: ConsistencyLevel;
  readonly #context: CoordinatorContext;
  readonly #startupGate: StartupGate;
  readonly #readRate = new EwmaRate();
  readonly #writeRate = new EwmaRate();
  readonly #deadlines = new SharedDeadlines({
    timeoutMs: DEFAULT_TIMEOUT_MS,
    graceMs: DEADLINE_GRACE_MS,
  });
  #requestsInFlight = 0;
  #degradedCount = 0;
  #lastDegradedAt = 0;
  #readCount = 0;

  constructor(
    context: CoordinatorContext,
    startupGate: StartupGate,
    options: CoordinatorOptions = {},
  ) {
    this.defaultLevel = options.consistency ?? "prefer-quorum";
    this.#context = context;
    this.#startupGate = startupGate;
  }

  /**
   * Validates and executes an operation. An update is applied at most once. It is linearizable, and
   * needs a majority of the replicas at every level.
   *
   * @throws {DndError} `invalid-key`, `key-too-large`, `invalid-value`, `value-too-large` or
   * `invalid-argument` before any I/O; `precondition-failed`, `outdated`, `superseded`,
   * `quorum-unavailable`, `not-ready`, `timeout`, `storage-full` or `storage-failed`, each with the
   * `outcome` of a write
   */
  execute<T extends Operation>(operation: T, options?: ExecuteOptions): Promise<ResultOf<T>> {
    return this.executeRun([operation], options).then(soleResult);
  }

  /**
   * Executes a *run* in order: operations of one kind on one key, whose timestamps, if any, ascend.
   * Reads share a read, unconditional writes share both phases, and updates share a round.
   *
   * @returns the result or the error of each operation
   * @throws {DndError} as {@linkcode execute}, if the run fails as a whole
   */
  async executeRun<T extends Operation>(
    run: readonly T[],
    { r, w, maxValueBytes, isFollowed, request = new ClientRequest() }: ExecuteOptions = {},
  ): Promise<PromiseSettledResult<ResultOf<T>>[]> {
    const [first] = run;
    if (first === undefined) {
      return [];
    }

    const { key } = first;
    const kind = kindOf(first);
    checkLevel(r);
    checkLevel(w);
    const level = (kind === "read" ? r : w) ?? this.defaultLevel;
    const operationClass = { key, kind, level, bytes: 0 };
    for (const [position, operation] of run.entries()) {
      checkOperation(operation, maxValueBytes);
      if (position > 0 && !continuesRun(run[position - 1] as T, operation)) {
        throw invalidArgument("Cannot execute a run whose keys, kinds or timestamps do not fit");
      }
      (kind === "read" ? this.#readRate : this.#writeRate).record();
      operationClass.bytes += valueBytesOf(operation);
    }

    this.#countOperations(key, run.length, request);
    const context = this.#begin(request);
    if (kind === "read") {
      const work = (consistency: Consistency) => read(context, key, consistency);
      const entry = await this.#coordinate(request, work, { level, operationClass });
      return run.map(() => ({ status: "fulfilled", value: entry as ResultOf<T> }));
    }

    type UnconditionalWrite = WriteOperation & { op: OperationWith<{ kind: "write" }> };
    const writes = run as readonly WriteOperation[];
    const writesTo = partitionOf(key);
    const results = await (kind === "write"
      ? this.#coordinate(
          request,
          (consistency) =>
            write(context, key, writes as UnconditionalWrite[], consistency, request),
          { level, operationClass, writesTo },
        )
      : this.#coordinate(
          request,
          ({ signal }) =>
            update(context, key, writes, { w, maxValueBytes, request, isFollowed, signal }),
          { writesTo },
        ));
    return results as PromiseSettledResult<ResultOf<T>>[];
  }

  /**
   * Like a `get`, with the same guarantees and errors, for a caller that does not need the value.
   * Resolves to undefined if the key is absent, deleted or expired.
   *
   * @param options.includeType includes the content type. Default: false.
   */
  async readHeader(
    key: string,
    options: ReadOptions & { includeType?: boolean } = {},
  ): Promise<EntryHeader | undefined> {
    const { r: level = this.defaultLevel, includeType, request = new ClientRequest() } = options;
    checkLevel(level);
    checkOperation({ op: "get", key });
    this.#readRate.record();
    this.#countOperations(key, 1, request);
    const context = this.#begin(request);
    const detail = includeType === true ? "type" : "header";
    const work = (consistency: Consistency) => readHeader(context, key, consistency, detail);
    return this.#coordinate(request, work, {
      level,
      operationClass: { key, kind: "read", level, bytes: 0 },
    });
  }

  /**
   * Lists one page of keys in hash order. A scan keeps no state, and can be resumed on any node. It
   * returns every key that exists throughout, and no key twice. At `quorum` it reflects every write
   * and delete that was acknowledged at `quorum` before it began.
   *
   * @throws {DndError} `not-ready`, `quorum-unavailable`, `invalid-argument`
   */
  async scan(
    query: Omit<ScanRequest, "priority">,
    { r, request = new ClientRequest() }: ReadOptions = {},
  ): Promise<ScanResult> {
    checkLevel(r);
    this.#readRate.record();
    const context = this.#begin(request);
    const page = { ...query, priority: context.priority };
    return this.#coordinate(request, (consistency) => scan(context, page, consistency), {
      level: r,
    });
  }

  /**
   * Lists one page of keys. A page may be shorter than the limit even if more keys follow; only
   * `nextCursor` indicates that. At `quorum` it reflects every write and delete that was
   * acknowledged at `quorum` before it began.
   *
   * @throws {DndError} `not-ready` if some partition has no reachable in-sync replica
   * @throws {DndError} `quorum-unavailable` if some partition has too few for the level
   * @throws {DndError} `invalid-argument` if the level is malformed, or exceeds the replicas
   */
  async list(
    query: ListRequest,
    request: ClientRequest = new ClientRequest(),
  ): Promise<ListResult> {
    checkLevel(query.r);
    this.#readRate.record();
    const context = this.#begin(request);
    return this.#coordinate(request, (consistency) => list(context, query, consistency), {
      level: query.r,
    });
  }

  /**
   * Counts keys on their replicas, as long work. It reads the whole index however small the prefix
   * is. One in-sync replica counts each partition, so even at `quorum` it may miss recent writes.
   *
   * @throws {DndError} as {@linkcode list}, or `not-ready` after 10 s without progress
   */
  count(query: CountRequest): Promise<KeyCount> {
    const newRequest = () => new ClientRequest({ priority: "paced", signal: query.signal });
    return count(this.#begin(newRequest()), query, (survey) =>
      this.#coordinate(newRequest(), survey, { level: query.r }),
    );
  }

  /** Estimates the number of keys with a prefix from a local sample, to show progress. */
  estimateCount(prefix: string): Promise<number> {
    return estimateCount(this.#context, prefix);
  }

  /**
   * Runs a batch of about 150 `unpaced` writes, no faster than this node and its peers
   * can afford. It waits up to 2 s before the batch, and up to 450 ms afterwards.
   *
   * @throws the error of the batch, or the reason of the signal if it aborts before the batch
   */
  paceWrites<T>(batch: () => Promise<T>, signal?: AbortSignal): Promise<T> {
    return paceWrites(this.#context, batch, signal);
  }

  /**
   * Resolves once this node accepts requests. A new node gets a few seconds to reach its seeds.
   *
   * @throws {DndError} `not-ready` if it has not joined a cluster by then, or by the deadline
   */
  awaitStart(request: ClientRequest = new ClientRequest()): Promise<void> {
    return this.#coordinate(request, () => Promise.resolve());
  }

  /** From now on, fails the requests that would wait for this node to start. Others still run. */
  stopAwaitingStart(reason: Error): void {
    this.#startupGate.stopWaiting(reason);
  }

  /** Refuses all further requests as `closed`, and waits for those in progress. */
  async drain(timeoutMs: number): Promise<void> {
    this.#startupGate.close();

    const deadline = performance.now() + timeoutMs;
    while (this.#requestsInFlight > 0 && performance.now() < deadline) {
      await sleep(DRAIN_POLL_INTERVAL_MS);
    }
  }

  /**
   * The time from which clients derive idempotency keys and timestamps, in milliseconds since the
   * Unix epoch. Undefined while this node's clock is in doubt.
   */
  get timeForTags(): number | undefined {
    return timeForTags(this.#context);
  }

  /** How many operations are waiting for others to end, not counting those on the same key. */
  get queuedCount(): number {
    return this.#context.limits.queuedCount;
  }

  /** Whether such operations arrive faster than they end. A server should refuse new ones then. */
  isOverloaded({ kind, level = this.defaultLevel, bytes }: RequestedOperation): boolean {
    return this.#context.limits.isOverloaded({ kind, level, bytes });
  }

  /** The requests that this node has coordinated, averaged over the last few seconds. */
  get rates(): { readsPerSecond: number; writesPerSecond: number } {
    return { readsPerSecond: this.#readRate.perSecond, writesPerSecond: this.#writeRate.perSecond };
  }

  /** The requests that this node has answered without a quorum. Undefined if there are none. */
  get degraded(): DegradedRequests | undefined {
    const latestAgeMs = Math.round(performance.now() - this.#lastDegradedAt);
    return this.#degradedCount === 0 ? undefined : { count: this.#degradedCount, latestAgeMs };
  }

  #countOperations(key: string, count: number, { priority, attempt = 1 }: ClientRequest): void {
    if (attempt > 1) {
      this.#context.events.emit("repeat", count);
    }
    if (priority === "client") {
      const isReplica = this.#context.placement.states.isInSync(partitionOf(key));
      this.operationCounts[isReplica ? "replica" : "non-replica"] += count;
    }
  }

  /** Returns the context for a request's priority, and reports a client's to the pacer as load. */
  #begin({ priority }: ClientRequest): CoordinatorContext {
    this.#context.pauses.recordProgress();
    if (priority !== "client") {
      return { ...this.#context, priority };
    }
    this.#context.pacer.recordRequest();
    return this.#context;
  }

  /** Runs work for a request. The result settles by the deadline, although the work may go on. */
  #coordinate<T>(
    request: ClientRequest,
    work: Work<T>,
    options: CoordinateOptions = {},
  ): Promise<T> {
    const run = (signal: AbortSignal) => this.#run(request, work, signal, options);
    return request.withinDeadline(run, this.#deadlines);
  }

  /** Takes work through the limits, the startup gate and the quarantine. */
  async #run<T>(
    request: ClientRequest,
    work: Work<T>,
    signal: AbortSignal,
    { level = this.defaultLevel, operationClass, writesTo }: CoordinateOptions,
  ): Promise<T> {
    const { limits, quarantine } = this.#context;
    const isReadOnly = writesTo === undefined;
    let consistency: Consistency | undefined;
    const attempt = () => work((consistency = atLevel(level, signal)));
    const guarded = () => quarantine.guard(attempt, { isReadOnly });
    const start = () => this.#startupGate.run(guarded, { signal, writesTo });

    // Limit the requests here, because the limits and the startup gate would queue any number.
    if (this.#requestsInFlight >= MAX_QUEUED_ITEMS) {
      const message = `Overloaded: ${MAX_QUEUED_ITEMS} requests are in progress. Retry later`;
      throw new DndError("too-many-requests", message);
    }

    this.#requestsInFlight++;
    try {
      // Yield periodically. Cached reads need no I/O, so a loop of them would starve the event
      // loop.
      if (isReadOnly && ++this.#readCount % READS_PER_YIELD === 0) {
        await new Promise((resolve) => setImmediate(resolve));
      }

      const result = await (operationClass === undefined
        ? start()
        : limits.run(operationClass, start, {
            request,
            signal,
            isBlocked: (stage) => isBlocked(this.#context, operationClass, stage),
            isCached: () =>
              isReadOnly && !needsQuorum(level) && isCached(this.#context, operationClass.key),
          }));
      this.#reportIfDegraded(request, consistency, isReadOnly);
      return result;
    } catch (cause) {
      if (hasCode(cause, "quorum-unavailable")) {
        this.#context.events.emit("quorumFailure", isReadOnly ? "read" : "write");
      } else if (hasCode(cause, "superseded")) {
        // This refusal is an answer too, which a majority might not have given.
        this.#reportIfDegraded(request, consistency, isReadOnly);
      }
      throw cause;
    } finally {
      this.#requestsInFlight--;
    }
  }

  #reportIfDegraded(
    request: ClientRequest,
    consistency: Consistency | undefined,
    isReadOnly: boolean,
  ): void {
    if (consistency?.isDegraded === true) {
      request.markDegraded();
      this.#degradedCount++;
      this.#lastDegradedAt = performance.now();
      this.#context.events.emit("degraded", isReadOnly ? "read" : "write");
    }
  }
}
