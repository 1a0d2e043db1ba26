// Runs the client through real nginx and HAProxy: with the configurations of the documentation, and
// with the ones that people write without reading it.
import { execFile } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { keyValueContract } from "@dnd/api/contract";
import { type Client, createClient } from "@dnd/client";
import { DEADLINE_MS, TEST_TIMEOUT_MS } from "@dnd/harness";
import { createNode, type DndNode } from "@dnd/server";
import { createTestCluster } from "@dnd/server/testing";
import { expect } from "chai";
import { requirePrograms } from "../support/prerequisites.ts";
import { CA, documentedConfig, Proxy, type ProxyProgram } from "./_test_proxy.ts";

const HOST_NAME = "db.example.com";

/** Each turns on a prefix, path normalization, compression and caching, with default limits. */
const COMMON_CONFIGS: Record<ProxyProgram, (node: string) => string> = {
  nginx: (node) => `
    proxy_cache_path cache keys_zone=cache:1m;
    server {
      listen LISTEN;
      gzip on; gzip_types *; gzip_min_length 0; gzip_proxied any;
      proxy_cache cache; proxy_cache_valid any 10m;
      location /dnd/ { proxy_pass http://${node}/; }
    }`,
  haproxy: (node) => `
    global
      expose-experimental-directives
    cache responses
      total-max-size 4
    listen dnd
      mode http
      bind LISTEN
      option http-buffer-request
      http-reuse always
      http-request normalize-uri percent-decode-unreserved
      http-request normalize-uri path-merge-slashes
      http-request normalize-uri path-strip-dotdot
      http-request replace-path ^/dnd(/.*) \\1
      http-request cache-use responses
      http-response cache-store responses
      filter cache responses
      filter compression
      compression algo gzip
      server node ${node}`,
};

function connect(url: string): Client {
  return createClient({ urls: [url], timeoutMs: DEADLINE_MS });
}

/** Uses curl, which speaks HTTP/2 and leaves paths alone. Returns the status and the body. */
async function curl({ address }: Proxy, path: string, ...args: string[]): Promise<string> {
  const options = ["-sSk", "--path-as-is", "--noproxy", "*", "-w", " %{http_code}"];
  const target = ["--connect-to", `::${address}`, `https://${HOST_NAME}/dnd${path}`];
  return (await promisify(execFile)("curl", [...options, ...target, ...args])).stdout;
}

/** Starts two members with data directories, so that each needs the other for a majority. */
async function startPair() {
  const directory = await mkdtemp(join(tmpdir(), "dnd-proxy-"));
  const lone = await createNode({ dataDir: join(directory, "lone"), profile: "local", http: {} });
  const seeds = [lone.gossipAddress];
  const peer = await createNode({ dataDir: join(directory, "peer"), profile: "local", seeds });
  await peer.ready();
  const close = async () => {
    await Promise.all([lone.close(), peer.close()]);
    await rm(directory, { recursive: true });
  };
  return { lone, peer, [Symbol.asyncDispose]: close };
}

function keyOf({ value }: IteratorResult<object, void>): unknown {
  return value !== undefined && "key" in value ? value.key : undefined;
}

function withRoundRobin(config: string): string {
  return config.replace(/hash \$dnd_client.*|balance hdr.*/, "");
}

/** Gives a suite a node, and a proxy in front of it. */
function useProxiedNode(program: ProxyProgram, configure: (node: string) => string) {
  const proxy = new Proxy();
  let node: DndNode | undefined;

  before(async () => {
    node = await createNode({ ephemeral: true, http: {}, allowHost: [HOST_NAME] });
    await proxy.start(program, configure(String(node.httpAddress)));
  });
  after(async () => {
    await proxy[Symbol.asyncDispose]();
    await node?.close();
  });

  return { proxy, node: () => node as DndNode };
}

/** Registers the tests of one proxy. */
export function describeProxy(program: ProxyProgram): void {
  describe(`Behind ${program}`, function () {
    this.timeout(TEST_TIMEOUT_MS);
    before(function () {
      requirePrograms(this, [program, "curl"]);
    });

    describe("with common features", () => {
      const { proxy, node } = useProxiedNode(program, COMMON_CONFIGS[program]);
      const url = () => `http://${proxy.address}/dnd`;

      // Unlike the default transport, `fetch` asks for compression.
      keyValueContract(`${program} with common features`, async () => {
        return createClient({ urls: [url()], timeoutMs: DEADLINE_MS, fetch });
      });

      it("accepts the weak ETag of a compressed value in preconditions", async () => {
        await node().put("weak", "text ".repeat(1000));
        const response = await fetch(`${url()}/kv/weak`);
        await response.text();
        const etag = response.headers.get("etag") ?? "";
        const put = async (headers: Record<string, string>) =>
          (await fetch(`${url()}/kv/weak`, { method: "PUT", body: "1", headers })).status;

        expect(etag).to.match(/^W\//);
        expect(await put({ "if-none-match": etag })).to.equal(412);
        expect(await put({ "if-match": etag })).to.equal(200);
        expect(await put({ "if-match": etag })).to.equal(412);
      });

      it("never serves a cached value, absence, list or export", async () => {
        const paths = ["/kv/cached", "/kv?prefix=cached&values=true", "/export?prefix=cached"];

        for (const path of paths) {
          await node().delete("cached");
          await (await fetch(url() + path)).text();
          for (const value of ["first", "second"]) {
            await node().put("cached", { value });
            expect(await (await fetch(url() + path)).text(), path).to.include(value);
          }
        }
      });

      it("imports and exports more than the default limit on a body", async () => {
        await using dnd = connect(url());
        const value = JSON.stringify("é".repeat(100_000));
        const lines = Array.from({ length: 12 }, (_, index) => ({ key: `bulk/${index}`, value }));

        const { imported } = await dnd.import(lines.map((line) => JSON.stringify(line)));

        const exported = [];
        for await (const { key } of dnd.export({ prefix: "bulk/" })) {
          exported.push(key);
        }
        expect(imported).to.equal(lines.length);
        expect(exported).to.have.members(lines.map(({ key }) => key));
      });
    });

    describe("as documented", () => {
      const { proxy, node } = useProxiedNode(program, (address) =>
        documentedConfig(program, [address, address, address]),
      );

      keyValueContract(`${program} as documented`, async () => {
        const urls = [`https://${proxy.address}/dnd`];
        return createClient({ urls, timeoutMs: DEADLINE_MS, ca: CA });
      });

      it("redirects a browser that omits the slash after the prefix", async () => {
        expect(await curl(proxy, "", "-L", "-H", "Accept: text/html")).to.match(/ 200$/);
      });

      it("forwards paths unchanged", async () => {
        for (const path of ["a//b", "/a", "c%2F%2Fd", "%252F", "a%3Fb", "dnd/a"]) {
          expect(await curl(proxy, `/kv/${path}`, "-d", "1"), path).to.equal("OK 200");
          expect(await node().get(decodeURIComponent(path)), path).to.equal(1);
        }
        expect(await curl(proxy, "/kv/a/../b", "-d", "1")).to.include("invalid-key");
      });

      it("accepts writes from the dashboard, but not from other sites or hosts", async () => {
        const write = (...headers: string[]) =>
          curl(proxy, "/kv/browser", "-d", "1", ...headers.flatMap((header) => ["-H", header]));

        const sameOrigin = [`Origin: https://${HOST_NAME}`, "Sec-Fetch-Site: same-origin"];
        expect(await write(...sameOrigin)).to.equal("OK 200");
        expect(await write("Origin: https://evil.example")).to.include("origin-not-allowed");
        expect(await write("Host: evil.example")).to.include("host-not-allowed");
      });

      it("spreads the clients of one host, and keeps each on one node", async () => {
        const servers = [0, 1, 2].map((index) =>
          createServer((_, response) => response.setHeader("Dnd-Node", index).end(String(index))),
        );
        await Promise.all(
          servers.map((server) => once(server.listen(0, "127.0.0.1"), "listening")),
        );
        const addresses = servers.map(
          (server) => `127.0.0.1:${(server.address() as AddressInfo).port}`,
        );
        const used = new Set<string>();

        try {
          await using balancer = new Proxy();
          await balancer.start(program, documentedConfig(program, addresses));
          const urls = [`https://${balancer.address}/dnd`];
          for (let count = 0; count < 60; count++) {
            await using dnd = createClient({ urls, timeoutMs: DEADLINE_MS, ca: CA });
            // Concurrent requests use separate connections.
            used.add((await Promise.all([dnd.metrics(), dnd.metrics()])).join());
          }
          expect(await curl(balancer, "/kv/a")).to.equal(await curl(balancer, "/kv/b"));
        } finally {
          servers.forEach((server) => server.close());
        }

        expect([...used]).to.have.members(["0,0", "1,1", "2,2"]);
      });

      it("leads every new client past a node without a majority", async () => {
        const cutOff = createServer((_, response) => {
          response.setHeader("Dnd-Node", "cut-off").setHeader("Dnd-Degraded", "true");
          response.setHeader("ETag", '"1"').end("stale");
        });
        await once(cutOff.listen(0, "127.0.0.1"), "listening");
        const port = (cutOff.address() as AddressInfo).port;
        const addresses = [`127.0.0.1:${port}`, ...Array<string>(2).fill(`${node().httpAddress}`)];

        try {
          await using balancer = new Proxy();
          await balancer.start(program, documentedConfig(program, addresses));
          const urls = [`https://${balancer.address}/dnd`];
          for (let count = 0; count < 100; count++) {
            await using dnd = createClient({ urls, timeoutMs: DEADLINE_MS, ca: CA });
            expect(await dnd.get("deleted")).to.equal(undefined);
          }
        } finally {
          cutOff.close();
        }
      });

      it("repeats a read on the next node, but never a write", async () => {
        const received: string[] = [];
        const crashing = createServer((request, response) => {
          if (request.url?.startsWith("/health/ready") === true) {
            response.end();
          } else {
            received.push(String(request.method));
            request.resume().on("end", () => request.socket.destroy());
          }
        });
        await once(crashing.listen(0, "127.0.0.1"), "listening");
        const address = `127.0.0.1:${(crashing.address() as AddressInfo).port}`;

        try {
          for (const method of ["PUT", "DELETE", "POST", "PATCH", "GET"]) {
            // A new proxy has not yet marked any server as failed.
            await using retrying = new Proxy();
            await retrying.start(program, documentedConfig(program, [address, address, address]));
            expect(await curl(retrying, "/kv/a", "-X", method)).to.match(/ 502$/);
          }
        } finally {
          crashing.close();
        }

        expect(received.slice(0, 6).join()).to.equal("PUT,DELETE,POST,PATCH,GET,GET");
      });

      it("moves watches away from a node that has lost its majority", async () => {
        await using pair = await startPair();
        const { lone, peer } = pair;
        const addresses = [lone, node(), node()].map(({ httpAddress }) => String(httpAddress));
        await using balancer = new Proxy();
        await balancer.start(program, documentedConfig(program, addresses));
        const urls = [`https://${balancer.address}/dnd`];
        const [loneKey, otherKey] = ["moved/from", "moved/to"];
        await Promise.all([lone.put(loneKey, 1), node().put(otherKey, 1)]);

        // The proxy chooses a node for each client, so try until it has chosen the right one.
        const watchLoneNode = async () => {
          while (true) {
            const dnd = createClient({ urls, timeoutMs: DEADLINE_MS, ca: CA });
            const changes = dnd.watch({ prefix: "moved/", initial: true });
            if (keyOf(await changes.next()) === loneKey) {
              return { changes, [Symbol.asyncDispose]: () => dnd.close() };
            }
            await dnd.close();
          }
        };
        await using watcher = await watchLoneNode();
        await peer.close();
        while (keyOf(await watcher.changes.next()) !== otherKey) {
          // `synced` and `reset` come first.
        }

        // An EventSource keeps its address, but reconnects with the id that the node has given it.
        for (const client of ["a", "b", "c", "d", "e", "f"]) {
          const headers = ["-H", `Dnd-Client: ${client}`, "-H", "Last-Event-ID: 0-0-cut-off-1"];
          let response = "";
          for (let count = 0; count < 50 && !response.includes(otherKey); count++) {
            response = await curl(balancer, "/kv?prefix=moved/", ...headers);
          }
          expect(response).to.include(otherKey);
        }
      });

      it("serves quorum requests and watches with round robin, and survives a node", async () => {
        await using cluster = await createTestCluster({ profile: "wan", http: {} });
        const addresses = cluster.nodes.map(({ httpAddress }) => String(httpAddress));
        await using balancer = new Proxy();
        await balancer.start(program, withRoundRobin(documentedConfig(program, addresses)));
        const urls = [`https://${balancer.address}/dnd`];
        await using dnd = createClient({ urls, timeoutMs: DEADLINE_MS, ca: CA });

        const { watchCursor } = await dnd.list({ watch: true });
        const changes = dnd.watch({ after: watchCursor });
        expect((await changes.next()).value).to.include({ type: "reset" });
        await dnd.put("watched", 1);
        expect((await changes.next()).value).to.include({ type: "put", key: "watched" });
        await changes.return?.();

        for (let count = 1; count <= 12; count++) {
          if (count === 6) {
            await cluster.nodes[2]?.close();
          }
          expect(await dnd.increment("count", { w: "quorum" })).to.include({ value: count });
          expect(await dnd.get("count", { r: "quorum" })).to.equal(count);
        }
      });
    });
  });
}
