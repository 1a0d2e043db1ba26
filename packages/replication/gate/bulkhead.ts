// A *bulkhead* is a budget of bytes with its own queue, from which each operation takes a share.
// While the CPU is saturated, it also limits their number (running_limit.ts).
//
// An operation is *blocked* while it waits for a failed disk or peer. It still occupies memory, so
// it keeps a share, but of a second budget with a second queue. A few keys without working replicas
// would otherwise use up the first budget, and hold up all other keys.
//
// A failure is noticed only after operations have begun to wait for it. While there is a queue, the
// bulkhead therefore also checks the running operations, and moves the shares of the blocked ones.
//
// The front ends keep the values of waiting operations in memory, within one limit for all their
// requests and responses. The blocked operations of all bulkheads therefore share an *allowance*
// for their values, and are refused beyond it. They would otherwise leave no room even for a read.
import { DndError, hasCode } from "@dnd/api";
import { clearInterval, InFlightMap, performance, type Semaphore, setInterval } from "@dnd/async";
import { type ClientId, REJECTIONS } from "./client_request.ts";
import { ClientUsage } from "./client_usage.ts";
import { type Applicant, FairQueue } from "./fair_queue.ts";
import { RunningLimit } from "./running_limit.ts";

export const BULKHEAD_BYTES: number = 8 * 1024 * 1024;

/** Moved shares may overdraw the second budget up to this: enough for a further failure. */
const MAX_BLOCKED_BYTES = 2 * BULKHEAD_BYTES;

/** The size of the allowance: a third of what the front ends may hold for large requests. */
export const BLOCKED_INPUT_BYTES: number = 32 * 1024 * 1024;

const CHECK_INTERVAL_MS = 100;

/** Shared, because a long queue times out at once, and a stack trace for each would be slow. */
const TIMED_OUT = new DndError("timeout", "Timed out waiting for other operations to end", {
  outcome: "not-applied",
});

const ALLOWANCE_USED_UP = new DndError(
  "too-many-requests",
  `${BLOCKED_INPUT_BYTES / 2 ** 20} MiB of writes are already waiting for a slow disk ` +
    "or a failed member. Retry later, and see dnd status",
  { outcome: "not-applied" },
);

/** Whether an operation has yet to get its share, or has started. */
export type Stage = "waiting" | "running";

/** What a bulkhead needs to know of an operation. */
export interface Claim {
  /** Decides whose turn it takes in a queue, and for how long it waits. */
  readonly request: Applicant;
  /** Ends the wait for a share. */
  readonly signal: AbortSignal;
  /** Whether the operation would wait, or is waiting, for a failed disk or peer. */
  isBlocked(stage: Stage): boolean;
  /** The size of its values, which count towards the allowance. With 0, it is never refused. */
  readonly inputBytes: number;
}

export interface Share {
  readonly bulkhead: Bulkhead;
  readonly bytes: number;
  readonly claim: Claim;
}

/** The budget to which a running operation is charged. */
interface Charge {
  budget: FairQueue;
  startedAt: number;
  /** How many operations the budget had then. */
  runningCount: number;
}

export class Bulkhead {
  readonly #usage = new ClientUsage();
  readonly #main = new FairQueue(BULKHEAD_BYTES, this.#usage);
  readonly #blocked = new FairQueue(BULKHEAD_BYTES, this.#usage);
  readonly #limits: Map<FairQueue, RunningLimit>;
  readonly #running = new InFlightMap<Share, Charge>();
  readonly #allowance: Semaphore;
  #checkTimer: NodeJS.Timeout | undefined;

  /** @param allowance has `BLOCKED_INPUT_BYTES`, and is shared by the bulkheads of a node */
  constructor(allowance: Semaphore, initialLimit?: number) {
    // Limit the blocked operations too. An overload makes peers seem unresponsive, and would
    // otherwise lift the limit just when it is needed.
    this.#limits = new Map([
      [this.#main, new RunningLimit(this.#main, initialLimit)],
      [this.#blocked, new RunningLimit(this.#blocked)],
    ]);
    this.#allowance = allowance;
  }

  get waitingCount(): number {
    return this.#main.waitingCount + this.#blocked.waitingCount;
  }

  /** Whether a client's delay stands in the queue of the operations that are not blocked. */
  isOverloadedBy(clientId: ClientId | undefined): boolean {
    return this.#main.isOverloadedBy(clientId);
  }

  /** Takes a share of the first budget if that needs no wait. The caller must then release it. */
  tryAcquire(share: Share): boolean {
    const isAcquired = !this.#isBlockedOnArrival(share) && this.#main.tryAcquire(share.bytes);
    if (isAcquired) {
      this.#charge(share, this.#main);
    }
    return isAcquired;
  }

  /**
   * Waits for a share, which the caller must then release.
   *
   * @throws {DndError} `timeout` if the signal aborts first; `too-many-requests` if its turn
   *   comes too late, or if the operation is blocked and the allowance is used up
   */
  async acquire(share: Share): Promise<void> {
    if (this.tryAcquire(share)) {
      return;
    }

    if (!this.#isBlockedOnArrival(share)) {
      await this.#waitFor(this.#main, share);
      if (!share.claim.isBlocked("waiting")) {
        this.#charge(share, this.#main);
        return;
      }
      // Change queues, because the operation has become blocked while it was waiting.
      this.#main.release(share.bytes);
    }

    const { inputBytes } = share.claim;
    if (inputBytes > 0 && !this.#allowance.tryAcquire(inputBytes)) {
      throw ALLOWANCE_USED_UP;
    }
    try {
      await this.#waitFor(this.#blocked, share);
    } catch (error) {
      this.#allowance.release(inputBytes);
      throw error;
    }
    this.#charge(share, this.#blocked);
  }

  /** Does nothing for a share that is not held. */
  release(share: Share): void {
    const charge = this.#running.get(share);
    if (charge === undefined) {
      return;
    }

    this.#running.delete(share);
    if (charge.budget === this.#blocked) {
      this.#allowance.release(share.claim.inputBytes);
    }
    this.#limits
      .get(charge.budget)
      ?.recordEnd(performance.now() - charge.startedAt, charge.runningCount);
    charge.budget.release(share.bytes);
  }

  /**
   * Lets other operations use a part of a share, while its owner waits. The part always goes to the
   * first budget, which is too generous until the wait ends if the owner is blocked.
   */
  lend<T>(bytes: number, wait: Promise<T>): Promise<T> {
    return this.#main.lend(bytes, wait);
  }

  /** Asks the operation only while others are blocked, so that a healthy node need not. */
  #isBlockedOnArrival({ claim }: Share): boolean {
    const areOthersBlocked = this.#blocked.runningCount > 0 || !this.#allowance.isIdle;
    return areOthersBlocked && claim.isBlocked("waiting");
  }

  #charge(share: Share, budget: FairQueue): void {
    const { runningCount } = budget;
    this.#running.set(share, { budget, startedAt: performance.now(), runningCount });
    this.#usage.record(share.claim.request.clientId);
  }

  async #waitFor(budget: FairQueue, { bytes, claim }: Share): Promise<void> {
    if (budget === this.#main) {
      this.#checkTimer ??= setInterval(() => this.#moveBlockedShares(), CHECK_INTERVAL_MS).unref();
    }
    this.#limits.get(budget)?.recordWait();

    try {
      await budget.acquire(claim.request, bytes, claim.signal);
    } catch (error) {
      throw hasCode(error, "too-many-requests") ? REJECTIONS["queue-timeout"] : TIMED_OUT;
    } finally {
      if (this.#main.waitingCount === 0) {
        clearInterval(this.#checkTimer);
        this.#checkTimer = undefined;
      }
    }
  }

  #moveBlockedShares(): void {
    for (const [share, { budget }] of this.#running) {
      const mayMove = budget === this.#main && this.#blocked.usedWeight < MAX_BLOCKED_BYTES;
      if (mayMove && share.claim.isBlocked("running")) {
        this.#charge(share, this.#blocked);
        this.#blocked.overdraw(share.bytes);
        this.#allowance.overdraw(share.claim.inputBytes);
        this.#main.release(share.bytes);
      }
    }
  }
}
