// The store as the commands of Redis clients see it: the operations that the HTTP routes call,
// with the same checks and deadline.
//
// Admission control applies to each operation, or to the reads that start together, rather than to
// each command, because one MGET can have any number of them. Unlike HTTP requests, operations are
// not shed on arrival: Redis clients do not retry, and the window of each connection already slows
// its client down. An operation is rejected only when it has waited too long.
//
// KEYS, DBSIZE and FLUSHDB are paced instead. They join no queue, and may wait for any time.
import {
  type ChangeFunction,
  DndError,
  kindOf,
  MAX_KEY_BYTES,
  PACED_TIMEOUT_MS,
  type StoredValue,
} from "@dnd/api";
import { gathered, Semaphore, withTimeout } from "@dnd/async";
import { type Entry, PARTITION_COUNT, partitionOf } from "@dnd/protocol";
import {
  checkOperation,
  classOf,
  ClientRequest,
  type ListedEntry,
  type Operation,
  partitionAt,
  REJECTIONS,
  type RunResult,
  soleResult,
  type RequestClass,
  type ResultOf,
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
  Requester,
  ScanPage,
  ValueHeader,
} from "@dnd/resp";
import { detachedClient } from "../services/bulk_batch.ts";
import { toDndError } from "../services/errors.ts";
import { execute } from "../services/execute.ts";
import { scanEntries } from "../services/list.ts";
import { deletePages, finishDelete } from "../services/prefix_delete.ts";
import type { RedisContext } from "./context.ts";

const PAGE_KEYS = 1000;

/** Bounds the memory of long work, which an idle node's pacer does not. */
const MAX_CONCURRENT_PAGES = 4;
const MAX_CONCURRENT_FLUSHES = 4;

/** Listing a key costs about as much as counting this many index rows, and more with its size. */
const ROWS_PER_LISTED_KEY = 10;
const LISTED_BYTES_PER_ROW = 256;

interface KeyRead {
  key: string;
  requester: Requester | undefined;
}

interface SharedCount {
  result: Promise<KeyCount>;
  controller: AbortController;
  clientCount: number;
}

/** The keyspace that all connections of a node share. */
export class ReplicatedKeyspace implements Keyspace {
  readonly maxKeyBytes: number = MAX_KEY_BYTES;
  readonly maxValueBytes: number;
  readonly isAlwaysWritable: boolean;
  readonly #context: RedisContext;
  readonly #level: "quorum" | "one";
  readonly #pages = new Semaphore(MAX_CONCURRENT_PAGES);
  readonly #flushes = new Semaphore(MAX_CONCURRENT_FLUSHES);
  /** One count already keeps every replica busy. */
  readonly #counts = new Semaphore(1);
  readonly #waitingCounts = new Map<string, SharedCount>();
  readonly #read = gathered((reads: KeyRead[]) => this.#startReads(reads));

  constructor(context: RedisContext) {
    const { core } = context;
    this.maxValueBytes = core.settings.maxValueBytes;
    this.#context = context;
    this.#level = core.settings.redisConsistency;
    this.isAlwaysWritable = this.#level === "one";
  }

  now(): number {
    return this.#context.core.map.clock.now();
  }

  async get(key: string, requester?: Requester): Promise<StoredValue | undefined> {
    try {
      checkOperation({ op: "get", key });
      const entry = soleResult((await this.#read({ key, requester })).results);
      requester?.recordValue?.(entry?.value?.length ?? 0);
      // A read returns no tombstones, so its entry has a value.
      return entry as StoredValue | undefined;
    } catch (error) {
      return this.#reportUnlessAbandoned(error, requester);
    }
  }

  getHeader(
    key: string,
    { includeType, requester }: { includeType: boolean; requester?: Requester },
  ): Promise<ValueHeader | undefined> {
    const { replicator } = this.#context.core;
    const r = this.#level;
    const work = (request: ClientRequest) =>
      replicator.coordinator.readHeader(key, { r, includeType, request });
    return this.#admit(classOf("read", { r }), work, requester);
  }

  async put(
    key: string,
    stored: StoredValue,
    ttlMs?: number,
    requester?: Requester,
  ): Promise<void> {
    const { value, contentType, expiresAt: absoluteExpiry } = stored;
    await this.#execute({ op: "put", key, value, contentType, ttlMs, absoluteExpiry }, requester);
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

  scan(query: KeyScan, clientSignal?: AbortSignal): Promise<ScanPage> {
    const { replicator } = this.#context.core;
    return this.#admit("list", (request) => {
      clientSignal?.throwIfAborted();
      return replicator.coordinator.scan(query, { r: this.#level, request });
    });
  }

  async *scanAll(
    { prefix, substring }: FullScan,
    clientSignal?: AbortSignal,
  ): AsyncGenerator<string[], void> {
    const { tasks, replicator } = this.#context.core;
    const query = { prefix, substring, position: 0, count: PAGE_KEYS };
    const task = tasks.start("scan", PARTITION_COUNT);

    try {
      while (true) {
        const { keys, next } = await this.#readPage(clientSignal, (request) =>
          replicator.coordinator.scan(query, { r: this.#level, request }),
        );
        yield keys;
        if (next === undefined) {
          return;
        }
        query.position = next;
        task.advance(partitionAt(next) - task.done);
      }
    } finally {
      task.end();
    }
  }

  async deletePrefix(prefix: string, { startedAt, hasHungUp, ...flush }: Flush): Promise<void> {
    const client = detachedClient(() => hasHungUp?.() === true, startedAt);
    const options = { ...flush, kind: "flush", w: this.#level, client } as const;
    try {
      await this.#flushes.run(() => finishDelete(deletePages(this.#context.core, prefix, options)));
    } catch (error) {
      // `beforePage` throws a Redis error, which must reach the client as it is.
      throw error instanceof DndError ? this.#report(error) : error;
    }
  }

  async count(selection: KeySelection, clientSignal?: AbortSignal): Promise<KeyCount> {
    const { replicator } = this.#context.core;
    const { prefix } = selection;
    const r = this.#level;

    // A count reads the index of all databases, so one that fits on a page is listed instead.
    const query = { prefix, after: "", limit: PAGE_KEYS, includeValues: false, r };
    const { entries, nextCursor } = await this.#readPage(clientSignal, (request) =>
      replicator.coordinator.list(query, request),
    );
    if (nextCursor === undefined) {
      return countEntries(entries, selection);
    }
    return this.#countInTurn(selection, clientSignal).catch(this.#report);
  }

  /**
   * A count reads every tombstone and register, and a list reads every value instead. This lists
   * for as long as the values seem few and small enough for that to be cheaper.
   */
  async #countAll(selection: KeySelection, signal: AbortSignal): Promise<KeyCount> {
    const { core } = this.#context;
    const r = this.#level;
    const pages = scanEntries(core, selection.prefix, {
      r,
      signal,
      priority: "paced",
      timeoutMs: PACED_TIMEOUT_MS,
    });
    const total = { keyCount: 0, expiringCount: 0 };
    let listedCount = 0;
    let bytes = 0;
    const listCostInRows = () =>
      Math.max(core.map.size, listedCount, PAGE_KEYS) *
      (ROWS_PER_LISTED_KEY + bytes / (listedCount + 1) / LISTED_BYTES_PER_ROW);

    while (listCostInRows() < core.map.recordCount) {
      const page = await pages.next();
      if (page.done === true) {
        return total;
      }
      const { keyCount, expiringCount } = countEntries(page.value.entries, selection);
      total.keyCount += keyCount;
      total.expiringCount += expiringCount;
      listedCount += page.value.entries.length;
      bytes += page.value.entries.reduce((sum, { size }) => sum + size, 0);
    }
    return core.replicator.coordinator.count({ ...selection, r, signal });
  }

  /**
   * Callers share a count that has not started, and so begins after their writes. A monitor
   * that times out and retries would otherwise queue counts faster than they end. The count stops
   * when its last caller has gone.
   */
  async #countInTurn(
    selection: KeySelection,
    clientSignal: AbortSignal | undefined,
  ): Promise<KeyCount> {
    const { prefix, except, partitions } = selection;
    const id = JSON.stringify([prefix, partitions && [...partitions], ...except]);
    let count = this.#waitingCounts.get(id);
    if (count === undefined) {
      const controller = new AbortController();
      const { signal } = controller;
      const start = () => {
        signal.throwIfAborted();
        this.#waitingCounts.delete(id);
        return this.#countAll(selection, signal);
      };
      const result = Promise.resolve().then(() => this.#counts.run(start, { signal }));
      count = { result, controller, clientCount: 0 };
      this.#waitingCounts.set(id, count);
    }

    count.clientCount++;
    try {
      return await withTimeout(count.result, { signal: clientSignal });
    } finally {
      if (--count.clientCount === 0) {
        count.controller.abort();
        if (this.#waitingCounts.get(id) === count) {
          this.#waitingCounts.delete(id);
        }
      }
    }
  }

  /** A page that has started keeps its place even if its client goes, because it holds memory. */
  #readPage<T>(
    clientSignal: AbortSignal | undefined,
    read: (request: ClientRequest) => Promise<T>,
  ): Promise<T> {
    const start = () => read(new ClientRequest({ timeoutMs: PACED_TIMEOUT_MS, priority: "paced" }));
    return this.#pages.run(start, { signal: clientSignal }).catch(this.#report);
  }

  #execute<T extends Operation>(
    operation: T,
    requester: Requester | undefined,
  ): Promise<ResultOf<T>> {
    const level = this.#level;
    const operationClass = { kind: kindOf(operation), level, bytes: valueBytesOf(operation) };
    const work = (request: ClientRequest) =>
      execute(this.#context.core, operation, { r: level, w: level, request });
    return this.#admit(operationClass, work, requester);
  }

  #startReads(reads: KeyRead[]): Promise<Promise<RunResult<Entry | undefined>>[]> {
    const { coordinator } = this.#context.core.replicator;
    const r = this.#level;
    const runs = reads.map(({ key }) => [{ op: "get", key }] as const);
    const everyone: Requester = {
      recordStart: () => reads.forEach(({ requester }) => requester?.recordStart()),
      recordLockWait: (key, ended) =>
        reads
          .filter((read) => read.key === key)
          .forEach(({ requester }) => requester?.recordLockWait?.(key, ended)),
      isAbandoned: () => reads.every(({ requester }) => requester?.isAbandoned?.() === true),
    };
    const start = async (request: ClientRequest) => coordinator.executeAll(runs, { r, request });
    return this.#start(classOf("read", { r }), start, everyone);
  }

  #admit<T>(
    requestClass: RequestClass,
    work: (request: ClientRequest) => Promise<T>,
    requester?: Requester,
  ): Promise<T> {
    return this.#start(requestClass, work, requester).catch(
      (error: unknown) => this.#reportUnlessAbandoned(error, requester) as T,
    );
  }

  /**
   * Creates the request for an operation, and runs it once it is admitted. A write is completed
   * even if its client has gone, so that a disconnection cannot interrupt a command between two
   * keys.
   */
  #start<T>(
    requestClass: RequestClass,
    work: (request: ClientRequest) => Promise<T>,
    requester?: Requester,
  ): Promise<T> {
    const { admission, core } = this.#context;
    core.replicator.recordProgress();
    const hasLeft = () => core.isClosed() || requester?.isAbandoned?.() === true;
    const request = new ClientRequest({
      client: { hasBackpressure: true, hasLeft },
      receivedAt: requester?.receivedAt,
      trace: requester,
    });
    return admission.run(request, () => work(request), { requestClass });
  }

  /** An abandoned read is dropped, and resolves to undefined. */
  #reportUnlessAbandoned(error: unknown, requester: Requester | undefined): undefined {
    return requester?.isAbandoned?.() === true ? undefined : this.#report(error);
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

function countEntries(
  entries: readonly ListedEntry[],
  { except, partitions }: KeySelection,
): KeyCount {
  const counted = entries.filter(
    ({ key }) => !except.has(key) && (partitions?.has(partitionOf(key)) ?? true),
  );
  const expiring = counted.filter(({ expiresAt }) => expiresAt !== undefined);
  return { keyCount: counted.length, expiringCount: expiring.length };
}
