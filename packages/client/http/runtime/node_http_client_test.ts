import dns from "node:dns";
import { once } from "node:events";
import type { ServerResponse } from "node:http";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { Worker } from "node:worker_threads";
import { brotliCompressSync, deflateSync, gzipSync } from "node:zlib";
import { sleep } from "@dnd/async";
import { expect } from "chai";
import { rejectionOf, useScriptedNode } from "../../_test_utils.ts";
import { createClient } from "../../create_client.ts";
import { useVirtualTime } from "../failover/_test_utils.ts";
import { createNodeHttpClient } from "./node_http_client.ts";
import { Transport } from "../transport.ts";

/** Listens in a blocked thread, with a full backlog, so that the kernel ignores new connections. */
async function listenWithoutAnswer(host: string, port: number): Promise<AsyncDisposable> {
  const code = `
    const { parentPort, workerData } = process.getBuiltinModule("node:worker_threads");
    process.getBuiltinModule("node:net").createServer().listen(workerData, () => {
      parentPort.postMessage("listening");
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
    });`;
  const stack = new AsyncDisposableStack();
  const worker = stack.use(
    new Worker(code, { eval: true, workerData: { host, port, backlog: 1 } }),
  );
  await once(worker, "message");
  for (let count = 0; count < 2; count++) {
    await once(
      stack.adopt(connect(port, host), (socket) => void socket.destroy()),
      "connect",
    );
  }
  return stack;
}

describe("The HTTP client on Node.js", () => {
  const fixture = useScriptedNode();

  function recordSockets(): Socket[] {
    const sockets: Socket[] = [];
    fixture.node.respond((request, response) => {
      sockets.push(request.socket);
      response.writeHead(200, { etag: '"1"', "keep-alive": "timeout=60" }).end();
    });
    return sockets;
  }

  function respondWith(encoding: string, body: Buffer): void {
    fixture.node.respond((_request, response) => {
      const headers = { etag: '"1"', "content-type": "text/plain", "content-encoding": encoding };
      response.writeHead(200, { ...headers, "last-modified": new Date().toUTCString() }).end(body);
    });
  }

  const compressors = { gzip: gzipSync, deflate: deflateSync, br: brotliCompressSync };
  for (const [encoding, compress] of Object.entries(compressors)) {
    it(`decodes a response with the content encoding ${encoding}`, async () => {
      respondWith(encoding, compress("hello"));

      expect(await fixture.client.get("k")).to.equal("hello");
    });
  }

  it("rejects a content encoding that it cannot decode", async () => {
    respondWith("compress", Buffer.from("hello"));

    expect(await rejectionOf(fixture.client.get("k"))).to.include({ code: "invalid-response" });
  });

  it("reports a write as not applied if no connection is established in time", async () => {
    const silent = createServer((socket) => socket.resume()).listen(0, "127.0.0.1");
    await once(silent, "listening");
    const urls = [`https://127.0.0.1:${(silent.address() as AddressInfo).port}`];
    const transport = new Transport({
      urls,
      timeoutMs: 1_000,
      http: createNodeHttpClient({}),
    });

    // This imitates a busy machine, on which the setup of TLS blocks the process for a while.
    const blockedMs = [200];
    const headers = {
      get slow() {
        return Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, blockedMs.pop() ?? 0);
      },
    };
    const write = transport.send({
      action: "write",
      method: "PUT",
      path: "/kv/k",
      isWrite: true,
      headers,
    });
    const error = await rejectionOf(write).finally(() => silent.close());

    expect(error).to.include({ code: "unreachable", outcome: "not-applied" });
  });

  it("reaches the second address of a name in time if the first is dead", async function () {
    if (process.platform !== "linux") {
      // Other systems have only one loopback address.
      this.skip();
    }
    const sockets = recordSockets();
    const { port } = new URL(fixture.node.url);
    await using stack = new AsyncDisposableStack();
    stack.use(await listenWithoutAnswer("127.0.0.2", Number(port)));
    const addresses = ["127.0.0.2", "127.0.0.1"].map((address) => ({ address, family: 4 }));
    stack.adopt(dns.lookup, (lookup) => void Object.assign(dns, { lookup }));
    Object.assign(dns, {
      lookup: (_name: string, _options: object, done: (error: null, all: object[]) => void) =>
        done(null, addresses),
    });
    const client = stack.use(createClient({ urls: [`http://two.test:${port}`], timeoutMs: 1_000 }));

    await client.put("k", 1);

    expect(sockets).to.have.length(1);
  });

  it("reuses its connection", async () => {
    const sockets = recordSockets();

    await fixture.client.put("k", 1);
    await fixture.client.put("k", 2);

    expect(new Set(sockets).size).to.equal(1);
  });

  for (const [name, keepsIdle] of Object.entries({ AbortError: true, TimeoutError: false })) {
    for (const keys of [["alone"], ["in", "a", "batch"]]) {
      const verb = keepsIdle ? "keeps" : "closes";
      it(`${verb} its idle connections after the ${name} of a call ${keys.join(" ")}`, async () => {
        const earlier = recordSockets();
        await Promise.all(["a", "b"].map((key) => fixture.client.put(key, "x".repeat(200_000))));

        const controller = new AbortController();
        const { signal } = controller;
        fixture.node.respond(() => controller.abort(new DOMException("Aborted", name)));
        await Promise.allSettled(keys.map((key) => fixture.client.get(key, { r: "one", signal })));

        // The abort causes a probe, which occupies a connection for a moment.
        await sleep(300);
        const later = recordSockets();
        await fixture.client.put("k", 1);
        expect(later.every((socket) => earlier.includes(socket))).to.equal(keepsIdle);
      });
    }
  }

  it("yields every chunk that had arrived when a response was cut off", async () => {
    const served = Promise.withResolvers<ServerResponse>();
    fixture.node.respond((_request, response) => {
      response.flushHeaders();
      served.resolve(response);
    });
    const { signal } = new AbortController();
    const request = { method: "GET", headers: {}, body: undefined, signal };
    const response = await createNodeHttpClient({}).request(`${fixture.node.url}/export`, request);

    // Pause after each step, so that the client sees it separately, and reads only after the last.
    const stream = await served.promise;
    for (const step of [
      () => stream.write("a"),
      () => stream.write("bc"),
      () => stream.destroy(),
    ]) {
      step();
      await sleep(20);
    }

    let received = "";
    await rejectionOf(
      (async () => {
        for await (const chunk of response.chunks()) {
          received += Buffer.from(chunk).toString();
        }
      })(),
    );

    expect(received).to.equal("abc");
  });

  it("does not reuse a connection on which a response arrived while it was idle", async () => {
    const sockets = recordSockets();
    await fixture.client.put("k", 1);
    const idle = sockets[0] as Socket;

    idle.write("HTTP/1.1 503 Service Unavailable\r\nContent-Length: 0\r\n\r\n");
    await once(idle, "close");
    await fixture.client.put("k", 2);

    expect(new Set(sockets).size).to.equal(2);
  });
});

describe("A request on Node.js that has much time", () => {
  const time = useVirtualTime();

  it("gives up a connection that is not established within seconds", async () => {
    const silent = createServer((socket) => socket.resume()).listen(0, "127.0.0.1");
    await once(silent, "listening");
    const url = `https://127.0.0.1:${(silent.address() as AddressInfo).port}/`;
    const { signal } = new AbortController();
    const request = { method: "GET", headers: {}, body: undefined, signal };
    const failure = rejectionOf(createNodeHttpClient({}).request(url, request));
    await once(silent, "connection");

    time.clock.runAll();

    expect(await failure.finally(() => silent.close())).to.include({ syscall: "connect" });
    expect(performance.now()).to.be.below(10_000);
  });
});
