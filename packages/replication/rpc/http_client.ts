import http, { type IncomingMessage } from "node:http";
import https from "node:https";
import { offAbort, onAbort } from "@dnd/async";
import { type Psk, RPC_CONTENT_TYPE, rpcPath } from "@dnd/protocol";
import { displayName, type Peer } from "../peer.ts";
import {
  clientTlsOptions,
  MAX_CONNECTIONS_PER_PEER,
  poolClosedError,
  splitAddress,
  StaleConnectionError,
} from "./dial.ts";
import { readResponseBody } from "./http.ts";
import type { TransportRequest } from "./transport.ts";
import type { Reply } from "./websocket.ts";

/** Shorter than the server's idle timeout, so the server never closes a socket as it is reused. */
const IDLE_TIMEOUT_MS = 30_000;

/** Sends RPCs as HTTP requests over keep-alive connections. */
export class HttpPool {
  readonly #agent: http.Agent;

  constructor(key: Psk | undefined) {
    const options = {
      keepAlive: true,
      maxSockets: MAX_CONNECTIONS_PER_PEER,
      timeout: IDLE_TIMEOUT_MS,
    };
    this.#agent =
      key === undefined
        ? new http.Agent(options)
        : new https.Agent({ ...options, ...clientTlsOptions(key), maxCachedSessions: 0 });
  }

  async call(
    peer: Peer,
    request: TransportRequest,
    headers: Record<string, string>,
  ): Promise<Reply> {
    const { name, body, signal } = request;
    signal.throwIfAborted();
    const protocol = this.#agent instanceof https.Agent ? https : http;
    const outgoing = protocol.request({
      ...splitAddress(peer.address),
      method: "POST",
      path: rpcPath(name),
      agent: this.#agent,
      headers: { "Content-Type": RPC_CONTENT_TYPE, "Content-Length": body.length, ...headers },
    });

    // This costs far less than the `signal` option, and lets many RPCs share one signal.
    const cancel = () => outgoing.destroy(signal.reason as Error);
    onAbort(signal, cancel);

    let response: IncomingMessage | undefined;
    try {
      response = await new Promise<IncomingMessage>((resolve, reject) => {
        outgoing.on("response", resolve).on("error", reject).end(body);
      });
      const { statusCode } = response;
      const reply = { isError: statusCode !== 200, body: await readResponseBody(response) };
      if (reply.isError && response.headers["content-type"] !== RPC_CONTENT_TYPE) {
        throw new Error(
          `${displayName(peer)} is not a dnd peer port: it returned HTTP ${statusCode}`,
        );
      }
      return reply;
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      const isStale = response === undefined && outgoing.reusedSocket && code === "ECONNRESET";
      throw isStale ? new StaleConnectionError(error) : error;
    } finally {
      offAbort(signal, cancel);
    }
  }

  /** Fails the calls that are in flight or waiting. */
  close(): void {
    // `destroy()` alone would open new connections for the requests that are waiting for one.
    for (const request of Object.values(this.#agent.requests).flat()) {
      request?.destroy(poolClosedError());
    }
    this.#agent.destroy();
  }
}
