// Request ids, request metrics and the access log.
import { randomBytes } from "node:crypto";
import { isServerFailure } from "../../metrics/traffic_history.ts";
import type { ApiContext } from "../api_context.ts";
import type { Middleware } from "../request_context.ts";

/** Client-supplied ids that are safe to copy into headers and logs. */
const VALID_REQUEST_ID = /^[\w.-]{1,64}$/;

/** The routes in the traffic history. Monitoring and long-running streams would distort it. */
const TRAFFIC_ROUTES = new Set(["/kv/{key}", "/kv", "/increment/{key}", "/batch"]);

/**
 * Records each request in the duration histogram and, if enabled, in the access log. Adds
 * `Dnd-Node` and `X-Request-Id` to every response, so that a client can find its request in the
 * right node's log. A valid `X-Request-Id` from the client is kept.
 */
export function observeRequests({ core, metrics }: ApiContext): Middleware {
  // A random prefix and a counter are unique enough, and cheaper than a UUID per request.
  const prefix = randomBytes(4).toString("hex");
  let counter = 0;
  const generateId = () => `${prefix}-${(++counter).toString(36)}`;

  return async (ctx, next) => {
    const { req, res } = ctx;
    const suppliedId = String(req.headers["x-request-id"] ?? "");
    const requestId = VALID_REQUEST_ID.test(suppliedId) ? suppliedId : generateId();
    ctx.state.requestId = requestId;
    res.setHeader("Dnd-Node", core.id);
    res.setHeader("X-Request-Id", requestId);

    const startedAt = performance.now();
    await next();
    const durationMs = performance.now() - startedAt;

    const { method, url } = req;
    const status = res.statusCode;
    const { routePath = "" } = ctx.state;

    // A watch lasts until the client disconnects, so its duration says nothing about latency.
    if (routePath !== "/watch") {
      metrics.requestDuration.observe({ method, status, route: routePath }, durationMs / 1000);
    }
    if (TRAFFIC_ROUTES.has(routePath)) {
      const counts = ctx.state.batch ?? { requests: 1, errors: Number(isServerFailure(status)) };
      metrics.traffic.record({ ...counts, durationMs });
    }
    if (core.settings.accessLog) {
      core.logger.info({ method, url, status, ms: Math.round(durationMs), requestId }, "request");
    }
  };
}
