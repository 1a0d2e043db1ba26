// The hints of a coordinator: for each peer, the keys of the writes that did not reach that peer.
//
// A hint is only a key. Unlike a stored copy of the write, it cannot become outdated, so it cannot
// undo a later delete, and a key that is overwritten many times takes one hint. Hints are kept in
// memory and may be dropped at any time, because anti-entropy finds the same differences, only at a
// higher cost. hint_delivery.ts sends them.
import { partitionOf } from "@dnd/protocol";
import type { ReplicationEmitter } from "../events.ts";
import type { Placement } from "../placement/placement.ts";

const MAX_BYTES_PER_PEER = 32 * 1024 * 1024;

/** For all peers together. */
const MAX_BYTES = 2 * MAX_BYTES_PER_PEER;

/** The approximate memory use of a hint, apart from the characters of its key. */
const HINT_OVERHEAD_BYTES = 48;

interface PeerHints {
  /** The oldest first. Never empty. */
  readonly keys: Set<string>;
  bytes: number;
}

export class HintStore {
  readonly #placement: Placement;
  readonly #events: ReplicationEmitter;
  readonly #byPeerId = new Map<string, PeerHints>();
  #bytes = 0;

  constructor({ placement, events }: { placement: Placement; events: ReplicationEmitter }) {
    this.#placement = placement;
    this.#events = events;
  }

  /** The number of hints for all peers. */
  get size(): number {
    return this.#byPeerId.values().reduce((sum, { keys }) => sum + keys.size, 0);
  }

  /** The ids of the peers for which there are hints. */
  get peerIds(): string[] {
    return [...this.#byPeerId.keys()];
  }

  has(peerId: string): boolean {
    return this.#byPeerId.has(peerId);
  }

  countFor(peerId: string): number {
    return this.#byPeerId.get(peerId)?.keys.size ?? 0;
  }

  /** Records that a peer has missed a write of a key, unless the peer is no replica of that key. */
  add(peerId: string, key: string): void {
    const hints = this.#byPeerId.get(peerId) ?? { keys: new Set(), bytes: 0 };
    const isReplica = this.#placement.routingTable.partitionsOf(peerId).has(partitionOf(key));
    if (!isReplica || hints.keys.has(key)) {
      return;
    }

    const bytes = hintBytes(key);
    if (hints.bytes + bytes > MAX_BYTES_PER_PEER || this.#bytes + bytes > MAX_BYTES) {
      this.#events.emit("hints", { result: "dropped", count: 1 });
      return;
    }

    // Copy the key. V8 may represent it as a slice of the request, and keep all of that in memory.
    hints.keys.add(Buffer.from(key).toString());
    hints.bytes += bytes;
    this.#bytes += bytes;
    this.#byPeerId.set(peerId, hints);
  }

  /** Records a write for the replicas that it is not sent to, because they are down. */
  addForDownReplicas(key: string): void {
    for (const { id, isAlive } of this.#placement.peers) {
      if (!isAlive) {
        this.add(id, key);
      }
    }
  }

  /** Removes up to `limit` of the oldest hints for a peer, and returns their keys. */
  take(peerId: string, limit: number): string[] {
    const hints = this.#byPeerId.get(peerId);
    if (hints === undefined) {
      return [];
    }

    const taken = hints.keys.values().take(limit).toArray();
    for (const key of taken) {
      hints.keys.delete(key);
      hints.bytes -= hintBytes(key);
      this.#bytes -= hintBytes(key);
    }

    if (hints.keys.size === 0) {
      this.#byPeerId.delete(peerId);
    }
    return taken;
  }

  /** Drops the hints for members that have no partitions any more, such as removed ones. */
  dropObsolete(): void {
    const { memberIds } = this.#placement.routingTable;
    for (const [peerId, { keys, bytes }] of this.#byPeerId) {
      if (!memberIds.includes(peerId)) {
        this.#byPeerId.delete(peerId);
        this.#bytes -= bytes;
        this.#events.emit("hints", { result: "dropped", count: keys.size });
      }
    }
  }
}

function hintBytes(key: string): number {
  return HINT_OVERHEAD_BYTES + 2 * key.length;
}
