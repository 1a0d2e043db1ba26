// Authentication by client certificate and bearer token, and authorization by role and key prefix.
//
// Access lasts only as long as the credentials that granted it. One rule decides whether a request
// may start, and is applied again to every request in progress whenever its answer may have
// changed: after a reload, and as certificates expire.
import type { Socket } from "node:net";
import { DndError, isReadOnly } from "@dnd/api";
import { clearInterval, InFlightMap, setInterval } from "@dnd/async";
import { type Credentials, EXPIRY_CHECK_INTERVAL_MS } from "../../access/credentials.ts";
import {
  ALL_GRANTS,
  ALL_KEYS,
  covers,
  type Grants,
  includesGrants,
  type Role,
} from "../../access/grants.ts";
import type { Tokens } from "../../access/tokens.ts";
import { toDndError } from "../../services/errors.ts";
import type { RequestContext } from "../request_context.ts";
import { keyFromPath, parseHead, type Route } from "../route.ts";

/** A batch can have a thousand errors, so each one quotes only a few prefixes. */
const MAX_QUOTED_PREFIXES = 3;

/** The scope of a route. A function returns the key or the prefix that a request addresses. */
type RequestScope = "none" | "cluster" | "operations" | ((ctx: RequestContext) => string);

/** Decides which requests may run, and ends those whose credentials are revoked. */
export class AccessControl {
  readonly #credentials: Credentials;
  /** The requests whose handler is running, or whose response has not been flushed. */
  readonly #requests = new InFlightMap<RequestContext, RequestScope>();
  /** The connections that a certificate has authorized. A token authorizes only its request. */
  readonly #connections = new Set<Socket>();
  #expiryTimer: NodeJS.Timeout | undefined;

  constructor(credentials: Credentials) {
    this.#credentials = credentials;
    credentials.onChange(() => this.#enforcePolicy());
  }

  /**
   * Requires a role for a route's scope. Later policies apply too, until {@linkcode release}.
   *
   * @throws {DndError} `unauthorized` or `forbidden`
   */
  authorize(ctx: RequestContext, route: Route, required: Role): void {
    const scope = scopeOf(route);
    this.#admit(ctx, scope, required);
    ctx.state.revocation = new AbortController();

    // Requests are tracked so that a reload can revoke them. A node without authentication skips
    // that, because a reload cannot turn authentication on.
    const { tokens, clientCa } = this.#credentials;
    if (tokens !== undefined || clientCa !== undefined) {
      this.#requests.set(ctx, scope);
      this.#trackConnection(ctx.socket);
    }
  }

  /** Forgets a request whose handler has ended, as soon as its response has been flushed. */
  release(ctx: RequestContext): void {
    const { res, socket } = ctx;
    if (res.writableFinished || socket.destroyed) {
      this.#requests.delete(ctx);
    } else if (this.#requests.has(ctx)) {
      res.on("close", () => this.#requests.delete(ctx));
    }
  }

  /**
   * Sets the role that a request with the scope `operations` needs from now on, and returns the
   * check for each of its operations. The request ends if its token loses any key that it covers.
   *
   * @throws {DndError} `unauthorized` or `forbidden`
   */
  authorizeOperations(
    ctx: RequestContext,
    required: Role,
  ): (operation: { op: string; key: string }) => void {
    this.#admit(ctx, "operations", required);
    ctx.state.checksOperations = true;
    const { grants } = ctx.state;

    return ({ op, key }) => {
      const role = isReadOnly({ op }) ? "read" : "write";
      if (!covers(grants, role, key)) {
        throw outOfScopeError(grants, role, "this key");
      }
    };
  }

  /** Sets the role that a request needs, and sets `ctx.state.grants` to the client's. */
  #admit(ctx: RequestContext, scope: RequestScope, required: Role): void {
    ctx.state.requiredRole = required;
    const decision = this.#decide(ctx, scope);
    if (!(decision instanceof DndError)) {
      ctx.state.grants = decision;
      return;
    }

    if (decision.code === "unauthorized") {
      ctx.set("WWW-Authenticate", "Bearer");
    }
    if (!this.#acceptsConnection(ctx.socket)) {
      // The client can present another certificate only on a new connection.
      ctx.set("Connection", "close");
    }
    throw decision;
  }

  /** Returns what the client is allowed, or the reason to refuse its request. */
  #decide(ctx: RequestContext, scope: RequestScope): Grants | DndError {
    if (!this.#acceptsConnection(ctx.req.socket)) {
      const message = "An unexpired client certificate signed by this node's client CA is required";
      return new DndError("unauthorized", message);
    }

    const { tokens } = this.#credentials;
    const grants = tokens === undefined ? ALL_GRANTS : grantsOfBearerToken(ctx, tokens);
    if (grants === undefined) {
      const message = 'Missing or invalid token: send "Authorization: Bearer <token>"';
      return new DndError("unauthorized", message);
    }

    const required = ctx.state.requiredRole;
    if (grants[required].length === 0) {
      const granted = grants.write.length > 0 ? "write" : "read";
      const message = `This request requires the ${required} role, but the token grants ${granted}`;
      return new DndError("forbidden", message);
    }
    if (covers(grants, required, ALL_KEYS) || scope === "operations" || scope === "none") {
      return grants;
    }
    if (scope === "cluster") {
      return outOfScopeError(grants, required, "the whole cluster");
    }

    try {
      const keys = scope(ctx);
      const subject = keys === ALL_KEYS ? "all keys" : JSON.stringify(keys);
      return covers(grants, required, keys) ? grants : outOfScopeError(grants, required, subject);
    } catch (error) {
      // The path or the query is malformed.
      return toDndError(error);
    }
  }

  /**
   * Decides whether a request in progress may continue. A batch or an import checks its operations
   * against the grants that it had at the start, so it must end if the token has lost any of them.
   */
  #decideAgain(ctx: RequestContext, scope: RequestScope): Grants | DndError {
    const { grants, requiredRole } = ctx.state;
    const decision = this.#decide(ctx, scope);
    if (decision instanceof DndError || scope !== "operations") {
      return decision;
    }

    return includesGrants(decision, grants, requiredRole)
      ? decision
      : new DndError("forbidden", "The token has lost access to some keys during this request");
  }

  #acceptsConnection(socket: Socket): boolean {
    return this.#credentials.clientCa?.trusts(socket) ?? true;
  }

  #enforcePolicy(): void {
    for (const [ctx, scope] of this.#requests) {
      const decision = this.#decideAgain(ctx, scope);
      if (decision instanceof DndError) {
        // It may be too late for an error response, so close the connection. That also keeps the
        // client from mistaking a truncated response for a complete one.
        ctx.socket.destroy();
        ctx.state.revocation.abort(decision);
      }
    }

    for (const socket of this.#connections) {
      if (!this.#acceptsConnection(socket)) {
        socket.destroy();
      }
    }
  }

  #trackConnection(socket: Socket): void {
    if (this.#credentials.clientCa === undefined) {
      return;
    }

    this.#expiryTimer ??= setInterval(() => this.#checkExpiry(), EXPIRY_CHECK_INTERVAL_MS).unref();
    if (!this.#connections.has(socket) && !socket.destroyed) {
      this.#connections.add(socket);
      socket.on("close", () => this.#connections.delete(socket));
    }
  }

  #checkExpiry(): void {
    this.#enforcePolicy();
    if (this.#requests.size === 0 && this.#connections.size === 0) {
      clearInterval(this.#expiryTimer);
      this.#expiryTimer = undefined;
    }
  }
}

/** Reads keys with the parsers that the handler uses, so that the two cannot disagree. */
function scopeOf(route: Route): RequestScope {
  const { scope = "cluster" } = route;
  if (typeof scope === "object") {
    return (ctx) => scope.keysOf(parseHead(route, ctx).query);
  }
  return scope === "path" ? keyFromPath : scope;
}

function outOfScopeError(grants: Grants, role: Role, subject: string): DndError {
  const quoted = grants[role].slice(0, MAX_QUOTED_PREFIXES).map((text) => JSON.stringify(text));
  const omittedCount = grants[role].length - quoted.length;
  const prefixes = omittedCount > 0 ? [...quoted, `${omittedCount} more`] : quoted;
  return new DndError(
    "forbidden",
    `This request requires the ${role} role for ${subject}, but the token has it only for the ` +
      `keys that start with ${prefixes.join(" or ")}`,
  );
}

function grantsOfBearerToken(ctx: RequestContext, tokens: Tokens): Grants | undefined {
  const token = /^bearer +(\S+)$/i.exec(ctx.req.headers.authorization ?? "")?.[1];
  return token === undefined ? undefined : tokens.grantsOf(token);
}
