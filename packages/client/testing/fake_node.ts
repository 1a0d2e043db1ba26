import { once } from "node:events";
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { buffer, json } from "node:stream/consumers";
import { bytesToText, type DndErrorCode, type WireOperation } from "@dnd/api";
import { hasDotSegment } from "../http/paths.ts";
import { FakeStore, toWireItem } from "./fake_store.ts";

const KEY_ROUTE = /^\/(?:kv|increment)\//;
const MAX_BATCH_SIZE = 1000;
const DEFAULT_PAGE_SIZE = 100;

type RequestHandler = (request: IncomingMessage, response: ServerResponse) => void;

interface Exchange {
  request: IncomingMessage;
  response: ServerResponse;
  query: URLSearchParams;
}

/** A problem document (RFC 9457). */
interface Problem {
  status: number;
  code: DndErrorCode;
  [extension: string]: unknown;
}

/**
 * An in-memory node that serves the key-value routes of the HTTP API. It lets this package test
 * itself without depending on `@dnd/server`, and passes the same `KeyValue` contract.
 */
export class FakeNode {
  /** The method and URL of every request so far, such as `GET /kv/a`. */
  readonly requests: string[] = [];
  readonly #store: FakeStore = new FakeStore();
  readonly #server: Server = createServer((request, response) => this.#accept(request, response));
  #interceptor: { handler: RequestHandler; method?: string } | undefined;

  /** Starts a node on a free loopback port. */
  static async start(): Promise<FakeNode> {
    const node = new FakeNode();
    await once(node.#server.listen(0, "127.0.0.1"), "listening");
    return node;
  }

  /** The base URL, while the node is running. */
  get url(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  /** Passes later requests to `handler` instead of serving them, optionally for one method only. */
  intercept(handler: RequestHandler, { method }: { method?: string } = {}): void {
    this.#interceptor = { handler, method };
  }

  /** Drops all connections and stops listening. Safe to call twice. */
  async stop(): Promise<void> {
    this.#server.closeAllConnections();
    await new Promise((resolve) => this.#server.close(resolve));
  }

  #accept(request: IncomingMessage, response: ServerResponse): void {
    this.requests.push(`${request.method} ${request.url}`);

    const { handler, method = request.method } = this.#interceptor ?? {};
    if (handler !== undefined && method === request.method) {
      handler(request, response);
      return;
    }

    this.#route(request, response).catch((error: unknown) => {
      sendProblem(response, { status: 500, code: "internal", detail: String(error) });
    });
  }

  async #route(request: IncomingMessage, response: ServerResponse): Promise<void> {
    // `new URL()` would normalize the path and hide dot segments that the client must not send.
    const [path = "", search] = (request.url ?? "").split("?");
    const exchange = { request, response, query: new URLSearchParams(search) };
    if (KEY_ROUTE.test(path)) {
      return this.#serveKey(decodeURIComponent(path.replace(KEY_ROUTE, "")), exchange);
    }

    switch (`${request.method} ${path}`) {
      case "GET /kv":
        return this.#serveList(exchange);
      case "POST /batch":
        return this.#serveBatch(exchange);
      case "GET /watch":
        return this.#serveWatch(exchange);
      case "GET /health/ready":
        return sendJson(response, { ready: true, alone: true });
      default:
        return sendProblem(response, { status: 404, code: "no-such-route" });
    }
  }

  async #serveKey(key: string, { request, response, query }: Exchange): Promise<void> {
    if (hasDotSegment(key)) {
      return sendProblem(response, { status: 400, code: "invalid-key" });
    }

    const { headers } = request;
    const method = request.method?.toLowerCase();
    const op = method === "post" ? "increment" : (method as WireOperation["op"]);
    const result = this.#store.execute({
      op,
      key,
      ...bytesToText(await buffer(request)),
      contentType: headers["content-type"],
      by: Number(query.get("by") ?? 1),
      ttl: query.get("ttl") ?? undefined,
      ifMatch: headers["if-match"]?.replaceAll('"', ""),
      ifNoneMatch: headers["if-none-match"]?.replaceAll('"', ""),
    });
    if (result.code !== undefined) {
      return sendProblem(response, { status: result.status, code: result.code });
    }

    const responseHeaders = {
      etag: result.etag,
      "content-type": result.contentType,
      "dnd-existed": result.existed,
      "dnd-expires": result.expires,
      "dnd-replicas": "acked=1, required=1, replicas=1",
    };
    for (const [name, value] of Object.entries(responseHeaders)) {
      if (value !== undefined) {
        response.setHeader(name, String(value));
      }
    }

    const body = op === "put" ? undefined : this.#store.lastBytes(key);
    response.writeHead(result.status).end(body);
  }

  #serveList({ response, query }: Exchange): void {
    const page = this.#store.list({
      prefix: query.get("prefix") ?? "",
      limit: Number(query.get("limit") ?? DEFAULT_PAGE_SIZE),
      includeValues: query.get("values") === "true",
      delimiter: query.get("delimiter") ?? undefined,
      cursor: query.get("cursor") ?? undefined,
    });

    response.setHeader("dnd-watch-cursor", this.#store.changeLog.length);
    sendJson(response, page);
  }

  async #serveBatch({ request, response }: Exchange): Promise<void> {
    const { ops } = (await json(request)) as { ops: WireOperation[] };
    if (ops.length > MAX_BATCH_SIZE) {
      return sendProblem(response, { status: 400, code: "invalid-argument" });
    }

    sendJson(response, { results: ops.map((operation) => this.#store.execute(operation)) });
  }

  #serveWatch({ request, response, query }: Exchange): void {
    const { changeLog } = this.#store;
    const prefix = query.get("prefix") ?? "";
    const watchedKey = query.get("key");
    const includeValue = query.get("values") === "true";
    let cursor = Number(request.headers["last-event-id"] ?? changeLog.length);

    const sendNewChanges = (): void => {
      for (const { type, key, entry } of changeLog.slice(cursor)) {
        cursor++;
        if (key.startsWith(prefix) && (watchedKey === null || key === watchedKey)) {
          const data = JSON.stringify(toWireItem(key, entry, { includeValue }));
          response.write(`event: ${type}\nid: ${cursor}\ndata: ${data}\n\n`);
        }
      }
    };

    response.writeHead(200, { "content-type": "text/event-stream" });
    response.write(`: dnd\nretry: 10\nid: ${cursor}\n\n`);
    sendNewChanges();

    this.#store.on("change", sendNewChanges);
    response.on("close", () => this.#store.off("change", sendNewChanges));
  }
}

/** Responds with status 200 and a JSON body. */
export function sendJson(response: ServerResponse, body: object): void {
  response.writeHead(200, { "content-type": "application/json" }).end(JSON.stringify(body));
}

/** Responds with a problem document. */
export function sendProblem(response: ServerResponse, problem: Problem): void {
  response.writeHead(problem.status, { "content-type": "application/problem+json" });
  response.end(JSON.stringify({ detail: problem.code, ...problem }));
}
