// Admission control: excess requests are refused before they start, so that the accepted ones stay
// fast.
//
// A request starts only while the current event-loop iteration has not run for too long. Operations
// on keys then go on to concurrency_limits.ts, which knows their size. Requests for a range of keys
// are limited here, by their queue, which bounds the memory of their pages.
import type { BatchOptions, ConsistencyLevel, OperationKind } from "@dnd/api";
import { nextIteration, performance, Semaphore, setImmediate, withTimeout } from "@dnd/async";
import { type ClientRequest, REJECTIONS } from "./client_request.ts";
import type { ConcurrencyLimits, OperationClass } from "./concurrency_limits.ts";

/** How many requests of each queue may run at once, and how many may wait before it sheds load. */
const QUEUES: Record<QueueName | KeyQueueName, { running: number; burst: number }> = {
  /** Lists and scans, which ask every member, and so would wait for any that hangs. */
  list: { running: 4, burst: 64 },
  /** Imports, which can take arbitrarily long. */
  import: { running: 4, burst: 32 },
  /** Prefix deletes hold little memory, and a short one must not wait for a few long ones. */
  delete: { running: 32, burst: 64 },
  /** An import may be reading the output of an export, so a shared queue could deadlock. */
  export: { running: 4, burst: 32 },
  /** Monitoring and administration, which ask every member and must work under overload. */
  cluster: { running: 128, burst: Infinity },
  // Operations on one key are here only until they start, one at a time.
  small: { running: 0, burst: 1024 },
  large: { running: 0, burst: 64 },
  backpressured: { running: 0, burst: Infinity },
};

export type QueueName = "list" | "import" | "delete" | "export" | "cluster";
type KeyQueueName = "small" | "large" | "backpressured";

/** What a front end knows of an operation, whose level may be the node's default. */
type RequestedOperation = Omit<OperationClass, "level"> & { level: ConsistencyLevel | undefined };

/** The queue of a request for many keys, or the class of an operation on one. */
export type RequestClass = QueueName | RequestedOperation;

/** Operations above this size wait apart from the others, because starting one takes long. */
export const LARGE_REQUEST_BYTES: number = 256 * 1024;

/** After this long, no more requests are started until the event loop has polled for I/O. */
const TIME_SLICE_MS = 10;

/** How long requests may be held back so that pending connections are accepted. */
const ACCEPT_PAUSE_MS = 100;

/** Returns the class of an operation that carries this many bytes. */
export function classOf(kind: OperationKind, { r, w }: BatchOptions, bytes = 0): RequestClass {
  return { kind, level: kind === "read" ? r : w, bytes };
}

interface AdmissionOptions {
  requestClass: RequestClass;
  /** How many requests it counts as in a burst. Default: 1. */
  weight?: number | undefined;
}

type Limits = Pick<ConcurrencyLimits, "isOverloaded" | "queuedCount">;

/** Decides when each request starts, or that it is rejected. */
export class Admission {
  readonly #limits: Limits;
  readonly #defaultLevel: ConsistencyLevel;
  readonly #queues = Object.fromEntries(
    Object.entries(QUEUES).map(([name, { running }]) => [name, new Semaphore(running)]),
  ) as Record<keyof typeof QUEUES, Semaphore>;
  /** The queues take turns in waiting for a time slice, or a busy one would use them all. */
  readonly #turn = new Semaphore(1);
  #sliceStartedAt: number | undefined;
  #acceptPause: Promise<void> | undefined;
  #hasJustAccepted = false;

  constructor(limits: Limits, defaultLevel: ConsistencyLevel = "prefer-quorum") {
    this.#defaultLevel = defaultLevel;
    this.#limits = limits;
  }

  /** The number of requests that are waiting to start, here or for their share. */
  get queuedCount(): number {
    return Object.values(this.#queues).reduce(
      (count, { waitingCount }) => count + waitingCount,
      this.#limits.queuedCount,
    );
  }

  /** Whether new requests of a class should be refused. */
  isOverloaded(requestClass: RequestClass): boolean {
    const name = queueOf(requestClass);
    return (
      this.#queues[name].isOverloaded(QUEUES[name].burst) ||
      (typeof requestClass !== "string" &&
        this.#limits.isOverloaded({
          ...requestClass,
          level: requestClass.level ?? this.#defaultLevel,
        }))
    );
  }

  /**
   * Calls `work` once the request is admitted.
   *
   * @throws {DndError} `too-many-requests`, without having called `work`
   */
  async run<T>(
    request: ClientRequest,
    work: () => Promise<T>,
    { requestClass, weight = 1 }: AdmissionOptions,
  ): Promise<T> {
    const isForManyKeys = typeof requestClass === "string";
    const queue = this.#queues[queueOf(requestClass, request.client?.hasBackpressure)];
    const isQueued = !queue.tryAcquire(weight);
    if (isQueued) {
      // The queue for a time slice always moves, so it needs no timer.
      await (isForManyKeys ? acquireBy(queue, request.startBy) : queue.acquire({ weight }));
    }

    try {
      const hasWaited = isQueued || this.#isLoopBusy;
      if (hasWaited) {
        await this.#turn.run(() => this.#awaitTimeSlice());
      }

      request.start({ hasWaited });
      this.#openTimeSlice();
      const result = work();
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

function acquireBy(queue: Semaphore, time: number): Promise<void> {
  const timeoutMs = time - performance.now();
  return withTimeout((signal) => queue.acquire({ signal }), { timeoutMs }).catch(() => {
    throw REJECTIONS["queue-timeout"];
  });
}

/** A client with backpressure has a queue of its own, so that its backlog sheds no others. */
function queueOf(requestClass: RequestClass, hasBackpressure = false): keyof typeof QUEUES {
  if (typeof requestClass === "string") {
    return requestClass;
  }
  const bySize = requestClass.bytes > LARGE_REQUEST_BYTES ? "large" : "small";
  return hasBackpressure ? "backpressured" : bySize;
}
