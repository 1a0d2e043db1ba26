import type { IncomingMessage, ServerResponse } from "node:http";
import type { RouterContext, RouterMiddleware } from "@koa/router";
import type { Grants, Role } from "../access/grants.ts";
import type { Trace } from "../core/activity/trace.ts";
import type { RouteOperation } from "./operations.ts";

/** Per-request data that the middleware stores in Koa's `ctx.state`. */
export interface RequestState {
  /** When the headers were received, by the monotonic clock. */
  arrivedAt: number;
  /** Correlates a response with its log lines. */
  requestId: string;
  /** What the authenticated client was allowed when its request began. Unset on public routes. */
  grants: Grants;
  /** The role that the client must keep for the request to continue. */
  requiredRole: Role;
  /** Set once a handler has asked for the check of the keys in its body. */
  checksOperations?: boolean;
  /** Aborts if the client loses access. A handler that works in several steps must then stop. */
  revocation: AbortController;
  /** The path template of the route that handles the request, such as `/kv/{key}`. */
  routePath?: string;
  op?: RouteOperation;
  /** Set once the request has been read and validated. */
  trace?: Trace;
  /** The operations of a batch or a transaction, and those that the node has failed, if not all. */
  batch?: { requests: number; errors?: number };
  /** Whether the node has failed the request. The status of a stream or an import may hide that. */
  hasFailed?: boolean;
}

/** Koa's types also allow for HTTP/2, which the API does not serve. */
export interface Http1Context {
  req: IncomingMessage;
  res: ServerResponse;
}

export type RequestContext = RouterContext<RequestState, Http1Context>;
export type Middleware = RouterMiddleware<RequestState, Http1Context>;
