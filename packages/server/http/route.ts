// A route is declared as data: its schemas validate requests here, and generate the OpenAPI
// document in openapi.ts, so the documentation cannot disagree with the implementation.
import { DndError } from "@dnd/api";
import { LRUCache } from "lru-cache";
import { z } from "zod";
import { validate } from "../services/validation.ts";
import { awaitedReplicas, type Workload } from "./limits/lanes.ts";
import type { ResourceLimits } from "./limits/resource_limits.ts";
import { readBody, readJson } from "./request_body.ts";
import type { Middleware, RequestContext } from "./request_context.ts";
import type { Role } from "./tokens.ts";

/** One operation of the HTTP API. */
export interface Route<Query = unknown, Headers = unknown, Body = unknown> {
  method: "get" | "put" | "post" | "patch" | "delete";
  /** An OpenAPI path template. `{key}` matches the rest of the path, including slashes. */
  path: string;
  /** A short imperative phrase, without a final period. */
  summary: string;
  /** Details, in full sentences. */
  description?: string;
  /** The minimum role of the client. A `public` route skips all access control. */
  role: Role | "public";
  /**
   * The requests that this route competes with for admission. Default: `admin`.
   * An `exempt` route is never queued or rejected, and cannot have a body.
   */
  workload?: Workload | "exempt";
  /** Whether every request waits for its key's primary replica. Default: false. */
  waitsForPrimary?: boolean;
  /** The most memory that the handler uses, in bytes, apart from the request body. Default: 0. */
  workingBytes?(input: RouteInput<Query, Headers, Body>): number;
  /** The meaning of `{key}`, if it is not a key of the store. */
  pathParameterDescription?: string;
  /** The query parameters. By default, the route accepts none. */
  query?: z.ZodType<Query>;
  /** The request headers that the route interprets, by lower-case name. */
  headers?: z.ZodType<Headers>;
  /** A JSON request body, which is read and validated before the handler runs. */
  body?: z.ZodType<Body>;
  /** The size limit of a JSON body in bytes. Default: 64 KiB. */
  maxBodyBytes?: number;
  /** Has the request body read as a value of at most this many bytes, before the handler runs. */
  maxValueBytes?: number;
  /** The OpenAPI Request Body Object for a body that is not described by `body`. */
  rawBody?: { description: string; required: boolean; content: Record<string, object> };
  /** The responses by status code, apart from problem documents. */
  responses: Record<number, RouteResponse>;
  handle(ctx: RequestContext, input: RouteInput<Query, Headers, Body>): Promise<void> | void;
}

/** The validated parts of a request. */
export interface RouteInput<Query, Headers, Body> {
  query: Query;
  headers: Headers;
  body: Body;
  /** The request body if the route has `maxValueBytes`, and otherwise empty. */
  value: Buffer;
}

/** The documentation of one response of a route. */
export interface RouteResponse {
  description: string;
  /** The media type of the body. Omit it for a response without a body. */
  contentType?: string;
  /** The schema of a JSON body, or of each line of an NDJSON body. */
  schema?: z.ZodType;
  /** Descriptions of the response headers, by name. */
  headers?: Record<string, string>;
}

const NO_QUERY = z.strictObject({});
const MAX_CACHED_QUERIES = 32;
const NO_VALUE = Buffer.alloc(0);
const DEFAULT_MAX_BODY_BYTES = 64 * 1024;

/** A `.` or `..` between slashes, which clients and proxies remove (RFC 3986, section 5.2.4). */
const DOT_SEGMENT = /(^|\/)\.\.?(\/|$)/;

/** Returns `route` unchanged. Calling it infers the handler's input types from the schemas. */
export function defineRoute<Query, Headers, Body>(route: Route<Query, Headers, Body>): Route {
  return route;
}

/** Describes a response with a JSON body. */
export function jsonResponse(description: string, schema: z.ZodType): RouteResponse {
  return { description, contentType: "application/json", schema };
}

/** Returns middleware that validates a request against the route's schemas, then handles it. */
export function toMiddleware(route: Route, limits: ResourceLimits): Middleware {
  const { workload = "admin", maxBodyBytes = DEFAULT_MAX_BODY_BYTES, maxValueBytes } = route;
  const unsupportedPreconditions = findUnsupportedPreconditions(route);

  // Most requests repeat one of a few query strings, such as `w=quorum`.
  const queries = new LRUCache<string, object>({
    max: MAX_CACHED_QUERIES,
    memoMethod: (text) =>
      Object.freeze(validate(route.query ?? NO_QUERY, parseQuery(text)) as object),
  });

  return async (ctx) => {
    ctx.state.routePath = route.path;

    // Ignoring a precondition would silently turn a conditional write into an unconditional one.
    for (const name of unsupportedPreconditions) {
      if (ctx.get(name) !== "") {
        const message = `${ctx.method} ${route.path} does not support the ${name} header`;
        throw new DndError("invalid-argument", message);
      }
    }

    const query = queries.memo(ctx.querystring);
    const headers = route.headers && validate(route.headers, ctx.headers);

    if (workload === "exempt") {
      await route.handle(ctx, { query, headers, body: undefined, value: NO_VALUE });
      return;
    }

    const kind = { workload, waitsFor: awaitedReplicas(ctx, query, route) };
    limits.checkLoad(ctx, kind);

    // The body is read before admission, so that a slow client cannot occupy a slot.
    const body =
      route.body && (await readJson(ctx, { schema: route.body, maxBytes: maxBodyBytes }));
    const value =
      maxValueBytes === undefined
        ? NO_VALUE
        : await readBody(ctx, { maxBytes: maxValueBytes, errorCode: "value-too-large" });

    const input = { query, headers, body, value };
    await limits.admit(ctx, {
      kind,
      workingBytes: route.workingBytes?.(input) ?? 0,
      timeoutMs: (query as { timeout?: number }).timeout,
      handle: async () => route.handle(ctx, input),
    });
  };
}

/** Of the routes that write, only those that support conditional writes declare `headers`. */
function findUnsupportedPreconditions({ method, headers }: Route): string[] {
  if (method === "get") {
    return [];
  }
  if (headers !== undefined) {
    return ["If-Unmodified-Since"];
  }
  return ["If-Unmodified-Since", "If-Match", "If-None-Match"];
}

/** A stricter `ctx.query`, which rejects malformed percent-encoding and repeated parameters. */
function parseQuery(queryString: string): Record<string, string> {
  if (queryString === "") {
    return {};
  }

  try {
    decodeURIComponent(queryString);
  } catch {
    throw new DndError("invalid-argument", "Invalid query string: expected percent-encoded UTF-8");
  }

  const parameters = new Map<string, string>();
  for (const [name, value] of new URLSearchParams(queryString)) {
    if (parameters.has(name)) {
      throw new DndError("invalid-argument", `Duplicate query parameter ${JSON.stringify(name)}`);
    }
    parameters.set(name, value);
  }
  return Object.fromEntries(parameters);
}

/**
 * Returns the decoded `{key}` of the request path.
 *
 * `ctx.params` is too lenient for keys: it passes malformed percent-encoding through, so that
 * `/kv/%ff` and `/kv/%25ff` would address the same key.
 *
 * @throws {DndError} `invalid-key` if the key is malformed or has a `.` or `..` segment
 */
export function keyFromPath(ctx: RequestContext): string {
  const [encodedKey = ""] = ctx.captures ?? [];

  let key: string;
  try {
    key = decodeURIComponent(encodedKey);
  } catch {
    throw new DndError("invalid-key", "Invalid key in the path: expected percent-encoded UTF-8");
  }

  if (DOT_SEGMENT.test(key)) {
    throw new DndError(
      "invalid-key",
      `Cannot use the key ${JSON.stringify(key)} in a path, because HTTP clients remove "." and ` +
        '".." segments; use POST /batch instead',
    );
  }
  return key;
}
