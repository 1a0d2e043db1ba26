import type * as client from "@dnd/api";
import {
  encodePatch,
  encodeValue,
  ignoreNotFound,
  markedItems,
  normalizePreconditions,
  unmarkedAnswerError,
} from "@dnd/api";
import { ClientRequest, type Operation, type ResultOf } from "@dnd/replication";
import { Trace } from "../core/activity/trace.ts";
import type { Core } from "../core/core.ts";
import type { ByteBudget } from "../limits/byte_budget.ts";
import { isServerFailure } from "../metrics/traffic_history.ts";
import { runBatch } from "../services/batch.ts";
import type { OperationResult } from "../services/batch_response.ts";
import { execute, requestFor, requireCluster } from "../services/execute.ts";
import { toDecodedItem } from "../services/item.ts";
import { listPage, scanEntries } from "../services/list.ts";
import { runTransaction } from "../services/transaction.ts";
import type { ChangeLog } from "../services/watch/change_log.ts";
import { watchFromPresent } from "../services/watch/initial.ts";
import type { CallRecorder } from "./call_recorder.ts";
import * as convert from "./client_conversions.ts";

interface Components {
  core: Core;
  budget: ByteBudget;
  changes: ChangeLog;
  recorder: CallRecorder;
  reportDegraded: (answer: client.DegradedAnswer) => void;
  /** Whether the application has set the option `consistency`. */
  namesLevel: boolean;
}

/**
 * Runs the key-value calls of an embedded node on its services. It does not refuse them during a
 * shutdown, so that an accepted call such as `update()` can make all of its reads and writes.
 */
export class EmbeddedStore {
  readonly recorder: CallRecorder;
  readonly #components: Components;

  constructor(components: Components) {
    this.recorder = components.recorder;
    this.#components = components;
  }

  async get<T>(key: string, options: client.ReadOptions = {}): Promise<T | undefined> {
    const refusesDegraded = !this.#namesLevel(options);
    const { result } = await this.#execute({ op: "get", key }, options, { refusesDegraded });
    return result && toDecodedItem<T>(result, options).value;
  }

  async entry<T>(
    key: string,
    options: client.ReadOptions = {},
  ): Promise<client.ItemWithValue<T> | undefined> {
    const { result, request } = await this.#execute({ op: "get", key }, options);
    return result && convert.withDegraded(toDecodedItem<T>(result, options), request);
  }

  async put(
    key: string,
    value: unknown,
    options: client.PutOptions = {},
  ): Promise<client.WriteResult> {
    const content = encodeValue(value, options.contentType);
    const { result, request } = await this.#write({ op: "put", key, ...content }, options);
    return convert.withDegraded(convert.toWriteResult(result), request);
  }

  /** The write of `update()`, which keeps the key's expiry time unless it has a TTL. */
  async replace(
    key: string,
    value: unknown,
    options: client.PutOptions,
  ): Promise<Omit<client.UpdateResult, "value">> {
    const content = encodeValue(value, options.contentType);
    const { result } = await this.#write({ op: "put", key, keepTtl: true, ...content }, options);
    return { ...convert.toWriteResult(result), ...convert.toExpiryProperty(result) };
  }

  async delete(key: string, options: client.WriteOptions = {}): Promise<client.DeleteResult> {
    const { result, request } = await this.#write({ op: "delete", key }, options);
    return convert.withDegraded(
      { ...convert.toWriteResult(result), existed: result.existed },
      request,
    );
  }

  async touch(
    key: string,
    options: client.TouchOptions = {},
  ): Promise<client.WriteResult | undefined> {
    const answer = await this.#write({ op: "touch", key }, options).catch(ignoreNotFound);
    return answer && convert.toWriteResult(answer.result);
  }

  async increment(
    key: string,
    options: client.IncrementOptions = {},
  ): Promise<client.UpdateResult<number>> {
    const { result } = await this.#write({ op: "increment", key }, options);
    return convert.toUpdateResult(result);
  }

  async patch<T>(
    key: string,
    patch: unknown,
    options: client.PatchOptions = {},
  ): Promise<client.UpdateResult<T>> {
    const { result } = await this.#write({ op: "patch", key, value: encodePatch(patch) }, options);
    return convert.toUpdateResult(result, options);
  }

  async list<T>(options: client.ListOptions = {}): Promise<client.Page<T>> {
    const { core, changes } = this.#components;
    const { timeoutMs, signal } = options;
    const trace = new Trace("list");
    const request = new ClientRequest({ timeoutMs, signal, trace });
    const listing = listPage(core, changes, { ...options, request });
    const { entries, ...page } = await this.recorder.record(listing, { signal, trace });
    this.#reportIf(page.degraded, "list");
    return { ...page, items: entries.map((entry) => convert.toListedItem<T>(entry, options)) };
  }

  entries<T>(options: client.EntriesOptions = {}): AsyncGenerator<client.Item<T>, void> {
    return markedItems(this.#pages<T>(options), { namesLevel: this.#namesLevel(options) });
  }

  async *#pages<T>(options: client.EntriesOptions) {
    const { prefix = "", limit: totalLimit, ...scan } = options;
    const pages = scanEntries(this.#components.core, prefix, { ...scan, totalLimit });
    for await (const { entries, ...mark } of this.recorder.recordStream(pages, options)) {
      this.#reportIf(mark.degraded, "list");
      yield { items: entries.map((entry) => convert.toListedItem<T>(entry, options)), ...mark };
    }
  }

  async batch<T>(
    operations: readonly client.BatchOperation[],
    { r, w, timeoutMs, signal }: client.BatchOptions = {},
  ): Promise<client.BatchResult<T>[]> {
    const { core } = this.#components;
    const trace = new Trace("batch");
    const request = new ClientRequest({ timeoutMs, signal, trace });
    const run = async (): Promise<OperationResult[]> => {
      // Waiting without need would let the caller's next call overtake this batch.
      if (!core.replicator.membership.hasJoined) {
        await requireCluster(core, request);
      }
      return runBatch(core, operations, convert.toOperation, { r, w, request });
    };

    const results = await this.recorder.record(run(), {
      signal,
      trace,
      count: operations.length,
      countFailures: (all) => all.filter(({ status }) => isServerFailure(status)).length,
    });
    results.forEach(({ error }) => error && core.failures.recordIfRefusal(error));
    operations.forEach(({ op, key }, index) => this.#reportIf(results[index]?.isDegraded, op, key));
    return results.map((result) => convert.toBatchResult<T>(result));
  }

  async transaction<T>(
    operations: readonly client.TransactionOperation[],
    { w, raw, timeoutMs, signal }: client.TransactionOptions = {},
  ): Promise<client.BatchResult<T>[]> {
    const { core, budget } = this.#components;
    const trace = new Trace("transaction");
    const request = new ClientRequest({ timeoutMs, signal, trace });
    const lease = budget.lease();
    const parse = (each: client.TransactionOperation) => convert.toLeasedOperation(each, lease);
    const running = runTransaction(core, operations, parse, { w, request }).finally(() =>
      lease.release(),
    );
    const results = await this.recorder.record(running, {
      signal,
      trace,
      count: operations.length,
    });
    return results.map((result) => convert.toBatchResult<T>(result, { raw }));
  }

  async *watch<T>(
    options: client.InitialWatchOptions,
  ): AsyncGenerator<client.Change<T> | client.Synced, void> {
    const { core, changes } = this.#components;
    try {
      await requireCluster(core, requestFor(options));
    } catch (error) {
      // An abort or a shutdown ends a watch without an error.
      if (options.signal?.aborted === true || changes.isClosed) {
        return;
      }
      throw error;
    }

    for await (const { event } of watchFromPresent(core, changes, options)) {
      this.#reportIf(event.type === "synced" && event.degraded, "watch");
      if (event.type !== "heartbeat") {
        yield convert.toChange<T>(event, options);
      }
    }
  }

  /** Runs a write whose other fields, such as its preconditions and its TTL, are options. */
  #write<T extends Operation>(fields: T, options: client.WriteOptions) {
    return this.#execute<T>({ ...normalizePreconditions(options), ...fields }, options);
  }

  /** Returns the result of an operation, with the request that tells whether it is degraded. */
  async #execute<T extends Operation>(
    operation: T,
    { r, w, timeoutMs, signal }: client.BatchOptions,
    { refusesDegraded = false } = {},
  ): Promise<{ result: ResultOf<T>; request: ClientRequest }> {
    const { core } = this.#components;
    const trace = new Trace(operation.op);
    // The key has not been validated yet.
    if (typeof operation.key === "string") {
      trace.key = operation.key;
      core.activity.countKey(operation.key, operation.op === "get");
    }

    const request = new ClientRequest({ timeoutMs, signal, trace });
    const execution = execute(core, operation, { r, w, request });
    const result = await this.recorder.record(execution, { signal, trace });
    if (refusesDegraded && request.isDegraded) {
      throw unmarkedAnswerError(`Cannot get ${JSON.stringify(operation.key)}: `, "entry");
    }
    this.#reportIf(request.isDegraded, operation.op, operation.key);
    return { result, request };
  }

  #namesLevel({ r }: Pick<client.ReadOptions, "r">): boolean {
    return r !== undefined || this.#components.namesLevel;
  }

  /** Tells the application of an answer, if that is degraded. An update never is. */
  #reportIf(isDegraded: boolean | undefined, op: string, key?: string): void {
    if (isDegraded === true) {
      const answer = key === undefined ? { op } : { op, key };
      this.#components.reportDegraded(answer as client.DegradedAnswer);
    }
  }
}
