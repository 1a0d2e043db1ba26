// The store as the commands of Redis clients see it: the operations that the HTTP routes call,
// with the same checks and deadline.
//
// Admission control applies to each operation rather than to each command, because the commands of
// a pipeline share them. Unlike HTTP requests, operations are not shed on arrival: Redis clients do
// not retry, and the window of each connection already slows its client down. An operation is
// rejected only when it has waited too long.
import {
  type ChangeFunction,
  DEFAULT_TIMEOUT_MS,
  type FoundKey,
  type KeysChangeFunction,
  kindOf,
  MAX_KEY_BYTES,
  type StoredValue,
} from "@dnd/api";
import {
  classOf,
  ClientRequest,
  type Operation,
  REJECTIONS,
  type RequestClass,
  type ResultOf,
  TRANSACTION_LIMITS,
  valueBytesOf,
} from "@dnd/replication";
import type {
  ChangeHints,
  Flush,
  FullScan,
  KeyCount,
  Keyspace,
  KeyScan,
  KeySelection,
  ReadOptions,
  Requester,
  TransactionLimits,
  ScanPage,
  ValueHeader,
} from "@dnd/resp";
import { toDndError } from "../services/errors.ts";
import { execute, runOnCoordinator } from "../services/execute.ts";
import type { RedisContext } from "./context.ts";
import { LongWork } from "./long_work.ts";

/** A transaction gets this much longer for each of its keys than an operation on one. */
const TIMEOUT_PER_KEY_MS = 5;

/** A read of more keys stops when its client has gone. That costs a timer of its own. */
const MAX_SHORT_READ_KEYS = 250;

interface RunOptions {
  requester?: Requester | undefined;
  timeoutMs?: number;
  signal?: AbortSignal | undefined;
}

/** The keyspace that all connections of a node share. */
export class ReplicatedKeyspace implements Keyspace {
  readonly maxKeyBytes: number = MAX_KEY_BYTES;
  readonly maxValueBytes: number;
  readonly transactionLimits: TransactionLimits = TRANSACTION_LIMITS;
  readonly isAlwaysWritable: boolean;
  readonly #context: RedisContext;
  readonly #level: "quorum" | "one";
  readonly #longWork: LongWork;

  constructor(context: RedisContext) {
    const { core } = context;
    this.maxValueBytes = core.settings.maxValueBytes;
    this.#context = context;
    this.#level = core.settings.redisConsistency;
    this.#longWork = new LongWork(core, this.#report);
    this.isAlwaysWritable = this.#level === "one";
  }

  now(): number {
    return this.#context.core.map.clock.now();
  }

  get(key: string, requester?: Requester): Promise<StoredValue | undefined> {
    // A read returns no tombstones, so its entry has a value.
    return this.#execute({ op: "get", key }, requester) as Promise<StoredValue | undefined>;
  }

  getHeader(
    key: string,
    { includeType, requester }: { includeType: boolean; requester?: Requester },
  ): Promise<ValueHeader | undefined> {
    const { replicator } = this.#context.core;
    const r = this.#level;
    const work = (request: ClientRequest) =>
      replicator.coordinator.readHeader(key, { r, includeType, request });
    return this.#run(classOf("read", { r }), work, { requester });
  }

  put(key: string, stored: StoredValue, ttlMs?: number, requester?: Requester): Promise<unknown> {
    const { value, contentType, expiresAt: absoluteExpiry } = stored;
    return this.#execute({ op: "put", key, value, contentType, ttlMs, absoluteExpiry }, requester);
  }

  async delete(key: string, requester?: Requester): Promise<boolean> {
    return (await this.#execute({ op: "delete", key }, requester)).existed;
  }

  modify<T>(key: string, change: ChangeFunction<T>, hints?: ChangeHints): Promise<T> {
    // However much the commands carry, their result is one value.
    const inputBytes = Math.min(hints?.inputBytes ?? 0, this.maxValueBytes);
    const likelyEffect = hints?.likelyEffect;
    return this.#execute({ op: "modify", key, change, likelyEffect, inputBytes }, hints?.requester);
  }

  async getAll(
    keys: readonly string[],
    { requester, signal, ...options }: ReadOptions,
  ): Promise<FoundKey<StoredValue | ValueHeader>[]> {
    const { coordinator } = this.#context.core.replicator;
    const found = await this.#transact(
      keys,
      classOf("read", { r: "quorum" }),
      requester,
      (request) => coordinator.readKeys(keys, { ...options, request }),
      keys.length > MAX_SHORT_READ_KEYS ? signal : undefined,
    );
    const sizeOf = ({ current }: (typeof found)[number]) =>
      current !== undefined && "value" in current ? current.value.length : 0;
    requester?.recordValue?.(found.reduce((sum, each) => sum + sizeOf(each), 0));
    return found;
  }

  modifyAll<T>(
    keys: readonly string[],
    change: KeysChangeFunction<T>,
    { requester, likelyEffect, inputBytes: carriedBytes = 0 }: ChangeHints = {},
  ): Promise<T> {
    const { coordinator } = this.#context.core.replicator;
    const { maxValueBytes } = this;
    const inputBytes = Math.min(carriedBytes, keys.length * maxValueBytes);
    const requestClass = classOf("update", { w: "quorum" }, inputBytes);
    return this.#transact(keys, requestClass, requester, (request) =>
      coordinator.modifyKeys(keys, change, { inputBytes, likelyEffect, maxValueBytes, request }),
    );
  }

  scan(query: KeyScan, clientSignal?: AbortSignal): Promise<ScanPage> {
    const { replicator } = this.#context.core;
    return this.#run("list", (request) => {
      clientSignal?.throwIfAborted();
      return replicator.coordinator.scan(query, { r: this.#level, request });
    });
  }

  scanAll(query: FullScan, clientSignal?: AbortSignal): AsyncIterable<string[]> {
    return this.#longWork.scanAll(query, clientSignal);
  }

  deletePrefix(prefix: string, flush: Flush): Promise<void> {
    return this.#longWork.deletePrefix(prefix, flush);
  }

  count(selection: KeySelection, clientSignal?: AbortSignal): Promise<KeyCount> {
    return this.#longWork.count(selection, clientSignal);
  }

  #execute<T extends Operation>(
    operation: T,
    requester: Requester | undefined,
  ): Promise<ResultOf<T>> {
    const level = this.#level;
    const operationClass = { kind: kindOf(operation), level, bytes: valueBytesOf(operation) };
    const work = (request: ClientRequest) =>
      execute(this.#context.core, operation, { r: level, w: level, request });
    return this.#run(operationClass, work, { requester });
  }

  #transact<T>(
    keys: readonly string[],
    requestClass: RequestClass,
    requester: Requester | undefined,
    work: (request: ClientRequest) => Promise<T>,
    signal?: AbortSignal,
  ): Promise<T> {
    const run = (request: ClientRequest) => runOnCoordinator(request, () => work(request));
    // Whole seconds let the small transactions share their deadlines.
    const extraMs = Math.floor((keys.length * TIMEOUT_PER_KEY_MS) / 1000) * 1000;
    return this.#run(requestClass, run, {
      requester,
      timeoutMs: DEFAULT_TIMEOUT_MS + extraMs,
      signal,
    });
  }

  /**
   * Creates the request for an operation, and runs it once it is admitted. A write is completed
   * even if its client has gone. An abandoned read is dropped, and resolves to undefined.
   */
  #run<T>(
    requestClass: RequestClass,
    work: (request: ClientRequest) => Promise<T>,
    { requester, timeoutMs, signal }: RunOptions = {},
  ): Promise<T> {
    const { admission, core } = this.#context;
    core.replicator.recordProgress();
    const hasLeft = () => core.isClosed() || requester?.isAbandoned?.() === true;
    const request = new ClientRequest({
      client: { id: requester?.connection, hasBackpressure: true, hasLeft },
      receivedAt: requester?.receivedAt,
      trace: requester,
      timeoutMs,
      signal,
    });

    return admission
      .run(request, () => work(request), requestClass)
      .catch((error: unknown) =>
        requester?.isAbandoned?.() === true ? (undefined as T) : this.#report(error),
      );
  }

  readonly #report = (thrown: unknown): never => {
    const error = toDndError(thrown);
    if (error === REJECTIONS["queue-timeout"]) {
      this.#context.metrics.rejections.inc();
    } else if (error.status >= 500) {
      this.#context.core.failures.report("Redis command", error);
    }
    throw error;
  };
}
