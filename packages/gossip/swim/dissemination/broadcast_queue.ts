import { encodeUnchecked, type MemberUpdate } from "@dnd/protocol";

interface Broadcast {
  readonly update: MemberUpdate;
  readonly sizeBytes: number;
  transmissions: number;
}

interface TakeOptions {
  /** The number of transmissions after which an update leaves the queue. */
  readonly transmissionLimit: number;

  /** Updates about this member are skipped: the buddy system already covers the recipient. */
  readonly recipientId: string | undefined;
}

/**
 * The queue overflows only in a burst of changes, as when a network partition heals. Push-pull sync
 * then delivers the dropped updates, and needs fewer packets for so many than gossip would.
 */
const MAX_BROADCASTS = 100;

/** The protobuf tag and length prefix of an update within a packet. */
const FIELD_OVERHEAD_BYTES = 3;

/** Returns the bytes that an update occupies in a packet. */
export function encodedSize(update: MemberUpdate): number {
  return encodeUnchecked("MemberUpdate", update).length + FIELD_OVERHEAD_BYTES;
}

/**
 * The buffer of recent updates that wait to be piggybacked (SWIM section 4.1; memberlist's
 * `TransmitLimitedQueue`). The updates that have been sent least often go first.
 */
export class BroadcastQueue {
  /** By member id, oldest first. */
  readonly #broadcasts = new Map<string, Broadcast>();

  get isEmpty(): boolean {
    return this.#broadcasts.size === 0;
  }

  /** Queues an update, replacing any earlier one about the same member. */
  add(update: MemberUpdate): void {
    this.#broadcasts.delete(update.id);

    const [oldestId] = this.#broadcasts.keys();
    if (oldestId !== undefined && this.#broadcasts.size >= MAX_BROADCASTS) {
      this.#broadcasts.delete(oldestId);
    }

    this.#broadcasts.set(update.id, { update, sizeBytes: encodedSize(update), transmissions: 0 });
  }

  /** Returns the updates that fit into `budgetBytes`, and counts one transmission for each. */
  take(budgetBytes: number, { transmissionLimit, recipientId }: TakeOptions): MemberUpdate[] {
    const broadcasts = [...this.#broadcasts.values()];
    broadcasts.sort((a, b) => a.transmissions - b.transmissions);

    const updates: MemberUpdate[] = [];
    let remainingBytes = budgetBytes;
    for (const broadcast of broadcasts) {
      const { update, sizeBytes } = broadcast;
      if (sizeBytes > remainingBytes || update.id === recipientId) {
        continue;
      }

      updates.push(update);
      remainingBytes -= sizeBytes;
      broadcast.transmissions++;
      if (broadcast.transmissions >= transmissionLimit) {
        this.#broadcasts.delete(update.id);
      }
    }

    return updates;
  }
}
