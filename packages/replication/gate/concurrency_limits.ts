// Decides when operations start, so that the running ones fit into memory.
//
// Each operation takes a share of one bulkhead (bulkhead.ts). Operations are separated by what can
// make them slow, so that a hung disk, a hung replica or a large value holds up only those that
// need it:
//
//     reads                       by the replicas that they wait for
//     large values that a transaction reads
//     small unconditional writes  by the replicas that they wait for
//     large unconditional writes
//     rounds of atomic updates    by size, because every round waits for a majority
//
// A round takes one share for all its updates. Those that wait for their key hold none, so a hot
// key delays no other key. A share that exceeds its bulkhead runs alone, so a node coordinates the
// largest transactions one at a time. That also bounds what their replicas receive from it.
//
// A front end whose clients can retry asks `isOverloadedBy` first, which saves it the work of
// parsing a request that would wait in vain.
import type { ConsistencyLevel, OperationKind } from "@dnd/api";
import { Semaphore } from "@dnd/async";
import {
  BLOCKED_INPUT_BYTES,
  Bulkhead,
  BULKHEAD_BYTES,
  type Claim,
  type Share,
} from "./bulkhead.ts";
import type { ClientId, ClientRequest } from "./client_request.ts";
import { MEDIUM_VALUE_BYTES, SMALL_VALUE_BYTES } from "../rpc/size_classes.ts";

/**
 * The share of a small request, and of a read, whose size is unknown until it has loaded its value.
 * With more requests at once, peers would seem silent, and writes at `w=one` would outrun them.
 */
const REQUEST_BYTES = BULKHEAD_BYTES / 128;

/** The share of a small write in a batch, and of a read while it waits for a large value. */
const MIN_BYTES = REQUEST_BYTES / 8;

/** A round keeps more copies of a value than a write does, in its votes and proposals. */
const ROUND_BYTES_PER_VALUE_BYTE = 2;

/** What a round holds for each of its keys besides the value: votes, an intent and a resolution. */
const ROUND_BYTES_PER_KEY = 4 * 1024;

/** The many updates of a hot key count for at most this, which leaves room for other rounds. */
const MAX_BATCH_BYTES = BULKHEAD_BYTES / 8;

/**
 * Rounds with a small input may run without a share, so that a light load need not look up any
 * size. Each key may have the largest value, so they may have only this many keys together.
 */
const MAX_UNMEASURED_KEYS = 4;

/** What is known of an operation before it starts. */
export interface OperationClass {
  kind: OperationKind;
  /** `r` for a read, and otherwise `w`. */
  level: ConsistencyLevel;
  /** The size of the values that it carries, or that a transaction has found and will read. */
  bytes: number;
  /** On how many keys it operates. Default: 1. */
  keyCount?: number;
}

/** What decides the share of a round. */
export interface RoundSize {
  keys: readonly string[];
  /** The size of the value or patch of each update. */
  inputBytes: readonly number[];
  /** How many updates return a copy of the value. */
  documentCount: number;
  /** Looks up the size of the keys' current values. */
  measureValue(): Promise<number>;
}

/** A read takes the share of at most this many keys, until it knows the sizes of its values. */
const MAX_COUNTED_KEYS = 32;

/**
 * A new node starts this many reads at once. Those of one large value then share its transfer, and
 * unlike a write, a read that times out leaves no doubt.
 */
const INITIAL_READS = BULKHEAD_BYTES / REQUEST_BYTES;

function bulkheadsByLevel(
  allowance: Semaphore,
  initialLimit?: number,
): Record<"one" | "quorum" | "all", Bulkhead> {
  return {
    one: new Bulkhead(allowance, initialLimit),
    quorum: new Bulkhead(allowance, initialLimit),
    all: new Bulkhead(allowance, initialLimit),
  };
}

/** The bulkheads of one coordinator. */
export class ConcurrencyLimits {
  readonly #allowance = new Semaphore(BLOCKED_INPUT_BYTES);
  readonly #reads = bulkheadsByLevel(this.#allowance, INITIAL_READS);
  readonly #largeReads = new Bulkhead(this.#allowance);
  readonly #smallWrites = bulkheadsByLevel(this.#allowance);
  readonly #largeWrites = new Bulkhead(this.#allowance);
  readonly #rounds = {
    small: new Bulkhead(this.#allowance),
    large: new Bulkhead(this.#allowance),
  };
  readonly #all = [this.#reads, this.#smallWrites, this.#rounds]
    .flatMap((each) => Object.values(each))
    .concat(this.#largeReads, this.#largeWrites);
  #unmeasuredKeys = 0;

  /** How many operations and rounds are waiting for a share. */
  get queuedCount(): number {
    return this.#all.reduce((count, { waitingCount }) => count + waitingCount, 0);
  }

  /** Whether a client's delay stands in the queue that its operation would join. */
  isOverloadedBy(clientId: ClientId | undefined, operation: OperationClass): boolean {
    return this.#bulkheadOf(operation).isOverloadedBy(clientId);
  }

  /** Returns the share that a read or an unconditional write has to acquire. */
  shareOf(operation: OperationClass, claim: Claim, { isBatched }: ClientRequest): Share {
    const { kind, bytes, keyCount = 1 } = operation;
    const keyBytes = kind === "write" && isBatched ? MIN_BYTES : REQUEST_BYTES;
    const minBytes = keyBytes * Math.min(keyCount, MAX_COUNTED_KEYS);
    return { bulkhead: this.#bulkheadOf(operation), bytes: Math.max(bytes, minBytes), claim };
  }

  /** Shrinks the share of a running read while it waits for a replica to send a large value. */
  whileFetching<T>(level: ConsistencyLevel, fetch: Promise<T>): Promise<T> {
    return this.#reads[awaitedReplicas(level)].lend(REQUEST_BYTES - MIN_BYTES, fetch);
  }

  /**
   * Runs the read of values whose size a transaction has found, once they have a share. The one
   * with which it has started covers only small values.
   *
   * @throws {DndError} as {@linkcode acquireFor}
   */
  async runLoad<T>(
    bytes: number,
    load: () => Promise<T>,
    { request, signal }: { request: ClientRequest; signal: AbortSignal },
  ): Promise<T> {
    if (bytes <= MEDIUM_VALUE_BYTES) {
      return await load();
    }

    // It is not blocked, because a majority has just sent the sizes.
    const claim = { request, signal, inputBytes: bytes, isBlocked: () => false };
    const share = { bulkhead: this.#largeReads, bytes, claim };
    try {
      if (!share.bulkhead.tryAcquire(share)) {
        await acquireFor(request, share);
      }
      return await load();
    } finally {
      share.bulkhead.release(share);
    }
  }

  /**
   * Runs a round once it has a share for its keys, its input and the current values.
   *
   * @throws {DndError} `timeout` if the signal aborts first; `too-many-requests` if its turn
   *   comes too late, or too many writes are blocked
   */
  async runRound<T>(size: RoundSize, round: () => Promise<T>, claim: Claim): Promise<T> {
    const { keys } = size;
    const hasSmallInput = claim.inputBytes <= SMALL_VALUE_BYTES;
    if (hasSmallInput && this.#unmeasuredKeys + keys.length <= MAX_UNMEASURED_KEYS) {
      this.#unmeasuredKeys += keys.length;
      try {
        return await round();
      } finally {
        this.#unmeasuredKeys -= keys.length;
      }
    }

    // Look the size up within the share of a small round, which most rounds then simply keep.
    let share: Share = { bulkhead: this.#rounds.small, bytes: REQUEST_BYTES, claim };
    if (!share.bulkhead.tryAcquire(share)) {
      await share.bulkhead.acquire(share);
    }

    try {
      const { bulkhead, bytes } = this.#roundShareOf(size, await size.measureValue());
      if (bulkhead !== share.bulkhead || bytes > share.bytes) {
        share.bulkhead.release(share);
        share = { bulkhead, bytes, claim };
        await bulkhead.acquire(share);
      }
      return await round();
    } finally {
      share.bulkhead.release(share);
    }
  }

  #roundShareOf(size: RoundSize, valueBytes: number): { bulkhead: Bulkhead; bytes: number } {
    const { keys } = size;
    const largestBytes = Math.max(valueBytes, ...size.inputBytes);
    const totalBytes = size.inputBytes.reduce(
      (sum, bytes) => sum + bytes,
      valueBytes * Math.max(1, size.documentCount),
    );
    // The share of any round covers its first key.
    const keyBytes = keys.slice(1).reduce((sum, key) => sum + ROUND_BYTES_PER_KEY + key.length, 0);
    const bytes =
      keyBytes +
      ROUND_BYTES_PER_VALUE_BYTE * Math.max(largestBytes, Math.min(totalBytes, MAX_BATCH_BYTES));
    const bulkhead = keyBytes > MAX_BATCH_BYTES ? this.#rounds.large : this.#roundsOf(largestBytes);
    return { bulkhead, bytes: Math.max(bytes, REQUEST_BYTES) };
  }

  #bulkheadOf({ kind, level, bytes }: OperationClass): Bulkhead {
    const replicas = awaitedReplicas(level);
    switch (kind) {
      case "read":
        return bytes > MEDIUM_VALUE_BYTES ? this.#largeReads : this.#reads[replicas];
      case "write":
        return bytes > MEDIUM_VALUE_BYTES ? this.#largeWrites : this.#smallWrites[replicas];
      case "update":
        return this.#roundsOf(bytes);
    }
  }

  #roundsOf(bytes: number): Bulkhead {
    return bytes <= SMALL_VALUE_BYTES ? this.#rounds.small : this.#rounds.large;
  }
}

/**
 * Waits for a share. The caller must release it, even if this throws.
 *
 * @throws {DndError} `timeout` if the signal aborts first; `too-many-requests` if too many writes
 *   are blocked; the refusal of the request
 */
export async function acquireFor(request: ClientRequest, share: Share): Promise<void> {
  try {
    await share.bulkhead.acquire(share);
  } finally {
    // A refusal replaces a timeout, because it tells the client to retry instead of waiting longer.
    request.start();
  }
}

/** A number above one may mean all replicas. */
function awaitedReplicas(level: ConsistencyLevel): "one" | "quorum" | "all" {
  if (level === "one" || level === 1) {
    return "one";
  }
  return level === "quorum" || level === "prefer-quorum" ? "quorum" : "all";
}
