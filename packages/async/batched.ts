// The queue in front of every disk and every peer. It batches, has a capacity, and drops the items
// that their callers have abandoned, so a consumer that is slow or stalled cannot exhaust memory.
import { DndError } from "@dnd/api";
import { offAbort, onAbort } from "./abort.ts";

// A batch is limited, so that processing it blocks the event loop only briefly.
const MAX_BATCH_ITEMS = 500;
const MAX_BATCH_BYTES = 4 * 1024 * 1024;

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
}

export interface EnqueueOptions {
  /** Drops the item if it is still waiting. An item in the running batch gets its result. */
  signal?: AbortSignal | undefined;
  /** Checked when the turn of the item comes, which is cheaper than a signal of its own. */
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
  /** Whether an item of this size would be accepted now. */
  hasRoomFor(bytes: number): boolean;
}

interface Waiter<Item, Result> {
  item: Item;
  bytes: number;
  signal: AbortSignal | undefined;
  isNeeded: (() => boolean) | undefined;
  isRunning: boolean;
  drop: () => void;
  resolve(result: Result): void;
  reject(error: unknown): void;
}

/**
 * Turns a function that processes a batch into a function that takes one item. Batches run one at a
 * time, in order, and the items that arrive in the meantime form the next batch. Concurrent callers
 * therefore share one fsync or one RPC, while a single caller never waits for a batch to fill.
 *
 * @param run returns one result per item, in order, and must not defer all of them. A thrown error
 *   rejects the whole batch.
 */
export function batched<Item, Result>(
  run: (items: Item[]) => Promise<ItemResult<Result>[]>,
  options: BatchedOptions<Item> = {},
): BatchQueue<Item, Result> {
  const { name = "the queue", sizeOf, maxQueuedBytes = DEFAULT_MAX_QUEUED_BYTES } = options;
  /** In order of arrival, starting with the running batch. */
  let waiters = new Set<Waiter<Item, Result>>();
  let queuedBytes = 0;
  let isDraining = false;

  function hasRoomFor(bytes: number): boolean {
    return waiters.size < MAX_QUEUED_ITEMS && queuedBytes + bytes <= maxQueuedBytes;
  }

  function remove(waiter: Waiter<Item, Result>): void {
    waiters.delete(waiter);
    queuedBytes -= waiter.bytes;
    offAbort(waiter.signal, waiter.drop);
  }

  function dropIfAborted(waiter: Waiter<Item, Result>): void {
    if (waiter.signal?.aborted === true && !waiter.isRunning) {
      remove(waiter);
      waiter.reject(waiter.signal.reason);
    }
  }

  function startBatch(): Waiter<Item, Result>[] {
    const batch: Waiter<Item, Result>[] = [];
    let bytes = 0;
    for (const waiter of waiters) {
      if (waiter.isNeeded?.() === false) {
        remove(waiter);
        waiter.reject(NOT_NEEDED);
        continue;
      }

      bytes += waiter.bytes;
      if (batch.length === MAX_BATCH_ITEMS || (bytes > MAX_BATCH_BYTES && batch.length > 0)) {
        break;
      }
      waiter.isRunning = true;
      batch.push(waiter);
    }
    return batch;
  }

  async function runBatch(batch: Waiter<Item, Result>[]): Promise<void> {
    let results: ItemResult<Result>[];
    try {
      results = await run(batch.map(({ item }) => item));
    } catch (error) {
      for (const waiter of batch) {
        remove(waiter);
        waiter.reject(error);
      }
      return;
    }

    for (const [position, waiter] of batch.entries()) {
      const result = results[position];
      if (result === DEFERRED) {
        waiter.isRunning = false;
        dropIfAborted(waiter);
      } else if (result instanceof Error) {
        remove(waiter);
        waiter.reject(result);
      } else {
        remove(waiter);
        waiter.resolve(result as Result);
      }
    }
  }

  async function drain(): Promise<void> {
    isDraining = true;
    while (waiters.size > 0) {
      // Yield once, so that callers released by the previous batch can join this one.
      await new Promise((resolve) => setImmediate(resolve));
      const batch = startBatch();
      if (batch.length > 0) {
        await runBatch(batch);
      }

      // V8 links each table that a long-lived set has outgrown to the next one, with its contents.
      // Finished items would survive until a full garbage collection, so the set is replaced.
      if (waiters.size <= MAX_BATCH_ITEMS) {
        waiters = new Set(waiters);
      }
    }
    isDraining = false;
  }

  function enqueue(item: Item, options: EnqueueOptions = {}): Promise<Result> {
    const { signal, isNeeded, ignoreCapacity } = options;
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      const bytes = sizeOf?.(item) ?? 0;
      if (ignoreCapacity !== true && !hasRoomFor(bytes)) {
        throw new DndError("too-many-requests", `Overloaded: ${name} is full. Retry later`);
      }

      const drop = () => dropIfAborted(waiter);
      const waiter = { item, bytes, signal, isNeeded, isRunning: false, drop, resolve, reject };
      waiters.add(waiter);
      queuedBytes += bytes;
      onAbort(signal, drop);

      if (!isDraining) {
        void drain();
      }
    });
  }

  return Object.assign(enqueue, { hasRoomFor });
}
