// Sends RPCs to one peer over a few WebSockets. The peer closes those that stay idle.
//
// Small RPCs share one stream (frames.ts). Every other connection carries one call at a time, so
// RPCs that wait or take long have *lanes* of their own. A large vote then neither queues behind
// them, nor finds that they have taken its open connection.
//
// A restarted firewall silently drops all open connections, and finding them one by one would take
// a timeout each. The peer reports on every slow call, so silence means that either the connection
// is dead, or the peer or the link is stalled. One new connection tells which: if that works and
// the old one stays silent, the pool is replaced and its calls are repeated. Repeating them without
// this check would double the load of a peer that is already overloaded.
import { clearInterval, performance, Semaphore, setInterval, withTimeout } from "@dnd/async";
import { RPCS } from "./catalog.ts";
import { MAX_STREAM_CALLS, MAX_STREAM_REQUEST_BYTES } from "./frames.ts";
import { Stream, TOO_LARGE } from "./stream_client.ts";
import { notDeliveredError, type TransportRequest } from "./transport.ts";
import { PROGRESS_INTERVAL_MS, type Reply } from "./websocket.ts";
import {
  Connection,
  type Destination,
  type PooledConnection,
  ReusedConnectionError,
} from "./websocket_client.ts";

/** The limit for each lane. `prompt` fits all batches that a `RemoteReplica` can have in flight. */
export const MAX_CONNECTIONS = { prompt: 48, pages: 8, paced: 8, longPolls: 8 } as const;
type LaneName = keyof typeof MAX_CONNECTIONS | "stream";

/** Half of what the receiver allows, which counts a call until it has flushed the reply. */
const MAX_CALLS_ON_STREAM = MAX_STREAM_CALLS / 2;

/** A call that is silent for this many polls starts a `Check`. A healthy peer reports sooner. */
const SUSPICIOUS_POLLS = 5;
/** A call aborted after this many silent polls counts as timed out rather than cancelled. */
export const TIMED_OUT_POLLS = 30;
const CHECK_TIMEOUT_MS = 4_000;
/** The minimum interval between checks, after one that failed or found the peer merely slow. */
const CHECK_PAUSE_MS = 5_000;

interface Lane {
  readonly isStream: boolean;
  readonly slots: Semaphore;
  /** Calls take the first idle connection, so that the surplus from a burst can time out. */
  connections: PooledConnection[];
}

/** An attempt to reach the peer on a new connection, because an old one is silent. */
interface Check {
  readonly suspect: PooledConnection;
  readonly startedAt: number;
  polls: number;
  /** The value of `polls` when the peer answered. */
  answeredAfter?: number;
}

export class WebSocketPool {
  readonly #destination: Destination;
  readonly #checkSlots: Semaphore;
  readonly #lanes: Partial<Record<LaneName, Lane>> = {};
  readonly #closing = new AbortController();
  #pollTimer: NodeJS.Timeout | undefined;
  #check: Check | undefined;
  #nextCheckAt = 0;

  /** @param checkSlots limits the concurrent checks of all the pools of a node */
  constructor(destination: Destination, checkSlots: Semaphore) {
    this.#destination = destination;
    this.#checkSlots = checkSlots;
  }

  /** Whether the pool can be dropped: it has no call and no connection. */
  get isUnused(): boolean {
    return !this.#hasCalls && this.#connections.every(({ isClosed }) => isClosed);
  }

  get #hasCalls(): boolean {
    return Object.values(this.#lanes).some(({ slots }) => !slots.isIdle);
  }

  get #connections(): PooledConnection[] {
    return Object.values(this.#lanes).flatMap(({ connections }) => connections);
  }

  /** Sends a request. If the peer refuses the handshake, its error is the reply. */
  async call(request: TransportRequest): Promise<Reply> {
    const name = laneOf(request);
    const lane = (this.#lanes[name] ??= {
      isStream: name === "stream",
      slots: new Semaphore(name === "stream" ? MAX_CALLS_ON_STREAM : MAX_CONNECTIONS[name]),
      connections: [],
    });

    this.#pollTimer ??= setInterval(() => this.#poll(), PROGRESS_INTERVAL_MS).unref();
    if (!lane.slots.tryAcquire()) {
      await lane.slots.acquire({ signal: request.signal });
    }

    let connection = lane.connections.find(({ hasRoom }) => hasRoom);
    let reply: Reply;
    try {
      connection ??= this.#connect(lane);
      reply = await connection.call(request);
    } catch (error) {
      if (request.signal.aborted && (connection?.silentPolls ?? 0) >= TIMED_OUT_POLLS) {
        this.#closeStaleIdleConnections(error as Error);
      }
      if (!(error instanceof ReusedConnectionError)) {
        throw error;
      }
      reply = await this.#retry(lane, request, error);
    } finally {
      lane.slots.release();
    }

    if (reply !== TOO_LARGE) {
      return reply;
    }
    return await this.call({ ...request, isSmall: false }).catch((error: unknown) => {
      const message = "The peer has run the RPC, but cannot be reached for its large response";
      throw isUndelivered(error) ? new Error(message, { cause: error }) : error;
    });
  }

  /** Fails the calls that are in flight or waiting. */
  close(): void {
    this.#closing.abort();
    clearInterval(this.#pollTimer);
    for (const connection of this.#connections) {
      connection.close(new Error("The RPC was abandoned: its connection pool was closed"));
    }
  }

  /** Sends a request again on a new connection, which is safe because all RPCs are idempotent. */
  async #retry(lane: Lane, request: TransportRequest, firstError: Error): Promise<Reply> {
    // Check outside the `try`. The reason may be a `ReusedConnectionError` from another call.
    request.signal.throwIfAborted();
    try {
      // The calls of a stream fail together, and share its successor.
      const stream = lane.isStream ? lane.connections.find(({ hasRoom }) => hasRoom) : undefined;
      return await (stream ?? this.#connect(lane)).call(request);
    } catch (error) {
      // The successor may be replaced too, as when several writes time out on a stalled disk. That
      // must not fail the lookups beside them, which their own timeouts limit.
      if (error instanceof ReusedConnectionError) {
        return await this.#retry(lane, request, firstError);
      }
      // If the retry cannot connect, throw the first error. A connect error would mark the request
      // as undelivered, but the peer may have applied the first attempt and then crashed.
      throw isUndelivered(error) ? firstError : error;
    }
  }

  #connect(lane: Lane): PooledConnection {
    if (this.#closing.signal.aborted) {
      throw notDeliveredError("Cannot send an RPC: its connection pool was closed");
    }

    const connection = new (lane.isStream ? Stream : Connection)(this.#destination);
    lane.connections = [...lane.connections.filter(({ isClosed }) => !isClosed), connection];
    return connection;
  }

  /**
   * After a timeout, closes the idle connections that have not heard from the peer recently. They
   * may be dead too, and each would cost a later call another timeout.
   */
  #closeStaleIdleConnections(reason: Error): void {
    const since = performance.now() - TIMED_OUT_POLLS * PROGRESS_INTERVAL_MS;
    const stale = this.#connections.filter(({ isIdle, heardAt }) => isIdle && heardAt < since);
    stale.forEach((connection) => connection.close(reason));
  }

  #poll(): void {
    const connections = this.#connections;
    connections.forEach((connection) => connection.poll());

    if (this.#check !== undefined) {
      this.#advanceCheck(this.#check);
    } else if (!this.#hasCalls) {
      clearInterval(this.#pollTimer);
      this.#pollTimer = undefined;
    } else if (performance.now() >= this.#nextCheckAt) {
      const suspect = this.#findSilent(SUSPICIOUS_POLLS);
      if (suspect !== undefined) {
        void this.#startCheck(suspect);
      }
    }
  }

  #findSilent(polls: number): PooledConnection | undefined {
    return this.#connections.find(
      ({ hasRetryableCall, silentPolls }) => hasRetryableCall && silentPolls >= polls,
    );
  }

  async #startCheck(suspect: PooledConnection): Promise<void> {
    const check: Check = { suspect, startedAt: performance.now(), polls: 0 };
    this.#check = check;
    try {
      await withTimeout((signal) => this.#checkSlots.run(() => this.#probe(signal), { signal }), {
        timeoutMs: CHECK_TIMEOUT_MS,
        signal: this.#closing.signal,
      });
      check.answeredAfter = check.polls;
    } catch {
      // The probe failed too, so reconnecting would not help. Leave the calls to their timeouts.
      this.#check = undefined;
      this.#nextCheckAt = check.startedAt + CHECK_PAUSE_MS;
    }
  }

  /** Sends a Read of no keys on a new connection, outside the pool. */
  async #probe(signal: AbortSignal): Promise<void> {
    const connection = new Connection(this.#destination);
    try {
      await connection.call({ name: "Read", body: Buffer.of(), signal });
    } finally {
      connection.close(new Error("The probe has ended"));
    }
  }

  #advanceCheck(check: Check): void {
    check.polls++;

    // Wait for the probe's answer, and then a few more polls. A peer that resumes after a stall
    // needs that time to send its notices, or its working connections would be closed as dead.
    if (check.answeredAfter === undefined || check.polls < check.answeredAfter + SUSPICIOUS_POLLS) {
      return;
    }

    this.#check = undefined;
    if (this.#findSilent(check.polls) !== undefined) {
      const error = new ReusedConnectionError("The network has dropped the connection");
      this.#connections
        .filter(({ heardAt }) => heardAt < check.startedAt)
        .filter(({ isIdle, hasRetryableCall }) => isIdle || hasRetryableCall)
        .forEach((connection) => connection.close(error));
    } else if (check.suspect.heardAt > check.startedAt) {
      this.#nextCheckAt = check.startedAt + CHECK_PAUSE_MS;
    }
  }
}

/** Whether an error would tell the caller that its request has not reached the peer. */
function isUndelivered(error: unknown): boolean {
  const { syscall, code } = error as NodeJS.ErrnoException;
  return syscall === "connect" || code === "unreachable";
}

function laneOf({ name, body, isPaced, isSmall }: TransportRequest): LaneName {
  if (isSmall === true && body.length <= MAX_STREAM_REQUEST_BYTES) {
    return "stream";
  }
  return isPaced === true ? "paced" : RPCS[name].lane;
}
