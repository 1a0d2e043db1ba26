// One queue for each key. An item waits in the queues of all its keys, and starts once it is the
// first in each, and none of them is in use. Items that share a key start together, as one batch,
// which takes all of its keys at once.
//
// Every queue has its items in their order of arrival. The oldest item is therefore first in all of
// its queues, so none can wait for another in a cycle, and none starves.
import { DndError } from "@dnd/api";
import {
  DEFERRED,
  InFlightMap,
  type ItemResult,
  MAX_QUEUED_ITEMS,
  offAbort,
  onAbort,
  setImmediate,
} from "@dnd/async";

/** A batch is limited, so that it blocks the event loop only briefly. Its first item is exempt. */
const MAX_BATCH = { items: 500, keys: 1_000, bytes: 4 * 1024 * 1024 };

/** More than a server buffers for all its clients, so that only an embedded caller can reach it. */
const MAX_QUEUED_BYTES = 256 * 1024 * 1024;

export interface QueuedItem {
  readonly keys: readonly string[];
  readonly bytes: number;
  /** Drops the item while it waits. */
  readonly signal: AbortSignal;
}

interface Waiter<Item, Result> {
  readonly item: Item;
  state: "waiting" | "running" | "ended";
  readonly drop: () => void;
  resolve(result: Result): void;
  reject(error: unknown): void;
}

interface Queue<Item, Result> {
  /** From `head` on, in order of arrival. Those that have been dropped may linger. */
  waiters: Waiter<Item, Result>[];
  head: number;
  /** The number and the size of its items that are waiting or running. */
  count: number;
  bytes: number;
  isInUse: boolean;
}

export class KeyQueues<Item extends QueuedItem, Result> {
  readonly #run: (items: Item[]) => Promise<ItemResult<Result>[]>;
  readonly #queues = new InFlightMap<string, Queue<Item, Result>>();
  /** The keys whose first item may have become able to start. */
  #changedKeys: string[] = [];

  /** @param run returns one result per item, and must not defer all. A thrown error fails all. */
  constructor(run: (items: Item[]) => Promise<ItemResult<Result>[]>) {
    this.#run = run;
  }

  /** How many items of a key are waiting or running. */
  countOf(key: string): number {
    return this.#queues.get(key)?.count ?? 0;
  }

  /** @throws {DndError} `too-many-requests` if a queue is full; the reason of the item's signal */
  add(item: Item): Promise<Result> {
    return new Promise((resolve, reject) => {
      item.signal.throwIfAborted();
      if (item.keys.some((key) => this.#isFull(key, item.bytes))) {
        const message = "Overloaded: the queue of the key is full. Retry later";
        throw new DndError("too-many-requests", message);
      }

      const drop = () => this.#dropIfAborted(waiter);
      const waiter: Waiter<Item, Result> = { item, state: "waiting", drop, resolve, reject };
      for (const key of item.keys) {
        const queue = this.#queues.get(key) ?? this.#create(key);
        queue.waiters.push(waiter);
        queue.count++;
        queue.bytes += item.bytes;
      }
      onAbort(item.signal, drop);
      this.#schedule(item.keys.slice(0, 1));
    });
  }

  #isFull(key: string, addedBytes: number): boolean {
    const { count = 0, bytes = 0 } = this.#queues.get(key) ?? {};
    return count >= MAX_QUEUED_ITEMS || bytes + addedBytes > MAX_QUEUED_BYTES;
  }

  #create(key: string): Queue<Item, Result> {
    const queue = { waiters: [], head: 0, count: 0, bytes: 0, isInUse: false };
    this.#queues.set(key, queue);
    return queue;
  }

  #queueOf(key: string): Queue<Item, Result> {
    return this.#queues.get(key) as Queue<Item, Result>;
  }

  /** Yields once, so that the other callers of this turn of the event loop can join a batch. */
  #schedule(keys: Iterable<string>): void {
    const isScheduled = this.#changedKeys.length > 0;
    for (const key of keys) {
      if (this.#queues.get(key)?.isInUse === false) {
        this.#changedKeys.push(key);
      }
    }
    if (!isScheduled && this.#changedKeys.length > 0) {
      setImmediate(() => this.#changedKeys.splice(0).forEach((key) => this.#startFrom(key)));
    }
  }

  /** Starts the first item of a key if it can, with all others that it is connected to. */
  #startFrom(firstKey: string): void {
    if (this.#queues.get(firstKey)?.isInUse !== false) {
      return;
    }

    const batch: Waiter<Item, Result>[] = [];
    const taken = new Set<string>();
    const open = [firstKey];
    let bytes = 0;
    const mayJoin = (waiter: Waiter<Item, Result>) => {
      const { keys, bytes: addedBytes } = waiter.item;
      const isTooMuch =
        batch.length >= MAX_BATCH.items ||
        bytes + addedBytes > MAX_BATCH.bytes ||
        taken.size + keys.filter((key) => !taken.has(key)).length > MAX_BATCH.keys;
      const isNext = (key: string) =>
        !this.#queueOf(key).isInUse && firstOf(this.#queueOf(key)) === waiter;
      return (batch.length === 0 || !isTooMuch) && keys.every(isNext);
    };

    for (const key of open) {
      const waiter = firstOf(this.#queueOf(key));
      if (waiter !== undefined && mayJoin(waiter)) {
        waiter.state = "running";
        batch.push(waiter);
        bytes += waiter.item.bytes;
        waiter.item.keys.forEach((each) => taken.add(each));
        open.push(...waiter.item.keys);
      }
    }

    if (batch.length > 0) {
      for (const key of taken) {
        const queue = this.#queueOf(key);
        firstOf(queue);
        queue.waiters.splice(0, queue.head);
        queue.head = 0;
        queue.isInUse = true;
      }
      void this.#runBatch(batch, taken);
    }
  }

  async #runBatch(batch: Waiter<Item, Result>[], keys: ReadonlySet<string>): Promise<void> {
    let results: ItemResult<Result>[];
    try {
      results = await this.#run(batch.map(({ item }) => item));
    } catch (error) {
      results = batch.map(() => (error instanceof Error ? error : new Error(String(error))));
    }
    keys.forEach((key) => (this.#queueOf(key).isInUse = false));

    const deferred = batch.filter((_, position) => results[position] === DEFERRED);
    for (const waiter of deferred.toReversed()) {
      waiter.state = "waiting";
      for (const queue of waiter.item.keys.map((key) => this.#queueOf(key))) {
        queue.waiters.splice(queue.head, 0, waiter);
      }
    }
    batch.forEach((waiter, position) => {
      const result = results[position];
      if (result === DEFERRED) {
        this.#dropIfAborted(waiter);
        return;
      }
      this.#end(waiter);
      if (result instanceof Error) {
        waiter.reject(result);
      } else {
        waiter.resolve(result as Result);
      }
    });
    this.#schedule(keys);
  }

  #dropIfAborted(waiter: Waiter<Item, Result>): void {
    const { signal, keys } = waiter.item;
    if (signal.aborted && waiter.state === "waiting") {
      this.#end(waiter);
      waiter.reject(signal.reason);
      this.#schedule(keys);
    }
  }

  #end(waiter: Waiter<Item, Result>): void {
    const { keys, bytes, signal } = waiter.item;
    waiter.state = "ended";
    offAbort(signal, waiter.drop);
    for (const key of keys) {
      const queue = this.#queueOf(key);
      queue.bytes -= bytes;
      if (--queue.count === 0) {
        this.#queues.delete(key);
      } else if (queue.isInUse && queue.waiters.length > 2 * queue.count) {
        // Behind a batch that has stalled, the dropped items would pile up.
        queue.waiters = queue.waiters.filter(({ state }) => state === "waiting");
        queue.head = 0;
      }
    }
  }
}

/** Returns the first item that is waiting, and moves the head there. */
function firstOf<Item, Result>(queue: Queue<Item, Result>): Waiter<Item, Result> | undefined {
  while (queue.head < queue.waiters.length && queue.waiters[queue.head]?.state !== "waiting") {
    queue.head++;
  }
  return queue.waiters[queue.head];
}
