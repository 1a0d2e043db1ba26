// Authentication by client certificate and bearer token, and role-based authorization.
import { TLSSocket } from "node:tls";
import type { DndError } from "@dnd/client";
import type { NodeSettings } from "../../options.ts";
import { apiError } from "../../services/errors.ts";
import type { Middleware, RequestContext } from "../request_context.ts";
import { hasRole, type Role, type Tokens } from "../tokens.ts";

/** Returns the current tokens, which a reload replaces, or `undefined` without a token file. */
export type GetTokens = () => Tokens | undefined;

/**
 * Authenticates the client and sets `ctx.state.role`.
 *
 * A client certificate is required if the node has a CA, and a bearer token (RFC 6750) if it has a
 * token file. Without a token file, every client is an admin.
 */
export function authenticate({ tlsClientCa }: NodeSettings, getTokens: GetTokens): Middleware {
  return (ctx, next) => {
    if (tlsClientCa !== undefined && !hasTrustedCertificate(ctx)) {
      throw challenge(ctx, "A client certificate signed by this node's trusted CA is required");
    }

    const tokens = getTokens();
    const role = tokens === undefined ? "admin" : roleFromBearerToken(ctx, tokens);
    if (role === undefined) {
      throw challenge(ctx, 'Missing or invalid token: send "Authorization: Bearer <token>"');
    }

    ctx.state.role = role;
    return next();
  };
}

/** Rejects clients that lack the required role. Must run after {@linkcode authenticate}. */
export function authorize(required: Role): Middleware {
  return (ctx, next) => {
    requireRole(ctx, required);
    return next();
  };
}

/** @throws {DndError} `forbidden` if the authenticated client lacks the required role */
export function requireRole(ctx: RequestContext, required: Role): void {
  const granted = ctx.state.role;
  if (!hasRole(granted, required)) {
    const message = `This request requires the ${required} role, but the token grants ${granted}`;
    throw apiError("forbidden", message);
  }
}

function hasTrustedCertificate({ socket }: RequestContext): boolean {
  return socket instanceof TLSSocket && socket.authorized;
}

function roleFromBearerToken(ctx: RequestContext, tokens: Tokens): Role | undefined {
  const token = /^bearer +(\S+)$/i.exec(ctx.get("authorization"))?.[1];
  return token === undefined ? undefined : tokens.roleOf(token);
}

/** Sets the header that a 401 response must have, and returns the error to throw. */
function challenge(ctx: RequestContext, message: string): DndError {
  ctx.set("WWW-Authenticate", "Bearer");
  return apiError("unauthorized", message);
}
