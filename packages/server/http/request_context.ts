import process from "node:process";
import { invalidArgument, PROGRESS_CONNECTION_OPTION } from "@dnd/api";
import type { RouterContext, RouterMiddleware } from "@koa/router";
import type { Grants, Role } from "../access/grants.ts";
import type { RouteOperation } from "./operations.ts";

const PROCESSING_INTERVAL_MS = 100;

/** Per-request data that the middleware stores in Koa's `ctx.state`. */
export interface RequestState {
  /** When the headers were received, by the monotonic clock. */
  arrivedAt: number;
  /** The longest wait for the next part of a buffered body. */
  uploadPauseMs?: number;
  /** When the client was last sent `102 Processing`. */
  processingSentAt?: number;
  /** Correlates a response with its log lines. */
  requestId: string;
  /** What the authenticated client was allowed when its request began. Unset on public routes. */
  grants: Grants;
  /** The role that the client must keep for the request to continue. */
  requiredRole: Role;
  /** Aborts if the client loses access. A handler that works in several steps must then stop. */
  revocation: AbortController;
  /** The path template of the route that handles the request, such as `/kv/{key}`. */
  routePath?: string;
  op?: RouteOperation;
  /** The operations of a batch that have a result, and those of them that the node has failed. */
  batch?: { requests: number; errors: number };
}

export type RequestContext = RouterContext<RequestState>;
export type Middleware = RouterMiddleware<RequestState>;

/** @throws {DndError} if the client can no longer receive the response */
export function checkConnected({ response }: RequestContext): void {
  if (!response.writable) {
    throw invalidArgument("The client has disconnected");
  }
}

/**
 * Tells a client that has asked for it that bytes of its request are moving. It can see neither how
 * much of its upload has left the buffers on the way, nor a transfer between nodes.
 */
export function sendProcessing({ req, res, state }: RequestContext): void {
  const now = performance.now();
  if (now - (state.processingSentAt ?? state.arrivedAt) < PROCESSING_INTERVAL_MS) {
    return;
  }

  // nginx can be configured to copy the header, and then takes the 102 for the final response.
  const { connection = "", "x-forwarded-for": forwardedFor } = req.headers;
  const isWanted = connection.includes(PROGRESS_CONNECTION_OPTION) && forwardedFor === undefined;
  const isSupported = req.httpVersion === "1.1" && !("bun" in process.versions);
  const canSend = !res.headersSent && req.socket.writable && req.socket.writableLength === 0;
  if (isWanted && isSupported && canSend) {
    state.processingSentAt = now;
    res.writeProcessing();
  }
}
