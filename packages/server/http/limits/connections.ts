// What a single connection may do, with or without a token: pipeline requests, stall, and send a
// body that the node does not want.
import type { Socket } from "node:net";
import { clearTimeout, nextIteration, performance, setTimeout } from "@dnd/async";
import { isStillSending, STALL_TIMEOUT_MS } from "../../limits/client_port.ts";
import type { LimitMetrics } from "../../metrics/limit_metrics.ts";
import type { RequestContext } from "../request_context.ts";

/** A connection with more waiting requests is closed. */
export const MAX_PIPELINE_DEPTH = 256;

/** Beyond this total of waiting requests, the connections that have waited longest are closed. */
const MAX_PIPELINED_BYTES = 24 * 1024 * 1024;

/** The approximate memory use of a parsed request that has not started. */
const WAITING_REQUEST_BYTES = 4 * 1024;

/** Node.js stops reading a body that nothing consumes after about this much. */
const SOCKET_READ_BYTES = 64 * 1024;

const DISCARDED_BYTES_PER_SECOND = 16 * 1024 * 1024;

/** How long a client may take to send the rest of a body that is being discarded. */
const DISCARD_TIMEOUT_MS = 10_000;

/**
 * How long a closing socket stays open for the client to read the response. Closing a socket that
 * has unread input resets the connection, which could discard the response.
 */
const LINGER_MS = 2_000;

/** For each waiting request of a connection, a function that ends its wait. */
type Pipeline = Set<() => void>;

/** Runs the requests of each connection one at a time, and closes abusive connections. */
export class Connections {
  readonly #metrics: LimitMetrics;
  /** The connections that have waiting requests, in the order in which they got the first. */
  readonly #pipelines = new Map<Socket, Pipeline>();
  readonly #watchedSockets = new WeakSet<Socket>();
  #pipelinedBytes = 0;
  #discardWindow = { startedAt: 0, bytes: 0 };

  constructor(metrics: LimitMetrics) {
    this.#metrics = metrics;
  }

  /** The approximate memory use of all waiting requests. */
  get pipelinedBytes(): number {
    return this.#pipelinedBytes;
  }

  close(socket: Socket, reason: "memory" | "stalled"): void {
    if (!socket.destroyed) {
      this.#metrics.disconnections.inc({ reason });
      socket.destroy();
    }
  }

  /**
   * Holds a pipelined request back until the earlier responses on its connection have been flushed.
   * Node.js would otherwise run all such requests at once, and buffer all their responses.
   */
  async awaitPipeline({ socket, request, res }: RequestContext): Promise<void> {
    const bytes = WAITING_REQUEST_BYTES + Math.min(request.length ?? 0, SOCKET_READ_BYTES);
    if ((this.#pipelines.get(socket)?.size ?? 0) >= MAX_PIPELINE_DEPTH) {
      this.close(socket, "memory");
    }
    for (const [oldest, pipeline] of this.#pipelines) {
      if (socket.destroyed || this.#pipelinedBytes + bytes <= MAX_PIPELINED_BYTES) {
        break;
      }
      this.close(oldest, "memory");
      pipeline.forEach((endWait) => endWait());
    }
    if (socket.destroyed) {
      return;
    }

    const pipeline = this.#pipelines.getOrInsertComputed(socket, () => new Set());
    if (!this.#watchedSockets.has(socket)) {
      this.#watchedSockets.add(socket);
      socket.on("close", () => this.#pipelines.get(socket)?.forEach((endWait) => endWait()));
    }

    this.#pipelinedBytes += bytes;
    await new Promise<void>((resolve) => {
      const endWait = () => {
        if (pipeline.delete(endWait)) {
          this.#pipelinedBytes -= bytes;
        }
        if (pipeline.size === 0) {
          this.#pipelines.delete(socket);
        }
        resolve();
      };
      pipeline.add(endWait);
      res.once("socket", endWait);
    });

    // Responses that need no I/O would otherwise follow each other without yielding.
    await nextIteration();
  }

  closeIfStalled({ req, res }: RequestContext): void {
    const { socket } = req;
    // The server of a program that embeds the node has no socket timeout by default.
    if ((socket.timeout ?? 0) === 0) {
      socket.setTimeout(STALL_TIMEOUT_MS);
      // This has to run before Node's own listener, which starts the keep-alive timeout.
      res.prependListener("finish", () => socket.setTimeout(0));
    }

    // By default, Node.js destroys a socket that times out. But a socket is also idle while the
    // node works on the request, so close it only if the node is waiting for the client.
    res.on("timeout", () => {
      const isWaitingToReceive = !req.complete && req.readableLength === 0;
      if (isWaitingToReceive || (socket.writableLength > 0 && !isStillSending(socket))) {
        this.close(socket, "stalled");
      } else {
        socket.setTimeout(socket.timeout ?? STALL_TIMEOUT_MS);
      }
    });
  }

  /**
   * Discarding the body of a rejected request keeps the connection usable, and lets a client that
   * reads only after it has sent everything see the response. But discarding costs nearly as much
   * CPU as receiving, so beyond an allowance, the connections of shed uploads are closed.
   */
  disposeOfUnreadBody(ctx: RequestContext): void {
    const { req, res } = ctx;
    const hasBody = "content-length" in req.headers || "transfer-encoding" in req.headers;
    if (!hasBody || req.complete) {
      return;
    }

    const { socket, body } = ctx;
    // The size of a chunked body is unknown, so it counts as a whole second's allowance.
    const bytes = ctx.request.length ?? DISCARDED_BYTES_PER_SECOND;
    if (ctx.status === 429 && Buffer.isBuffer(body) && !this.#mayDiscard(bytes)) {
      ctx.respond = false;
      ctx.set("Connection", "close");
      req.pause();
      // Write the response without ending it. Ending it would make Node.js close the connection at
      // once, and the reset could discard the response before the client has read it.
      res.write(body);
      setTimeout(() => socket.destroy(), LINGER_MS).unref();
      return;
    }

    req.resume();
    const timer = setTimeout(() => {
      if (!req.complete) {
        this.close(socket, "stalled");
      }
    }, DISCARD_TIMEOUT_MS).unref();
    req.on("close", () => clearTimeout(timer));
  }

  #mayDiscard(bytes: number): boolean {
    // Discarding a small body is cheaper than a new connection.
    if (bytes <= SOCKET_READ_BYTES) {
      return true;
    }

    if (performance.now() - this.#discardWindow.startedAt > 1000) {
      this.#discardWindow = { startedAt: performance.now(), bytes: 0 };
    }
    this.#discardWindow.bytes += bytes;
    return this.#discardWindow.bytes <= DISCARDED_BYTES_PER_SECOND;
  }
}
