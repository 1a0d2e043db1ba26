// Resource limits: the middleware that keeps a node's memory bounded, whatever its clients send.
//
// A client can make a node hold memory in three ways: by sending a body, by asking for work, and by
// not reading the response. Limiting each request is not enough, because there may be thousands.
// Three rules bound the total:
//
//   1. A body is charged to the byte budget as it arrives, and a response until it is flushed. The
//      response to a read is dropped if it does not fit. The response to a write overdraws the
//      budget instead, so that a 429 always means that the request had no effect.
//   2. Only so much work runs at once, and the rest waits in queues (`Admission`). A client that
//      overloads one is refused before its request is routed, because a refusal must cost far less
//      than an accepted request.
//   3. A connection runs one request at a time, and is closed if it stalls (connections.ts).
//
// A public route reads no body and sends small or shared responses, so it takes no bytes and joins
// no queue. A client without a token therefore cannot cause a 429 for others.
import {
  type BatchOptions,
  CLIENT_HEADER,
  DEFAULT_TIMEOUT_MS,
  CONTENDED_HEADER,
  DEGRADED_HEADER,
  LEVEL_NAMES,
  kindOf,
  type OperationKind,
  OPERATIONS,
} from "@dnd/api";
import {
  type Admission,
  classOf,
  ClientRequest,
  LARGE_REQUEST_BYTES,
  type NetworkClient,
  type Operation,
  REJECTIONS,
  type RequestClass,
} from "@dnd/replication";
import { assertInvariant } from "@dnd/store/replica";
import { Trace } from "../../core/activity/trace.ts";
import { ByteBudget, type MemoryLease } from "../../limits/byte_budget.ts";
import type { LimitMetrics } from "../../metrics/limit_metrics.ts";
import { isKeyOperation, OTHER_OPERATIONS, type RouteOperation } from "../operations.ts";
import { PROBLEM_CONTENT_TYPE, toProblem } from "../problem.ts";
import type { RequestContext } from "../request_context.ts";
import { keyFromPath, parseHead, type Route } from "../route.ts";
import { Connections } from "./connections.ts";
import { parseBody, readBody, readLines } from "./request_body.ts";

/**
 * Up to this size, the lease of a small batch may use the budget's headroom. The client library
 * combines small requests into batches, and large requests must not lock those out either.
 */
const SMALL_BATCH_LEASE_BYTES = 2 * 1024 * 1024;

const CLIENT_HEADER_NAME = CLIENT_HEADER.toLowerCase();

/** The node remembers the ids of recent clients, outside its byte budget. */
const MAX_CLIENT_ID_LENGTH = 128;

const [REFUSED_READ, REFUSED_WRITE] = [false, true].map((isWrite) =>
  Buffer.from(JSON.stringify(toProblem(REJECTIONS.overloaded, { isWrite }))),
);

/** The limits of all HTTP requests of one node. Redis clients share `admission` and `budget`. */
export class ResourceLimits {
  readonly connections: Connections;
  readonly admission: Admission;
  readonly budget = new ByteBudget();
  readonly #metrics: LimitMetrics;

  constructor(metrics: LimitMetrics, admission: Admission) {
    this.admission = admission;
    this.connections = new Connections(metrics);
    this.#metrics = metrics;
    metrics.track({
      bufferedBytes: () => this.budget.usedBytes + this.connections.pipelinedBytes,
      queuedRequests: () => this.admission.queuedCount,
    });
  }

  /** Responds with 429 if a client has overloaded its queue, and returns whether it did. */
  refuseIfOverloaded(ctx: RequestContext, findRoute: () => Route | undefined): boolean {
    if (this.admission.queuedCount === 0) {
      return false;
    }
    const op = findRoute()?.op;
    const levels = peekLevels(ctx.querystring);
    const isOverloaded = (requestClass: RequestClass | undefined) =>
      requestClass !== undefined && this.admission.isOverloadedBy(clientIdOf(ctx), requestClass);
    // A batch that has not been parsed may have only reads or only writes. Refuse it here only if
    // both would be refused, or writes that wait for a slow disk would lock out batches of reads.
    const isRefused =
      op === "batch"
        ? isOverloaded(classOf("read", levels)) && isOverloaded(classOf("write", levels))
        : isOverloaded(classOfRequest(op, ctx, levels, ctx.request.length ?? 0));
    if (!isRefused) {
      return false;
    }

    this.#metrics.rejections.inc({ reason: "overloaded" });
    ctx.res.setHeader("Retry-After", "1");
    ctx.res.setHeader("Content-Type", PROBLEM_CONTENT_TYPE);
    ctx.status = 429;
    ctx.body = ctx.method === "GET" ? REFUSED_READ : REFUSED_WRITE;
    return true;
  }

  /** Reads a request, and calls the route's handler when it may run. */
  async serve(route: Route, ctx: RequestContext): Promise<void> {
    const { op } = route;
    ctx.state.op = op;
    ctx.state.routePath = route.path;
    const head = parseHead(route, ctx);
    const query = head.query as BatchOptions & { timeout?: number; attempt?: number };
    // A chunked body declares no length, and may be large.
    const declaredBytes = ctx.request.length ?? Infinity;
    const isSmallBatch =
      (op === "batch" || op === "transaction") && declaredBytes <= LARGE_REQUEST_BYTES;
    const lease = this.budget.lease(isSmallBatch ? SMALL_BATCH_LEASE_BYTES : undefined);

    const { arrivedAt } = ctx.state;
    const { timeout: timeoutMs = DEFAULT_TIMEOUT_MS, attempt } = query;

    try {
      // The body is read before admission, so that a slow client cannot hold up a queue. It is
      // parsed afterwards, or a flood would leave no time for the requests that have started.
      const bytes = await readBody(route, ctx, lease, arrivedAt + timeoutMs);
      const trace = new Trace(op ?? "", isKeyOperation(op) ? keyFromPath(ctx) : undefined);
      trace.recordValue(isKeyOperation(op) ? bytes.length : 0);
      ctx.state.trace = trace;
      const client = this.#clientOf(ctx, op);
      const request = new ClientRequest({ arrivedAt, timeoutMs, client, attempt, trace });

      const lines = () => readLines(ctx, lease);
      const tryReserve = (extraBytes: number) => lease.tryResize(lease.bytes + extraBytes);
      const handle = async () => {
        const body = parseBody(route, bytes, lease);
        const input = { query, headers: head.headers, body, bytes, lines, tryReserve, request };
        let chunks;
        try {
          chunks = await route.handle(ctx, input);
        } finally {
          // An error can be a degraded answer too, such as that a key is absent.
          if (request.isDegraded) {
            // A cache would keep the mark after the outage, because a 304 removes no header.
            ctx.res.setHeader(DEGRADED_HEADER, "true");
            ctx.res.setHeader("Cache-Control", "no-store");
          }
          if (request.isContended) {
            ctx.res.setHeader(CONTENDED_HEADER, "true");
          }
        }
        assertInvariant(
          route.scope !== "operations" || ctx.state.checksOperations === true,
          "a route with keys in its body authorizes them",
        );
        if (chunks !== undefined) {
          await stream(ctx, chunks);
          lease.release();
        } else if (route.role !== "public") {
          holdUntilFlushed(ctx, lease);
        }
      };

      const requestClass = classOfRequest(op, ctx, query, bytes.length);
      if (requestClass === undefined) {
        request.start({ hasWaited: false });
        await handle();
      } else {
        await this.admission.run(request, handle, requestClass);
      }
    } catch (error) {
      lease.release();
      this.countIfRejection(error);
      throw error;
    }
  }

  #clientOf(ctx: RequestContext, op: RouteOperation | undefined): NetworkClient {
    // A small patch or transaction can return large values, and the response to a write is never
    // dropped. Once such responses have overdrawn the budget, more are refused before they apply.
    const returnsDocument =
      op === "transaction" || (isKeyOperation(op) && OPERATIONS[op].returns === "document");
    return {
      id: clientIdOf(ctx),
      hasBackpressure: false,
      hasLeft: () => !ctx.response.writable,
      hasRoomForResponse: () => !returnsDocument || !this.budget.isOverdrawn,
    };
  }

  /** Records an error in the metrics if one of the limits has caused it. */
  countIfRejection(error: unknown): void {
    for (const [reason, rejection] of Object.entries(REJECTIONS)) {
      if (error === rejection) {
        this.#metrics.rejections.inc({ reason });
      }
    }
  }
}

/** Tells clients apart as a load balancer does: by their header, or else by their address. */
function clientIdOf({ req }: RequestContext): string | undefined {
  const id = req.headers[CLIENT_HEADER_NAME]?.toString();
  return id !== undefined && id.length <= MAX_CLIENT_ID_LENGTH ? id : req.socket.remoteAddress;
}

/** Returns undefined for a request that does not wait for admission. */
function classOfRequest(
  op: RouteOperation | undefined,
  ctx: RequestContext,
  levels: BatchOptions,
  bodyBytes: number,
): RequestClass | undefined {
  if (op === "batch") {
    // Only the size matters, until its operations are known.
    return classOf("read", levels, bodyBytes);
  }
  if (op === "transaction") {
    return classOf("update", levels, bodyBytes);
  }
  if (!isKeyOperation(op)) {
    return op && OTHER_OPERATIONS[op].queue;
  }
  return classOf(kindOfRequest(op, ctx), levels, bodyBytes);
}

function kindOfRequest(op: Operation["op"], { req: { headers } }: RequestContext): OperationKind {
  const { "if-match": ifMatch, "if-none-match": ifNoneMatch } = headers;
  const idempotencyKey = headers["idempotency-key"]?.toString();
  return kindOf({ op, ifMatch, ifNoneMatch, idempotencyKey });
}

/** Reads the levels from a query that has not been validated. A malformed one counts as `all`. */
function peekLevels(queryString: string): BatchOptions {
  const parameters = new URLSearchParams(queryString);
  const [r, w] = ["r", "w"].map((name) => {
    const text = parameters.get(name) ?? undefined;
    return text === undefined
      ? text
      : (LEVEL_NAMES.find((level) => level === text) ?? Number(text));
  });
  return { r, w };
}

/**
 * Charges the response instead of the body, until the client has taken it.
 *
 * @throws {DndError} `too-many-requests` if the response does not fit, and may be dropped
 */
function holdUntilFlushed(ctx: RequestContext, lease: MemoryLease): void {
  const { req, response } = ctx;
  if (!req.socket.writable) {
    lease.release();
    return;
  }

  // Koa would serialize the body only later, when it is too late to measure it.
  const { body } = response;
  if (typeof body === "object" && body !== null && !Buffer.isBuffer(body)) {
    response.body = Buffer.from(JSON.stringify(body));
  }

  const length = req.method === "HEAD" ? 0 : (response.length ?? 0);
  if (req.method === "GET" && !lease.tryResize(length)) {
    // These headers describe the response that is being dropped.
    for (const name of ["ETag", "Last-Modified", "Dnd-Expires", "Content-Encoding"]) {
      ctx.remove(name);
    }
    throw REJECTIONS.memory;
  }
  lease.forceResize(length);
  ctx.res.on("close", () => lease.release());
}

/**
 * Streams a 200 response with backpressure, until it ends or the client disconnects.
 *
 * Assigning a stream to `ctx.body` would commit to the status before the handler has produced
 * anything. Waiting for the first chunk lets an immediate failure result in a problem document.
 */
async function stream(
  ctx: RequestContext,
  chunks: AsyncGenerator<string | Buffer, void>,
): Promise<void> {
  const { res } = ctx;
  ctx.status = 200;
  // A proxy that buffers or compresses a stream holds its chunks back.
  ctx.set({ "Cache-Control": "no-store, no-transform", "X-Accel-Buffering": "no" });

  for await (const chunk of chunks) {
    if (ctx.method === "HEAD" || res.destroyed) {
      break;
    }

    if (!res.write(chunk)) {
      await new Promise<void>((resolve) => {
        const finish = () => {
          res.off("drain", finish).off("close", finish);
          resolve();
        };
        res.on("drain", finish).on("close", finish);
      });
    }
  }

  ctx.respond = false;
  res.end();
}
