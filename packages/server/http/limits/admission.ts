// Admission control: excess requests are rejected before they start, so that the accepted ones
// stay fast.
//
// A request starts when its lane has a free slot, the byte budget has room for it, and the current
// event-loop iteration has not run for too long. Otherwise it waits in its lane's queue. Lanes are
// bulkheads: requests that wait for an unavailable quorum cannot use up the slots or the memory of
// requests that need only one replica.
//
// Queue length cannot distinguish a burst, which should be absorbed, from overload, which should
// be shed. As in CoDel (Nichols and Jacobson, "Controlling Queue Delay", 2012), the signal is a
// standing delay: a lane is overloaded if requests keep arriving while its oldest one is overdue.
import type { Lease } from "./byte_budget.ts";

/** The limits that {@linkcode Admission} enforces. */
export interface AdmissionLimits {
  /** The most requests that may wait in one lane. */
  queueCapacity: number;
  /** A request is overdue after waiting this long. */
  targetDelayMs: number;
  /** The burst allowance is restored after this long without a late arrival. */
  recoveryMs: number;
  /** A request that has not started after this long is rejected. */
  maxDelayMs: number;
  /** After this long, no more requests are started until the event loop has polled for I/O. */
  timeSliceMs: number;
  /** How long requests may be held back so that pending connections are accepted. */
  acceptPauseMs: number;
  /** Estimates are capped at this size, so that any request can start on an idle node. */
  maxEstimateBytes: number;
  /**
   * The most that queued requests may hold while they wait for more memory. Without this limit,
   * their bodies could fill the budget, and none of them could ever start. Together with
   * `maxEstimateBytes`, it must fit into the part of the budget that large requests may use.
   */
  maxQueuedBytes: number;
}

export const ADMISSION_LIMITS: AdmissionLimits = {
  queueCapacity: 4_096,
  targetDelayMs: 100,
  recoveryMs: 2_000,
  maxDelayMs: 5_000,
  timeSliceMs: 10,
  acceptPauseMs: 100,
  maxEstimateBytes: 48 * 1024 * 1024,
  maxQueuedBytes: 48 * 1024 * 1024,
};

/** How often queues are checked for expired requests, and for memory that was freed. */
const SWEEP_INTERVAL_MS = 25;

/** Identifies a group of requests that compete with each other. */
export interface LaneSpec {
  name: string;
  /** How many of its requests may run at once. */
  concurrency: number;
  /** How many requests may arrive late, behind an overdue one, before the lane sheds load. */
  burstSize: number;
  /** Limits the total `workingBytes` of its running requests, unless only one is running. */
  maxWorkingBytes?: number;
}

export interface AdmissionRequest {
  lane: LaneSpec;
  lease: Lease;
  /** The memory that the request needs while it runs, in addition to what its lease holds. */
  workingBytes: number;
  /** The client's own deadline, if it has one. */
  timeoutMs?: number | undefined;
  /** Whether the client has gone, in which case the request is dropped. */
  isAbandoned: () => boolean;
}

/** Why a request was not started. */
export type RejectionReason = "overloaded" | "queue-timeout" | "abandoned";

interface Waiter extends AdmissionRequest {
  queuedAt: number;
  start: () => void;
  reject: (reason: RejectionReason) => void;
}

interface Lane {
  running: number;
  /** The total of the running requests. */
  workingBytes: number;
  queue: Waiter[];
  /** How many requests have recently arrived behind an overdue one. */
  lateArrivals: number;
  lastLateArrivalAt: number;
}

/** Decides when each request starts, or that it is rejected. */
export class Admission {
  readonly #limits: AdmissionLimits;
  readonly #createError: (reason: RejectionReason) => Error;
  readonly #lanes = new Map<string, Lane>();
  #sliceStartedAt: number | undefined;
  /** When the current run of iterations that each accepted a connection began. */
  #acceptingSince: number | undefined;
  #hasJustAccepted = false;
  #isShedding = false;
  #sweepTimer: NodeJS.Timeout | undefined;

  /** @param createError is called once for each rejected request */
  constructor(
    createError: (reason: RejectionReason) => Error,
    limits: AdmissionLimits = ADMISSION_LIMITS,
  ) {
    this.#createError = createError;
    this.#limits = limits;
  }

  /** Whether some lane has been overloaded since the queues were last empty. */
  get isShedding(): boolean {
    return this.#isShedding;
  }

  /** The number of requests that are waiting to start. */
  get queuedCount(): number {
    return [...this.#lanes.values()].reduce((count, { queue }) => count + queue.length, 0);
  }

  /**
   * Records the arrival of a request. Call this before spending anything on it, such as reading its
   * body.
   *
   * @returns whether its lane is overloaded, in which case the request should be rejected
   */
  shouldShed(spec: LaneSpec): boolean {
    const { targetDelayMs, recoveryMs } = this.#limits;
    const lane = this.#laneOf(spec);
    const [oldest] = lane.queue;
    if (oldest === undefined || performance.now() - oldest.queuedAt <= targetDelayMs) {
      return false;
    }

    const now = performance.now();
    if (now - lane.lastLateArrivalAt > recoveryMs) {
      lane.lateArrivals = 0;
    }
    lane.lateArrivals++;
    lane.lastLateArrivalAt = now;
    if (lane.lateArrivals <= spec.burstSize) {
      return false;
    }

    this.#isShedding = true;
    return true;
  }

  /** Runs `work` once the request is admitted. If it is rejected, `work` is never called. */
  run(request: AdmissionRequest, work: () => Promise<void>): Promise<void> {
    const lane = this.#laneOf(request.lane);
    if (lane.queue.length === 0 && this.#tryAcquire(lane, request)) {
      return this.#runInLane(lane, request, work);
    }
    if (lane.queue.length >= this.#limits.queueCapacity) {
      return Promise.reject(this.#createError("overloaded"));
    }

    return new Promise((resolve, reject) => {
      lane.queue.push({
        ...request,
        queuedAt: performance.now(),
        start: () => resolve(this.#runInLane(lane, request, work)),
        reject: (reason) => reject(this.#createError(reason)),
      });
      this.#sweepTimer ??= setInterval(() => this.#sweep(), SWEEP_INTERVAL_MS);
      if (this.#missingBytes(request) > 0) {
        this.#limitQueuedBytes();
      }
    });
  }

  /**
   * Call this for each new connection. Node.js accepts only one per event-loop iteration, so under
   * load the others would wait in the kernel for seconds, including those of health checks. While
   * connections keep arriving, requests are therefore held back, which keeps the iterations short.
   */
  connectionAccepted(): void {
    this.#hasJustAccepted = true;
    if (this.#acceptingSince === undefined) {
      this.#acceptingSince = performance.now();
      this.#pauseWhileAccepting(this.#acceptingSince);
    }
  }

  #pauseWhileAccepting(since: number): void {
    setImmediate(() => {
      const mayContinue = performance.now() - since < this.#limits.acceptPauseMs;
      if (this.#hasJustAccepted && mayContinue) {
        this.#hasJustAccepted = false;
        this.#pauseWhileAccepting(since);
      } else {
        this.#acceptingSince = undefined;
        this.#startWaiters();
      }
    });
  }

  #laneOf({ name }: LaneSpec): Lane {
    let lane = this.#lanes.get(name);
    if (lane === undefined) {
      lane = { running: 0, workingBytes: 0, queue: [], lateArrivals: 0, lastLateArrivalAt: 0 };
      this.#lanes.set(name, lane);
    }
    return lane;
  }

  async #runInLane(
    lane: Lane,
    { workingBytes }: AdmissionRequest,
    work: () => Promise<void>,
  ): Promise<void> {
    lane.running++;
    lane.workingBytes += workingBytes;
    this.#openTimeSlice();
    try {
      await work();
    } finally {
      lane.running--;
      lane.workingBytes -= workingBytes;
      this.#openTimeSlice();
    }
  }

  #tryAcquire(lane: Lane, request: AdmissionRequest): boolean {
    const { lease, workingBytes } = request;
    const { concurrency, maxWorkingBytes = Infinity } = request.lane;
    const sliceMs =
      this.#sliceStartedAt === undefined ? 0 : performance.now() - this.#sliceStartedAt;
    const isLoopBusy = sliceMs > this.#limits.timeSliceMs || this.#acceptingSince !== undefined;
    const exceedsShare = lane.running > 0 && lane.workingBytes + workingBytes > maxWorkingBytes;
    if (isLoopBusy || lane.running >= concurrency || exceedsShare) {
      return false;
    }

    const missingBytes = this.#missingBytes(request);
    return missingBytes === 0 || lease.tryResize(lease.bytes + missingBytes);
  }

  /** How much the lease of a request has to grow before the request can start. */
  #missingBytes({ lease, workingBytes }: AdmissionRequest): number {
    return Math.max(0, Math.min(workingBytes, this.#limits.maxEstimateBytes - lease.bytes));
  }

  /** Enforces `maxQueuedBytes`, by rejecting the newest requests of the lane that holds most. */
  #limitQueuedBytes(): void {
    const heldBytes = (waiter: Waiter) => (this.#missingBytes(waiter) > 0 ? waiter.lease.bytes : 0);

    while (true) {
      const queues = [...this.#lanes.values()].map(({ queue }) => queue);
      const sizes = queues.map((queue) => sum(queue.map(heldBytes)));
      if (sum(sizes) <= this.#limits.maxQueuedBytes) {
        return;
      }
      queues[sizes.indexOf(Math.max(...sizes))]?.pop()?.reject("overloaded");
    }
  }

  /** A time slice ends with the event-loop iteration. Waiting requests then get their turn. */
  #openTimeSlice(): void {
    if (this.#sliceStartedAt === undefined) {
      this.#sliceStartedAt = performance.now();
      setImmediate(() => {
        this.#sliceStartedAt = undefined;
        this.#startWaiters();
      });
    }
  }

  /** Takes requests from the lanes in turn, so that a busy lane cannot use every time slice. */
  #startWaiters(): void {
    if (this.#sweepTimer === undefined) {
      return;
    }

    let hasAdvanced = true;
    while (hasAdvanced) {
      hasAdvanced = false;
      for (const [name, lane] of [...this.#lanes]) {
        if (this.#advance(lane)) {
          hasAdvanced = true;
          this.#lanes.delete(name);
          this.#lanes.set(name, lane);
        }
      }
    }
  }

  /** Starts or drops the first request of a queue. Returns false if it has to keep waiting. */
  #advance(lane: Lane): boolean {
    const [next] = lane.queue;
    if (next !== undefined && this.#rejectIfExpired(next)) {
      lane.queue.shift();
      return true;
    }
    if (next === undefined || !this.#tryAcquire(lane, next)) {
      return false;
    }

    lane.queue.shift();
    next.start();
    return true;
  }

  #rejectIfExpired({ isAbandoned, queuedAt, timeoutMs = Infinity, reject }: Waiter): boolean {
    if (isAbandoned()) {
      reject("abandoned");
      return true;
    }
    if (performance.now() - queuedAt > Math.min(this.#limits.maxDelayMs, timeoutMs)) {
      reject("queue-timeout");
      return true;
    }
    return false;
  }

  #sweep(): void {
    for (const lane of this.#lanes.values()) {
      lane.queue = lane.queue.filter((waiter) => !this.#rejectIfExpired(waiter));
    }
    this.#startWaiters();
    if (this.queuedCount === 0) {
      clearInterval(this.#sweepTimer);
      this.#sweepTimer = undefined;
      this.#isShedding = false;
    }
  }
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0);
}
