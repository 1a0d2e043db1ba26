import type { RequestListener } from "node:http";
import type * as client from "@dnd/api";
import {
  CLUSTER_TIME,
  DEFAULT_TIMEOUT_MS,
  type DndError,
  guardMethods,
  readImportLines,
} from "@dnd/api";
import { Semaphore } from "@dnd/async";
import { acquireLock, runTransact, runUpdate } from "@dnd/locking";
import { Trace } from "../core/activity/trace.ts";
import type { Core } from "../core/core.ts";
import { waitUntilReady } from "../core/readiness.ts";
import type { HttpApi, KoaMiddleware } from "../http/http_api.ts";
import type { ActiveCalls } from "../limits/active_calls.ts";
import type { Metrics } from "../metrics/metrics.ts";
import { hasImportFailed } from "../metrics/operation_metrics.ts";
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
import { withDeadline } from "../services/execute.ts";
import { deletePrefix, finishDelete } from "../services/prefix_delete.ts";
import type { EmbeddedStore } from "./embedded_store.ts";
import type { Shutdown } from "./shutdown.ts";

interface NodeComponents {
  core: Core;
  metrics: Metrics;
  http: HttpApi;
  redis: RedisApi;
  shutdown: Shutdown;
  store: EmbeddedStore;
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
  readonly #store: EmbeddedStore;
  readonly #metrics: Metrics;
  readonly #http: HttpApi;
  readonly #shutdown: Shutdown;
  readonly #calls: ActiveCalls;

  /**
   * Runs reloads one at a time. Otherwise a slow reload could finish last, and restore the
   * credentials that a later one has revoked.
   */
  readonly #reloadQueue = new Semaphore(1);

  static {
    guardMethods(this.prototype, { isPrototype: true });
  }

  constructor({ core, metrics, http, redis, shutdown, store }: NodeComponents) {
    this.#core = core;
    this.#store = store;
    this.#metrics = metrics;
    this.#http = http;
    this.#shutdown = shutdown;
    this.#calls = shutdown.calls;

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
    return this.#calls.run(() => this.#store.put(key, value, options));
  }

  get<T = unknown>(key: string, options?: client.ReadOptions): Promise<T | undefined> {
    return this.#calls.run(() => this.#store.get<T>(key, options));
  }

  entry<T = unknown>(
    key: string,
    options: client.ReadOptions = {},
  ): Promise<client.ItemWithValue<T> | undefined> {
    return this.#calls.run(() => this.#store.entry<T>(key, options));
  }

  delete(key: string, options: client.WriteOptions = {}): Promise<client.DeleteResult> {
    return this.#calls.run(() => this.#store.delete(key, options));
  }

  touch(key: string, options?: client.TouchOptions): Promise<client.WriteResult | undefined> {
    return this.#calls.run(() => this.#store.touch(key, options));
  }

  increment(key: string, options?: client.IncrementOptions): Promise<client.UpdateResult<number>> {
    return this.#calls.run(() => this.#store.increment(key, options));
  }

  patch<T = unknown>(
    key: string,
    patch: unknown,
    options?: client.PatchOptions,
  ): Promise<client.UpdateResult<T>> {
    return this.#calls.run(() => this.#store.patch<T>(key, patch, options));
  }

  update<T = unknown>(
    key: string,
    fn: client.Updater<T>,
    options: client.UpdateOptions = {},
  ): Promise<client.UpdateResult<T>> {
    const { timeoutMs = DEFAULT_TIMEOUT_MS } = options;
    const target = { key, store: this.#store, write: this.#store.replace.bind(this.#store, key) };
    return this.#calls.run(() => runUpdate(target, fn, { ...options, timeoutMs }));
  }

  lock(key: string, options?: client.LockOptions): Promise<client.Lock> {
    return this.#calls.run(() =>
      acquireLock({ key, store: this.#store, closing: this.#calls.closing }, options),
    );
  }

  /** Deletes all keys with a prefix. `timeoutMs` applies to each batch of up to 1,000 keys. */
  deletePrefix(prefix: string, options?: client.DeletePrefixOptions): Promise<number> {
    const pages = deletePrefix(this.#core, prefix, { ...options, caller: EMBEDDED_CALLER });
    const deletion = this.#calls.run(() => finishDelete(pages, options?.onProgress));
    const trace = new Trace("deletePrefix");
    return this.#store.recorder.record(deletion, { signal: options?.signal, trace });
  }

  list<T = unknown>(
    options: client.ListOptions & { values: true },
  ): Promise<client.Page<T, client.ItemWithValue<T>>>;
  list<T = unknown>(options?: client.ListOptions): Promise<client.Page<T>>;
  list<T>(options?: client.ListOptions): Promise<client.Page<T>> {
    return this.#calls.run(() => this.#store.list<T>(options));
  }

  entries<T = unknown>(
    options: client.EntriesOptions & { values: true },
  ): AsyncGenerator<client.ItemWithValue<T>, void>;
  entries<T = unknown>(options?: client.EntriesOptions): AsyncGenerator<client.Item<T>, void>;
  async *entries<T>(options: client.EntriesOptions = {}): AsyncGenerator<client.Item<T>, void> {
    this.#calls.closing.throwIfAborted();
    yield* this.#store.entries<T>(options);
  }

  batch<T = unknown>(
    operations: readonly client.BatchOperation[],
    options?: client.BatchOptions,
  ): Promise<client.BatchResult<T>[]> {
    return this.#calls.run(() => this.#store.batch<T>(operations, options));
  }

  transaction<T = unknown>(
    operations: readonly client.TransactionOperation[],
    options?: client.TransactionOptions,
  ): Promise<client.BatchResult<T>[]> {
    return this.#calls.run(() => this.#store.transaction<T>(operations, options));
  }

  transact<R>(
    fn: (tx: client.Transaction) => R | Promise<R>,
    options: client.TransactOptions = {},
  ): Promise<R> {
    const { timeoutMs = DEFAULT_TIMEOUT_MS } = options;
    return this.#calls.run(() => runTransact(this.#store, fn, { ...options, timeoutMs }));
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
    return this.#store.recorder.recordStream(this.#store.watch<T>(options), options);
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
    yield* this.#store.recorder.recordStream(exportLines(this.#core, options), options);
  }

  /** Stores the lines of an export. `timeoutMs` applies to each batch of up to 500 lines. */
  import(
    source: client.ImportSource,
    options?: client.ImportOptions,
  ): Promise<client.ImportResult> {
    const lines = readImportLines(source);
    const importing = this.#calls.run(() => importLines(this.#core, lines, options));
    return this.#store.recorder.record(importing, {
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
}
