// The writes that are on their way to one peer.
//
// They travel in two lanes, so that a client's small write does not wait for the megabytes of a
// large value or an import. On a distant link, each lane also has several batches in flight. Writes
// therefore overtake each other, except for those of one key: a replica ignores a version that
// arrives after a later one, and its watchers would never see it. A small write follows an earlier
// one of its key into the bulk lane. A large write stays out of the small lane, and waits instead.
import { batched, type BatchQueue, InFlightMap, performance, type Priority } from "@dnd/async";
import type { Entry } from "@dnd/protocol";
import type { ReplicaResponse, WriteTerms } from "../replica/replica.ts";
import { SMALL_VALUE_BYTES } from "../rpc/size_classes.ts";

/** The approximate memory use of an entry, apart from its key and value. */
export const ENTRY_OVERHEAD_BYTES = 200;

export interface Write extends WriteTerms {
  entry: Entry;
  priority: Priority;
  /** The digest of the routing table, if the write was sent to all replicas in that table. */
  routingDigest: number | undefined;
  /** The store's `repairedAt` when the write was queued. */
  repairedAt: number;
}

type SendWrites = (writes: Write[]) => Promise<(ReplicaResponse | Error)[]>;
type Lane = BatchQueue<QueuedWrite, ReplicaResponse>;

/** The writes that were queued between two calls of {@linkcode WriteQueue.settled}. */
interface Generation {
  pendingCount: number;
  onSettled?: () => void;
}

interface QueuedWrite extends Write {
  queuedAt: number;
  lane: Lane;
  /** An earlier write of the key in the other lane, which has to end before this one is sent. */
  predecessor: Promise<unknown> | undefined;
  generation: Generation;
  /** Set as soon as the write is queued. */
  response: Promise<ReplicaResponse> | undefined;
}

export class WriteQueue {
  readonly #smallLane: Lane;
  readonly #bulkLane: Lane;
  /** The latest unacknowledged write of each key. */
  readonly #latest = new InFlightMap<string, QueuedWrite>();
  readonly #batchesInFlight = new Set<QueuedWrite[]>();
  readonly #lastQueuedAt = new Map<Lane, number>();
  #generation: Generation = { pendingCount: 0 };
  #earlierGenerations = Promise.resolve();

  /** @param transitMs returns the round trip to a distant peer; see {@linkcode batched} */
  constructor(send: SendWrites, transitMs: () => number | undefined) {
    const sendBatch = async (writes: QueuedWrite[]) => {
      this.#batchesInFlight.add(writes);
      try {
        if (writes.some(({ predecessor }) => predecessor !== undefined)) {
          await Promise.allSettled(writes.flatMap(({ predecessor }) => predecessor ?? []));
        }
        return await send(writes);
      } finally {
        this.#forget(writes);
      }
    };
    const createLane = (): Lane =>
      batched(sendBatch, {
        sizeOf: ({ entry }) => entryBytes(entry),
        keyOf: ({ entry }) => entry.key,
        transitMs,
        lingers: true,
      });
    this.#smallLane = createLane();
    this.#bulkLane = createLane();
  }

  /**
   * The largest gap, in either lane, between the queueing of a write in flight and of the newest
   * write. It grows while writes arrive faster than they leave, but not while a burst drains.
   */
  get delayMs(): number {
    const delays = [...this.#batchesInFlight].map(([oldest]) =>
      oldest === undefined ? 0 : (this.#lastQueuedAt.get(oldest.lane) ?? 0) - oldest.queuedAt,
    );
    return Math.max(0, ...delays);
  }

  /** Whether the write would be accepted now. The lanes share their limit in bytes. */
  hasRoomFor(entry: Entry): boolean {
    const bytes = entryBytes(entry);
    return (
      this.#smallLane.hasRoomFor(bytes + this.#bulkLane.queuedBytes()) &&
      this.#bulkLane.hasRoomFor(bytes)
    );
  }

  /** Queues a write. The caller has checked {@linkcode hasRoomFor}. */
  add(request: Write): Promise<ReplicaResponse> {
    const { entry, priority, deadline, isDemoted, routingDigest, repairedAt } = request;
    // If the same value is already queued or in flight, share its response. Otherwise every read of
    // the key would queue it again as a read repair until the first one arrives.
    const latest = this.#latest.get(entry.key);
    if (latest?.response !== undefined && isSameValue(latest.entry, entry) && isDemoted !== true) {
      return latest.response;
    }

    const isBulk = priority !== "client" || entryBytes(entry) > SMALL_VALUE_BYTES;
    const lane = isBulk ? this.#bulkLane : (latest?.lane ?? this.#smallLane);
    const write: QueuedWrite = {
      entry,
      priority,
      deadline,
      isDemoted,
      routingDigest,
      repairedAt,
      queuedAt: performance.now(),
      lane,
      predecessor: latest?.lane === lane ? undefined : latest?.response,
      generation: this.#generation,
      response: undefined,
    };

    write.response = lane(write);
    write.generation.pendingCount++;
    this.#latest.set(entry.key, write);
    this.#lastQueuedAt.set(lane, write.queuedAt);
    return write.response;
  }

  /** Resolves once the writes queued so far have succeeded or failed. */
  async settled(): Promise<void> {
    const generation = this.#generation;
    if (generation.pendingCount > 0) {
      const ended = new Promise<void>((resolve) => (generation.onSettled = resolve));
      this.#earlierGenerations = this.#earlierGenerations.then(() => ended);
      this.#generation = { pendingCount: 0 };
    }
    await this.#earlierGenerations;
  }

  #forget(writes: QueuedWrite[]): void {
    this.#batchesInFlight.delete(writes);
    for (const write of writes) {
      const { entry, generation } = write;
      if (this.#latest.get(entry.key) === write) {
        this.#latest.delete(entry.key);
      }
      if (--generation.pendingCount === 0) {
        generation.onSettled?.();
      }
    }
  }
}

function isSameValue(a: Entry, b: Entry): boolean {
  return a.version === b.version && a.value !== undefined && b.value !== undefined;
}

/** The approximate memory use of an entry. */
export function entryBytes({ key, value }: Entry): number {
  return ENTRY_OVERHEAD_BYTES + key.length + (value?.length ?? 0);
}
