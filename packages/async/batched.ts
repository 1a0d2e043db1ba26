// The queue in front of every disk and every peer. It batches, has a capacity, and drops the items
// that their callers have abandoned, so a consumer that is slow or stalled cannot exhaust memory.
import { DndError } from "@dnd/api";
import { offAbort, onAbort } from "./abort.ts";
import type { Linger } from "./linger.ts";
import { PromiseRecipient, type Recipient, toError } from "./recipient.ts";
import { clearTimeout, performance, setImmediate, setTimeout } from "./timers.ts";

// A batch is limited, so that processing it blocks the event loop only briefly.
const MAX_BATCH_ITEMS = 500;
const MAX_BATCH_BYTES = 4 * 1024 * 1024;

/** The most batches that run at once, if they spend their time in transit. */
const PIPELINE_DEPTH = 4;

/** Far above an ordinary burst, so that only a lasting backlog fills a queue. */
export const MAX_QUEUED_ITEMS = 100_000;
const DEFAULT_MAX_QUEUED_BYTES = 64 * 1024 * 1024;

/** The result for an item that was not processed. It keeps its place, and joins the next batch. */
export const DEFERRED: unique symbol = Symbol("deferred");

const NOT_NEEDED = new Error("The result is no longer needed");
const ABORTED = new Error("The signal has aborted");

/** What became of one item of a batch. An `Error` rejects only that item. */
export type ItemResult<Result> = Result | Error | typeof DEFERRED;

export interface BatchedOptions<Item> {
  /** What the error message calls the queue. Default: "the queue". */
  name?: string;
  /** Estimates the memory that an item uses, in bytes. Default: 0. */
  sizeOf?: (item: Item) => number;
  /** The capacity in bytes, including the running batch. Default: 64 MiB. */
  maxQueuedBytes?: number;
  /** Called after each batch, with the `performance.now()` since which its items have waited. */
  onWait?: (startedAt: number) => void;
  /**
   * The round trip to the consumer, while that and not its work makes batches slow. Up to four
   * batches then run at once, spread evenly over this time. Default: undefined, for one at a time.
   */
  transitMs?: () => number | undefined;
  /** Lets a small batch wait for more items. Default: it starts at the end of this turn. */
  linger?: Linger;
  /** Items with the same key never run in overlapping batches, and so keep their order. */
  keyOf?: (item: Item) => string;
}

export interface EnqueueOptions {
  /** Drops the item if it is still waiting. An item in the running batch gets its result. */
  signal?: AbortSignal | undefined;
  /** Drops the item if this returns false when its batch starts. It is cheaper than a signal. */
  isNeeded?: (() => boolean) | undefined;
  /** Accepts the item even if the queue is full. Default: false. */
  ignoreCapacity?: boolean;
}

/** A queue that {@linkcode batched} has created. */
export interface BatchQueue<Item, Result> {
  /**
   * Queues an item, and resolves to its result.
   *
   * @throws {DndError} `too-many-requests` if the queue is full; another error if the item is
   *   dropped. In both cases the item was not processed.
   */
  (item: Item, options?: EnqueueOptions): Promise<Result>;
  /** Queues an item without a promise. Its result, or one of those errors, goes to a recipient. */
  send(item: Item, to: Recipient<Result>): void;
  /**
   * Queues several items for the cost of one promise. Resolves once all have been processed or
   * refused, to the result or the error of each.
   */
  all(items: readonly Item[]): Promise<(Result | Error)[]>;
  /** Whether an item of this size would be accepted now. */
  hasRoomFor(bytes: number): boolean;
  /** The size of the items that are waiting or running. */
  queuedBytes(): number;
}

interface Waiter<Item, Result> {
  item: Item;
  bytes: number;
  signal: AbortSignal | undefined;
  state: "waiting" | "running" | "removed";
  /** Listens to the signal, if there is one. */
  drop: (() => void) | undefined;
  to: Recipient<Result>;
}

const NO_OPTIONS: EnqueueOptions = {};

/**
 * Turns a function that processes a batch into a function that takes one item. By default, batches
 * run one at a time, in order, and the items that arrive in the meantime form the next batch.
 * Concurrent callers therefore share one fsync or one RPC, while a single caller never waits for a
 * batch to fill.
 *
 * @param run returns one result per item, in order, and must not defer all of them. A thrown error
 *   rejects the whole batch.
 */
export function batched<Item, Result>(
  run: (items: Item[]) => Promise<ItemResult<Result>[]>,
  options: BatchedOptions<Item> = {},
): BatchQueue<Item, Result> {
  const { name = "the queue", sizeOf, keyOf, linger, onWait } = options;
  const { maxQueuedBytes = DEFAULT_MAX_QUEUED_BYTES } = options;
  /** In order of arrival, without the running batches. Removed waiters may linger here. */
  let queue: Waiter<Item, Result>[] = [];
  /** The number of items that are waiting or running. */
  let queuedCount = 0;
  let queuedBytes = 0;
  /** An upper bound on the size of the removed waiters that are still in `queue`. */
  let droppedBytes = 0;
  const running: Waiter<Item, Result>[][] = [];
  /** Whether a batch is about to start, or the latest one still holds back the next. */
  let isBusy = false;
  let isScheduled = false;
  /** When the first item was added since a batch has last started. */
  let firstAddedAt: number | undefined;

  function hasRoomFor(bytes: number): boolean {
    return queuedCount < MAX_QUEUED_ITEMS && queuedBytes + bytes <= maxQueuedBytes;
  }

  function add(item: Item, to: Recipient<Result>, { signal, ignoreCapacity } = NO_OPTIONS): void {
    const bytes = sizeOf?.(item) ?? 0;
    if (ignoreCapacity !== true && !hasRoomFor(bytes)) {
      to.receive(new DndError("too-many-requests", `Overloaded: ${name} is full. Retry later`));
      return;
    }

    const waiter: Waiter<Item, Result> = {
      item,
      bytes,
      signal,
      state: "waiting",
      drop: undefined,
      to,
    };
    queue.push(waiter);
    firstAddedAt ??= performance.now();
    queuedCount++;
    queuedBytes += bytes;
    if (signal !== undefined) {
      waiter.drop = () => dropIfAborted(waiter);
      onAbort(signal, waiter.drop);
    }

    if (isScheduled) {
      linger?.countItem();
    } else {
      scheduleBatch();
    }
  }

  /** Yields, so that the other callers of this turn of the event loop can join the batch. */
  function scheduleBatch(): void {
    if (!isBusy && queue.length > 0 && running.length < PIPELINE_DEPTH) {
      isBusy = isScheduled = true;
      if (linger === undefined) {
        setImmediate(runNextBatch);
      } else {
        linger.schedule(runNextBatch, queue.length);
      }
    }
  }

  function remove(waiter: Waiter<Item, Result>): void {
    waiter.state = "removed";
    queuedCount--;
    queuedBytes -= waiter.bytes;
    if (waiter.drop !== undefined) {
      offAbort(waiter.signal, waiter.drop);
    }
  }

  function dropIfAborted(waiter: Waiter<Item, Result>): void {
    const { signal } = waiter;
    if (signal?.aborted !== true || waiter.state !== "waiting") {
      return;
    }
    remove(waiter);
    waiter.to.receive(ABORTED);

    // Dropped waiters normally leave `queue` when the next batch starts. If the running batch is
    // stalled, they would pile up, so filter them out once they are many or large.
    droppedBytes += waiter.bytes;
    if (queue.length > 2 * queuedCount || droppedBytes > MAX_BATCH_BYTES) {
      queue = queue.filter(({ state }) => state === "waiting");
      droppedBytes = 0;
    }
  }

  function startBatch(): Waiter<Item, Result>[] {
    const batch: Waiter<Item, Result>[] = [];
    const runningKeys = findRunningKeys();
    const heldBack: Waiter<Item, Result>[] = [];
    let bytes = 0;
    let takenCount = 0;
    for (const waiter of queue) {
      if (waiter.state === "waiting" && waiter.to.isWaiting === false) {
        remove(waiter);
        waiter.to.receive(NOT_NEEDED);
      }
      if (waiter.state === "waiting" && runningKeys?.has(keyOf?.(waiter.item)) === true) {
        // Every new item would otherwise search the whole backlog of a hot key again.
        if (heldBack.length === MAX_BATCH_ITEMS) {
          break;
        }
        heldBack.push(waiter);
      } else if (waiter.state === "waiting") {
        bytes += waiter.bytes;
        if (batch.length === MAX_BATCH_ITEMS || (bytes > MAX_BATCH_BYTES && batch.length > 0)) {
          break;
        }
        waiter.state = "running";
        batch.push(waiter);
      }
      takenCount++;
    }

    queue = takenCount === queue.length ? heldBack : heldBack.concat(queue.slice(takenCount));
    return batch;
  }

  function findRunningKeys(): Set<unknown> | undefined {
    if (keyOf === undefined || running.length === 0) {
      return undefined;
    }
    return new Set(running.flat().map(({ item }) => keyOf(item)));
  }

  async function runBatch(batch: Waiter<Item, Result>[]): Promise<void> {
    const waitingSince = firstAddedAt ?? performance.now();
    firstAddedAt = undefined;
    running.push(batch);

    // Without the spacing, a burst would fill the pipeline at once, and the items after it would
    // wait for a whole round trip again.
    let holdsBackNext = true;
    const allowNext = () => {
      if (holdsBackNext) {
        holdsBackNext = false;
        isBusy = false;
      }
      scheduleBatch();
    };
    const transitMs = options.transitMs?.();
    const spacing = transitMs ? setTimeout(allowNext, transitMs / PIPELINE_DEPTH) : undefined;

    let results: ItemResult<Result>[];
    try {
      results = await run(batch.map(({ item }) => item));
    } catch (cause) {
      results = new Array<Error>(batch.length).fill(toError(cause));
    }
    settle(batch, results);
    onWait?.(waitingSince);

    running.splice(running.indexOf(batch), 1);
    clearTimeout(spacing);
    allowNext();
  }

  function runNextBatch(): void {
    isScheduled = false;
    const batch = startBatch();
    isBusy = batch.length > 0;
    if (isBusy) {
      void runBatch(batch);
    } else {
      firstAddedAt = undefined;
    }
  }

  function settle(batch: Waiter<Item, Result>[], results: ItemResult<Result>[]): void {
    const deferred: Waiter<Item, Result>[] = [];
    batch.forEach((waiter, position) => {
      const result = results[position];
      if (result === DEFERRED) {
        waiter.state = "waiting";
        deferred.push(waiter);
      } else {
        remove(waiter);
        waiter.to.receive(result as Result | Error);
      }
    });

    if (deferred.length > 0) {
      queue = deferred.concat(queue);
      deferred.forEach(dropIfAborted);
    }
  }

  function enqueue(item: Item, options = NO_OPTIONS): Promise<Result> {
    const { signal, isNeeded } = options;
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      const fail = (error: Error) => reject(error === ABORTED ? (signal?.reason as Error) : error);
      add(item, new PromiseRecipient(resolve, fail, isNeeded), options);
    });
  }

  function all(items: readonly Item[]): Promise<(Result | Error)[]> {
    return new Promise((resolve) => {
      const results = new Array<Result | Error>(items.length);
      let remainingCount = items.length;
      if (remainingCount === 0) {
        resolve(results);
      }

      items.forEach((item, position) => {
        const receive = (result: Result | Error) => {
          results[position] = result;
          if (--remainingCount === 0) {
            resolve(results);
          }
        };
        add(item, { receive });
      });
    });
  }

  return Object.assign(enqueue, { send: add, all, hasRoomFor, queuedBytes: () => queuedBytes });
}
