import type { RequestListener } from "node:http";
import { DndError } from "@dnd/api";
import type Koa from "koa";
import type { Credentials } from "../access/credentials.ts";
import { rejectConnection } from "../limits/client_port.ts";
import type { NodeSettings } from "../options.ts";
import type { ApiContext } from "./api_context.ts";
import { createApp, createMountableApi } from "./app.ts";
import { askToReconnect, isFromEventSource } from "./event_source.ts";
import { AccessControl } from "./middleware/auth.ts";
import { rawProblemResponse } from "./problem.ts";
import { HttpServer } from "./server.ts";

/** Middleware for Koa's `app.use()`, declared here so that it fits every version of Koa. */
export type KoaMiddleware = (ctx: object, next: () => Promise<unknown>) => Promise<unknown>;

/**
 * The HTTP API of a node, served on the node's own ports or mounted in another server.
 *
 * It starts in two steps. `open()` runs before the node starts, so that a port conflict fails
 * before any data is touched. Requests get a 503 until `serve()` is called.
 */
export class HttpApi {
  /** The bound `host:port` of the API, or `undefined` if the port is off. */
  address: string | undefined;
  /** The bound `host:port` of the second port, for browsers, which block the default port 6000. */
  webAddress: string | undefined;

  readonly #settings: NodeSettings;
  readonly #servers: HttpServer[] = [];
  readonly #credentials: Credentials;
  #context: ApiContext | undefined;
  #callback: ReturnType<Koa["callback"]> | undefined;

  constructor(settings: NodeSettings, credentials: Credentials) {
    this.#settings = settings;
    this.#credentials = credentials;
  }

  /** A request listener for any `node:http` server. */
  readonly handler: RequestListener = (request, response) => {
    if (this.#callback === undefined && isFromEventSource(request)) {
      const { origin = "" } = request.headers;
      if (this.#settings.allowOrigin.includes(origin)) {
        response.setHeader("Access-Control-Allow-Origin", origin);
      }
      askToReconnect(response);
    } else if (this.#callback === undefined) {
      const error = new DndError("not-ready", "The node is still starting");
      rejectConnection(request.socket, rawProblemResponse(error));
    } else {
      // Koa handles its own errors, so the promise never rejects.
      void this.#callback(request, response);
    }
  };

  /**
   * Binds the ports. Call `close()` even if this fails.
   *
   * @throws {DndError} a system error code, such as `EADDRINUSE`, if a port cannot be bound
   */
  async open(): Promise<void> {
    const { serverPort, webPort } = this.#settings;
    this.address = await this.#listen(serverPort);
    this.webAddress = await this.#listen(webPort);
  }

  /**
   * Starts handling requests for a running node.
   *
   * @internal The context refers to Koa's types, which the published declarations must not need.
   */
  serve(components: Omit<ApiContext, "access">): void {
    this.#context = { ...components, access: new AccessControl(this.#credentials) };
    this.#callback = createApp(this.#context).callback();
  }

  /** Returns the API as middleware for another Koa app or router. Other requests pass through. */
  routes(): KoaMiddleware {
    if (this.#context === undefined) {
      throw new Error("Cannot create the routes before serve() has been called");
    }
    return createMountableApi(this.#context) as KoaMiddleware;
  }

  /** Closes the ports, after a grace period for in-flight requests. */
  async close(): Promise<void> {
    await Promise.all(this.#servers.map((server) => server.close()));
  }

  async #listen(port: number | "off"): Promise<string | undefined> {
    if (port === "off") {
      return undefined;
    }

    const server = new HttpServer(this.handler, {
      tls: this.#credentials.tls,
      getNodeId: () => this.#context?.core.id,
      onRefusal: (error) => this.#context?.core.failures.recordIfRefusal(error),
      onError: (error) => this.#context?.core.failures.report("accepting a connection", error),
    });
    const address = await server.listen(port, this.#settings.serverAddress);
    this.#servers.push(server);
    this.#credentials.onChange(() => server.setTls(this.#credentials.tls));
    return address;
  }
}
