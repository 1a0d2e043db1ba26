// Authentication by client certificate and bearer token, and role-based authorization.
//
// Access lasts only as long as the credentials that granted it. One rule decides whether a request
// may start, and is applied again to every request in progress whenever its answer may have
// changed: after a reload, and as certificates expire.
import type { Socket } from "node:net";
import { DndError } from "@dnd/api";
import { type Credentials, EXPIRY_CHECK_INTERVAL_MS } from "../../access/credentials.ts";
import type { Middleware, RequestContext } from "../request_context.ts";
import { hasRole, type Role, type Tokens } from "../../access/tokens.ts";

/** Decides which requests may run, and ends those whose credentials are revoked. */
export class AccessControl {
  readonly #credentials: Credentials;
  /** The requests whose handler is running, or whose response has not been flushed. */
  readonly #requests = new Set<RequestContext>();
  /** The connections that a certificate has authorized. A token authorizes only its request. */
  readonly #connections = new Set<Socket>();
  #expiryTimer: NodeJS.Timeout | undefined;

  constructor(credentials: Credentials) {
    this.#credentials = credentials;
    credentials.onChange(() => this.#enforcePolicy());
  }

  /** Returns middleware that requires a role for the whole duration of a request. */
  authorize(required: Role): Middleware {
    return (ctx, next) => {
      this.requireRole(ctx, required);
      ctx.state.revocation = new AbortController();

      // A reload can replace credentials, but cannot make an open node require them.
      const { tokens, clientCa } = this.#credentials;
      return tokens === undefined && clientCa === undefined ? next() : this.#track(ctx, next);
    };
  }

  /**
   * Sets the role that a request needs from now on, and sets `ctx.state.role` to the client's.
   *
   * @throws {DndError} `unauthorized` or `forbidden`
   */
  requireRole(ctx: RequestContext, required: Role): void {
    ctx.state.requiredRole = required;
    const decision = this.#decide(ctx);
    if (!(decision instanceof DndError)) {
      ctx.state.role = decision;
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

  /** Subjects a request to later policies, until its response has been flushed. */
  async #track(ctx: RequestContext, run: () => Promise<unknown>): Promise<void> {
    const { res, socket } = ctx;
    this.#requests.add(ctx);
    this.#trackConnection(socket);
    try {
      await run();
    } finally {
      if (res.writableFinished || socket.destroyed) {
        this.#requests.delete(ctx);
      } else {
        res.on("close", () => this.#requests.delete(ctx));
      }
    }
  }

  /** Returns the role of the client, or the reason to refuse its request. */
  #decide(ctx: RequestContext): Role | DndError {
    if (!this.#acceptsConnection(ctx.req.socket)) {
      const message = "An unexpired client certificate signed by this node's client CA is required";
      return new DndError("unauthorized", message);
    }

    const { tokens } = this.#credentials;
    const granted = tokens === undefined ? "admin" : roleFromBearerToken(ctx, tokens);
    if (granted === undefined) {
      const message = 'Missing or invalid token: send "Authorization: Bearer <token>"';
      return new DndError("unauthorized", message);
    }

    const required = ctx.state.requiredRole;
    if (!hasRole(granted, required)) {
      const message = `This request requires the ${required} role, but the token grants ${granted}`;
      return new DndError("forbidden", message);
    }
    return granted;
  }

  #acceptsConnection(socket: Socket): boolean {
    return this.#credentials.clientCa?.trusts(socket) ?? true;
  }

  #enforcePolicy(): void {
    for (const ctx of this.#requests) {
      const decision = this.#decide(ctx);
      if (decision instanceof DndError) {
        // The response may have begun. Closing also keeps it from being mistaken for a whole one.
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

function roleFromBearerToken(ctx: RequestContext, tokens: Tokens): Role | undefined {
  const token = /^bearer +(\S+)$/i.exec(ctx.req.headers.authorization ?? "")?.[1];
  return token === undefined ? undefined : tokens.roleOf(token);
}
