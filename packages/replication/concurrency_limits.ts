// Decides when an operation on a key starts, so that the running ones fit into memory.
//
// Each operation takes a share of one *bulkhead*: a budget of bytes with its own queue. Operations
// are separated by what can make them slow, so that a hung replica or a large value holds up only
// those that need it:
//
//     reads and unconditional writes    by the replicas that they wait for, and by size
//     rounds of atomic updates          by size, because every round waits for a majority
//
// A round takes one share for all its updates. Those that wait for their key hold none, so a hot
// key delays no other key.
//
// Nothing is refused here. A front end whose clients can retry asks `isOverloaded` first.
import { type ConsistencyLevel, DndError, type OperationKind } from "@dnd/api";
import { Semaphore } from "@dnd/async";
import { MEDIUM_VALUE_BYTES, SMALL_VALUE_BYTES } from "./size_classes.ts";

const KIB = 1024;
const BULKHEAD_BYTES = 8 * KIB * KIB;

/**
 * The share of a small request, and of a read, whose size is unknown until it has loaded its value.
 * With more requests at once, peers would seem silent, and writes at `w=one` would outrun them.
 */
const REQUEST_BYTES = BULKHEAD_BYTES / 128;

/** The share of a small write in a batch, and of a read while it waits for a large value. */
const MIN_BYTES = REQUEST_BYTES / 8;

/** A round keeps more copies of a value than a write does, in its votes and proposals. */
const ROUND_BYTES_PER_VALUE_BYTE = 2;

/** The many updates of a hot key count for at most this, which leaves room for other rounds. */
const MAX_BATCH_BYTES = BULKHEAD_BYTES / 8;

/** This many rounds may run without a share, so that a light load need not look up any size. */
const MAX_UNMEASURED_ROUNDS = 4;

/** A bulkhead is overloaded only once more than this is waiting for it. */
const BURST_BYTES = 8 * BULKHEAD_BYTES;

/** Shared, because a long queue times out at once, and a stack trace for each would be slow. */
const TIMED_OUT = new DndError("timeout", "Timed out waiting for other operations to end", {
  outcome: "not-applied",
});

/** What is known of an operation before it starts. */
export interface OperationClass {
  kind: OperationKind;
  /** `r` for a read, and otherwise `w`. Undefined for the default. */
  level: ConsistencyLevel | undefined;
  /** The size of the values that it carries. */
  bytes: number;
  /** Whether it is part of a batch, and so costs far less than a request. Default: false. */
  isBatched?: boolean | undefined;
}

/** What decides the share of a round. */
export interface RoundSize {
  /** The size of the value or patch of each update. */
  inputBytes: readonly number[];
  /** How many updates return a copy of the value. */
  documentCount: number;
  /** Looks up the size of the key's current value. It must not reject. */
  measureValue(): Promise<number>;
}

/** An operation's way to give up while it waits. */
export interface StartOptions {
  signal: AbortSignal;
  checkStart?: (() => void) | undefined;
}

function bulkheadsByLevel(): Record<"one" | "quorum" | "all", Semaphore> {
  return { one: createBulkhead(), quorum: createBulkhead(), all: createBulkhead() };
}

function createBulkhead(): Semaphore {
  return new Semaphore(BULKHEAD_BYTES);
}

/** The bulkheads of one coordinator. */
export class ConcurrencyLimits {
  readonly #small = bulkheadsByLevel();
  readonly #large = bulkheadsByLevel();
  readonly #rounds = { small: createBulkhead(), medium: createBulkhead(), large: createBulkhead() };
  readonly #all = [this.#small, this.#large, this.#rounds].flatMap((each) => Object.values(each));
  #unmeasuredRounds = 0;

  /** How many operations and rounds are waiting for a share. */
  get queuedCount(): number {
    return this.#all.reduce((count, { waitingCount }) => count + waitingCount, 0);
  }

  /** Whether an operation would join a queue that is both long and slow. */
  isOverloaded(operation: OperationClass): boolean {
    return this.#bulkheadOf(operation).isOverloaded(BURST_BYTES);
  }

  /**
   * Runs a read or an unconditional write once it has its share.
   *
   * @throws {DndError} `timeout` if the signal aborts first; the error of `checkStart`
   */
  run<T>(operation: OperationClass, work: () => Promise<T>, options: StartOptions): Promise<T> {
    const isCheap = operation.kind === "write" && operation.isBatched === true;
    const share = Math.max(operation.bytes, isCheap ? MIN_BYTES : REQUEST_BYTES);
    return runIn(this.#bulkheadOf(operation), share, work, options);
  }

  /** Shrinks the share of a running read while it waits for a replica to send a large value. */
  whileFetching<T>(level: ConsistencyLevel, fetch: Promise<T>): Promise<T> {
    return this.#small[awaitedReplicas(level)].lend(REQUEST_BYTES - MIN_BYTES, fetch);
  }

  /**
   * Runs a round once it has a share for its input and the current value.
   *
   * @throws {DndError} `timeout` if the signal aborts first
   */
  async runRound<T>(size: RoundSize, round: () => Promise<T>, signal: AbortSignal): Promise<T> {
    if (this.#unmeasuredRounds < MAX_UNMEASURED_ROUNDS) {
      this.#unmeasuredRounds++;
      return round().finally(() => this.#unmeasuredRounds--);
    }

    // Look the size up within the share of a small round, which most rounds then simply keep.
    const { small } = this.#rounds;
    await acquire(small, REQUEST_BYTES, signal);
    const valueBytes = await size.measureValue();

    const largestBytes = Math.max(valueBytes, ...size.inputBytes);
    const totalBytes = size.inputBytes.reduce(
      (sum, bytes) => sum + bytes,
      valueBytes * Math.max(1, size.documentCount),
    );
    const share =
      ROUND_BYTES_PER_VALUE_BYTE * Math.max(largestBytes, Math.min(totalBytes, MAX_BATCH_BYTES));
    const bulkhead = this.#roundsOf(largestBytes);
    if (bulkhead === small && share <= REQUEST_BYTES) {
      return round().finally(() => small.release(REQUEST_BYTES));
    }

    small.release(REQUEST_BYTES);
    return runIn(bulkhead, Math.max(share, REQUEST_BYTES), round, { signal });
  }

  #bulkheadOf({ kind, level = "one", bytes }: OperationClass): Semaphore {
    if (kind === "update") {
      return this.#roundsOf(bytes);
    }
    return (bytes > MEDIUM_VALUE_BYTES ? this.#large : this.#small)[awaitedReplicas(level)];
  }

  #roundsOf(bytes: number): Semaphore {
    if (bytes <= SMALL_VALUE_BYTES) {
      return this.#rounds.small;
    }
    return bytes <= MEDIUM_VALUE_BYTES ? this.#rounds.medium : this.#rounds.large;
  }
}

/** A number above one may mean all replicas. */
function awaitedReplicas(level: ConsistencyLevel): "one" | "quorum" | "all" {
  if (level === "one" || level === 1) {
    return "one";
  }
  return level === "quorum" ? "quorum" : "all";
}

async function runIn<T>(
  bulkhead: Semaphore,
  share: number,
  work: () => Promise<T>,
  { signal, checkStart }: StartOptions,
): Promise<T> {
  const hasToWait = !bulkhead.tryAcquire(share);
  if (hasToWait) {
    await acquire(bulkhead, share, signal).catch((timeout: unknown) => {
      // Prefer the caller's refusal, which tells its client to retry instead of waiting longer.
      checkStart?.();
      throw timeout;
    });
  }

  try {
    if (hasToWait) {
      checkStart?.();
    }
    return await work();
  } finally {
    bulkhead.release(share);
  }
}

function acquire(bulkhead: Semaphore, weight: number, signal: AbortSignal): Promise<void> {
  return bulkhead.acquire({ weight, signal }).catch(() => {
    throw TIMED_OUT;
  });
}
