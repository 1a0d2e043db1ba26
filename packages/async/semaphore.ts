import { offAbort, onAbort } from "./abort.ts";

interface Waiter {
  weight: number;
  signal: AbortSignal | undefined;
  start(): void;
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
  readonly #waiters: Waiter[] = [];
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
    return this.#waiters.length === 0 && this.#hasRoomFor(1);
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
    const isFree = this.#waiters.length === 0 && this.#hasRoomFor(weight);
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
      const giveUp = () => {
        reject(signal?.reason as Error);
        this.#startWaiters();
      };
      const start = () => {
        offAbort(signal, giveUp);
        this.#used += weight;
        resolve();
      };
      onAbort(signal, giveUp);
      this.#waiters.push({ weight, signal, start });
      this.#startWaiters();
    });
  }

  release(weight = 1): void {
    this.#used -= weight;
    this.#startWaiters();
  }

  #startWaiters(): void {
    for (let next = this.#waiters[0]; next !== undefined; next = this.#waiters[0]) {
      if (next.signal?.aborted !== true) {
        if (!this.#hasRoomFor(next.weight)) {
          return;
        }
        next.start();
      }
      this.#waiters.shift();
    }
  }

  #hasRoomFor(weight: number): boolean {
    return this.#used === 0 || this.#used + weight <= this.#capacity;
  }
}
