// Admission control: excess requests are refused before they start, so that the accepted ones stay
// fast. fair_queue.ts has the rule.
//
// A request starts only while the current event-loop iteration has not run for too long, so the
// messages of peers and health checks, which pass no queue, never wait behind many. Operations on
// keys then go on to concurrency_limits.ts, which knows their size. Requests for a range of keys
// are limited here, by their queue, which bounds the memory of their pages.
import type { BatchOptions, ConsistencyLevel, OperationKind } from "@dnd/api";
import { nextIteration, performance, Semaphore, setImmediate, withTimeout } from "@dnd/async";
import { type ClientId, type ClientRequest, REJECTIONS } from "./client_request.ts";
import { ClientUsage } from "./client_usage.ts";
import type { ConcurrencyLimits, OperationClass } from "./concurrency_limits.ts";
import { FairQueue } from "./fair_queue.ts";

/** How many requests of each queue may run at once. */
const QUEUES: Record<QueueName | KeyQueueName, number> = {
  /** Lists and scans, which ask every member, and so would wait for any that hangs. */
  list: 4,
  /** Imports, which can take arbitrarily long. */
  import: 4,
  /** Prefix deletes hold little memory, and a short one must not wait for a few long ones. */
  delete: 32,
  /** An import may be reading the output of an export, so a shared queue could deadlock. */
  export: 4,
  /** Monitoring and administration, which ask every member and must work under overload. */
  cluster: 128,
  // Operations on one key are here only until they start, one at a time.
  small: 1,
  large: 1,
};

export type QueueName = "list" | "import" | "delete" | "export" | "cluster";
type KeyQueueName = "small" | "large";

/** What a front end knows of an operation, whose level may be the node's default. */
type RequestedOperation = Omit<OperationClass, "level"> & { level: ConsistencyLevel | undefined };

/** The queue of a request for many keys, or the class of an operation on one. */
export type RequestClass = QueueName | RequestedOperation;

/** Operations above this size wait apart from the others, because starting one takes long. */
export const LARGE_REQUEST_BYTES: number = 256 * 1024;

/** After this long, no more requests are started until the event loop has polled for I/O. */
const TIME_SLICE_MS = 10;

/** Returns the class of an operation that carries this many bytes. */
export function classOf(kind: OperationKind, { r, w }: BatchOptions, bytes = 0): RequestClass {
  return { kind, level: kind === "read" ? r : w, bytes };
}

type Limits = Pick<ConcurrencyLimits, "isOverloadedBy" | "queuedCount">;

/** Decides when each request starts, or that it is rejected. */
export class Admission {
  readonly #limits: Limits;
  readonly #defaultLevel: ConsistencyLevel;
  /** Of all operations on keys, because a time slice stands for the node's CPU. */
  readonly usage: ClientUsage = new ClientUsage();
  readonly #queues = Object.fromEntries(
    Object.entries(QUEUES).map(([name, running]) => [
      name,
      new FairQueue(running, name === "small" ? this.usage : undefined),
    ]),
  ) as Record<keyof typeof QUEUES, FairQueue>;
  /** The queues take turns in waiting for a time slice, or a busy one would use them all. */
  readonly #turn = new Semaphore(1);
  #sliceStartedAt: number | undefined;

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

  /** Whether a client's new requests of a class should be refused. */
  isOverloadedBy(clientId: ClientId | undefined, requestClass: RequestClass): boolean {
    if (requestClass === "cluster") {
      return false;
    }
    return (
      this.#queues[queueOf(requestClass)].isOverloadedBy(clientId) ||
      (typeof requestClass !== "string" &&
        this.#limits.isOverloadedBy(clientId, {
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
    requestClass: RequestClass,
  ): Promise<T> {
    const isForManyKeys = typeof requestClass === "string";
    const queue = this.#queues[queueOf(requestClass)];
    const isQueued = !queue.tryAcquire();
    if (isQueued) {
      // The queue for a time slice always moves, so it needs no timer.
      await (isForManyKeys ? acquireInTime(queue, request) : queue.acquire(request));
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
      queue.release();
    }
  }

  async #awaitTimeSlice(): Promise<void> {
    while (this.#isLoopBusy) {
      await nextIteration();
    }
  }

  get #isLoopBusy(): boolean {
    const sliceMs = performance.now() - (this.#sliceStartedAt ?? Infinity);
    return sliceMs > TIME_SLICE_MS;
  }

  /** A time slice ends with the event-loop iteration. */
  #openTimeSlice(): void {
    if (this.#sliceStartedAt === undefined) {
      this.#sliceStartedAt = performance.now();
      setImmediate(() => (this.#sliceStartedAt = undefined));
    }
  }
}

function acquireInTime(queue: FairQueue, request: ClientRequest): Promise<void> {
  const timeoutMs = Math.min(request.startBy - performance.now(), request.remainingMs);
  return withTimeout((signal) => queue.acquire(request, 1, signal), { timeoutMs }).catch(() => {
    throw REJECTIONS["queue-timeout"];
  });
}

function queueOf(requestClass: RequestClass): keyof typeof QUEUES {
  if (typeof requestClass === "string") {
    return requestClass;
  }
  return requestClass.bytes > LARGE_REQUEST_BYTES ? "large" : "small";
}
