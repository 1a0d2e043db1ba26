// Where a client's request enters replication. It is validated, gets a permit from the gate
// (gate/gate.ts), and takes one of three paths: coordinator/read.ts, coordinator/write.ts, or
// atomic/update.ts. Each key of a batch does that on its own, and a transaction as a whole.
import {
  checkLevel,
  type ConsistencyLevel,
  type FoundKey,
  hasCode,
  isReadOnly,
  type KeysChangeFunction,
  kindOf,
} from "@dnd/api";
import type { Deadline } from "@dnd/async";
import type { EntryHeader } from "@dnd/protocol";
import {
  checkKeys,
  type FoundValue,
  modifyKeys,
  type ModifyKeysOptions,
  readKeys,
  type ReadKeysOptions,
} from "./atomic/transaction/key_functions.ts";
import {
  checkTransaction,
  transact,
  type TransactionOperation,
  type TransactionOptions,
  type TransactionResult,
} from "./atomic/transaction/transact.ts";
import { update, type UpdateOptions } from "./atomic/update.ts";
import type { NodeContext } from "./context.ts";
import {
  checkOperation,
  checkRun,
  type Operation,
  type ResultOf,
  type Run,
  type RunResult,
  soleResult,
  valueBytesOf,
  type WriteOperation,
} from "./coordinator/operation.ts";
import type { Consistency } from "./coordinator/exchange/levels.ts";
import type { WriteRun } from "./coordinator/new_entries.ts";
import { count, type CountRequest } from "./coordinator/ranges/count.ts";
import { list } from "./coordinator/ranges/list.ts";
import { scan, type ScanResult } from "./coordinator/ranges/scan.ts";
import { liveEntryOf, liveHeaderOf, read } from "./coordinator/read.ts";
import { write } from "./coordinator/write.ts";
import { paceWrites } from "./gate/bulk_writes.ts";
import { ClientRequest } from "./gate/client_request.ts";
import type { Gate } from "./gate/gate.ts";
import { type Access, Permit } from "./gate/permit.ts";
import type { KeyCount } from "./replica/count_page.ts";
import { estimateCount } from "./replica/index_walk.ts";
import type { ListRequest, ListResult } from "./replica/list_page.ts";
import type { ScanRequest } from "./replica/scan_page.ts";
import { type Answer, RequestStats } from "./status/request_stats.ts";

/** Options of {@linkcode RequestCoordinator.execute}. */
export interface ExecuteOptions extends UpdateOptions {
  /** How many replicas must respond to a read. Default: the node's level. */
  r?: ConsistencyLevel;
  /** The deadline and the priority. Default: those of a new request, with a timeout of 10 s. */
  request?: ClientRequest | undefined;
}

type ReadOptions = Pick<ExecuteOptions, "r" | "request">;
type Work<T> = (permit: Permit) => Promise<T>;
type RequestOption = Pick<ExecuteOptions, "request">;

/**
 * Coordinates clients' requests, for any key. Besides the errors listed with each method, a request
 * fails with `too-many-requests`, and has no effect, if 100,000 others are in progress or a queue
 * that it needs is full.
 */
export class RequestCoordinator {
  /** The rates and the counts of the requests. */
  readonly stats: RequestStats;
  /** The level of requests that name none. */
  readonly defaultLevel: ConsistencyLevel;
  readonly #context: NodeContext;
  readonly #gate: Gate;

  constructor(context: NodeContext, gate: Gate) {
    this.defaultLevel = gate.defaultLevel;
    this.stats = new RequestStats(context);
    this.#context = context;
    this.#gate = gate;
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
   * Executes a {@linkcode Run}.
   *
   * @returns the result or the error of each operation
   * @throws {DndError} as {@linkcode execute}, if the run fails as a whole
   */
  async executeRun<T extends Operation>(
    run: readonly T[],
    options: ExecuteOptions = {},
  ): Promise<PromiseSettledResult<ResultOf<T>>[]> {
    if (run.length === 0) {
      return [];
    }
    const [ended] = this.executeAll([run as Run<T>], options);
    return (await (ended as Promise<RunResult<ResultOf<T>>>)).results;
  }

  /**
   * Executes runs on different keys, concurrently and not atomically. Each promise settles on its
   * own, and fails as {@linkcode executeRun} does.
   *
   * @throws {DndError} at once, if any operation is invalid
   */
  executeAll<T extends Operation>(
    runs: readonly Run<T>[],
    options: ExecuteOptions = {},
  ): Promise<RunResult<ResultOf<T>>>[] {
    const { request = new ClientRequest(), r = this.defaultLevel, w = this.defaultLevel } = options;
    checkLevel(r);
    checkLevel(w);
    runs.forEach((run) => checkRun(run, options.maxValueBytes));
    if (runs.length === 0) {
      // Borrow no deadline, whose timer keeps the process alive until a wait for it has ended.
      return [];
    }

    const context = this.#begin(request);
    const borrowed = request.borrowDeadline(this.#gate.deadlines);
    const deadline = borrowed ?? request.createDeadline();
    const results: Promise<RunResult<unknown>>[] = runs.map((run: Run) => {
      const [{ key }] = run;
      const kind = kindOf(run[0]);
      const bytes = run.reduce((sum, operation) => sum + valueBytesOf(operation), 0);
      const access = { kind, level: kind === "read" ? r : w, bytes, keyCount: 1, keys: [key] };
      this.stats.countOperations(request, kind, key, run.length);

      return this.#runBy<RunResult<unknown>>(deadline, request, access, (permit) => {
        switch (kind) {
          case "read":
            return get(context, run, permit);
          case "write":
            return write(context, run as WriteRun, permit);
          case "update":
            return update(context, run as Run<WriteOperation>, permit, options);
        }
      });
    });

    if (borrowed === undefined) {
      void Promise.allSettled(results).then(() => deadline.release());
    }
    return results as Promise<RunResult<ResultOf<T>>>[];
  }

  /**
   * Executes operations on any keys in order, and all or none of them. Transactions are strictly
   * serializable with each other and with all other operations, and need a majority of the replicas
   * of each key.
   *
   * @returns the result of each operation
   * @throws {DndError} the error of the first operation that is invalid or fails, with its `index`;
   *   or as {@linkcode execute}
   */
  async transact(
    operations: readonly TransactionOperation[],
    options: TransactionOptions & RequestOption = {},
  ): Promise<TransactionResult[]> {
    const { request = new ClientRequest() } = options;
    checkLevel(options.w);
    checkTransaction(operations, options);
    if (operations.length === 0) {
      return [];
    }

    const kind = operations.every(isReadOnly) ? "read" : "update";
    const keys = operations.map(({ key }) => key);
    return this.#runTransaction(request, kind, keys, (context, permit) =>
      transact(context, operations, permit, options),
    );
  }

  /**
   * Like {@linkcode transact}, for a function of distinct keys. Resolves to its result.
   *
   * @throws the error of the function, or as {@linkcode transact}
   */
  async modifyKeys<T>(
    keys: readonly string[],
    change: KeysChangeFunction<T>,
    { request = new ClientRequest(), ...options }: ModifyKeysOptions & RequestOption = {},
  ): Promise<T> {
    checkKeys(keys);
    return this.#runTransaction(request, "update", keys, (context, permit) =>
      modifyKeys(context, { ...options, keys, change }, permit),
    );
  }

  /** Reads distinct keys as of one moment. It fails as {@linkcode transact} does. */
  async readKeys(
    keys: readonly string[],
    { request = new ClientRequest(), ...options }: ReadKeysOptions & RequestOption = {},
  ): Promise<FoundKey<FoundValue>[]> {
    checkKeys(keys);
    return this.#runTransaction(request, "read", keys, (context, permit) =>
      readKeys(context, keys, permit, options),
    );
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

    const context = this.#begin(request);
    const detail = includeType === true ? "type" : "header";
    const access: Access = { kind: "read", level, bytes: 0, keyCount: 1, keys: [key] };
    this.stats.countOperations(request, "read", key, 1);
    const found = await this.#run(request, access, (permit) => read(context, key, detail, permit));
    return liveHeaderOf(found, context.map.clock);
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
    this.stats.countPage();
    const context = this.#begin(request);
    const page = { ...query, priority: context.priority };
    const work = (consistency: Consistency) => scan(context, page, consistency);
    const { keys, next } = await this.#runRange(request, r, work);
    return next === undefined ? { keys } : { keys, next };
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
    this.stats.countPage();
    const context = this.#begin(request);
    const work = (consistency: Consistency) => list(context, query, consistency);
    const { entries, nextCursor } = await this.#runRange(request, query.r, work);
    return { entries, nextCursor };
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
      this.#runRange(newRequest(), query.r, survey),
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
  async awaitStart(request: ClientRequest = new ClientRequest()): Promise<void> {
    await this.#runRange(request, undefined, () => Promise.resolve({ isDegraded: false }));
  }

  /** From now on, fails the requests that would wait for this node to start. Others still run. */
  stopAwaitingStart(reason: Error): void {
    this.#gate.startup.stopWaiting(reason);
  }

  /** Refuses all further requests as `closed`, and waits for those in progress. */
  drain(timeoutMs: number): Promise<void> {
    return this.#gate.drain(timeoutMs);
  }

  /**
   * The time from which clients derive idempotency keys and timestamps, in milliseconds since the
   * Unix epoch. Undefined while this node's clock is in doubt.
   */
  get timeForTags(): number | undefined {
    const { map, placement } = this.#context;
    const { clock } = map;
    const isReliable = placement.hasJoined && !clock.isInDoubt && !clock.isAlone;
    return isReliable ? Math.floor(clock.now()) : undefined;
  }

  /** Returns the context for a request's priority, and reports a client's to the pacer as load. */
  #begin({ priority }: ClientRequest): NodeContext {
    this.#context.pauses.recordProgress();
    if (priority !== "client") {
      return { ...this.#context, priority };
    }
    this.#context.pacer.recordRequest();
    return this.#context;
  }

  async #runTransaction<T>(
    request: ClientRequest,
    kind: "read" | "update",
    keys: readonly string[],
    work: (context: NodeContext, permit: Permit) => Promise<RunResult<T>>,
  ): Promise<T> {
    const context = this.#begin(request);
    const access: Access = { kind, level: "quorum", bytes: 0, keyCount: keys.length, keys };
    this.stats.countOperations(request, kind, keys[0] as string, 1);
    const { results } = await this.#run(request, access, (permit) => work(context, permit));
    return soleResult(results);
  }

  #runRange<T extends Answer>(
    request: ClientRequest,
    level: ConsistencyLevel = this.defaultLevel,
    work: Work<T>,
  ): Promise<T> {
    return this.#run(request, { kind: "read", level, bytes: 0, keyCount: 0, keys: [] }, work);
  }

  #run<T extends Answer>(request: ClientRequest, access: Access, work: Work<T>): Promise<T> {
    const deadline = request.borrowDeadline(this.#gate.deadlines);
    return deadline === undefined
      ? request.withinDeadline((signal) => this.#coordinate(request, access, signal, work))
      : this.#runBy(deadline, request, access, work);
  }

  /** Settles by the deadline, although the work may go on. */
  #runBy<T extends Answer>(
    deadline: Deadline,
    request: ClientRequest,
    access: Access,
    work: Work<T>,
  ): Promise<T> {
    const { signal } = deadline;
    if (request.signal?.aborted === true) {
      return Promise.reject(request.signal.reason as Error);
    }
    return deadline.wait(this.#coordinate(request, access, signal, work));
  }

  /** Takes a permit, does the work, and records its answer. */
  async #coordinate<T extends Answer>(
    request: ClientRequest,
    access: Access,
    signal: AbortSignal,
    work: Work<T>,
  ): Promise<T> {
    const gate = this.#gate;
    let failure: unknown;
    while (true) {
      let permit: Permit | undefined;
      try {
        const entry = gate.enter(request, access, signal, failure);
        permit = entry instanceof Permit ? entry : await entry;
        const answer = await work(permit);
        if (access.kind === "read") {
          this.#context.quarantine.checkCurrent();
        }
        this.stats.recordAnswer(request, access.kind, answer);
        return answer;
      } catch (error) {
        if (permit === undefined || !gate.mayRetry(permit, error)) {
          // A cancelled request also ends without a quorum, which says nothing of the replicas.
          if (!signal.aborted || hasCode(signal.reason, "timeout")) {
            this.stats.recordFailure(access.kind, error);
          }
          throw error;
        }
        failure = error;
      } finally {
        if (permit !== undefined) {
          gate.release(permit);
        }
      }
    }
  }
}

/** Answers the gets of one key with one read. */
async function get(context: NodeContext, gets: Run, permit: Permit): Promise<RunResult<unknown>> {
  const found = await read(context, gets[0].key, "value", permit);
  const result = { status: "fulfilled", value: liveEntryOf(found, context.map.clock) } as const;
  return { results: gets.map(() => result), isDegraded: found.isDegraded };
}
