import {
  CLIENT_HEADER,
  CONTENDED_HEADER,
  DEGRADED_HEADER,
  DndError,
  MAX_VALUE_BYTES_HEADER,
} from "@dnd/api";
import type { NodeSettings } from "../../options.ts";
import type { RequestContext } from "../request_context.ts";

const ALLOWED_METHODS = "GET, HEAD, PUT, POST, PATCH, DELETE";

const ALLOWED_HEADERS = [
  "Authorization",
  "Content-Type",
  CLIENT_HEADER,
  MAX_VALUE_BYTES_HEADER,
  "Idempotency-Key",
  "If-Match",
  "If-None-Match",
  "Last-Event-ID",
  "Priority",
  "X-Request-Id",
].join(", ");

const EXPOSED_HEADERS = [
  CONTENDED_HEADER,
  DEGRADED_HEADER,
  "Dnd-Existed",
  "Dnd-Expires",
  "Dnd-Node",
  "Dnd-Replicas",
  "Dnd-Time",
  "Dnd-Watch-Cursor",
  "ETag",
  "Last-Modified",
  "Retry-After",
  "X-Request-Id",
].join(", ");

const PREFLIGHT_MAX_AGE_SECONDS = 600;

/**
 * Enables CORS for the origins in `allowOrigin`, and rejects all other cross-origin requests.
 *
 * Merely omitting the CORS headers, as @koa/cors does, would not be enough. Browsers send a form
 * POST without a preflight, so any web page could write to the store (cross-site request forgery).
 */
export function checkOrigin({ allowOrigin }: NodeSettings, ctx: RequestContext): void {
  if (!isCrossOrigin(ctx)) {
    return;
  }

  const origin = ctx.get("origin");
  if (!allowOrigin.includes(origin)) {
    const source = origin === "" ? "other sites" : `the origin ${JSON.stringify(origin)}`;
    throw new DndError(
      "origin-not-allowed",
      `Requests from ${source} are not allowed; add the origin to --allow-origin (allowOrigin)`,
    );
  }

  ctx.vary("Origin");
  ctx.set("Access-Control-Allow-Origin", origin);
  ctx.set("Access-Control-Expose-Headers", EXPOSED_HEADERS);
  if (ctx.method === "OPTIONS") {
    ctx.set("Access-Control-Allow-Methods", ALLOWED_METHODS);
    ctx.set("Access-Control-Allow-Headers", ALLOWED_HEADERS);
    ctx.set("Access-Control-Max-Age", String(PREFLIGHT_MAX_AGE_SECONDS));
  }
}

function isCrossOrigin(ctx: RequestContext): boolean {
  const { origin = "", "sec-fetch-site": fetchSite } = ctx.req.headers;

  // Browsers omit Origin from some cross-site requests, such as those for images and scripts.
  if (fetchSite === "cross-site") {
    return true;
  }
  // Behind a proxy, only the browser knows the scheme and the host that it has used. A page cannot
  // set this header, and browsers omit it for the plain HTTP sites that DNS rebinding relies on.
  if (fetchSite === "same-origin") {
    return false;
  }
  return origin !== "" && origin !== `${ctx.protocol}://${ctx.host}`;
}
