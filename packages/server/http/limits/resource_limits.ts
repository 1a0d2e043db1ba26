// Applies the byte budget, admission control and the pipelining limit to HTTP requests.
import type { Socket } from "node:net";
import type { DndError } from "@dnd/client";
import type { LimitMetrics } from "../../metrics/limit_metrics.ts";
import { apiError } from "../../services/errors.ts";
import type { Middleware, RequestContext } from "../request_context.ts";
import { Admission, type LaneSpec, type RejectionReason } from "./admission.ts";
import { ByteBudget, type Lease } from "./byte_budget.ts";
import { Pipeline } from "./pipelining.ts";

/** How long the node keeps discarding the body of a request that it has already rejected. */
const DISCARD_TIMEOUT_MS = 10_000;

/** How many requests of each kind may run at once, at each consistency level. */
const CONCURRENCY = { key: 128, bulk: 128, backup: 4, admin: 32 };

/** The kinds of requests that admission control keeps apart. */
export type Workload = keyof typeof CONCURRENCY;

const REJECTION_MESSAGES = {
  overloaded: "The node is overloaded; retry later, or use another node",
  "queue-timeout": "The node is too busy to start the request in time; retry later",
  memory: "The node has no memory to spare for a request of this size; retry later",
};

interface AdmitOptions {
  workload: Workload;
  /** The replicas that the request waits for. Each value has its own lane. */
  waitsFor: string;
  workingBytes: number;
  timeoutMs: number | undefined;
}

/** The limits that all HTTP requests of one node share, on whichever port they arrive. */
export class ResourceLimits {
  readonly #metrics: LimitMetrics;
  readonly #budget = new ByteBudget();
  readonly #admission = new Admission((reason) => this.#rejection(reason));
  readonly #pipelines = new WeakMap<Socket, Pipeline>();
  /** Rejections share their errors, because shedding load must cost far less than serving it. */
  readonly #errors = new Map<string, DndError>();

  constructor(metrics: LimitMetrics) {
    this.#metrics = metrics;
    metrics.track({
      bufferedBytes: () => this.#budget.usedBytes,
      queuedRequests: () => this.#admission.queuedCount,
    });
  }

  /** Gives each request a lease, which covers its response until that has been flushed. */
  readonly middleware: Middleware = async (ctx, next) => {
    const { req, res } = ctx;
    const isPipelined = res.socket === null;
    if (isPipelined && !(await this.#pipelineOf(req.socket).awaitTurn(res))) {
      ctx.respond = false;
      return;
    }

    const lease = this.#openLease(req.socket);
    ctx.state.lease = lease;
    ctx.state.outOfMemory = () => this.#rejection("memory");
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
      this.#limitDiscarding(ctx);
    }
  };

  /**
   * Runs the handler of a request once admission control allows it.
   *
   * @throws {DndError} `too-many-requests`, without having called `handle`
   */
  admit(
    ctx: RequestContext,
    options: AdmitOptions & { handle: () => Promise<void> },
  ): Promise<void> {
    const { workload, waitsFor, workingBytes, timeoutMs, handle } = options;
    const lane: LaneSpec = { name: `${workload}/${waitsFor}`, concurrency: CONCURRENCY[workload] };
    const { lease } = ctx.state;
    const isAbandoned = () => !ctx.writable;
    return this.#admission.run({ lane, lease, workingBytes, timeoutMs, isAbandoned }, handle);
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
  }

  /** Node.js discards an unread body to keep the connection usable, however long that takes. */
  #limitDiscarding({ req }: RequestContext): void {
    const hasBody = "content-length" in req.headers || "transfer-encoding" in req.headers;
    if (!hasBody || req.complete) {
      return;
    }

    const timer = setTimeout(() => {
      if (!req.complete) {
        this.#disconnect(req.socket, "stalled");
      }
    }, DISCARD_TIMEOUT_MS).unref();
    req.on("close", () => clearTimeout(timer));
  }

  #pipelineOf(socket: Socket): Pipeline {
    let pipeline = this.#pipelines.get(socket);
    if (pipeline === undefined) {
      const onOverflow = () => this.#disconnect(socket, "memory");
      pipeline = new Pipeline(socket, { lease: this.#openLease(socket), onOverflow });
      this.#pipelines.set(socket, pipeline);
    }
    return pipeline;
  }

  #openLease(socket: Socket): Lease {
    return this.#budget.lease(() => this.#disconnect(socket, "memory"));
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

    let error = this.#errors.get(reason);
    if (error === undefined) {
      error = apiError("too-many-requests", REJECTION_MESSAGES[reason]);
      this.#errors.set(reason, error);
    }
    return error;
  }
}
