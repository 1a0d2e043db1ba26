import { offAbort, onAbort } from "./abort.ts";
import { performance } from "./timers.ts";

/**
 * Length alone cannot distinguish a burst, which should be absorbed, from overload. As in CoDel
 * (Nichols and Jacobson, "Controlling Queue Delay", 2012), the queue must also have this delay.
 */
const OVERLOAD_DELAY_MS = 100;

interface Waiter {
  weight: number;
  signal: AbortSignal | undefined;
  queuedAt: number;
  start(): void;
  next?: Waiter | undefined;
}

/** Options of {@linkcode Semaphore.run}. */
export interface TaskOptions {
  /** How much of the capacity the task takes. Default: 1. */
  weight?: number;
  /** Ends the wait for a turn. It does not affect a task that has started. */
  signal?: AbortSignal | undefined;
}

/** Limits the number of concurrent tasks, or their total weight. Tasks start in order. */
export class Semaphore {
  readonly #capacity: number;
  /** A linked list, because shifting a long array takes time in proportion to its length. */
  #firstWaiter: Waiter | undefined;
  #lastWaiter: Waiter | undefined;
  #waitingCount = 0;
  #waitingWeight = 0;
  #used = 0;

  constructor(capacity: number) {
    this.#capacity = capacity;
  }

  /** Whether no task is running. */
  get isIdle(): boolean {
    return this.#used === 0;
  }

  /** Whether a task of weight 1 would start at once. */
  get hasRoom(): boolean {
    return this.#firstWaiter === undefined && this.#hasRoomFor(1);
  }

  /** The total weight of the running tasks. */
  get usedWeight(): number {
    return this.#used;
  }

  get waitingCount(): number {
    return this.#waitingCount;
  }

  /** Whether at least this much weight is waiting, and the oldest task has waited for 100 ms. */
  isOverloaded(burstWeight: number): boolean {
    const delayMs = this.#firstWaiter ? performance.now() - this.#firstWaiter.queuedAt : 0;
    return this.#waitingWeight >= burstWeight && delayMs > OVERLOAD_DELAY_MS;
  }

  /**
   * Runs a task once there is room for it. One that exceeds the capacity runs alone.
   *
   * @throws the reason of the signal, if it aborts while the task is waiting
   */
  async run<T>(task: () => Promise<T>, { weight = 1, signal }: TaskOptions = {}): Promise<T> {
    signal?.throwIfAborted();
    if (!this.tryAcquire(weight)) {
      await this.acquire({ weight, signal });
    }

    try {
      return await task();
    } finally {
      this.release(weight);
    }
  }

  /** Takes a part of the capacity if that needs no wait. The caller must then release it. */
  tryAcquire(weight = 1): boolean {
    const isFree = this.#firstWaiter === undefined && this.#hasRoomFor(weight);
    if (isFree) {
      this.#used += weight;
    }
    return isFree;
  }

  /**
   * Waits for a part of the capacity, which the caller must then release.
   *
   * @throws the reason of the signal, if it aborts first
   */
  acquire({ weight = 1, signal }: TaskOptions = {}): Promise<void> {
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      const stopWaiting = () => {
        offAbort(signal, giveUp);
        this.#waitingCount--;
        this.#waitingWeight -= weight;
      };
      const giveUp = () => {
        stopWaiting();
        reject(signal?.reason as Error);
        this.#startWaiters();
      };
      const start = () => {
        stopWaiting();
        this.#used += weight;
        resolve();
      };

      onAbort(signal, giveUp);
      this.#append({ weight, signal, start, queuedAt: performance.now() });
      this.#startWaiters();
    });
  }

  /** Takes a part of the capacity at once, even if that exceeds it. The caller must release it. */
  overdraw(weight: number): void {
    this.#used += weight;
  }

  release(weight = 1): void {
    this.#used -= weight;
    this.#startWaiters();
  }

  /**
   * Lets other tasks use a part of what the caller holds, while the caller waits. It gets that part
   * back at once, even if the capacity is then exceeded.
   */
  async lend<T>(weight: number, wait: Promise<T>): Promise<T> {
    this.release(weight);
    try {
      return await wait;
    } finally {
      this.overdraw(weight);
    }
  }

  #append(waiter: Waiter): void {
    if (this.#lastWaiter === undefined) {
      this.#firstWaiter = waiter;
    } else {
      this.#lastWaiter.next = waiter;
    }
    this.#lastWaiter = waiter;
    this.#waitingCount++;
    this.#waitingWeight += waiter.weight;
  }

  #startWaiters(): void {
    for (let first = this.#firstWaiter; first !== undefined; first = this.#firstWaiter) {
      if (first.signal?.aborted !== true) {
        if (!this.#hasRoomFor(first.weight)) {
          return;
        }
        first.start();
      }
      this.#firstWaiter = first.next;
      first.next = undefined;
    }
    this.#lastWaiter = undefined;
  }

  #hasRoomFor(weight: number): boolean {
    return this.#used === 0 || this.#used + weight <= this.#capacity;
  }
}
