// The queue in which requests wait for a limited resource, and the rule for refusing them.
//
// Clients take turns, so one that sends little waits only for one request of each other client.
//
// The length of a queue cannot tell a burst, which should be absorbed, from overload: a thousand
// requests take a moment on one machine, and half a minute on another. As in CoDel (Nichols and
// Jacobson, "Controlling Queue Delay", 2012), overload is therefore a delay that *stands*, meaning
// that it has not fallen below the target for a whole interval. It has two effects:
//
//   - A client whose own delay stands is refused, before its next request costs the node anything.
//   - While any client's delay stands, a request that competes with others waits only briefly.
//
// Neither applies to a light client (client_usage.ts), which has not caused the delay. Like a
// sparse flow in FQ-CoDel (RFC 8290), it also goes ahead of the others, but only in every second
// turn: usage counts all operations alike, so light clients may well fill a queue of costly ones.
import { offAbort, onAbort, performance } from "@dnd/async";
import { type ClientId, REJECTIONS } from "./client_request.ts";
import type { ClientUsage } from "./client_usage.ts";

const TARGET_DELAY_MS = 100;
const INTERVAL_MS = 500;

/** A client with more requests in one queue is not light there. */
const MAX_LIGHT_WAITERS = 16;

/** A delay is seen only when a request ends, which is rare on a very slow node. */
const STANDING_MEMORY_MS = 1_000;

/** What a queue needs to know of a request. */
export interface Applicant {
  readonly clientId: ClientId | undefined;
  /** Is called when it joins. Returns the `performance.now()` after which it must not start. */
  joinQueue(queue: { isStanding: boolean }): number;
}

interface Waiter {
  weight: number;
  queuedAt: number;
  startBy: number;
  signal: AbortSignal | undefined;
  /** Ends the wait, and removes the waiter from its backlog. */
  end(error?: Error): void;
}

/** The waiting requests of one client. It exists only while there are any. */
class Backlog {
  readonly waiters = new Set<Waiter>();
  /** When a request has last started within the target delay. */
  promptAt = performance.now();
  /** A new iterator would have to skip all the entries that the set has deleted. */
  readonly #cursor = this.waiters.values();
  #oldest: Waiter | undefined;

  get oldest(): Waiter {
    if (this.#oldest === undefined || !this.waiters.has(this.#oldest)) {
      this.#oldest = this.#cursor.next().value as Waiter;
    }
    return this.#oldest;
  }

  isStanding(now: number): boolean {
    return now - this.promptAt > INTERVAL_MS && now - this.oldest.queuedAt > TARGET_DELAY_MS;
  }
}

export class FairQueue {
  readonly #capacity: number;
  /** In the order of their turns. */
  readonly #backlogs = new Map<ClientId | undefined, Backlog>();
  /** Those of the light clients, which have further turns. */
  readonly #lightBacklogs = new Map<ClientId | undefined, Backlog>();
  readonly #usage: ClientUsage | undefined;
  /** When a client's delay was last seen to stand. */
  #standingAt = -Infinity;
  #wasLightTurn = false;
  #maxRunning = Infinity;
  #runningCount = 0;
  #waitingCount = 0;
  #usedWeight = 0;

  /**
   * @param capacity the total weight of the running requests. A heavier one runs alone.
   * @param usage without it, no client is light
   */
  constructor(capacity: number, usage?: ClientUsage) {
    this.#usage = usage;
    this.#capacity = capacity;
  }

  get runningCount(): number {
    return this.#runningCount;
  }

  get waitingCount(): number {
    return this.#waitingCount;
  }

  get usedWeight(): number {
    return this.#usedWeight;
  }

  /** Also limits the number of running requests. */
  setMaxRunning(count: number): void {
    this.#maxRunning = count;
    this.#startWaiters();
  }

  /** Whether a client's delay stands, unless it is light. */
  isOverloadedBy(clientId: ClientId | undefined): boolean {
    const isStanding = this.#backlogs.get(clientId)?.isStanding(performance.now()) === true;
    return isStanding && !this.#lightBacklogs.has(clientId);
  }

  /** Takes a part of the capacity if that needs no wait. The caller must then release it. */
  tryAcquire(weight = 1): boolean {
    const isFree = this.#waitingCount === 0 && this.#hasRoomFor(weight);
    if (isFree) {
      this.overdraw(weight);
    }
    return isFree;
  }

  /**
   * Waits for a part of the capacity, which the caller must then release.
   *
   * @throws {DndError} `too-many-requests` if the request's turn has come too late
   * @throws the reason of the signal, if it aborts first
   */
  acquire(applicant: Applicant, weight = 1, signal?: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      const { clientId } = applicant;
      const queuedAt = performance.now();
      const backlog = this.#backlogs.getOrInsertComputed(clientId, () => new Backlog());
      const { waiters } = backlog;
      const isLight = waiters.size < MAX_LIGHT_WAITERS && this.#usage?.isLight(clientId) === true;
      if (isLight) {
        this.#lightBacklogs.set(clientId, backlog);
      } else {
        this.#lightBacklogs.delete(clientId);
      }
      // A client alone keeps its full wait, so that a single large batch is not refused in part.
      const competes = this.#backlogs.size > 1 && !isLight;
      const isStanding = competes && queuedAt - this.#standingAt < STANDING_MEMORY_MS;
      const startBy = applicant.joinQueue({ isStanding });

      const giveUp = () => {
        waiter.end(signal?.reason as Error);
        this.#startWaiters();
      };
      const end = (error?: Error) => {
        if (!waiters.delete(waiter)) {
          return;
        }
        offAbort(signal, giveUp);
        this.#waitingCount--;
        if (waiters.size === 0) {
          this.#backlogs.delete(clientId);
          this.#lightBacklogs.delete(clientId);
        }
        return error === undefined ? resolve() : reject(error);
      };
      const waiter: Waiter = { weight, queuedAt, startBy, signal, end };

      waiters.add(waiter);
      this.#waitingCount++;
      onAbort(signal, giveUp);
      this.#startWaiters();
    });
  }

  /** Takes a part of the capacity at once, even if that exceeds it. The caller must release it. */
  overdraw(weight: number): void {
    this.#runningCount++;
    this.#usedWeight += weight;
  }

  release(weight = 1): void {
    this.#runningCount--;
    this.#usedWeight -= weight;
    this.#startWaiters();
  }

  /**
   * Lets others use a part of what the caller holds, while the caller waits. It gets that part back
   * at once, even if the capacity is then exceeded.
   */
  async lend<T>(weight: number, wait: Promise<T>): Promise<T> {
    this.release(weight);
    try {
      return await wait;
    } finally {
      this.overdraw(weight);
    }
  }

  #startWaiters(): void {
    while (this.#waitingCount > 0) {
      const isLightTurn = this.#lightBacklogs.size > 0 && !this.#wasLightTurn;
      const turns = isLightTurn ? this.#lightBacklogs : this.#backlogs;
      const [clientId, backlog] = turns.entries().next().value as [ClientId, Backlog];
      const waiter = backlog.oldest;
      const now = performance.now();
      if (backlog.isStanding(now)) {
        this.#standingAt = now;
      }
      if (now > waiter.startBy || waiter.signal?.aborted === true) {
        // A refusal uses no turn, or a batch would wait for one for each of its operations.
        waiter.end((waiter.signal?.reason as Error | undefined) ?? REJECTIONS["queue-timeout"]);
        continue;
      }
      if (!this.#hasRoomFor(waiter.weight)) {
        return;
      }

      if (now - waiter.queuedAt <= TARGET_DELAY_MS) {
        backlog.promptAt = now;
      }
      this.#wasLightTurn = isLightTurn;
      turns.delete(clientId);
      turns.set(clientId, backlog);
      this.overdraw(waiter.weight);
      waiter.end();
    }
  }

  #hasRoomFor(weight: number): boolean {
    const fits = this.#usedWeight === 0 || this.#usedWeight + weight <= this.#capacity;
    return fits && this.#runningCount < this.#maxRunning;
  }
}
