import { once } from "node:events";
import type { Server } from "node:http";
import type { AddressInfo, Socket } from "node:net";
import { text } from "node:stream/consumers";
import { expect } from "chai";
import Koa from "koa";
import { Registry } from "prom-client";
import { z } from "zod";
import { Admission, REJECTIONS } from "@dnd/replication";
import { eventually, IDLE_LIMITS } from "../../_test_utils.ts";
import { LimitMetrics } from "../../metrics/limit_metrics.ts";
import { openSocket, sendRaw, useNode } from "../_test_utils.ts";
import type { RequestContext, RequestState } from "../request_context.ts";
import type { Route } from "../route.ts";
import { BUDGET_LIMITS } from "../../limits/byte_budget.ts";
import { MAX_PIPELINE_DEPTH } from "./connections.ts";
import { ResourceLimits } from "./resource_limits.ts";

const MIB = 1024 * 1024;
const GET_LARGE = "GET /kv/large HTTP/1.1\r\nHost: localhost\r\n\r\n";
const GET_WATCH = "GET /watch HTTP/1.1\r\nHost: localhost\r\n\r\n";

function closed(socket: Socket): Promise<void> {
  return new Promise((resolve) => socket.resume().on("close", () => resolve()));
}

describe("ResourceLimits", () => {
  let server: Server;
  let admission: Admission;

  /** Serves every request with one route, and returns a function that sends a request. */
  async function serve(route: Pick<Route, "method" | "handle"> & Partial<Route>) {
    admission = new Admission(IDLE_LIMITS);
    const limits = new ResourceLimits(new LimitMetrics(new Registry()), admission);
    const app = new Koa<RequestState>();
    app.silent = true;
    app.use((ctx, next) => {
      ctx.state.arrivedAt = performance.now();
      return next();
    });
    app.use((ctx) =>
      limits.serve(
        {
          operationId: "",
          path: "/kv/{key}",
          summary: "",
          role: "write",
          op: "put",
          responses: {},
          ...route,
        } as Route,
        ctx as RequestContext,
      ),
    );
    server = app.listen(0, "127.0.0.1");
    await once(server, "listening");

    const { port } = server.address() as AddressInfo;
    return (query = "") =>
      fetch(`http://127.0.0.1:${port}${query}`, { method: route.method.toUpperCase() });
  }

  function respondBeyondBudget(ctx: RequestContext): void {
    ctx.body = Buffer.alloc(BUDGET_LIMITS.totalBytes + 1);
  }

  afterEach(() => server.close().closeAllConnections());

  it("drops the response to a read if it does not fit", async () => {
    const send = await serve({ method: "get", handle: respondBeyondBudget });

    expect((await send()).status).to.equal(429);
  });

  it("starts no patch while unread responses overdraw the budget", async () => {
    const send = await serve({ method: "patch", op: "patch", handle: respondBeyondBudget });
    const unread = await send();

    expect([(await send()).status, unread.status]).to.deep.equal([429, 200]);
  });

  it("spends no time on parsing a batch that it refuses", async () => {
    let isParsed = false;
    const body = z.unknown().refine(() => (isParsed = true));
    const send = await serve({ method: "post", op: "batch", body, handle() {} });
    admission.run = () => Promise.reject(REJECTIONS["queue-timeout"]);

    expect((await send()).status).to.equal(429);
    expect(isParsed).to.equal(false);
  });

  it("never drops the response of a public route", async () => {
    const send = await serve({ method: "get", role: "public", handle: respondBeyondBudget });

    expect((await send()).status).to.equal(200);
  });

  it("sends the response to a write even if it does not fit", async () => {
    const send = await serve({ method: "post", handle: respondBeyondBudget });

    expect((await send()).status).to.equal(200);
  });
});

describe("a node with abusive clients", () => {
  const api = useNode();
  const sockets: Socket[] = [];

  before(() => api.node.put("large", Buffer.alloc(MIB, 1)));

  afterEach(async () => {
    for (const socket of sockets.splice(0)) {
      socket.destroy();
    }
    await eventually(async () => expect(await metric("dnd_http_buffered_bytes")).to.equal(0));
  });

  /** Opens connections that send `data`, and never read. */
  function openAbusiveSockets(count: number, ...data: (string | Buffer)[]): void {
    for (let index = 0; index < count; index++) {
      // The node may reset the connection, which is the expected outcome.
      const socket = openSocket(api.address).on("error", () => {});
      data.forEach((chunk) => socket.write(chunk));
      sockets.push(socket);
    }
  }

  async function metric(series: string): Promise<number> {
    const lines = (await api.node.metrics()).split("\n");
    return Number(lines.find((line) => line.startsWith(`${series} `))?.slice(series.length));
  }

  async function expectWritesToSucceed(): Promise<void> {
    const headers = { "Content-Type": "application/octet-stream" };
    expect((await api.request("PUT /kv/a", { body: "1" })).status).to.equal(200);
    await eventually(async () => {
      const response = await api.request("PUT /kv/b", { headers, body: Buffer.alloc(MIB) });
      expect(response.status).to.equal(200);
    });
  }

  it("charges neither memory nor a slot for a body that is only declared", async () => {
    const declared = `HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${MIB}\r\n\r\n`;
    openAbusiveSockets(150, `PUT /kv/a ${declared}`);
    openAbusiveSockets(150, `GET /watch ${declared}`);

    await expectWritesToSucceed();
    expect(await metric('dnd_http_rejections_total{reason="memory"}')).to.equal(0);
  });

  for (const route of ["PUT /kv/late", "POST /batch"]) {
    it(`ends ${route} at its timeout, while the body is still arriving`, async () => {
      const socket = openSocket(api.address);
      sockets.push(socket);
      socket.write(
        `${route}?timeout=200ms HTTP/1.1\r\nHost: localhost\r\nContent-Length: 100\r\n\r\n`,
      );
      const timer = setInterval(() => socket.write(" "), 20);

      const [response] = (await once(socket, "data").finally(() => clearInterval(timer))) as [
        Buffer,
      ];

      expect(String(response)).to.include("504").and.to.include("not-applied");
      expect(String(response)).to.include("longer timeout");
    });
  }

  it("counts chunked bodies as they arrive, and leaves room for small requests", async () => {
    const head = "POST /batch HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n";
    openAbusiveSockets(12, `${head}${(15 * MIB).toString(16)}\r\n`, Buffer.alloc(15 * MIB, " "));

    await eventually(async () => {
      expect(await metric('dnd_http_rejections_total{reason="memory"}')).to.be.above(0);
    });
    expect(await metric("dnd_http_buffered_bytes")).to.be.at.most(BUDGET_LIMITS.totalBytes);
    expect((await api.request("PUT /kv/a", { body: "1" })).status).to.equal(200);
    const ops = Array.from({ length: 250 }, (_, key) => ({ op: "delete", key: `${key}` }));
    expect((await api.request("POST /batch", { body: JSON.stringify({ ops }) })).status).to.equal(
      200,
    );
  });

  it("stops serving a connection that pipelines requests without reading", async () => {
    const served = () =>
      metric(
        'dnd_http_request_duration_seconds_count{method="GET",status="200",route="/kv/{key}"}',
      );
    openAbusiveSockets(1, GET_LARGE.repeat(MAX_PIPELINE_DEPTH));

    await eventually(async () => expect(await served()).to.be.above(0));
    await expectWritesToSucceed();
    // Only what fits into the socket buffers of the kernel has been sent.
    expect(await served()).to.be.below(100);
  });

  it("runs pipelined requests in order", async () => {
    const requests = Array.from({ length: 100 }, (_, index) => {
      const value = String(1000 + index);
      const put = `PUT /kv/p HTTP/1.1\r\nHost: localhost\r\nContent-Length: 4\r\n\r\n${value}`;
      return `${put}GET /kv/p HTTP/1.1\r\nHost: localhost\r\nX-Pad: ${"x".repeat(999)}\r\n\r\n`;
    });
    const last = "GET /health HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n";

    const { body } = await sendRaw(api.address, requests.join("") + last);

    const values = [...body.matchAll(/\r\n\r\n(\d{4})/g)].map(([, value]) => Number(value));
    expect(values).to.deep.equal(requests.map((_, index) => 1000 + index));
  });

  it("closes a connection that pipelines too deeply", async () => {
    // The watch never ends, so all the other requests have to wait.
    openAbusiveSockets(1, GET_WATCH + GET_LARGE.repeat(MAX_PIPELINE_DEPTH + 1));

    await Promise.all(sockets.map(closed));
  });

  it("limits the waiting requests of all connections together", async () => {
    openAbusiveSockets(30, GET_WATCH + GET_LARGE.repeat(MAX_PIPELINE_DEPTH));

    await Promise.race(sockets.map(closed));
    await expectWritesToSucceed();
  });

  it("closes stuck pipelines to make room for a new one", async () => {
    openAbusiveSockets(25, GET_WATCH + GET_LARGE.repeat(MAX_PIPELINE_DEPTH));
    await Promise.race(sockets.map(closed));
    const health = "GET /health HTTP/1.1\r\nHost: localhost\r\n";

    openAbusiveSockets(1, `${health}\r\n`.repeat(200) + `${health}Connection: close\r\n\r\n`);

    const responses = await text(sockets.at(-1) as Socket);
    expect(responses.match(/HTTP\/1.1 200/g)).to.have.length(201);
  });

  it("stops reading the values of a batch when its response is full", async () => {
    const ops = Array.from({ length: 500 }, () => ({ op: "get", key: "large" }));

    const results = await api.node.batch(ops as { op: "get"; key: string }[]);

    const statuses = results.map(({ status }) => status);
    expect(statuses).to.deep.equal(ops.map((_, index) => (index < 16 ? 200 : 413)));
  });

  it("refuses JSON that would take far more memory once parsed", async () => {
    const body = `{"ops":[${"{},".repeat(600_000)}{}]}`;

    expect(await api.request("POST /batch", { body })).to.include({ code: "body-too-large" });
  });

  it("counts array elements against the limit for JSON, which realistic batches fit", async () => {
    const batchOf = (length: number) => {
      const value = Array<number>(length).fill(1);
      const ops = Array.from({ length: 100 }, (_, key) => ({ op: "put", key: `v${key}`, value }));
      return { body: JSON.stringify({ ops }) };
    };

    expect(await api.request("POST /batch", batchOf(11_000))).to.include({ status: 413 });
    expect(await api.request("POST /batch", batchOf(7_680))).to.include({ status: 200 });
  });

  it("does not parse a large structure in an import line", async () => {
    const structure = `[${"{},".repeat(MIB)}{}]`;
    const importLine = async (body: string) => (await api.request("POST /import", { body })).body;

    expect(await importLine(`{"key":${structure},"value":"1"}`)).to.include("body-too-large");
    expect(await importLine(`{"key":"a","value":${structure}}`)).to.include("expected a string");
    expect(await importLine(`{"key":"a","encoding":"json","value":${structure}}`)).to.include(
      "value-too-large",
    );
  });

  it("checks the size of a value in text form before parsing it", async () => {
    const line = { key: "a", value: "?".repeat(2 * MIB), contentType: "application/json" };
    const batch = { ops: [{ op: "put", encoding: "utf8", ...line }] };

    const imported = await api.request("POST /import", { body: JSON.stringify(line) });
    const batched = await api.request("POST /batch", { body: JSON.stringify(batch) });

    expect(imported.body).to.include("value-too-large");
    expect(batched.body).to.include("value-too-large");
  });

  it("charges an unfinished import line", async () => {
    const head = `POST /import HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${30 * MIB}\r\n\r\n`;
    openAbusiveSockets(1, head, Buffer.alloc(12 * MIB, " "));

    await eventually(async () => {
      expect(await metric("dnd_http_buffered_bytes")).to.be.above(12 * MIB);
    });
  });

  it("closes a malformed connection even if the client keeps its side open", async () => {
    const socket = openSocket(api.address).resume();
    socket.allowHalfOpen = true;
    sockets.push(socket);
    const failed = once(socket, "error");

    // Writing fails only once the node has destroyed its socket.
    await eventually(() => {
      socket.write("nonsense\r\n\r\n");
      expect(socket.destroyed).to.equal(true);
    });
    await failed;
  });
});

describe("an overloaded node", () => {
  const api = useNode();

  it("refuses requests for the full queue at once, and serves the others", async () => {
    // Four imports run and never end, and the rest wait.
    const head = "POST /import HTTP/1.1\r\nHost: localhost\r\nContent-Length: 9\r\n\r\n";
    const sockets = Array.from({ length: 40 }, () => openSocket(api.address));
    sockets.forEach((socket) => socket.write(head));

    try {
      await eventually(async () => {
        const { body, headers } = await api.request("POST /import?timeout=1ms", { body: "" });
        expect(body).to.include("overloaded").and.to.include("not-applied");
        expect(headers["retry-after"]).to.equal("1");
      });
      expect((await api.request("PUT /kv/a", { body: "1" })).status).to.equal(200);
    } finally {
      sockets.forEach((socket) => socket.destroy());
    }
  });
});
