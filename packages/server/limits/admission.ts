// Admission control: excess requests are refused before they start, so that the accepted ones stay
// fast.
//
// A request starts only while the current event-loop iteration has not run for too long. An
// operation on a key then goes to the coordinator, which knows its size, and limits how many run at
// once (replication/concurrency_limits.ts). Requests for many keys are limited here, by their
// queue, which bounds the memory of their pages.
import { type BatchOptions, DndError, type OperationKind } from "@dnd/api";
import { performance, Semaphore, setImmediate, withTimeout } from "@dnd/async";
import type { OperationClass, RequestCoordinator, StartCheck } from "@dnd/replication";

/** How many requests of each queue may run at once, and how many may wait before it sheds load. */
const QUEUES = {
  /** Lists and scans, which ask every member, and so would wait for any that hangs. */
  list: { running: 4, burst: 64 },
  /** Imports and prefix deletes, which can take arbitrarily long. */
  bulk: { running: 4, burst: 32 },
  /** An import may be reading the output of an export, so a shared queue could deadlock. */
  export: { running: 4, burst: 32 },
  /** Monitoring and administration, which ask every member and must work under overload. */
  cluster: { running: 128, burst: Infinity },
  // Operations on one key are here only until they start, one at a time.
  small: { running: 0, burst: 1024 },
  large: { running: 0, burst: 64 },
  backpressured: { running: 0, burst: Infinity },
};

export type QueueName = Exclude<keyof typeof QUEUES, "small" | "large" | "backpressured">;

/** The queue of a request for many keys, or the class of an operation on one. */
export type RequestClass = QueueName | OperationClass;

/** Operations above this size wait apart from the others, because starting one takes long. */
export const LARGE_REQUEST_BYTES = 256 * 1024;

/** A request that has waited this long, or half of a longer timeout, is no longer started. */
const MAX_DELAY_MS = 5_000;

/** After this long, no more requests are started until the event loop has polled for I/O. */
const TIME_SLICE_MS = 10;

/** How long requests may be held back so that pending connections are accepted. */
const ACCEPT_PAUSE_MS = 100;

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

/** Returns the class of an operation that carries this many bytes. */
export function classOf(kind: OperationKind, { r, w }: BatchOptions, bytes = 0): OperationClass {
  return { kind, level: kind === "read" ? r : w, bytes };
}

export interface AdmissionRequest {
  requestClass: RequestClass;
  /** How many requests it counts as in a burst. Default: 1. */
  weight?: number | undefined;
  /** Whether its client is slowed down instead of shed. Such a backlog must not shed others. */
  hasBackpressure?: boolean;
  /** The time until the request's deadline. */
  timeoutMs: number;
  /** Whether the client has gone, in which case the request is dropped. */
  isAbandoned: () => boolean;
  /** Called when the request is admitted, and again when it leaves a queue of the coordinator. */
  onStart?: (() => void) | undefined;
}

/** What an admitted request passes on to the coordinator. */
export interface Admitted {
  /** What is left of the timeout. */
  timeoutMs: number;
  /**
   * Throws `too-many-requests` once the request has waited too long, its client has gone, or it is
   * about to join an overloaded queue.
   */
  checkStart: StartCheck;
}

type Coordinator = Pick<RequestCoordinator, "isOverloaded" | "queuedCount">;

/** Decides when each request starts, or that it is rejected. */
export class Admission {
  readonly #coordinator: Coordinator;
  readonly #queues = Object.fromEntries(
    Object.entries(QUEUES).map(([name, { running }]) => [name, new Semaphore(running)]),
  ) as Record<keyof typeof QUEUES, Semaphore>;
  /** The queues take turns in waiting for a time slice, or a busy one would use them all. */
  readonly #turn = new Semaphore(1);
  #sliceStartedAt: number | undefined;
  #acceptPause: Promise<void> | undefined;
  #hasJustAccepted = false;

  constructor(coordinator: Coordinator) {
    this.#coordinator = coordinator;
  }

  /** The number of requests that are waiting to start, here or in the coordinator. */
  get queuedCount(): number {
    return Object.values(this.#queues).reduce(
      (count, { waitingCount }) => count + waitingCount,
      this.#coordinator.queuedCount,
    );
  }

  /** Whether new requests of a class should be refused. */
  isOverloaded(requestClass: RequestClass): boolean {
    const name = queueOf(requestClass);
    return (
      this.#queues[name].isOverloaded(QUEUES[name].burst) ||
      (typeof requestClass !== "string" && this.#coordinator.isOverloaded(requestClass))
    );
  }

  /**
   * Calls `work` once the request is admitted.
   *
   * @throws {DndError} `too-many-requests`, without having called `work`
   */
  async run<T>(work: (admitted: Admitted) => Promise<T>, request: AdmissionRequest): Promise<T> {
    const { requestClass, weight = 1, hasBackpressure, timeoutMs, isAbandoned, onStart } = request;
    const isForManyKeys = typeof requestClass === "string";
    const queuedAt = performance.now();
    const maxDelayMs = Math.min(timeoutMs, Math.max(MAX_DELAY_MS, timeoutMs / 2));
    const checkStart: StartCheck = (nextQueue) => {
      if (nextQueue === "overloaded" && hasBackpressure !== true) {
        throw REJECTIONS.overloaded;
      }
      onStart?.();
      if (isAbandoned() || performance.now() - queuedAt > maxDelayMs) {
        throw REJECTIONS["queue-timeout"];
      }
    };

    const queue = this.#queues[queueOf(requestClass, hasBackpressure)];
    const hasToWait = !queue.tryAcquire(weight);
    if (hasToWait) {
      // The queue for a time slice always moves, so it needs no timer.
      await (isForManyKeys ? acquireWithin(queue, maxDelayMs) : queue.acquire({ weight }));
    }

    try {
      if (hasToWait || this.#isLoopBusy) {
        await this.#turn.run(() => this.#awaitTimeSlice());
        checkStart();
      }

      onStart?.();
      this.#openTimeSlice();
      const result = work({ timeoutMs: timeoutMs - (performance.now() - queuedAt), checkStart });
      return isForManyKeys ? await result : result;
    } finally {
      queue.release(weight);
    }
  }

  /**
   * Call this for each new connection. Node.js accepts only one per event-loop iteration, so under
   * load the others would wait in the kernel for seconds, including those of health checks. While
   * connections keep arriving, requests are therefore held back, which keeps the iterations short.
   */
  connectionAccepted(): void {
    this.#hasJustAccepted = true;
    this.#acceptPause ??= this.#pauseWhileAccepting();
  }

  async #pauseWhileAccepting(): Promise<void> {
    const endsAt = performance.now() + ACCEPT_PAUSE_MS;
    await nextIteration();
    while (this.#hasJustAccepted && performance.now() < endsAt) {
      this.#hasJustAccepted = false;
      await nextIteration();
    }
    this.#acceptPause = undefined;
  }

  async #awaitTimeSlice(): Promise<void> {
    while (this.#isLoopBusy) {
      await (this.#acceptPause ?? nextIteration());
    }
  }

  get #isLoopBusy(): boolean {
    const sliceMs = performance.now() - (this.#sliceStartedAt ?? Infinity);
    return sliceMs > TIME_SLICE_MS || this.#acceptPause !== undefined;
  }

  /** A time slice ends with the event-loop iteration. */
  #openTimeSlice(): void {
    if (this.#sliceStartedAt === undefined) {
      this.#sliceStartedAt = performance.now();
      setImmediate(() => (this.#sliceStartedAt = undefined));
    }
  }
}

function nextIteration(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

function acquireWithin(queue: Semaphore, timeoutMs: number): Promise<void> {
  return withTimeout((signal) => queue.acquire({ signal }), { timeoutMs }).catch(() => {
    throw REJECTIONS["queue-timeout"];
  });
}

function queueOf(requestClass: RequestClass, hasBackpressure = false): keyof typeof QUEUES {
  if (typeof requestClass === "string") {
    return requestClass;
  }
  const bySize = requestClass.bytes > LARGE_REQUEST_BYTES ? "large" : "small";
  return hasBackpressure ? "backpressured" : bySize;
}
