import { offAbort, onAbort } from "./abort.ts";

interface Waiter {
  weight: number;
  signal: AbortSignal | undefined;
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

  get waitingCount(): number {
    return this.#waitingCount;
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
      this.#append({ weight, signal, start });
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

  #append(waiter: Waiter): void {
    if (this.#lastWaiter === undefined) {
      this.#firstWaiter = waiter;
    } else {
      this.#lastWaiter.next = waiter;
    }
    this.#lastWaiter = waiter;
    this.#waitingCount++;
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
