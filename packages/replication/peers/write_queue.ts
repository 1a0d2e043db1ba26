// The writes that are on their way to one peer.
//
// They travel in two lanes, so that a client's small write does not wait for the megabytes of a
// large value or an import. On a distant link, each lane also has several batches in flight. Writes
// therefore overtake each other, except for those of one key: a replica ignores a version that
// arrives after a later one, and its watchers would never see it. A small write follows an earlier
// one of its key into the bulk lane. A large write stays out of the small lane, and waits instead.
import {
  ask,
  batched,
  type BatchQueue,
  InFlightMap,
  performance,
  type Priority,
  type Recipient,
} from "@dnd/async";
import type { Entry } from "@dnd/protocol";
import type { ReplicaResponse, WriteTerms } from "../replica/replica.ts";
import { SMALL_VALUE_BYTES } from "../rpc/size_classes.ts";
import type { LaneOptions, Outbox } from "./outbox.ts";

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

type SendWrites = (writes: Write[], lane: LaneOptions) => Promise<(ReplicaResponse | Error)[]>;

interface Lane {
  readonly queue: BatchQueue<QueuedWrite, ReplicaResponse>;
  /** When its newest write was queued. */
  lastQueuedAt: number;
  /** The oldest write of each batch in flight. */
  readonly inFlight: QueuedWrite[];
}

/** The writes that were queued between two calls of {@linkcode WriteQueue.settled}. */
interface Generation {
  pendingCount: number;
  onSettled?: () => void;
}

interface QueuedWrite extends Recipient<ReplicaResponse> {
  readonly write: Write;
  readonly queuedAt: number;
  readonly lane: Lane;
  /** An earlier write of the key in the other lane, which has to end before this one is sent. */
  readonly predecessor: Promise<unknown> | undefined;
  readonly recipients: Recipient<ReplicaResponse>[];
}

export class WriteQueue {
  readonly #smallLane: Lane;
  readonly #bulkLane: Lane;
  /** The latest unacknowledged write of each key. */
  readonly #latest = new InFlightMap<string, QueuedWrite>();
  #generation: Generation = { pendingCount: 0 };
  #earlierGenerations = Promise.resolve();

  constructor(send: SendWrites, outbox: Outbox) {
    this.#smallLane = createLane(send, outbox.small);
    this.#bulkLane = createLane(send, outbox.large);
  }

  /**
   * The largest gap, in either lane, between the queueing of a write in flight and of the newest
   * write. It grows while writes arrive faster than they leave, but not while a burst drains.
   */
  get delayMs(): number {
    return Math.max(delayOf(this.#smallLane), delayOf(this.#bulkLane));
  }

  /** Whether the write would be accepted now. The lanes share their limit in bytes. */
  hasRoomFor(entry: Entry): boolean {
    const bytes = entryBytes(entry);
    const bulk = this.#bulkLane.queue;
    return this.#smallLane.queue.hasRoomFor(bytes + bulk.queuedBytes()) && bulk.hasRoomFor(bytes);
  }

  /** Queues a write, which is never dropped. The caller has checked {@linkcode hasRoomFor}. */
  add(write: Write, to: Recipient<ReplicaResponse>): void {
    const { entry, priority, isDemoted } = write;
    // If the same value is already queued or in flight, share its response. Otherwise every read of
    // the key would queue it again as a read repair until the first one arrives.
    const latest = this.#latest.get(entry.key);
    if (latest !== undefined && isSameValue(latest.write.entry, entry) && isDemoted !== true) {
      latest.recipients.push(to);
      return;
    }

    const isBulk = priority !== "client" || entryBytes(entry) > SMALL_VALUE_BYTES;
    const lane = isBulk ? this.#bulkLane : (latest?.lane ?? this.#smallLane);
    const generation = this.#generation;
    const queued: QueuedWrite = {
      write,
      queuedAt: performance.now(),
      lane,
      predecessor: latest === undefined || latest.lane === lane ? undefined : endOf(latest),
      recipients: [to],
      receive: (outcome) => this.#end(queued, generation, outcome),
    };

    generation.pendingCount++;
    this.#latest.set(entry.key, queued);
    lane.lastQueuedAt = queued.queuedAt;
    lane.queue.send(queued, queued);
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

  #end(queued: QueuedWrite, generation: Generation, outcome: ReplicaResponse | Error): void {
    const { key } = queued.write.entry;
    if (this.#latest.get(key) === queued) {
      this.#latest.delete(key);
    }
    if (--generation.pendingCount === 0) {
      generation.onSettled?.();
    }
    for (const to of queued.recipients) {
      to.receive(outcome);
    }
  }
}

function createLane(send: SendWrites, options: LaneOptions): Lane {
  const inFlight: QueuedWrite[] = [];
  async function sendBatch(batch: QueuedWrite[]): Promise<(ReplicaResponse | Error)[]> {
    const oldest = batch[0] as QueuedWrite;
    inFlight.push(oldest);
    try {
      if (batch.some(({ predecessor }) => predecessor !== undefined)) {
        await Promise.all(batch.flatMap(({ predecessor }) => predecessor ?? []));
      }
      const writes = batch.map(({ write }) => write);
      return await send(writes, options);
    } finally {
      inFlight.splice(inFlight.indexOf(oldest), 1);
    }
  }

  const queue = batched(sendBatch, {
    ...options,
    sizeOf: ({ write }) => entryBytes(write.entry),
    keyOf: ({ write }) => write.entry.key,
  });
  return { queue, lastQueuedAt: 0, inFlight };
}

function delayOf({ inFlight, lastQueuedAt }: Lane): number {
  return inFlight.reduce((most, { queuedAt }) => Math.max(most, lastQueuedAt - queuedAt), 0);
}

/** Resolves once a write has succeeded or failed. Its own recipients get the error. */
function endOf({ recipients }: QueuedWrite): Promise<unknown> {
  return Promise.allSettled([ask<ReplicaResponse>((to) => recipients.push(to))]);
}

function isSameValue(a: Entry, b: Entry): boolean {
  return a.version === b.version && a.value !== undefined && b.value !== undefined;
}

/** The approximate memory use of an entry. */
export function entryBytes({ key, value }: Entry): number {
  return ENTRY_OVERHEAD_BYTES + key.length + (value?.length ?? 0);
}
