// The queue in front of every disk and every peer. It batches, has a capacity, and drops the items
// that their callers have abandoned, so a consumer that is slow or stalled cannot exhaust memory.
import { DndError } from "@dnd/api";
import { offAbort, onAbort } from "./abort.ts";
import { clearTimeout, performance, setImmediate, setTimeout } from "./timers.ts";

// A batch is limited, so that processing it blocks the event loop only briefly.
const MAX_BATCH_ITEMS = 500;
const MAX_BATCH_BYTES = 4 * 1024 * 1024;

/** The most batches that run at once, if they spend their time in transit. */
const PIPELINE_DEPTH = 4;

/** A batch stops lingering at this size, this age, or after this many turns without growth. */
const LINGER_LIMITS = { items: 16, ms: 100, quietTurns: 2 };

/** Far above an ordinary burst, so that only a lasting backlog fills a queue. */
export const MAX_QUEUED_ITEMS = 100_000;
const DEFAULT_MAX_QUEUED_BYTES = 64 * 1024 * 1024;

/** The result for an item that was not processed. It keeps its place, and joins the next batch. */
export const DEFERRED: unique symbol = Symbol("deferred");

const NOT_NEEDED = new Error("The result is no longer needed");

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
  /**
   * Lets a small batch wait for further turns of the event loop while it keeps growing, for up to
   * 100 ms. The turns of an idle process take no time, so only a busy one waits. Default: false.
   */
  lingers?: boolean;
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
  options: EnqueueOptions;
  state: "waiting" | "running" | "removed";
  /** Listens to the signal, if there is one. */
  drop: (() => void) | undefined;
  resolve(result: Result): void;
  reject(error: unknown): void;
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
  const { name = "the queue", sizeOf, keyOf, maxQueuedBytes = DEFAULT_MAX_QUEUED_BYTES } = options;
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
  let previousBatchSize = 0;
  /** When the first item was added since a batch has last started. */
  let firstAddedAt: number | undefined;

  function hasRoomFor(bytes: number): boolean {
    return queuedCount < MAX_QUEUED_ITEMS && queuedBytes + bytes <= maxQueuedBytes;
  }

  function add(
    item: Item,
    options: EnqueueOptions,
    resolve: (result: Result) => void,
    reject: (error: unknown) => void,
  ): void {
    const bytes = sizeOf?.(item) ?? 0;
    if (options.ignoreCapacity !== true && !hasRoomFor(bytes)) {
      reject(new DndError("too-many-requests", `Overloaded: ${name} is full. Retry later`));
      return;
    }

    const waiter: Waiter<Item, Result> = {
      item,
      bytes,
      options,
      state: "waiting",
      drop: undefined,
      resolve,
      reject,
    };
    queue.push(waiter);
    firstAddedAt ??= performance.now();
    queuedCount++;
    queuedBytes += bytes;
    if (options.signal !== undefined) {
      waiter.drop = () => dropIfAborted(waiter);
      onAbort(options.signal, waiter.drop);
    }

    scheduleBatch();
  }

  /** Yields once, so that the other callers of this turn of the event loop can join the batch. */
  function scheduleBatch(): void {
    if (!isBusy && queue.length > 0 && running.length < PIPELINE_DEPTH) {
      isBusy = true;
      if (options.lingers === true) {
        const deadline = performance.now() + LINGER_LIMITS.ms;
        setImmediate(() => linger(deadline, 0, 0));
      } else {
        setImmediate(runNextBatch);
      }
    }
  }

  /**
   * The more queues a process has, the fewer items one turn adds to each, and a batch costs much
   * more than an item. Waiting on a timer would also fill them, but would leave the CPU unused.
   */
  function linger(deadline: number, previousLength: number, previousQuietTurns: number): void {
    const quietTurns = queue.length > previousLength ? 0 : previousQuietTurns + 1;
    const hasConcurrentCallers = queue.length > 1 || previousBatchSize > 1;
    const isDue =
      queue.length >= LINGER_LIMITS.items ||
      quietTurns >= LINGER_LIMITS.quietTurns ||
      performance.now() >= deadline;

    if (hasConcurrentCallers && !isDue) {
      const { length } = queue;
      setImmediate(() => linger(deadline, length, quietTurns));
    } else {
      runNextBatch();
    }
  }

  function remove(waiter: Waiter<Item, Result>): void {
    waiter.state = "removed";
    queuedCount--;
    queuedBytes -= waiter.bytes;
    if (waiter.drop !== undefined) {
      offAbort(waiter.options.signal, waiter.drop);
    }
  }

  function dropIfAborted(waiter: Waiter<Item, Result>): void {
    const { signal } = waiter.options;
    if (signal?.aborted !== true || waiter.state !== "waiting") {
      return;
    }
    remove(waiter);
    waiter.reject(signal.reason);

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
      if (waiter.state === "waiting" && waiter.options.isNeeded?.() === false) {
        remove(waiter);
        waiter.reject(NOT_NEEDED);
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

    queue.splice(0, takenCount, ...heldBack);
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

    try {
      settle(batch, await run(batch.map(({ item }) => item)));
    } catch (error) {
      for (const waiter of batch) {
        remove(waiter);
        waiter.reject(error);
      }
    }
    options.onWait?.(waitingSince);

    running.splice(running.indexOf(batch), 1);
    clearTimeout(spacing);
    allowNext();
  }

  function runNextBatch(): void {
    const batch = startBatch();
    previousBatchSize = batch.length;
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
      } else if (result instanceof Error) {
        remove(waiter);
        waiter.reject(result);
      } else {
        remove(waiter);
        waiter.resolve(result as Result);
      }
    });

    if (deferred.length > 0) {
      queue = deferred.concat(queue);
      deferred.forEach(dropIfAborted);
    }
  }

  function enqueue(item: Item, options = NO_OPTIONS): Promise<Result> {
    return new Promise((resolve, reject) => {
      options.signal?.throwIfAborted();
      add(item, options, resolve, reject);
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
        const record = (result: Result | Error) => {
          results[position] = result;
          if (--remainingCount === 0) {
            resolve(results);
          }
        };
        add(item, NO_OPTIONS, record, (error) => record(toError(error)));
      });
    });
  }

  return Object.assign(enqueue, { all, hasRoomFor, queuedBytes: () => queuedBytes });
}

function toError(cause: unknown): Error {
  return cause instanceof Error ? cause : new Error(String(cause), { cause });
}
