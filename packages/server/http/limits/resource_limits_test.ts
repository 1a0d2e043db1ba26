import { once } from "node:events";
import type { Socket } from "node:net";
import type { WireResult } from "@dnd/api";
import { expect } from "chai";
import { eventually } from "../../_test_utils.ts";
import { openSocket, sendRaw, useNode } from "../_test_utils.ts";
import { BUDGET_LIMITS } from "./byte_budget.ts";

const MIB = 1024 * 1024;
const GET_LARGE = "GET /kv/large HTTP/1.1\r\nHost: localhost\r\n\r\n";

describe("resource limits", () => {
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

  it("counts chunked bodies as they arrive, and reclaims those that stall", async () => {
    const head = "POST /batch HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n";
    openAbusiveSockets(12, `${head}${(15 * MIB).toString(16)}\r\n`, Buffer.alloc(15 * MIB, " "));

    await eventually(async () => {
      expect(await metric('dnd_http_rejections_total{reason="memory"}')).to.be.above(0);
    });
    expect(await metric("dnd_http_buffered_bytes")).to.be.at.most(BUDGET_LIMITS.totalBytes);
    await expectWritesToSucceed();
  });

  it("stops serving a connection that pipelines requests without reading", async () => {
    const served = () =>
      metric(
        'dnd_http_request_duration_seconds_count{method="GET",status="200",route="/kv/{key}"}',
      );
    openAbusiveSockets(1, GET_LARGE.repeat(1500));

    await eventually(async () => expect(await served()).to.be.above(0));
    await expectWritesToSucceed();
    // Only what fits into the socket buffers of the kernel has been sent.
    expect(await served()).to.be.below(100);
  });

  it("runs pipelined requests in order, however many there are", async () => {
    const requests = Array.from({ length: 200 }, (_, index) => {
      const value = String(1000 + index);
      const put = `PUT /kv/p HTTP/1.1\r\nHost: localhost\r\nContent-Length: 4\r\n\r\n${value}`;
      return `${put}GET /kv/p HTTP/1.1\r\nHost: localhost\r\nX-Pad: ${"x".repeat(999)}\r\n\r\n`;
    });
    const last = "GET /health HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n";

    const { body } = await sendRaw(api.address, requests.join("") + last);

    const values = [...body.matchAll(/\r\n\r\n(\d{4})/g)].map(([, value]) => Number(value));
    expect(values).to.deep.equal(requests.map((_, index) => 1000 + index));
  });

  it("serves 1,000 concurrent small requests", async () => {
    const responses = await Promise.all(
      Array.from({ length: 1000 }, (_, index) => api.request(`PUT /kv/${index}`, { body: "1" })),
    );

    expect(new Set(responses.map(({ status }) => status))).to.deep.equal(new Set([200]));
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

  it("does not parse an import line that is not flat", async () => {
    const body = `{"key":"a","value":[${"{},".repeat(10_000)}{}]}`;

    expect((await api.request("POST /import", { body })).body).to.include("body-too-large");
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

  it("imports while exports are not being read", async () => {
    for (let index = 0; index < 12; index++) {
      await api.node.put(`export/${index}`, "x".repeat(MIB - 2));
    }
    openAbusiveSockets(4, "GET /export?prefix=export/ HTTP/1.1\r\nHost: localhost\r\n\r\n");
    await Promise.all(sockets.map((socket) => once(socket, "readable")));

    const response = await api.request("POST /import", { body: '{"key":"a","value":"1"}' });

    expect(response.status).to.equal(200);
  });

  it("fails single gets, and not the connection, if batch responses do not fit", async () => {
    // The raw values would fit into the budget, but not their base64 encoding.
    const gets = Array.from({ length: 16 }, () => ({ op: "get", key: "large" }));
    const body = JSON.stringify({ ops: [{ op: "put", key: "a", value: 1 }, ...gets] });

    const responses = await Promise.all(
      Array.from({ length: 6 }, () => api.request("POST /batch", { body })),
    );

    const statuses = responses
      .flatMap((response) => (JSON.parse(response.body) as { results: WireResult[] }).results)
      .map(({ status }) => status);
    expect(new Set(statuses)).to.deep.equal(new Set([200, 429]));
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
