import type { DndError } from "@dnd/api";
import type { RouterContext, RouterMiddleware } from "@koa/router";
import type { Lease } from "./limits/byte_budget.ts";
import type { Role } from "./tokens.ts";

/** Per-request data that the middleware stores in Koa's `ctx.state`. */
export interface RequestState {
  /** Correlates a response with its log lines. */
  requestId: string;
  /** `Dnd-Node` and `X-Request-Id`. A handler that sends its own headers must include these. */
  responseHeaders: Record<string, string>;
  /** The role of the authenticated client. Public routes must not read it. */
  role: Role;
  /** The role that the client must keep for the request to continue. */
  requiredRole: Role;
  /** Aborts if the client loses that role. A handler that works in several steps must then stop. */
  revocation: AbortController;
  /** The path template of the route that handles the request, such as `/kv/{key}`. */
  routePath?: string;
  /** The request's share of the node's byte budget. */
  lease: Lease;
  /** Counts a rejection for lack of memory, and returns its `too-many-requests` error. */
  outOfMemory: () => DndError;
  /** The unparsed text of a JSON body, once it has been read. */
  bodyText?: string;
}

export type RequestContext = RouterContext<RequestState>;
export type Middleware = RouterMiddleware<RequestState>;

/**
 * Adds to the lease of a request that has not written anything.
 *
 * @throws {DndError} `too-many-requests` if the byte budget has no room
 */
export function charge({ state }: RequestContext, bytes: number): void {
  if (!state.lease.tryResize(state.lease.bytes + bytes)) {
    throw state.outOfMemory();
  }
}
