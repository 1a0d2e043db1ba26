// Decides when the operations on a set of keys start, so that the running ones fit into memory.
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
// Unless an operation is blocked, only the caller refuses it. A front end whose clients can retry
// asks `isOverloaded` first. It cannot foresee every queue, such as that of a patch of a large
// document, so its request is asked again before an operation joins an overloaded one.
import type { ConsistencyLevel, OperationKind } from "@dnd/api";
import { Semaphore } from "@dnd/async";
import {
  BLOCKED_INPUT_BYTES,
  Bulkhead,
  BULKHEAD_BYTES,
  type Claim,
  type Share,
} from "./bulkhead.ts";
import type { ClientRequest } from "./client_request.ts";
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

interface RunOptions extends Pick<Claim, "signal" | "isBlocked"> {
  request: ClientRequest;
  /** Whether the cache has the answer. Such a read ends at once, so it never joins a queue. */
  isCached?: (() => boolean) | undefined;
}

function bulkheadsByLevel(allowance: Semaphore): Record<"one" | "quorum" | "all", Bulkhead> {
  return {
    one: new Bulkhead(allowance),
    quorum: new Bulkhead(allowance),
    all: new Bulkhead(allowance),
  };
}

/** The bulkheads of one coordinator. */
export class ConcurrencyLimits {
  readonly #allowance = new Semaphore(BLOCKED_INPUT_BYTES);
  readonly #reads = bulkheadsByLevel(this.#allowance);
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

  /** Whether an operation would join a queue that is both long and slow. */
  isOverloaded(operation: OperationClass): boolean {
    return this.#bulkheadOf(operation).isOverloaded;
  }

  /**
   * Runs reads or unconditional writes once they have their share.
   *
   * @param work may return the part of each key that has ended
   * @throws {DndError} `timeout` if the signal aborts first; `too-many-requests` if too many
   *   writes are blocked; the refusal of the request
   */
  async run<T>(
    operation: OperationClass,
    work: (releaseKey?: () => void) => Promise<T>,
    options: RunOptions,
  ): Promise<T> {
    const { request, signal, isBlocked, isCached } = options;
    const bulkhead = this.#bulkheadOf(operation);
    const isCheap = operation.kind === "write" && request.isBatched;
    const { bytes, keyCount = 1 } = operation;
    const keyBytes = Math.max(Math.ceil(bytes / keyCount), isCheap ? MIN_BYTES : REQUEST_BYTES);
    const share: Share = {
      bytes: keyBytes * keyCount,
      claim: {
        signal,
        isBlocked,
        inputBytes: bytes,
        onOverload: () => request.shedIfRetryable(),
      },
    };

    const hasToWait = !bulkhead.tryAcquire(share);
    if (hasToWait) {
      if (isCached?.() === true) {
        return await work();
      }
      await bulkhead.acquire(share).catch((error: unknown) => {
        // Prefer the caller's refusal, which tells its client to retry instead of waiting longer.
        request.start();
        throw error;
      });
    }

    try {
      if (hasToWait) {
        request.start();
      }
      return await work(() => bulkhead.shrink(share, keyBytes));
    } finally {
      bulkhead.release(share);
    }
  }

  /** Shrinks the share of a running read while it waits for a replica to send a large value. */
  whileFetching<T>(level: ConsistencyLevel, fetch: Promise<T>): Promise<T> {
    return this.#reads[awaitedReplicas(level)].lend(REQUEST_BYTES - MIN_BYTES, fetch);
  }

  /**
   * Runs the read of values whose size a transaction has found, once they have a share. The one
   * with which it has started covers only small values.
   *
   * @throws {DndError} as {@linkcode run}
   */
  runLoad<T>(
    bytes: number,
    load: () => Promise<T>,
    options: Omit<RunOptions, "isBlocked">,
  ): Promise<T> {
    // It is not blocked, because a majority has just sent the sizes.
    return bytes > MEDIUM_VALUE_BYTES
      ? this.run({ kind: "read", level: "quorum", bytes }, load, {
          ...options,
          isBlocked: () => false,
        })
      : load();
  }

  /**
   * Runs a round once it has a share for its keys, its input and the current values.
   *
   * @throws {DndError} `timeout` if the signal aborts first; `too-many-requests` if too many
   *   writes are blocked; the error of `onOverload`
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
    let bulkhead = this.#rounds.small;
    let share = { bytes: REQUEST_BYTES, claim };
    await bulkhead.acquire(share);

    try {
      const needed = this.#shareOf(size, await size.measureValue());
      if (needed.bulkhead !== bulkhead || needed.bytes > share.bytes) {
        bulkhead.release(share);
        bulkhead = needed.bulkhead;
        share = { bytes: needed.bytes, claim };

        const isUnforeseen = bulkhead !== this.#roundsOf(Math.max(...size.inputBytes));
        if (isUnforeseen && bulkhead.isOverloaded) {
          claim.onOverload?.();
        }
        await bulkhead.acquire(share);
      }
      return await round();
    } finally {
      bulkhead.release(share);
    }
  }

  #shareOf(size: RoundSize, valueBytes: number): { bulkhead: Bulkhead; bytes: number } {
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

  #bulkheadOf({ kind, level, bytes, keyCount = 1 }: OperationClass): Bulkhead {
    const replicas = awaitedReplicas(level);
    switch (kind) {
      case "read":
        return bytes > MEDIUM_VALUE_BYTES ? this.#largeReads : this.#reads[replicas];
      case "write":
        return bytes / keyCount > MEDIUM_VALUE_BYTES
          ? this.#largeWrites
          : this.#smallWrites[replicas];
      case "update":
        return this.#roundsOf(bytes);
    }
  }

  #roundsOf(bytes: number): Bulkhead {
    return bytes <= SMALL_VALUE_BYTES ? this.#rounds.small : this.#rounds.large;
  }
}

/** A number above one may mean all replicas. */
function awaitedReplicas(level: ConsistencyLevel): "one" | "quorum" | "all" {
  if (level === "one" || level === 1) {
    return "one";
  }
  return level === "quorum" || level === "prefer-quorum" ? "quorum" : "all";
}
