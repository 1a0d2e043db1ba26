// One object stands for a client's request, from the front end that has received it to the gate
// (gate.ts), which asks it after each wait whether to go on.
//
// The layers below know only its permit (permit.ts). That can still refuse a write which is
// overdue, until the write has its version. From then on, replication outlives the request.
import { DEADLINE_GRACE_MS, DEFAULT_TIMEOUT_MS, DndError } from "@dnd/api";
import {
  Deadline,
  performance,
  type Priority,
  type SharedDeadlines,
  withTimeout,
} from "@dnd/async";
import type { RoundTrace } from "../atomic/round.ts";

/** How long a client that can retry waits in a queue whose delay stands (fair_queue.ts). */
const MAX_STANDING_WAIT_MS = 1_000;

/**
 * The errors of rejected requests, by their reason in the metrics. They are shared, because
 * creating an error would cost more than the rejection.
 */
export const REJECTIONS: Record<"overloaded" | "queue-timeout" | "memory", DndError> = {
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

/** Tells clients apart, so that they can take turns. It is only compared. */
export type ClientId = string | object;

/** The sender of a request that has come over the network. */
export interface NetworkClient {
  /** Default: it shares its turns with the callers in this process. */
  readonly id?: ClientId | undefined;
  /** Whether it is slowed down instead of shed, as a Redis client is, which does not retry. */
  readonly hasBackpressure: boolean;
  /** Whether nobody waits for the response any more. */
  hasLeft(): boolean;
  /** Whether it has given up on its prefix delete. See overdue_writes.ts. Default: false. */
  hasGivenUp?(): boolean;
  /**
   * When that delete began, by `performance.now()`, if it has first waited for earlier requests of
   * its connection. Default: when it was received.
   */
  readonly workStartedAt?: number | undefined;
  /** Whether the node can hold the response to a write, which it must not drop. Default: true. */
  hasRoomForResponse?(): boolean;
}

/** Follows a request for the log of slow operations. */
export interface RequestTrace extends RoundTrace {
  /** Records that the request has left a queue. The time until the last call counts as queued. */
  recordStart(): void;
}

/** Options of {@linkcode ClientRequest}. */
export interface ClientRequestOptions<T extends RequestTrace = RequestTrace> {
  /** When the request was received, by `performance.now()`. Default: now. */
  arrivedAt?: number | undefined;
  /**
   * When it was read from its socket, if it has then waited for earlier requests of its connection.
   * That wait does not count towards the timeout. Default: `arrivedAt`.
   */
  receivedAt?: number | undefined;
  /** The time from its arrival to its deadline, in milliseconds. Default: 10 s. */
  timeoutMs?: number | undefined;
  /** Ends the caller's wait at once, but does not undo a write. */
  signal?: AbortSignal | undefined;
  /**
   * Use `paced` for a list or a scan of long work, and `unpaced` for an unconditional write within
   * `RequestCoordinator.paceWrites`. Default: `client`.
   */
  priority?: Priority | undefined;
  /** Lets more small writes run at once, for a part of a batch. Default: false. */
  isBatched?: boolean | undefined;
  /** Ends the wait in place of the timeout and the signal. The parts of a batch share one. */
  deadline?: Deadline | undefined;
  /** Default: the caller is in this process. Its request is then never refused for waiting. */
  client?: NetworkClient | undefined;
  /**
   * Which send of the request this is, from 1, if the client counts them. A client that marks
   * its first attempt must ignore its answer that nothing changed, once it has sent another.
   */
  attempt?: number | undefined;
  trace?: T | undefined;
}

/**
 * A client's request: until when it may run, at which priority, and whether it is still wanted.
 *
 * @example
 * ```ts
 * import { setTimeout } from "node:timers/promises";
 * import { ClientRequest } from "@dnd/replication";
 *
 * const request = new ClientRequest({ timeoutMs: 10 });
 * const slow = request.withinDeadline(() => setTimeout(500));
 * await slow.catch((error) => console.log(error.code)); // timeout
 * ```
 */
export class ClientRequest<T extends RequestTrace = RequestTrace> {
  readonly arrivedAt: number;
  readonly receivedAt: number;
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
  readonly priority: Priority;
  readonly isBatched: boolean;
  readonly client: NetworkClient | undefined;
  readonly attempt: number | undefined;
  readonly trace: T | undefined;
  /** After this time, by `performance.now()`, the request leaves no queue. */
  #startBy: number;
  readonly #deadline: Deadline | undefined;
  /** The request of which this one is a part. */
  #whole: ClientRequest | undefined;
  #isDegraded = false;
  #isContended = false;

  constructor(options: ClientRequestOptions<T> = {}) {
    const now = performance.now();
    this.arrivedAt = options.arrivedAt ?? now;
    this.receivedAt = options.receivedAt ?? this.arrivedAt;
    this.timeoutMs = options.timeoutMs ?? DEFAULT_TIMEOUT_MS;
    this.signal = options.signal;
    this.priority = options.priority ?? "client";
    this.isBatched = options.isBatched ?? false;
    this.client = options.client;
    this.attempt = options.attempt;
    this.trace = options.trace;
    this.#deadline = options.deadline;

    // Keep half of the time for the work. A write that times out midway has an unknown outcome.
    const remainingMs = this.arrivedAt + this.timeoutMs - now;
    this.#startBy = this.client === undefined ? Infinity : now + remainingMs / 2;
  }

  get clientId(): ClientId | undefined {
    return this.client?.id;
  }

  get startBy(): number {
    return this.#startBy;
  }

  /** The time until the deadline, in whole milliseconds. It is 0 or less afterwards. */
  get remainingMs(): number {
    return Math.ceil(this.arrivedAt + this.timeoutMs - performance.now());
  }

  get elapsedMs(): number {
    return performance.now() - this.arrivedAt;
  }

  get isAbandoned(): boolean {
    return this.client?.hasLeft() === true;
  }

  /** Whether the answer, or that of a part, has settled for less than a majority. */
  get isDegraded(): boolean {
    return this.#isDegraded;
  }

  /** Whether another node coordinates updates of the request's key too, which slows both down. */
  get isContended(): boolean {
    return this.#isContended;
  }

  /** Keeps what a result says, for a caller whose answer, such as an error, has no room for it. */
  recordAnswer({ isDegraded, isContended }: { isDegraded: boolean; isContended?: boolean }): void {
    this.#isContended ||= isContended === true;
    if (isDegraded) {
      this.#isDegraded = true;
      this.#whole?.recordAnswer({ isDegraded });
    }
  }

  /**
   * Returns the request for a part of this one.
   *
   * @param options.continuesWait whether it must start when this one must. By default, its time in
   *   the queues begins now.
   */
  part<P extends RequestTrace = T>(
    options: Pick<ClientRequestOptions<P>, "signal" | "isBatched" | "deadline" | "trace"> & {
      continuesWait?: boolean;
    },
  ): ClientRequest<P> {
    const { arrivedAt, receivedAt, timeoutMs, signal, priority, client, attempt, trace } = this;
    const inherited = {
      arrivedAt,
      receivedAt,
      timeoutMs,
      signal,
      priority,
      client,
      attempt,
      trace,
    };
    const part = new ClientRequest<P>(Object.assign(inherited, options));
    part.#whole = this;
    if (options.continuesWait === true) {
      part.#startBy = this.#startBy;
    }
    return part;
  }

  /**
   * Starts the request, and records that in its trace. Call it again after each further queue.
   *
   * @param options.hasWaited false for a request that has passed without queueing. Default: true.
   * @throws {DndError} `too-many-requests` if it has waited for too long, its client has left
   *   meanwhile, or there is no memory for its response. The request must then have no effect.
   */
  start({ hasWaited = true }: { hasWaited?: boolean } = {}): void {
    this.trace?.recordStart();
    if (this.client === undefined) {
      return;
    }
    if (hasWaited && (this.isAbandoned || performance.now() > this.#startBy)) {
      throw REJECTIONS["queue-timeout"];
    }
    if (this.client.hasRoomForResponse?.() === false) {
      throw REJECTIONS.memory;
    }
  }

  /** Returns {@linkcode startBy}, which a queue whose delay stands may bring forward. */
  joinQueue({ isStanding }: { isStanding: boolean }): number {
    if (isStanding && this.client?.hasBackpressure === false) {
      this.#startBy = Math.min(this.#startBy, performance.now() + MAX_STANDING_WAIT_MS);
    }
    return this.#startBy;
  }

  /**
   * Runs work with a signal that aborts at the deadline. The result settles a grace period later
   * even if the work ignores its signal, for example because the disk has stalled.
   *
   * @throws {DndError} the error of the work, or `timeout`
   * @throws the reason of the request's signal, if that aborts
   */
  withinDeadline<R>(work: (signal: AbortSignal) => Promise<R>): Promise<R> {
    return this.#deadline === undefined
      ? withTimeout(work, this.#timeoutOptions)
      : this.#deadline.wait(work(this.#deadline.signal));
  }

  /** Returns a deadline that others own, which saves a timer and a signal, if one fits. */
  borrowDeadline(shared: SharedDeadlines): Deadline | undefined {
    return (
      this.#deadline ?? (this.signal === undefined ? shared.after(this.remainingMs) : undefined)
    );
  }

  /** Returns a deadline that the parts of this request can share. The caller must release it. */
  createDeadline(): Deadline {
    return new Deadline(this.#timeoutOptions);
  }

  get #timeoutOptions() {
    return { timeoutMs: this.remainingMs, signal: this.signal, graceMs: DEADLINE_GRACE_MS };
  }
}
