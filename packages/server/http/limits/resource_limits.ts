// Resource limits: the middleware that keeps a node's memory bounded, whatever its clients send.
//
// A client can make a node hold memory in three ways: by sending a body, by asking for work, and by
// not reading the response. Limiting each request is not enough, because there may be thousands.
// Four rules bound the total:
//
//   1. Every request holds a lease on one byte budget, from the first byte of its body until its
//      response is flushed. A body is charged as it arrives, so merely declaring one costs nothing.
//   2. A handler starts only once the budget has room for the cost that its route declares. It is
//      never interrupted afterwards, so a 429 always means that the request had no effect.
//   3. The size of a value is unknown until it has been read, so each handler may load one value
//      for free, and only so many handlers run at once. The response to a read is dropped if it
//      does not fit. The response to a write overdraws the budget, which stops further admissions.
//   4. Memory that waits for a slow client is taken back when others need it, and the last part of
//      the budget is kept for small requests. Otherwise a few idle sockets could hold all of it.
//
// A request that cannot start waits in a queue (admission.ts), and a queue that does not drain
// rejects new requests before their bodies are read. Because a connection runs one request at a
// time (connections.ts), the limit on connections bounds everything that the budget does not see.
import { randomUUID } from "node:crypto";
import { Readable } from "node:stream";
import type { ConsistencyLevel } from "@dnd/api";
import { needsQuorum } from "@dnd/replication";
import type { LimitMetrics } from "../../metrics/limit_metrics.ts";
import type { TrafficHistory } from "../../metrics/traffic_history.ts";
import { PROBLEM_CONTENT_TYPE, toProblem } from "../problem.ts";
import type { Middleware, RequestContext } from "../request_context.ts";
import { parseHead, type Route } from "../route.ts";
import {
  Admission,
  type Lane,
  MAX_RUNNING_REQUESTS,
  MAX_RUNNING_UPLOADS,
  REJECTIONS,
  UPLOAD_THRESHOLD_BYTES,
} from "../../limits/admission.ts";
import { ByteBudget, type Lease } from "../../limits/byte_budget.ts";
import { Connections } from "./connections.ts";
import { readBody, readLines } from "./request_body.ts";

/** A client has made progress each time it has read this much of a response. */
const PROGRESS_BYTES = 1024 * 1024;

/** A larger body is not simply discarded (see connections.ts). */
const MAX_EARLY_SHED_BYTES = 16 * 1024;

const SHED_READ_BODY = JSON.stringify(toProblem(REJECTIONS.overloaded, { isWrite: false }));
const SHED_WRITE_BODY = JSON.stringify(toProblem(REJECTIONS.overloaded, { isWrite: true }));

/** The query parameters that determine how long a request may wait, and for whom. */
interface WaitParameters {
  r?: ConsistencyLevel;
  w?: ConsistencyLevel;
  timeout?: number;
}

/** The replicas whose failure would hold a request up. */
type AwaitedReplicas = "one" | "quorum" | "all";

/** The limits of all HTTP requests of one node. Redis clients share `admission` and `budget`. */
export class ResourceLimits {
  readonly connections: Connections;
  readonly admission = new Admission();
  readonly budget = new ByteBudget();
  readonly #metrics: LimitMetrics;

  constructor(metrics: LimitMetrics) {
    this.connections = new Connections(metrics);
    this.#metrics = metrics;
    metrics.track({
      bufferedBytes: () => this.budget.usedBytes + this.connections.pipelinedBytes,
      queuedRequests: () => this.admission.queuedCount,
    });
  }

  /**
   * Sheds small requests for single keys before they are routed, authenticated or measured. Under
   * overload these rejections compete with the accepted requests for CPU, and must cost far less.
   */
  shedEarly(nodeId: string, traffic: TrafficHistory): Middleware {
    return (ctx, next) => {
      if (!this.admission.hasOverdueRequests) {
        return next();
      }

      const { method, url, headers } = ctx;
      const isSimple =
        ctx.res.socket !== null &&
        url.startsWith("/kv/") &&
        Number(headers["content-length"] ?? 0) <= MAX_EARLY_SHED_BYTES &&
        headers["transfer-encoding"] === undefined &&
        headers.origin === undefined;
      const route = { method: method.toLowerCase(), path: "/kv/{key}" };
      const lane = createLane(route, awaitedReplicas(ctx, ctx.query), { isUpload: false });
      if (!isSimple || !this.admission.isOverloaded(lane)) {
        return next();
      }

      const body = method === "GET" ? SHED_READ_BODY : SHED_WRITE_BODY;
      this.#metrics.rejections.inc({ reason: "overloaded" });
      traffic.record({ requests: 1, errors: 1 });
      ctx.respond = false;
      ctx.res.writeHead(429, {
        "Dnd-Node": nodeId,
        "X-Request-Id": randomUUID(),
        "Retry-After": "1",
        "Cache-Control": "no-store",
        "Content-Type": PROBLEM_CONTENT_TYPE,
        "Content-Length": body.length,
      });
      ctx.res.end(body);
      return undefined;
    };
  }

  /** Returns the middleware that reads a request, and calls the route's handler when it may run. */
  middleware(route: Route): Middleware {
    const lanes = createLanes(route, { isUpload: false });
    const uploadLanes = createLanes(route, { isUpload: true });
    const laneOf = (awaited: AwaitedReplicas, bodyBytes: number) =>
      (bodyBytes > UPLOAD_THRESHOLD_BYTES ? uploadLanes : lanes)[awaited];

    return async (ctx) => {
      ctx.state.routePath = route.path;
      const head = parseHead(route, ctx);
      const query = head.query as WaitParameters;
      const awaited = awaitedReplicas(ctx, query);
      const lease = this.budget.lease(() => this.connections.close(ctx.socket, "memory"));

      try {
        if (this.admission.shouldShed(laneOf(awaited, ctx.request.length ?? 0))) {
          throw REJECTIONS.overloaded;
        }

        // The body is read before admission, so that a slow client cannot occupy a slot.
        const { body, bytes } = await readBody(route, ctx, lease);
        const lines = () => readLines(ctx, lease);
        const tryReserve = (extraBytes: number) => lease.tryResize(lease.bytes + extraBytes);
        const input = { query, headers: head.headers, body, bytes, lines, tryReserve };
        const handle = async () => {
          const chunks = await route.handle(ctx, input);
          if (chunks === undefined) {
            holdUntilFlushed(ctx, lease, {
              mayDrop: ctx.req.method === "GET" && route.cost !== "exempt",
            });
          } else {
            await stream(ctx, lease, chunks);
          }
        };

        if (route.cost === "exempt") {
          await handle();
          return;
        }
        const hasUpdates = route.cost?.hasUpdates?.(input);
        await this.admission.run(handle, {
          lane: laneOf(awaitedReplicas(ctx, query, hasUpdates), bytes.length),
          lease,
          costBytes: route.cost?.bytes(input) ?? 0,
          timeoutMs: query.timeout,
          isAbandoned: () => !ctx.response.writable,
        });
      } catch (error) {
        lease.release();
        for (const [reason, rejection] of Object.entries(REJECTIONS)) {
          if (error === rejection) {
            this.#metrics.rejections.inc({ reason });
          }
        }
        throw error;
      }
    };
  }
}

/**
 * Each route has its own queue, so that a flood of one kind of request does not delay the others.
 * Uploads are kept apart, and so are requests that the failure of different replicas can hold up.
 */
function createLane(
  { method, path, cost }: Pick<Route, "path" | "cost"> & { method: string },
  awaited: AwaitedReplicas,
  { isUpload }: { isUpload: boolean },
): Lane {
  const name = `${method} ${path} ${awaited}`;
  const mayStall = awaited !== "one";

  if (typeof cost === "object" && cost.maxRunning !== undefined) {
    return { name, mayStall, maxRunning: cost.maxRunning };
  }
  if (isUpload && cost !== "exempt") {
    return { name: `${name} upload`, mayStall, maxRunning: MAX_RUNNING_UPLOADS };
  }
  return { name, mayStall, maxRunning: MAX_RUNNING_REQUESTS };
}

function createLanes(route: Route, options: { isUpload: boolean }): Record<AwaitedReplicas, Lane> {
  return {
    one: createLane(route, "one", options),
    quorum: createLane(route, "quorum", options),
    all: createLane(route, "all", options),
  };
}

function awaitedReplicas(
  { req: { method, headers } }: RequestContext,
  { r = "one", w }: WaitParameters,
  hasUpdates = false,
): AwaitedReplicas {
  const isConditionalWrite =
    method !== "GET" && ("if-match" in headers || "if-none-match" in headers);
  const defaultW = hasUpdates || isConditionalWrite ? "quorum" : "one";
  const levels = [r, w ?? defaultW].filter(needsQuorum);
  if (levels.length === 0) {
    return "one";
  }
  return levels.every((level) => level === "quorum") ? "quorum" : "all";
}

/**
 * Charges the response instead of the body and the cost, until the client has taken it.
 *
 * @throws {DndError} `too-many-requests` if the response does not fit, and may be dropped
 */
function holdUntilFlushed(
  ctx: RequestContext,
  lease: Lease,
  { mayDrop }: { mayDrop: boolean },
): void {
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
  if (mayDrop && !lease.tryResize(length)) {
    // These headers describe the response that is being dropped.
    for (const name of ["ETag", "Last-Modified", "Dnd-Expires", "Content-Encoding"]) {
      ctx.remove(name);
    }
    throw REJECTIONS.memory;
  }
  lease.forceResize(length);
  lease.startWaiting();
  ctx.res.on("close", () => lease.release());

  if (length > PROGRESS_BYTES && Buffer.isBuffer(ctx.body)) {
    ctx.body = Readable.from(slices(ctx.body, lease), { objectMode: false });
    ctx.length = length;
  }
}

/** Node.js reports only whole writes, so without slices a prompt client would look slow. */
function* slices(body: Buffer, lease: Lease): Generator<Buffer, void> {
  for (let start = 0; start < body.length; start += PROGRESS_BYTES) {
    lease.startWaiting();
    yield body.subarray(start, start + PROGRESS_BYTES);
  }
}

/**
 * Streams a 200 response with backpressure, until it ends or the client disconnects.
 *
 * Assigning a stream to `ctx.body` would commit to the status before the handler has produced
 * anything. Waiting for the first chunk lets an immediate failure result in a problem document.
 */
async function stream(
  ctx: RequestContext,
  lease: Lease,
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
      lease.startWaiting();
      await new Promise<void>((resolve) => {
        const finish = () => {
          res.off("drain", finish).off("close", finish);
          resolve();
        };
        res.on("drain", finish).on("close", finish);
      });
      lease.stopWaiting();
    }
  }

  ctx.respond = false;
  res.end();
  lease.release();
}
