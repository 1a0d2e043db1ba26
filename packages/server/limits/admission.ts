// Admission control: excess requests are rejected before they start, so that the accepted ones
// stay fast.
//
// A request starts when its lane has a free slot, the byte budget has room for its cost, and the
// current event-loop iteration has not run for too long. Otherwise it waits in its lane's queue.
//
// Queue length cannot distinguish a burst, which should be absorbed, from overload, which should
// be shed. As in CoDel (Nichols and Jacobson, "Controlling Queue Delay", 2012), the signal is a
// standing delay: a lane is overloaded if requests keep arriving while its oldest one is overdue.
import { DndError } from "@dnd/api";
import type { Lease } from "./byte_budget.ts";

const MIB = 1024 * 1024;

export const ADMISSION_LIMITS = {
  /** A request is overdue after waiting this long. */
  targetDelayMs: 100,
  /** How many requests per slot may arrive behind an overdue one before a lane sheds load. */
  burstPerSlot: 8,
  /** That allowance is restored after this long without a late arrival. */
  recoveryMs: 2_000,
  /** A request that has not started after this long is rejected. */
  maxDelayMs: 5_000,
  /** After this long, no more requests are started until the event loop has polled for I/O. */
  timeSliceMs: 10,
  /** How long requests may be held back so that pending connections are accepted. */
  acceptPauseMs: 100,
  /** The total cost of the running requests of a lane, so that a stuck one leaves room. */
  maxLaneBytes: 64 * MIB,
  /** No lease is enlarged beyond this size, so that any request can start on an idle node. */
  maxLeaseBytes: 48 * MIB,
  /** The total of the bodies that wait for more memory, which could otherwise take all of it. */
  maxQueuedBytes: 48 * MIB,
};

/** How often queues are checked for expired requests, and for memory that was freed. */
const SWEEP_INTERVAL_MS = 25;

/**
 * The errors of rejected requests, by their reason in the metrics. They are shared, because
 * creating an error would cost more than the rejection.
 */
export const REJECTIONS = {
  overloaded: new DndError(
    "too-many-requests",
    "The node is overloaded; retry later, or use another node",
  ),
  "queue-timeout": new DndError(
    "too-many-requests",
    "The node is too busy to start the request in time; retry later",
  ),
  memory: new DndError(
    "too-many-requests",
    "The node has no memory to spare for a request of this size; retry later",
  ),
};

/** The slots of an ordinary lane. Each of its requests may load one value without a lease. */
export const MAX_RUNNING_REQUESTS = 128;

/** A larger value is copied for the log and for each replica, so few are handled at once. */
export const UPLOAD_THRESHOLD_BYTES = 256 * 1024;
export const MAX_RUNNING_UPLOADS = 8;

/** A group of requests that share a queue. */
export interface Lane {
  name: string;
  maxRunning: number;
  /** Whether an unresponsive replica can hold its requests up. It then gets half the memory. */
  mayStall?: boolean;
}

export interface AdmissionRequest {
  lane: Lane;
  lease: Lease;
  /** The memory that the request needs while it runs, in addition to what its lease holds. */
  costBytes: number;
  /** The client's own deadline, if it has one. */
  timeoutMs?: number;
  /** Whether the client has gone, in which case the request is dropped. */
  isAbandoned: () => boolean;
}

interface Waiter {
  request: AdmissionRequest;
  queuedAt: number;
  start: () => void;
  reject: (error: DndError) => void;
}

interface LaneState {
  running: number;
  runningBytes: number;
  queue: Waiter[];
  /** How many requests have recently arrived behind an overdue one. */
  lateArrivals: number;
  lastLateArrivalAt: number;
}

/** Decides when each request starts, or that it is rejected. */
export class Admission {
  readonly #limits: typeof ADMISSION_LIMITS;
  readonly #lanes = new Map<string, LaneState>();
  /** The lanes whose queues are not empty, in the order of their turns. */
  readonly #backlog = new Set<LaneState>();
  #sliceStartedAt: number | undefined;
  /** When the current run of iterations that each accepted a connection began. */
  #acceptingSince: number | undefined;
  #hasJustAccepted = false;
  #sweepTimer: NodeJS.Timeout | undefined;

  constructor(limits = ADMISSION_LIMITS) {
    this.#limits = limits;
  }

  /** The number of requests that are waiting to start. */
  get queuedCount(): number {
    return [...this.#backlog].reduce((count, { queue }) => count + queue.length, 0);
  }

  /** Whether any request has waited too long. Otherwise no lane is overloaded. */
  get hasOverdueRequests(): boolean {
    for (const state of this.#backlog) {
      if (this.#isOverdue(state)) {
        return true;
      }
    }
    return false;
  }

  /** Like `shouldShed`, but records the arrival only if the lane is overloaded already. */
  isOverloaded(lane: Lane): boolean {
    const lateArrivals = this.#lanes.get(lane.name)?.lateArrivals ?? 0;
    return lateArrivals > this.#limits.burstPerSlot * lane.maxRunning && this.shouldShed(lane);
  }

  /** Records the arrival of a request, and returns whether its lane is overloaded. */
  shouldShed(lane: Lane): boolean {
    const { recoveryMs, burstPerSlot } = this.#limits;
    const state = this.#stateOf(lane);
    if (!this.#isOverdue(state)) {
      return false;
    }

    const now = performance.now();
    const hasRecovered = now - state.lastLateArrivalAt > recoveryMs;
    state.lateArrivals = hasRecovered ? 1 : state.lateArrivals + 1;
    state.lastLateArrivalAt = now;
    return state.lateArrivals > burstPerSlot * lane.maxRunning;
  }

  /**
   * Calls `work` once the request is admitted.
   *
   * @throws {DndError} `too-many-requests`, without having called `work`
   */
  run<T>(work: () => Promise<T>, request: AdmissionRequest): Promise<T> {
    const state = this.#stateOf(request.lane);
    const runInLane = async () => {
      state.running++;
      state.runningBytes += request.costBytes;
      this.#openTimeSlice();
      try {
        return await work();
      } finally {
        state.running--;
        state.runningBytes -= request.costBytes;
        this.#openTimeSlice();
      }
    };

    if (state.queue.length === 0 && this.#tryReserve(state, request)) {
      return runInLane();
    }
    if (!this.#mayQueue(request)) {
      return Promise.reject(REJECTIONS.overloaded);
    }

    return new Promise((resolve, reject) => {
      const start = () => resolve(runInLane());
      state.queue.push({ request, queuedAt: performance.now(), start, reject });
      this.#backlog.add(state);
      this.#sweepTimer ??= setInterval(() => this.#sweep(), SWEEP_INTERVAL_MS);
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
      if (this.#hasJustAccepted && performance.now() - since < this.#limits.acceptPauseMs) {
        this.#hasJustAccepted = false;
        this.#pauseWhileAccepting(since);
      } else {
        this.#acceptingSince = undefined;
        this.#startWaiters();
      }
    });
  }

  #isOverdue({ queue: [oldest] }: LaneState): boolean {
    return oldest !== undefined && performance.now() - oldest.queuedAt > this.#limits.targetDelayMs;
  }

  #stateOf({ name }: Lane): LaneState {
    let state = this.#lanes.get(name);
    if (state === undefined) {
      state = { running: 0, runningBytes: 0, queue: [], lateArrivals: 0, lastLateArrivalAt: 0 };
      this.#lanes.set(name, state);
    }
    return state;
  }

  #tryReserve({ running, runningBytes }: LaneState, request: AdmissionRequest): boolean {
    const { timeSliceMs, maxLaneBytes } = this.#limits;
    const sliceMs = performance.now() - (this.#sliceStartedAt ?? Infinity);
    const isLoopBusy = sliceMs > timeSliceMs || this.#acceptingSince !== undefined;
    const shareBytes = request.lane.mayStall === true ? maxLaneBytes / 2 : maxLaneBytes;
    const exceedsShare = running > 0 && runningBytes + request.costBytes > shareBytes;
    if (isLoopBusy || running >= request.lane.maxRunning || exceedsShare) {
      return false;
    }
    return request.lease.tryResize(request.lease.bytes + this.#missingBytes(request));
  }

  /** How much the lease of a request has to grow before the request can start. */
  #missingBytes({ lease, costBytes }: AdmissionRequest): number {
    return Math.max(0, Math.min(costBytes, this.#limits.maxLeaseBytes - lease.bytes));
  }

  #mayQueue(request: AdmissionRequest): boolean {
    if (this.#missingBytes(request) === 0) {
      return true;
    }

    let queuedBytes = request.lease.bytes;
    for (const { queue } of this.#backlog) {
      for (const { request: queued } of queue) {
        queuedBytes += this.#missingBytes(queued) > 0 ? queued.lease.bytes : 0;
      }
    }
    return queuedBytes <= this.#limits.maxQueuedBytes;
  }

  /** A time slice ends with the event-loop iteration. Queued requests then get their turn. */
  #openTimeSlice(): void {
    if (this.#sliceStartedAt !== undefined) {
      return;
    }

    this.#sliceStartedAt = performance.now();
    setImmediate(() => {
      this.#sliceStartedAt = undefined;
      this.#startWaiters();
    });
  }

  /** Takes requests from the lanes in turn, so that a busy lane cannot use every time slice. */
  #startWaiters(): void {
    // The loop reaches a lane again after it has been moved to the end of the set.
    for (const state of this.#backlog) {
      if (this.#advance(state)) {
        this.#backlog.delete(state);
        if (state.queue.length > 0) {
          this.#backlog.add(state);
        }
      }
    }
  }

  /** Starts or drops the first request of a queue. Returns false if it has to keep waiting. */
  #advance(state: LaneState): boolean {
    const [next] = state.queue;
    if (next === undefined || this.#rejectIfExpired(next)) {
      state.queue.shift();
      return true;
    }
    if (!this.#tryReserve(state, next.request)) {
      return false;
    }

    state.queue.shift();
    next.start();
    return true;
  }

  #rejectIfExpired({ request, queuedAt, reject }: Waiter): boolean {
    const maxDelayMs = Math.min(this.#limits.maxDelayMs, request.timeoutMs ?? Infinity);
    const hasExpired = request.isAbandoned() || performance.now() - queuedAt > maxDelayMs;
    if (hasExpired) {
      reject(REJECTIONS["queue-timeout"]);
    }
    return hasExpired;
  }

  #sweep(): void {
    for (const state of this.#backlog) {
      state.queue = state.queue.filter((waiter) => !this.#rejectIfExpired(waiter));
    }
    this.#startWaiters();

    if (this.#backlog.size === 0) {
      clearInterval(this.#sweepTimer);
      this.#sweepTimer = undefined;
    }
  }
}
