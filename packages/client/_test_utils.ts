import { once } from "node:events";
import { createServer, type RequestListener, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import type { DndError, DndErrorCode } from "@dnd/api";
import { expect } from "chai";
import {
  type Client,
  type ClientOptions,
  createClient,
  createClientOver,
} from "./create_client.ts";
import { createFetchClient, type FetchResponse } from "./http/runtime/http_client.ts";

/**
 * An HTTP server that responds as a test tells it to. It stores nothing: by default, every read
 * finds no key and every write succeeds. Tests that need stored data use real nodes, in
 * `@dnd/server` and `tools/e2e`. It sends no `Dnd-Time`, so a client sends each write once.
 */
export class ScriptedNode {
  /**
   * The method and URL of every request so far, such as `GET /kv/a`, except those in the
   * background.
   */
  readonly requests: string[] = [];
  /** The paths of the polls and the checks that a client has made. */
  readonly backgroundPaths: string[] = [];
  readonly #handlers = new Map<string | undefined, RequestListener>();
  #isHanging = false;
  readonly #server = createServer((request, response) => {
    response.setHeader("dnd-node", "scripted");
    if (request.url === "/health") {
      if (!this.#isHanging) {
        sendJson(response, {});
      }
      return;
    }
    if (request.url === "/partitions" || request.url === "/health/ready?quorum=true") {
      this.backgroundPaths.push(request.url);
      return this.#isHanging
        ? undefined
        : sendProblem(response, { status: 503, code: "not-ready" });
    }
    this.requests.push(`${request.method} ${request.url}`);
    const handler = this.#handlers.get(request.method) ?? this.#handlers.get(undefined);
    (handler ?? respondByDefault)(request, response);
  });

  /** Starts a node on a free loopback port. */
  static async start(): Promise<ScriptedNode> {
    const node = new ScriptedNode();
    await once(node.#server.listen(0, "127.0.0.1"), "listening");
    return node;
  }

  /** The base URL, while the node is running. */
  get url(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  /** Passes later requests to `handler`, optionally for one method only. */
  respond(handler: RequestListener, { method }: { method?: string } = {}): void {
    this.#handlers.set(method, handler);
  }

  /** Stops responding, even to `GET /health`, which no handler receives. */
  hang(): void {
    this.#isHanging = true;
    this.respond(() => {});
  }

  /** Drops all connections and stops listening. Safe to call twice. */
  async stop(): Promise<void> {
    this.#server.closeAllConnections();
    await new Promise((resolve) => this.#server.close(resolve));
  }
}

const respondByDefault: RequestListener = ({ method }, response) => {
  if (method === "GET") {
    sendProblem(response, { status: 404, code: "not-found" });
  } else {
    response.writeHead(200, { etag: '"1"' }).end();
  }
};

/** Responds with status 200 and a JSON body. */
export function sendJson(response: ServerResponse, body: object): void {
  response.writeHead(200, { "content-type": "application/json" }).end(JSON.stringify(body));
}

/** Responds with a problem document (RFC 9457). */
export function sendProblem(
  response: ServerResponse,
  problem: { status: number; code: DndErrorCode },
): void {
  response.writeHead(problem.status, { "content-type": "application/problem+json" });
  response.end(JSON.stringify({ detail: problem.code, ...problem }));
}

/** Returns a JSON response for a `fetch` that works in virtual time. */
export function respond(status: number, body: object): FetchResponse {
  const headers = new Headers({
    "content-type": "application/json",
    etag: '"1"',
    "dnd-node": "scripted",
  });
  const { buffer } = new TextEncoder().encode(JSON.stringify(body));
  return { status, headers, body: null, arrayBuffer: () => Promise.resolve(buffer) };
}

/** Like `Response.json`, with the header that identifies a node. */
export function nodeResponse(body: unknown, init?: ResponseInit): Response {
  const response = Response.json(body, init);
  response.headers.set("dnd-node", "scripted");
  return response;
}

/** Gives each test of the enclosing suite a new node, and a client that is connected to it. */
export function useScriptedNode(): { readonly node: ScriptedNode; readonly client: Client } {
  const fixture = {} as { node: ScriptedNode; client: Client };

  beforeEach(async () => {
    fixture.node = await ScriptedNode.start();
    fixture.client = createClient({ urls: [fixture.node.url] });
    // Otherwise the first write would wait for the time, which can shorten its parameter `timeout`.
    await fixture.client.put("warm-up", 0);
    fixture.node.requests.length = 0;
  });

  afterEach(async () => {
    await fixture.client.close();
    await fixture.node.stop();
  });

  return fixture;
}

/** Imitates Node.js after it has lost track of a request's signal (nodejs/undici#3644). */
export function fetchIgnoringSignal(url: string, init: RequestInit): Promise<Response> {
  return fetch(url, { ...init, signal: null });
}

/** Returns the error that a call rejects with, and fails the test if the call succeeds. */
export function rejectionOf(call: Promise<unknown>): Promise<DndError> {
  return call.then(
    () => expect.fail("Expected the call to reject"),
    (error: unknown) => error as DndError,
  );
}

/**
 * Creates a client whose scripted `fetch` stands for `node:http`, which never resends a request.
 */
export function createScriptedClient(options: ClientOptions): Client {
  return createClientOver(
    { ...createFetchClient(options.fetch), mayResend: false },
    { onDegraded: () => {}, ...options },
  );
}
