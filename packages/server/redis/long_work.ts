// What KEYS, DBSIZE and FLUSHDB ask of the store. Unlike other operations, these pass no admission
// control. They are paced instead, and may wait for any time.
import { DndError, PACED_TIMEOUT_MS } from "@dnd/api";
import { Semaphore, withTimeout } from "@dnd/async";
import { PARTITION_COUNT, partitionOf } from "@dnd/protocol";
import { ClientRequest, type ListedEntry, partitionAt } from "@dnd/replication";
import type { Flush, FullScan, KeyCount, KeySelection } from "@dnd/resp";
import type { Core } from "../core/core.ts";
import { detachedClient } from "../services/bulk_batch.ts";
import { scanEntries } from "../services/list.ts";
import { deletePages, finishDelete } from "../services/prefix_delete.ts";

const PAGE_KEYS = 1000;

/** Bounds the memory of long work, which an idle node's pacer does not. */
const MAX_CONCURRENT_PAGES = 4;
const MAX_CONCURRENT_FLUSHES = 4;

/** Listing a key costs about as much as counting this many index rows, and more with its size. */
const ROWS_PER_LISTED_KEY = 10;
const LISTED_BYTES_PER_ROW = 256;

interface SharedCount {
  result: Promise<KeyCount>;
  controller: AbortController;
  clientCount: number;
}

export class LongWork {
  readonly #core: Core;
  readonly #level: "quorum" | "one";
  readonly #report: (error: unknown) => never;
  readonly #pages = new Semaphore(MAX_CONCURRENT_PAGES);
  readonly #flushes = new Semaphore(MAX_CONCURRENT_FLUSHES);
  /** One count already keeps every replica busy. */
  readonly #counts = new Semaphore(1);
  readonly #waitingCounts = new Map<string, SharedCount>();

  /** @param report logs a failure, and throws it as an error for the client */
  constructor(core: Core, report: (error: unknown) => never) {
    this.#core = core;
    this.#level = core.settings.redisConsistency;
    this.#report = report;
  }

  async *scanAll(
    { prefix, substring }: FullScan,
    clientSignal?: AbortSignal,
  ): AsyncGenerator<string[], void> {
    const { tasks, replicator } = this.#core;
    const query = { prefix, substring, position: 0, count: PAGE_KEYS };
    using task = tasks.start("scan", PARTITION_COUNT);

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
  }

  async deletePrefix(prefix: string, { startedAt, hasHungUp, ...flush }: Flush): Promise<void> {
    const client = detachedClient(() => hasHungUp?.() === true, startedAt);
    const options = { ...flush, kind: "flush", w: this.#level, client } as const;
    try {
      await this.#flushes.run(() => finishDelete(deletePages(this.#core, prefix, options)));
    } catch (error) {
      // `beforePage` throws a Redis error, which must reach the client as it is.
      throw error instanceof DndError ? this.#report(error) : error;
    }
  }

  async count(selection: KeySelection, clientSignal?: AbortSignal): Promise<KeyCount> {
    const { replicator } = this.#core;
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
    const core = this.#core;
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
