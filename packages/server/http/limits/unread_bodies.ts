// The rest of a request body that the node has responded to without reading it, as after a 429.
//
// Discarding it keeps the connection usable, and lets clients that read only after they have sent
// everything see the response. But discarding costs nearly as much CPU as receiving, so a flood of
// rejected uploads would starve the accepted ones. Beyond an allowance, connections are closed.
import type { Socket } from "node:net";
import type { RequestContext } from "../request_context.ts";

const ALLOWANCE_BYTES_PER_SECOND = 16 * 1024 * 1024;

/** A body up to this size is always discarded, which is cheaper than a new connection. */
export const SMALL_BODY_BYTES = 64 * 1024;

/** How long a client may take to send the rest of a body that is being discarded. */
const DISCARD_TIMEOUT_MS = 10_000;

/** Closing a socket with unread data resets it, so the client first gets time for the response. */
const LINGER_MS = 2_000;

/** Discards unread request bodies, or closes their connections. */
export class UnreadBodies {
  readonly #onTimeout: (socket: Socket) => void;
  #windowStartedAt = 0;
  #discardedBytes = 0;

  /** @param onTimeout closes the connection of a client that does not finish its body */
  constructor(onTimeout: (socket: Socket) => void) {
    this.#onTimeout = onTimeout;
  }

  /** Call this when a request has been handled, and before Koa sends the response. */
  dispose(ctx: RequestContext): void {
    const { req, body } = ctx;
    const hasBody = "content-length" in req.headers || "transfer-encoding" in req.headers;
    if (!hasBody || req.complete) {
      return;
    }

    // A chunked body may be of any size.
    const bytes = ctx.request.length ?? ALLOWANCE_BYTES_PER_SECOND;
    if (ctx.status === 429 && Buffer.isBuffer(body) && !this.#tryUseAllowance(bytes)) {
      respondAndClose(ctx, body);
      return;
    }

    req.resume();
    const timer = setTimeout(() => {
      if (!req.complete) {
        this.#onTimeout(req.socket);
      }
    }, DISCARD_TIMEOUT_MS).unref();
    req.on("close", () => clearTimeout(timer));
  }

  #tryUseAllowance(bytes: number): boolean {
    if (bytes <= SMALL_BODY_BYTES) {
      return true;
    }

    if (performance.now() - this.#windowStartedAt > 1000) {
      this.#windowStartedAt = performance.now();
      this.#discardedBytes = 0;
    }
    this.#discardedBytes += bytes;
    return this.#discardedBytes <= ALLOWANCE_BYTES_PER_SECOND;
  }
}

/** Does not end the response, because Node.js would then close the connection at once. */
function respondAndClose(ctx: RequestContext, body: Buffer): void {
  const { req, res } = ctx;
  ctx.respond = false;
  ctx.set({ ...ctx.state.responseHeaders, Connection: "close" });
  req.pause();
  res.write(body);
  setTimeout(() => req.socket.destroy(), LINGER_MS).unref();
}
