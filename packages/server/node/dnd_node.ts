import type { RequestListener } from "node:http";
import type * as client from "@dnd/api";
import {
  CLUSTER_TIME,
  DEFAULT_TIMEOUT_MS,
  type DndError,
  encodePatch,
  encodeValue,
  guardMethods,
  hasCode,
  normalizePreconditions,
} from "@dnd/api";
import { Semaphore } from "@dnd/async";
import { acquireLock, type LockTarget, runTransact, runUpdate } from "@dnd/locking";
import { ClientRequest, type Operation, type ResultOf, type WriteAck } from "@dnd/replication";
import { Trace } from "../core/activity/trace.ts";
import type { Core } from "../core/core.ts";
import { waitUntilReady } from "../core/readiness.ts";
import type { HttpApi, KoaMiddleware } from "../http/http_api.ts";
import type { ActiveCalls } from "../limits/active_calls.ts";
import type { ByteBudget } from "../limits/byte_budget.ts";
import type { Metrics } from "../metrics/metrics.ts";
import { hasImportFailed } from "../metrics/operation_metrics.ts";
import { isServerFailure } from "../metrics/traffic_history.ts";
import type { RedisApi } from "../redis/redis_api.ts";
import {
  describeCluster,
  forgetMember,
  initCluster,
  joinCluster,
  recordLeaveRequest,
} from "../services/admin/cluster.ts";
import { explainKey } from "../services/admin/explain.ts";
import { describeHistory } from "../services/admin/history.ts";
import { describeRing, updateRing } from "../services/admin/ring.ts";
import { describeTop } from "../services/admin/top.ts";
import { EMBEDDED_CALLER } from "../services/audit.ts";
import { exportLines, importLines } from "../services/backup/backup.ts";
import { runBatch } from "../services/batch.ts";
import type { OperationResult } from "../services/batch_response.ts";
import { execute, requestFor, requireCluster, withDeadline } from "../services/execute.ts";
import { toDecodedItem } from "../services/item.ts";
import { listPage, scanEntries } from "../services/list.ts";
import { deletePrefix, finishDelete } from "../services/prefix_delete.ts";
import { runTransaction } from "../services/transaction.ts";
import type { ChangeLog } from "../services/watch/change_log.ts";
import { watchFromPresent } from "../services/watch/initial.ts";
import { CallRecorder } from "./call_recorder.ts";
import {
  toBatchResult,
  toChange,
  toExpiryProperty,
  toLeasedOperation,
  toListedItem,
  toOperation,
  toUpdateResult,
  toWriteResult,
  withDegraded,
} from "./client_conversions.ts";
import type { Shutdown } from "./shutdown.ts";

/** The result of an operation, with the request that tells whether it is degraded. */
interface Answer<T> {
  result: T;
  request: ClientRequest;
}

interface NodeComponents {
  core: Core;
  budget: ByteBudget;
  changes: ChangeLog;
  metrics: Metrics;
  http: HttpApi;
  redis: RedisApi;
  shutdown: Shutdown;
  reportDegraded: (answer: client.DegradedAnswer) => void;
}

/**
 * A node that runs in this process, created by {@linkcode createNode}. It implements the same
 * interfaces as the HTTP client; see `KeyValue` and `AdminApi` for the details of their methods.
 */
export class DndNode implements client.KeyValue, client.AdminApi, client.ClusterTimeSource {
  /** The node id: 32 hexadecimal digits. */
  readonly id: string;
  /** The `host:port` that other nodes use as a seed. */
  readonly gossipAddress: string;
  /** The `host:port` of the HTTP API, or undefined if the server port is off. */
  readonly httpAddress: string | undefined;
  /** The `host:port` of the HTTP API for browsers, or undefined if the web port is off. */
  readonly webAddress: string | undefined;
  /** The `host:port` for Redis clients, or undefined if the Redis port is off. */
  readonly redisAddress: string | undefined;
  /** The `host:port` for Redis Cluster clients, or undefined if that port is off. */
  readonly redisClusterAddress: string | undefined;
  /** The HTTP API as a request listener for your own server: `createServer(node.handler)`. */
  readonly handler: RequestListener;
  /**
   * Resolves once the node has closed. The value is undefined after `close()` or a decommission,
   * and an error if the node shut itself down: another node has the same id, or only one of this
   * node and its cluster has a data directory.
   */
  readonly closed: Promise<DndError | undefined>;

  readonly #core: Core;
  readonly #budget: ByteBudget;
  readonly #changes: ChangeLog;
  readonly #metrics: Metrics;
  readonly #recorder: CallRecorder;
  readonly #http: HttpApi;
  readonly #shutdown: Shutdown;
  readonly #calls: ActiveCalls;
  readonly #reportDegraded: NodeComponents["reportDegraded"];
  /**
   * Runs reloads one at a time. Otherwise a slow reload could finish last, and restore the
   * credentials that a later one has revoked.
   */
  readonly #reloadQueue = new Semaphore(1);
  /**
   * These are not refused during a shutdown, so that an accepted call such as `update()` can take
   * all its steps.
   */
  readonly #steps: LockTarget["store"] & Pick<client.KeyValue, "transaction"> = {
    entry: async <T>(key: string, options: client.ReadOptions = {}) => {
      const { result, request } = await this.#execute({ op: "get", key }, options);
      return result && withDegraded(toDecodedItem<T>(result, { raw: options.raw }), request);
    },
    put: async (key, value, options = {}) => {
      const { result, request } = await this.#write(key, value, options);
      return withDegraded(toWriteResult(result), request);
    },
    delete: async (key, options = {}) => {
      const { result, request } = await this.#execute(
        { ...normalizePreconditions(options), op: "delete", key },
        options,
      );
      return withDegraded({ ...toWriteResult(result), existed: result.existed }, request);
    },
    transaction: async <T>(
      operations: readonly client.TransactionOperation[],
      { w, raw, timeoutMs, signal }: client.TransactionOptions = {},
    ) => {
      const trace = new Trace("transaction");
      const request = new ClientRequest({ timeoutMs, signal, trace });
      const lease = this.#budget.lease();
      const parse = (operation: client.TransactionOperation) => toLeasedOperation(operation, lease);
      const running = runTransaction(this.#core, operations, parse, { w, request }).finally(() =>
        lease.release(),
      );
      const count = operations.length;
      const results = await this.#recorder.record(running, { signal, trace, count });
      return results.map((result) => toBatchResult<T>(result, { raw }));
    },
  };

  static {
    guardMethods(this.prototype);
  }

  constructor({
    core,
    budget,
    changes,
    metrics,
    http,
    redis,
    shutdown,
    reportDegraded,
  }: NodeComponents) {
    this.#core = core;
    this.#budget = budget;
    this.#changes = changes;
    this.#metrics = metrics;
    this.#recorder = new CallRecorder(metrics.operations.embedded, core);
    this.#http = http;
    this.#shutdown = shutdown;
    this.#calls = shutdown.calls;
    this.#reportDegraded = reportDegraded;

    this.id = core.id;
    this.gossipAddress = core.gossip.address;
    this.httpAddress = http.address;
    this.webAddress = http.webAddress;
    this.redisAddress = redis.standalone.address;
    this.redisClusterAddress = redis.cluster.address;
    this.handler = http.handler;
    this.closed = shutdown.closed;
  }

  /** Returns the HTTP API as Koa middleware, for mounting in your own application. */
  routes(): KoaMiddleware {
    return this.#http.routes();
  }

  put(key: string, value: unknown, options: client.PutOptions = {}): Promise<client.WriteResult> {
    return this.#calls.run(() => this.#steps.put(key, value, options));
  }

  async get<T = unknown>(key: string, options?: client.ReadOptions): Promise<T | undefined> {
    const item = await this.entry<T>(key, options);
    return item?.value;
  }

  entry<T = unknown>(
    key: string,
    options: client.ReadOptions = {},
  ): Promise<client.ItemWithValue<T> | undefined> {
    return this.#calls.run(() => this.#steps.entry<T>(key, options));
  }

  delete(key: string, options: client.WriteOptions = {}): Promise<client.DeleteResult> {
    return this.#calls.run(() => this.#steps.delete(key, options));
  }

  async touch(
    key: string,
    options: client.TouchOptions = {},
  ): Promise<client.WriteResult | undefined> {
    try {
      const { result } = await this.#calls.run(() =>
        this.#execute({ ...normalizePreconditions(options), op: "touch", key }, options),
      );
      return toWriteResult(result);
    } catch (error) {
      if (hasCode(error, "not-found")) {
        return undefined;
      }
      throw error;
    }
  }

  async increment(
    key: string,
    options: client.IncrementOptions = {},
  ): Promise<client.UpdateResult<number>> {
    const { result } = await this.#calls.run(() =>
      this.#execute({ ...normalizePreconditions(options), op: "increment", key }, options),
    );
    return toUpdateResult(result);
  }

  async patch<T = unknown>(
    key: string,
    patch: unknown,
    options: client.PatchOptions = {},
  ): Promise<client.UpdateResult<T>> {
    const value = encodePatch(patch);
    const { result } = await this.#calls.run(() =>
      this.#execute({ ...normalizePreconditions(options), op: "patch", key, value }, options),
    );
    return toUpdateResult(result, options);
  }

  update<T = unknown>(
    key: string,
    fn: client.Updater<T>,
    options: client.UpdateOptions = {},
  ): Promise<client.UpdateResult<T>> {
    const write = async (value: unknown, writeOptions: client.PutOptions) => {
      const { result } = await this.#write(key, value, { ...writeOptions, keepTtl: true });
      return { ...toWriteResult(result), ...toExpiryProperty(result) };
    };

    const { timeoutMs = DEFAULT_TIMEOUT_MS } = options;
    return this.#calls.run(() =>
      runUpdate({ key, store: this.#steps, write }, fn, { ...options, timeoutMs }),
    );
  }

  lock(key: string, options?: client.LockOptions): Promise<client.Lock> {
    return this.#calls.run(() =>
      acquireLock({ key, store: this.#steps, closing: this.#calls.closing }, options),
    );
  }

  /** Deletes all keys with a prefix. `timeoutMs` applies to each batch of up to 1,000 keys. */
  deletePrefix(prefix: string, options?: client.DeletePrefixOptions): Promise<number> {
    const deletion = this.#calls.run(() =>
      finishDelete(
        deletePrefix(this.#core, prefix, { ...options, caller: EMBEDDED_CALLER }),
        options?.onProgress,
      ),
    );
    return this.#recorder.record(deletion, {
      signal: options?.signal,
      trace: new Trace("deletePrefix"),
    });
  }

  list<T = unknown>(
    options: client.ListOptions & { values: true },
  ): Promise<client.Page<T, client.ItemWithValue<T>>>;
  list<T = unknown>(options?: client.ListOptions): Promise<client.Page<T>>;
  async list<T>(options: client.ListOptions = {}): Promise<client.Page<T>> {
    const { timeoutMs, signal } = options;
    const trace = new Trace("list");
    const request = new ClientRequest({ timeoutMs, signal, trace });
    const listing = this.#calls.run(() =>
      listPage(this.#core, this.#changes, { ...options, request }),
    );
    const { entries, ...page } = await this.#recorder.record(listing, { signal, trace });
    this.#reportIf(page.degraded, "list");

    const items = entries.map((entry) => toListedItem<T>(entry, options));
    return { ...page, items };
  }

  entries<T = unknown>(
    options: client.EntriesOptions & { values: true },
  ): AsyncGenerator<client.ItemWithValue<T>, void>;
  entries<T = unknown>(options?: client.EntriesOptions): AsyncGenerator<client.Item<T>, void>;
  async *entries<T>(options: client.EntriesOptions = {}): AsyncGenerator<client.Item<T>, void> {
    this.#calls.closing.throwIfAborted();
    const { prefix = "", limit: totalLimit, ...scan } = options;
    const pages = scanEntries(this.#core, prefix, { ...scan, totalLimit });
    for await (const { entries, ...mark } of this.#recorder.recordStream(pages, options)) {
      this.#reportIf(mark.degraded, "list");
      yield* entries.map((entry) => Object.assign(toListedItem<T>(entry, options), mark));
    }
  }

  async batch<T = unknown>(
    operations: readonly client.BatchOperation[],
    options?: client.BatchOptions,
  ): Promise<client.BatchResult<T>[]> {
    const trace = new Trace("batch");
    const running = this.#calls.run(() => this.#runBatch(operations, trace, options));
    const results = await this.#recorder.record(running, {
      signal: options?.signal,
      trace,
      count: operations.length,
      countFailures: (all) => all.filter(({ status }) => isServerFailure(status)).length,
    });
    results.forEach(({ error }) => error && this.#core.failures.recordIfRefusal(error));
    operations.forEach(({ op, key }, index) => this.#reportIf(results[index]?.isDegraded, op, key));
    return results.map((result) => toBatchResult<T>(result));
  }

  transaction<T = unknown>(
    operations: readonly client.TransactionOperation[],
    options?: client.TransactionOptions,
  ): Promise<client.BatchResult<T>[]> {
    return this.#calls.run(() => this.#steps.transaction<T>(operations, options));
  }

  transact<R>(
    fn: (tx: client.Transaction) => R | Promise<R>,
    options: client.TransactOptions = {},
  ): Promise<R> {
    const { timeoutMs = DEFAULT_TIMEOUT_MS } = options;
    return this.#calls.run(() => runTransact(this.#steps, fn, { ...options, timeoutMs }));
  }

  watch<T = unknown>(
    options: client.WatchOptions & { values: true; initial?: false },
  ): AsyncGenerator<client.Change<T, client.ItemWithValue<T>>, void>;
  watch<T = unknown>(
    options: client.InitialWatchOptions & { values: true },
  ): AsyncGenerator<client.Change<T, client.ItemWithValue<T>> | client.Synced, void>;
  watch<T = unknown>(
    options?: client.WatchOptions & { initial?: false },
  ): AsyncGenerator<client.Change<T>, void>;
  watch<T = unknown>(
    options?: client.InitialWatchOptions,
  ): AsyncGenerator<client.Change<T> | client.Synced, void>;
  watch<T>(
    options: client.InitialWatchOptions = {},
  ): AsyncGenerator<client.Change<T> | client.Synced, void> {
    return this.#recorder.recordStream(this.#watch<T>(options), options);
  }

  /**
   * Resolves once the node has joined its cluster and has its data. Rejects with `not-ready` after
   * `timeoutMs`, for example if the node has never reached a seed. The node then keeps trying.
   *
   * Rejects at once with `invalid-argument`, and closes the node, if it has a `dataDir` and the
   * members of its cluster have none, or the reverse.
   */
  async ready(options?: client.CallOptions): Promise<void> {
    this.#calls.closing.throwIfAborted();
    return withDeadline((signal) => waitUntilReady(this.#core, signal), options);
  }

  readiness(options?: client.CallOptions): Promise<client.Readiness> {
    if (this.#calls.closing.aborted) {
      return Promise.resolve({ ready: false });
    }
    return withDeadline(() => this.#core.readiness(), options);
  }

  cluster(options?: client.CallOptions): Promise<client.ClusterInfo> {
    return withDeadline(() => describeCluster(this.#core), options);
  }

  /** For the adapters. A node corrects the clock of its process by those of the other members. */
  [CLUSTER_TIME](): client.TimeBounds {
    const nowMs = this.#core.map.clock.now();
    return { minMs: nowMs, maxMs: nowMs };
  }

  history(): Promise<client.History> {
    return Promise.resolve(describeHistory(this.#core, this.#metrics.traffic));
  }

  top(options?: client.CallOptions): Promise<client.Top> {
    return this.#calls.run(() => withDeadline(() => describeTop(this.#core), options));
  }

  ring(): Promise<client.Ring> {
    return describeRing(this.#core);
  }

  setRing(update: { replicas: number | "all" }): Promise<void> {
    return this.#calls.run(() => updateRing(this.#core, update, EMBEDDED_CALLER));
  }

  explain(key: string, options?: client.CallOptions): Promise<client.KeyDiagnostics> {
    return this.#calls.run(() => withDeadline(() => explainKey(this.#core, key), options));
  }

  async *export(options: client.ExportOptions = {}): AsyncGenerator<client.ExportLine, void> {
    this.#calls.closing.throwIfAborted();
    yield* this.#recorder.recordStream(exportLines(this.#core, options), options);
  }

  /** Stores the lines of an export. `timeoutMs` applies to each batch of up to 500 lines. */
  import(
    lines: Iterable<client.ExportLine | string> | AsyncIterable<client.ExportLine | string>,
    options?: client.ImportOptions,
  ): Promise<client.ImportResult> {
    const importing = this.#calls.run(() => importLines(this.#core, lines, options));
    return this.#recorder.record(importing, {
      signal: options?.signal,
      countFailures: (result) => Number(hasImportFailed(result)),
    });
  }

  metrics(): Promise<string> {
    return this.#metrics.text();
  }

  async init(options?: client.InitOptions): Promise<client.InitResult> {
    this.#calls.closing.throwIfAborted();
    return initCluster(this.#core, options);
  }

  join(seeds: readonly string[]): Promise<void> {
    return this.#calls.run(() => joinCluster(this.#core, seeds));
  }

  forget(memberId: string, options?: client.ForgetOptions): Promise<client.RemovalResult> {
    return this.#calls.run(() =>
      forgetMember(this.#core, memberId, { ...options, caller: EMBEDDED_CALLER }),
    );
  }

  /**
   * Decommissions the node: hands off its partitions, leaves the cluster, and closes. Its data
   * directory can then be used again only with the `rejoin` option.
   */
  async leave(): Promise<client.RemovalResult> {
    const result = await this.#calls.run(() => {
      recordLeaveRequest(this.#core, EMBEDDED_CALLER);
      return this.#shutdown.leave();
    });
    await this.close();
    return result;
  }

  /**
   * Reloads the key file, the token file and the TLS certificates. Requests and connections whose
   * credentials are no longer valid end immediately, and all others continue. `ring()` shows
   * what each member has loaded.
   */
  reload(): Promise<void> {
    return this.#reloadQueue.run(async () => {
      try {
        await this.#core.credentials.reload();
      } finally {
        // The key file may have been loaded although another file was unusable.
        await this.#core.applyKeys();
      }
    });
  }

  /**
   * Refuses new calls as `closed`, ends all watches and locks, gives the calls in progress 8 s to
   * finish, and stops the node.
   *
   * A persistent node remains a member of its cluster, unless it has only just joined and no
   * partition depends on it yet. An ephemeral node always leaves, and hands off only the partitions
   * that it was still taking over.
   */
  close(): Promise<void> {
    return this.#shutdown.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #execute<T extends Operation>(
    operation: T,
    options: client.BatchOptions,
  ): Promise<Answer<ResultOf<T>>> {
    const { r, w, timeoutMs, signal } = options;
    const trace = new Trace(operation.op);
    // The key has not been validated yet.
    if (typeof operation.key === "string") {
      trace.key = operation.key;
      this.#core.activity.countKey(operation.key, operation.op === "get");
    }

    const request = new ClientRequest({ timeoutMs, signal, trace });
    const execution = execute(this.#core, operation, { r, w, request });
    const result = await this.#recorder.record(execution, { signal, trace });
    this.#reportIf(request.isDegraded, operation.op, operation.key);
    return { result, request };
  }

  /** Tells the application of an answer, if that is degraded. An update never is. */
  #reportIf(isDegraded: boolean | undefined, op: string, key?: string): void {
    if (isDegraded === true) {
      const answer = key === undefined ? { op } : { op, key };
      this.#reportDegraded(answer as client.DegradedAnswer);
    }
  }

  async #runBatch(
    operations: readonly client.BatchOperation[],
    trace: Trace,
    { r, w, timeoutMs, signal }: client.BatchOptions = {},
  ): Promise<OperationResult[]> {
    const request = new ClientRequest({ timeoutMs, signal, trace });
    // Waiting without need would let the caller's next call overtake this batch.
    if (!this.#core.replicator.membership.hasJoined) {
      await requireCluster(this.#core, request);
    }

    return runBatch(this.#core, operations, toOperation, { r, w, request });
  }

  async *#watch<T>(
    options: client.InitialWatchOptions,
  ): AsyncGenerator<client.Change<T> | client.Synced, void> {
    try {
      await requireCluster(this.#core, requestFor(options));
    } catch (error) {
      // An abort or a shutdown ends a watch without an error.
      if (options.signal?.aborted === true || this.#changes.isClosed) {
        return;
      }
      throw error;
    }

    for await (const { event } of watchFromPresent(this.#core, this.#changes, options)) {
      this.#reportIf(event.type === "synced" && event.degraded, "watch");
      if (event.type !== "heartbeat") {
        yield toChange<T>(event, options);
      }
    }
  }

  #write(
    key: string,
    value: unknown,
    options: client.PutOptions & { keepTtl?: boolean },
  ): Promise<Answer<WriteAck>> {
    const content = encodeValue(value, options.contentType);
    return this.#execute(
      { ...normalizePreconditions(options), op: "put", key, ...content },
      options,
    );
  }
}
