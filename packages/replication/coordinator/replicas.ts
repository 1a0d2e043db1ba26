// The line between the protocol and the policy.
//
// The *protocol* is what a read, a write and a round of Paxos do: read.ts, write.ts and
// atomic/proposer.ts. The *policy* is whom they ask, how long they wait, and what they settle for:
// policy/. It is chosen once for each request, by its consistency level, and the protocol sees only
// this interface of it. The lint rules keep it so.
//
// A lookup or a write that meets a transaction in the middle of its commit waits for its end. The
// policy does that too (policy/pending.ts), so the protocol sees every transaction whole.
//
// The unit is a set of keys, which share their messages and their timer. Each key still has a
// promise of its own, so that one which needs a retry, a fetch or a repair delays no other.
import type { Entry, PaxosMessage, Vote } from "@dnd/protocol";
import type { KeyRecord, ReadDetail } from "../replica/replica.ts";

/**
 * What a lookup needs. `version` is for a write: it is a header, but also a best effort, which is
 * answered even if no replica can confirm that the key is absent.
 */
export type LookupDetail = ReadDetail | "version";

/** A majority intersects any later quorum. A write of the request may require more replicas. */
export type Reach = "majority" | "as-a-write";

/** The newest record of a key on the replicas that have answered. */
export interface Found {
  /** It may be a tombstone, or have expired. Undefined if none of them has a record. */
  record: KeyRecord | undefined;
  /** Whether they are a quorum, so that the record includes every write that a quorum has. */
  isFromQuorum: boolean;
  /** Whether a quorum was wanted, and no majority could answer. */
  isDegraded: boolean;
  /**
   * Present if some replicas of the quorum lack the record. Writes it back, by default to a
   * majority, and resolves to what may then be reported.
   */
  repair?: ((reach?: Reach) => Promise<Found>) | undefined;
}

/** How widely an entry has been stored. */
export interface Acks {
  /** How many replicas had stored it when it was acknowledged. Fallbacks do not count. */
  acked: number;
  /** How many the consistency level required. */
  required: number;
  /** How many replicas the key has. */
  replicas: number;
  /** Whether a quorum was wanted, and no majority could answer. */
  isDegraded: boolean;
}

/** The replicas of any keys, as one request uses them. Each method returns a promise per key. */
export interface Replicas {
  /** @throws {DndError} `quorum-unavailable`, `not-ready` or `timeout` */
  lookUp(keys: readonly string[], detail: LookupDetail): Promise<Found>[];
  /** @throws {DndError} with the `outcome` of the write */
  store(entries: readonly Entry[]): Promise<Acks>[];
}

/** Replicas that answer with a quorum or not at all. Only these may be used for consensus. */
export interface StrictReplicas extends Replicas {
  readonly mayDegrade: false;
  /**
   * Sends a Prepare or an Accept, and returns the votes of at least a quorum.
   *
   * @throws {DndError} `quorum-unavailable` or `storage-full`
   */
  poll(message: PaxosMessage): Promise<Vote[]>;
  /**
   * Stores an entry that only some voters had. Its failure has no effect of the caller to report.
   *
   * @throws {DndError} `quorum-unavailable` or `storage-full`
   */
  writeBack(entry: Entry): Promise<unknown>;
  /** Returns replicas whose lookups and writes do not wait for the transactions that they meet. */
  ignoringIntents(): StrictReplicas;
  /** Whether the votes on a key leave a quorum of disks that may have space for a value. */
  hasSpace(key: string, votes: readonly Vote[]): boolean;
  /**
   * Reads a key or a register on this node alone. It may be stale, and so serves only to save work.
   * Resolves to undefined if this node is no in-sync replica, or its disk is slow or fails.
   */
  peek(key: string): Promise<{ record: Entry | undefined } | undefined>;
}
