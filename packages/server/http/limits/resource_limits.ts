// Applies the byte budget, admission control and the pipelining limit to HTTP requests.
import type { IncomingMessage, RequestListener, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { DndError } from "@dnd/api";
import type { LimitMetrics } from "../../metrics/limit_metrics.ts";
import { PROBLEM_CONTENT_TYPE, toProblem } from "../problem.ts";
import type { Middleware, RequestContext } from "../request_context.ts";
import { Admission, type RejectionReason } from "./admission.ts";
import { ByteBudget, type Lease } from "./byte_budget.ts";
import { awaitedReplicas, laneFor, type RequestKind } from "./lanes.ts";
import { Pipeline, PIPELINE_BUDGET_LIMITS } from "./pipelining.ts";
import { PROGRESS_BYTES, trackProgress } from "./progress.ts";
import { READ_AHEAD_BUDGET_LIMITS, ReadWindow, type ReadWindowLimits } from "./read_window.ts";
import { SMALL_BODY_BYTES, UnreadBodies } from "./unread_bodies.ts";

/** A connection is closed if the node has waited this long for the client to send or read. */
export const STALL_TIMEOUT_MS = 30_000;

/** Rejections share their errors, because creating one would cost more than the rejection. */
const REJECTIONS = {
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

const SHED_READ_BODY = JSON.stringify(toProblem(REJECTIONS.overloaded, { isWrite: false }));
const SHED_WRITE_BODY = JSON.stringify(toProblem(REJECTIONS.overloaded, { isWrite: true }));

interface AdmitOptions {
  kind: RequestKind;
  workingBytes: number;
  timeoutMs: number | undefined;
  handle: () => Promise<void>;
}

/** The limits that all HTTP requests of one node share, on whichever port they arrive. */
export class ResourceLimits {
  readonly #metrics: LimitMetrics;
  readonly #budget = new ByteBudget();
  readonly #pipelineBudget = new ByteBudget(PIPELINE_BUDGET_LIMITS);
  readonly #readAheadBudget = new ByteBudget(READ_AHEAD_BUDGET_LIMITS);
  readonly #admission = new Admission((reason) => this.#rejection(reason));
  readonly #pipelines = new WeakMap<Socket, Pipeline>();
  readonly #unreadBodies = new UnreadBodies((socket) => this.#disconnect(socket, "stalled"));

  constructor(metrics: LimitMetrics) {
    this.#metrics = metrics;
    metrics.track({
      bufferedBytes: () => this.#budget.usedBytes + this.#pipelineBudget.usedBytes,
      queuedRequests: () => this.#admission.queuedCount,
    });
  }

  /** Wraps a listener so that a pipelined request costs nothing more until it is its turn. */
  holdPipelined(listener: RequestListener): RequestListener {
    return (request, response) => {
      if (response.socket !== null) {
        listener(request, response);
        return;
      }

      void this.#pipelineOf(request.socket)
        .awaitTurn(response)
        .then((isOpen) => isOpen && listener(request, response));
    };
  }

  /**
   * Sheds requests for single keys before they are routed or authenticated. Under overload these
   * rejections compete with the accepted requests for CPU, so they have to be as cheap as possible.
   */
  readonly shedEarly: Middleware = (ctx, next) => {
    if (!this.#admission.isShedding || !isSimpleKeyRequest(ctx)) {
      return next();
    }

    const waitsFor = awaitedReplicas(ctx, ctx.querystring === "" ? {} : ctx.query, {
      waitsForPrimary: ctx.method === "PATCH" || ctx.url.startsWith("/increment/"),
    });
    if (!this.#admission.shouldShed(laneFor({ workload: "key", waitsFor }, 0))) {
      return next();
    }

    const body = ctx.method === "GET" ? SHED_READ_BODY : SHED_WRITE_BODY;
    this.#metrics.rejections.inc({ reason: "overloaded" });
    ctx.respond = false;
    ctx.res.writeHead(429, {
      ...ctx.state.responseHeaders,
      "Retry-After": "1",
      "Content-Type": PROBLEM_CONTENT_TYPE,
      "Content-Length": body.length,
    });
    ctx.res.end(body);
    return undefined;
  };

  /** Gives each request a lease, which covers its response until that has been flushed. */
  readonly middleware: Middleware = async (ctx, next) => {
    const { req, res } = ctx;
    // Only routes that are mounted in another Koa app can get here before their turn.
    const isPipelined = res.socket === null;
    if (isPipelined && !(await this.#pipelineOf(req.socket).awaitTurn(res))) {
      ctx.respond = false;
      return;
    }

    const lease = this.#openLease(this.#budget, req.socket);
    ctx.state.lease = lease;
    ctx.state.outOfMemory = () => this.#rejection("memory");
    ensureStallTimeout(req, res);
    // An idle socket is normal while the node is working. This listener overrides the default.
    res.on("timeout", () => {
      if (lease.isWaitingForClient) {
        this.#disconnect(req.socket, "stalled");
      }
    });

    try {
      await next();
    } finally {
      this.#holdUntilFlushed(ctx);
      this.#unreadBodies.dispose(ctx);
    }
  };

  /**
   * Rejects a request that would not be admitted soon, before its body is read.
   *
   * @throws {DndError} `too-many-requests`
   */
  checkLoad(ctx: RequestContext, kind: RequestKind): void {
    if (this.#admission.shouldShed(laneFor(kind, ctx.request.length ?? 0))) {
      throw this.#rejection("overloaded");
    }
  }

  /**
   * Runs the handler of a request once admission control allows it.
   *
   * @throws {DndError} `too-many-requests`, without having called `handle`
   */
  admit(ctx: RequestContext, options: AdmitOptions): Promise<void> {
    const { kind, workingBytes, timeoutMs, handle } = options;
    const { lease } = ctx.state;
    const lane = laneFor(kind, ctx.request.length ?? lease.bytes);
    const isAbandoned = () => !ctx.writable;
    return this.#admission.run({ lane, lease, workingBytes, timeoutMs, isAbandoned }, handle);
  }

  /** Opens the read window of a batch, which the caller must close. */
  openReadWindow({ req }: RequestContext, limits: ReadWindowLimits): ReadWindow {
    return new ReadWindow(this.#openLease(this.#readAheadBudget, req.socket), limits);
  }

  /** Call this for each new connection; see {@linkcode Admission.connectionAccepted}. */
  connectionAccepted(): void {
    this.#admission.connectionAccepted();
  }

  #holdUntilFlushed(ctx: RequestContext): void {
    const { res, state } = ctx;
    if (!ctx.req.socket.writable) {
      state.lease.release();
      return;
    }

    // Koa would serialize the body only after this middleware, when it is too late to measure it.
    const body: unknown = ctx.body;
    if (typeof body === "object" && body !== null && !Buffer.isBuffer(body)) {
      ctx.body = Buffer.from(JSON.stringify(body));
    }

    // A handler that has bypassed Koa has already written its response.
    const isWritten = ctx.respond === false;
    if (isWritten && res.writableFinished) {
      state.lease.release();
      return;
    }
    state.lease.forceResize(isWritten ? res.writableLength : (ctx.length ?? 0));
    state.lease.startWaiting();
    res.on("close", () => state.lease.release());

    if (!isWritten && Buffer.isBuffer(ctx.body) && ctx.body.length > PROGRESS_BYTES) {
      const { length } = ctx.body;
      ctx.body = trackProgress(ctx.body, state.lease);
      ctx.length = length;
    }
  }

  #pipelineOf(socket: Socket): Pipeline {
    let pipeline = this.#pipelines.get(socket);
    if (pipeline === undefined) {
      const onOverflow = () => this.#disconnect(socket, "memory");
      const lease = this.#openLease(this.#pipelineBudget, socket);
      pipeline = new Pipeline(socket, { lease, onOverflow });
      this.#pipelines.set(socket, pipeline);
    }
    return pipeline;
  }

  #openLease(budget: ByteBudget, socket: Socket): Lease {
    return budget.lease(() => this.#disconnect(socket, "memory"));
  }

  #disconnect(socket: Socket, reason: "memory" | "stalled"): void {
    if (!socket.destroyed) {
      this.#metrics.disconnections.inc({ reason });
      socket.destroy();
    }
  }

  #rejection(cause: RejectionReason | "memory"): DndError {
    // The client of an abandoned request has reached its own timeout.
    const reason = cause === "abandoned" ? "queue-timeout" : cause;
    this.#metrics.rejections.inc({ reason });
    return REJECTIONS[reason];
  }
}

/** The server of a program that embeds the node has no socket timeout by default. */
function ensureStallTimeout({ socket }: IncomingMessage, response: ServerResponse): void {
  if ((socket.timeout ?? 0) === 0) {
    socket.setTimeout(STALL_TIMEOUT_MS);
    // This has to run before Node's own listener, which starts the keep-alive timeout.
    response.prependListener("finish", () => socket.setTimeout(0));
  }
}

/** Excludes requests that need CORS headers, and those whose body is expensive to discard. */
function isSimpleKeyRequest({ req: { url = "", headers } }: RequestContext): boolean {
  return (
    (url.startsWith("/kv/") || url.startsWith("/increment/")) &&
    headers.origin === undefined &&
    headers["transfer-encoding"] === undefined &&
    Number(headers["content-length"] ?? 0) <= SMALL_BODY_BYTES
  );
}
