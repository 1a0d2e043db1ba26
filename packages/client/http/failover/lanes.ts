// Tells the nodes which receipts they no longer need, without a further message or header. Each
// idempotency key belongs to a *lane*, which carries one update at a time, like a session's slot in
// NFS (RFC 8881, section 2.10.6). The lane's next key thus acknowledges the previous one, and a
// stored key needs a receipt for each lane instead of one for each update.
import { idempotencyKeyInLane, MAX_TAG_AGE_MS, type RepeatTag } from "@dnd/api";

const LANE_ID_BYTES = 7;

interface Lane {
  id: string;
  /** The time of its latest key, which the next must exceed. */
  timeMs: number;
}

/** Creates the idempotency keys of one client, in as few lanes as it can. */
export class Lanes {
  /** The lane that was released last is at the end. */
  #free: Lane[] = [];
  readonly #busy = new WeakMap<RepeatTag, Lane>();

  /** @param timeMs the cluster's time, as an integer */
  acquire(timeMs: number): RepeatTag {
    const id =
      this.#takeFree(timeMs) ?? crypto.getRandomValues(new Uint8Array(LANE_ID_BYTES)).toHex();
    const tag = { idempotencyKey: idempotencyKeyInLane(id, timeMs) };
    this.#busy.set(tag, { id, timeMs });
    return tag;
  }

  /** Frees the lane of a tag, if it has one. From then on, the nodes may refuse that tag. */
  release(tag: RepeatTag): void {
    const lane = this.#busy.get(tag);
    if (lane !== undefined) {
      this.#busy.delete(tag);
      this.#free.push(lane);
    }
  }

  #takeFree(timeMs: number): string | undefined {
    // Start afresh after a pause, when the lanes' receipts have expired. The process may have been
    // restored from a snapshot, and its clones would otherwise create the same keys.
    if (Math.abs(timeMs - (this.#free.at(-1)?.timeMs ?? timeMs)) > MAX_TAG_AGE_MS) {
      this.#free = [];
    }

    const position = this.#free.findLastIndex((lane) => lane.timeMs < timeMs);
    return position < 0 ? undefined : this.#free.splice(position, 1)[0]?.id;
  }
}
