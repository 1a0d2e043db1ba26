// One queue for each key. An item waits in the queues of all its keys, and starts once it is the
// first in each. Items that share a key start together, as one batch, which takes all of its keys
// at once.
//
// Every queue has its items in their order of arrival. The oldest item is therefore first in all of
// its queues, so none can wait for another in a cycle, and none starves.
//
// An item stays in its queues while it runs, and counts those in which it is not the first. Whether
// it may start is thus known without looking at its keys, of which it may have many thousands.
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
import { assertInvariant } from "@dnd/store/replica";

/** A batch is limited, so that it blocks the event loop only briefly. Its first item is exempt. */
const MAX_BATCH = { items: 500, keys: 1_000, bytes: 4 * 1024 * 1024 };

/** More than a server buffers for all its clients, so that only an embedded caller can reach it. */
const MAX_QUEUED_BYTES = 256 * 1024 * 1024;

export interface QueuedItem {
  readonly keys: readonly string[];
  readonly bytes: number;
  /** Drops the item while it waits, and fails it while it runs. */
  readonly signal: AbortSignal;
}

/**
 * Returns one result per item, and must not defer all unless one has aborted. A thrown error fails
 * all.
 *
 * @param signal aborts once all items have
 */
type RunBatch<Item, Result> = (items: Item[], signal: AbortSignal) => Promise<ItemResult<Result>[]>;

interface Waiter<Item, Result> {
  readonly item: Item;
  state: "waiting" | "running" | "ended";
  /** One for each key. */
  readonly places: Place<Item, Result>[];
  /** The number of its places that are behind another. */
  blockedCount: number;
  /** The batch in which it runs, if the members of that have different signals. */
  batch: { members: Waiter<Item, Result>[]; controller: AbortController } | undefined;
  readonly handleAbort: () => void;
  resolve(result: Result): void;
  reject(error: unknown): void;
}

/** An item's place in the queue of one key, which is a doubly linked list. */
interface Place<Item, Result> {
  readonly waiter: Waiter<Item, Result>;
  readonly queue: Queue<Item, Result>;
  previous: Place<Item, Result> | undefined;
  next: Place<Item, Result> | undefined;
}

interface Queue<Item, Result> {
  readonly key: string;
  last: Place<Item, Result> | undefined;
  /** The number and the size of its items that are waiting or running. */
  count: number;
  bytes: number;
}

export class KeyQueues<Item extends QueuedItem, Result> {
  readonly #run: RunBatch<Item, Result>;
  readonly #queues = new InFlightMap<string, Queue<Item, Result>>();
  /** The items that have become the first in all their queues. */
  readonly #ready: Waiter<Item, Result>[] = [];

  constructor(run: RunBatch<Item, Result>) {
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

      const waiter: Waiter<Item, Result> = {
        item,
        state: "waiting",
        places: [],
        blockedCount: 0,
        batch: undefined,
        handleAbort: () =>
          waiter.state === "running" ? abandon(waiter) : this.#dropIfAborted(waiter),
        resolve,
        reject,
      };
      item.keys.forEach((key) => this.#append(waiter, key));
      onAbort(item.signal, waiter.handleAbort);
      this.#scheduleIfReady(waiter);
    });
  }

  #isFull(key: string, addedBytes: number): boolean {
    const queue = this.#queues.get(key);
    const bytes = (queue?.bytes ?? 0) + addedBytes;
    return (queue?.count ?? 0) >= MAX_QUEUED_ITEMS || bytes > MAX_QUEUED_BYTES;
  }

  #append(waiter: Waiter<Item, Result>, key: string): void {
    const queue = this.#queues.get(key) ?? { key, last: undefined, count: 0, bytes: 0 };
    if (queue.last?.waiter === waiter) {
      // Skip a repeated key, or the item would wait for itself.
      return;
    }

    const place: Place<Item, Result> = { waiter, queue, previous: queue.last, next: undefined };
    if (queue.last === undefined) {
      this.#queues.set(key, queue);
    } else {
      queue.last.next = place;
      waiter.blockedCount++;
    }
    queue.last = place;
    queue.count++;
    queue.bytes += waiter.item.bytes;
    waiter.places.push(place);
  }

  /** Yields once, so that the other callers of this turn of the event loop can join a batch. */
  #scheduleIfReady(waiter: Waiter<Item, Result>): void {
    if (waiter.state !== "waiting" || waiter.blockedCount > 0) {
      return;
    }
    if (this.#ready.length === 0) {
      setImmediate(() => this.#startReady());
    }
    this.#ready.push(waiter);
  }

  #startReady(): void {
    for (const first of this.#ready.splice(0)) {
      // Skip an item that has been dropped in the meantime.
      if (first.state === "waiting") {
        void this.#runBatch(batchFrom(first));
      }
    }
  }

  async #runBatch(batch: Waiter<Item, Result>[]): Promise<void> {
    let results: ItemResult<Result>[];
    try {
      results = await this.#run(
        batch.map(({ item }) => item),
        start(batch),
      );
      const ends = ({ item }: Waiter<Item, Result>, position: number) =>
        results[position] !== DEFERRED || item.signal.aborted;
      assertInvariant(
        results.length === batch.length && batch.some(ends),
        "a batch has a result for each item, and ends at least one",
      );
    } catch (error) {
      results = batch.map(() => (error instanceof Error ? error : new Error(String(error))));
    }

    batch.forEach((waiter, position) => {
      const result = results[position];
      if (result === DEFERRED) {
        waiter.state = "waiting";
        this.#dropIfAborted(waiter);
        this.#scheduleIfReady(waiter);
        return;
      }
      this.#end(waiter);
      if (result instanceof Error) {
        waiter.reject(result);
      } else {
        waiter.resolve(result as Result);
      }
    });
  }

  #dropIfAborted(waiter: Waiter<Item, Result>): void {
    const { signal } = waiter.item;
    if (signal.aborted && waiter.state === "waiting") {
      this.#end(waiter);
      waiter.reject(signal.reason);
    }
  }

  #end(waiter: Waiter<Item, Result>): void {
    const { bytes, signal } = waiter.item;
    waiter.state = "ended";
    offAbort(signal, waiter.handleAbort);

    for (const place of waiter.places) {
      const { queue, previous, next } = place;
      queue.bytes -= bytes;
      if (--queue.count === 0) {
        this.#queues.delete(queue.key);
      }

      if (previous !== undefined) {
        previous.next = next;
      }
      if (next === undefined) {
        queue.last = previous;
      } else {
        next.previous = previous;
      }
      // Unlink the place, or once it is in the old generation it keeps all later ones alive.
      place.previous = place.next = undefined;

      if (previous === undefined && next !== undefined) {
        next.waiter.blockedCount--;
        this.#scheduleIfReady(next.waiter);
      }
    }
  }
}

/** Marks the members of a batch as running, and returns its signal. */
function start<Item extends QueuedItem, Result>(members: Waiter<Item, Result>[]): AbortSignal {
  // If all members share one abort signal, as is usual, reuse it. Creating one is expensive.
  const { signal } = (members[0] as Waiter<Item, Result>).item;
  const isShared = members.every(({ item }) => item.signal === signal);
  const batch = isShared ? undefined : { members, controller: new AbortController() };

  for (const member of members) {
    assertInvariant(member.state === "waiting", "an item runs in one batch at a time");
    member.state = "running";
    member.batch = batch;
  }
  return batch?.controller.signal ?? signal;
}

/** A batch runs until all its members have aborted. One that aborts earlier fails on its own. */
function abandon<Item extends QueuedItem, Result>(waiter: Waiter<Item, Result>): void {
  const { batch } = waiter;
  if (batch === undefined) {
    return;
  }
  if (batch.members.every(({ item }) => item.signal.aborted)) {
    // A wait for an intent fails with this reason, which the callers get.
    const reason = new DndError("timeout", "Timed out waiting for the transaction on a key");
    batch.controller.abort(reason);
  } else {
    waiter.reject(waiter.item.signal.reason);
  }
}

/** Returns an item that is ready, followed by those that wait only for the items before them. */
function batchFrom<Item extends QueuedItem, Result>(
  first: Waiter<Item, Result>,
): Waiter<Item, Result>[] {
  const batch = [first];
  let keyCount = first.places.length;
  let bytes = first.item.bytes;
  /** How many places of an item are directly behind a member of the batch. */
  let reachedCounts: Map<Waiter<Item, Result>, number> | undefined;

  for (const member of batch) {
    for (const { next } of member.places) {
      if (next === undefined) {
        continue;
      }
      const { waiter } = next;
      reachedCounts ??= new Map();
      const reachedCount = (reachedCounts.get(waiter) ?? 0) + 1;
      reachedCounts.set(waiter, reachedCount);

      const addedKeyCount = waiter.places.length - waiter.blockedCount;
      const fits =
        batch.length < MAX_BATCH.items &&
        bytes + waiter.item.bytes <= MAX_BATCH.bytes &&
        keyCount + addedKeyCount <= MAX_BATCH.keys;
      if (fits && reachedCount === waiter.blockedCount) {
        batch.push(waiter);
        keyCount += addedKeyCount;
        bytes += waiter.item.bytes;
      }
    }
  }
  return batch;
}
