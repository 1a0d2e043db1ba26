import type { Packet } from "@dnd/protocol";

const WINDOW_MS = 1_000;

/** Each update that changes a member becomes a message to the main thread. */
export const MAX_UPDATES_PER_WINDOW = 10_000;

/** Each sync request scans the member list, and is answered with up to 16 packets. */
export const MAX_SYNC_REQUESTS_PER_WINDOW = 100;

/**
 * Limits the rate of the expensive parts of incoming packets. The protocol repeats whatever is
 * removed, as it does after packet loss. Pings and acks always pass, so that a flood does not cause
 * false suspicions.
 */
export class FloodGuard {
  #windowStartMs = -Infinity;
  #updates = 0;
  #syncRequests = 0;

  /** Returns the packet itself, or a copy without the parts that exceed their rate. */
  admit(packet: Packet, nowMs: number): Packet {
    if (nowMs - this.#windowStartMs >= WINDOW_MS) {
      this.#windowStartMs = nowMs;
      this.#updates = 0;
      this.#syncRequests = 0;
    }

    let admitted = packet;
    this.#updates += packet.updates.length;
    if (packet.updates.length > 0 && this.#updates > MAX_UPDATES_PER_WINDOW) {
      // Keep one update about the sender or the recipient. It may be a suspicion or its refutation,
      // and dropping those could get a healthy member declared dead.
      const own = packet.updates.find(({ id }) => id === packet.sender || id === packet.recipient);
      admitted = { ...admitted, updates: own === undefined ? [] : [own] };
    }
    if (packet.syncRequest !== undefined && ++this.#syncRequests > MAX_SYNC_REQUESTS_PER_WINDOW) {
      admitted = { ...admitted, syncRequest: undefined };
    }
    return admitted;
  }
}
