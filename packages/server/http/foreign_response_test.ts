import { type Client, createClient } from "@dnd/client";
import { expect } from "chai";
import { once } from "node:events";
import { setTimeout } from "node:timers/promises";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { createNode } from "../node/create_node.ts";
import type { DndNode } from "../node/dnd_node.ts";

const JSON_TYPE = { "content-type": "application/json" };

const RESPONSES: Record<string, [status: number, headers: Record<string, string>, body: string]> = {
  "a plain 404": [404, {}, "404 page not found"],
  "a 404 with one of dnd's codes": [404, JSON_TYPE, '{"code":"not-found"}'],
  "a 403": [403, {}, "Forbidden"],
  "a 503 in JSON": [503, JSON_TYPE, '{"code":"unavailable"}'],
  "a redirect": [302, { location: "/login" }, ""],
  "a default page": [200, { etag: '"1"', "content-type": "text/html" }, "<h1>Welcome</h1>"],
};

function firstOf<T>(values: AsyncIterable<T>): Promise<IteratorResult<T>> {
  return values[Symbol.asyncIterator]().next();
}

/** Each read, and a text that only a node's result contains. */
const READS: Record<string, [(client: Client) => Promise<unknown>, string]> = {
  get: [(client) => client.get("k"), "stored"],
  "concurrent gets": [(client) => Promise.all([client.get("k"), client.get("other")]), "stored"],
  batch: [(client) => client.batch([{ op: "get", key: "k" }]), "stored"],
  list: [(client) => client.list({ values: true }), "stored"],
  export: [(client) => firstOf(client.export()), '"done":false'],
  watch: [(client) => firstOf(client.watch({ after: "unknown" })), "reset"],
  cluster: [(client) => client.cluster(), "db1"],
  readiness: [(client) => client.readiness(), '"ready":true'],
  metrics: [(client) => client.metrics(), "dnd_"],
};

const WRITES: Record<string, (client: Client) => Promise<unknown>[]> = {
  put: (client) => [client.put("a", 1)],
  "concurrent increments": (client) => [client.increment("a"), client.increment("b")],
  batch: (client) => [client.batch([{ op: "delete", key: "a" }])],
};

for (const [title, [status, headers, body]] of Object.entries(RESPONSES)) {
  describe(`A client whose first URL answers with ${title}`, () => {
    let node: DndNode;
    let proxy: Server;
    let client: Client;
    let requestCount: number;

    before(async () => {
      node = await createNode({ ephemeral: true, name: "db1", serverPort: 0 });
      await node.put("k", "stored");
      proxy = createServer(({ url }, response) => {
        requestCount += Number(url !== "/health/ready?quorum=true");
        response.writeHead(status, headers).end(body);
      });
      await once(proxy.listen(0, "127.0.0.1"), "listening");
    });
    after(async () => {
      proxy.close().closeAllConnections();
      await node.close();
    });

    beforeEach(() => {
      const { port } = proxy.address() as AddressInfo;
      const urls = [`http://127.0.0.1:${port}`, `http://${node.httpAddress}`];
      client = createClient({ urls, inOrder: true });
      requestCount = 0;
    });
    afterEach(() => client.close());

    for (const [name, [read, expected]] of Object.entries(READS)) {
      it(`uses the other URL for ${name}, and stays there`, async () => {
        expect(JSON.stringify(await read(client))).to.include(expected);

        const countAfterFailover = requestCount;
        await read(client);
        expect(requestCount).to.equal(countAfterFailover);
      });
    }

    for (const [name, write] of Object.entries(WRITES)) {
      it(`uses the other URL for ${name}`, async () => {
        await Promise.all(write(client));

        expect(requestCount).to.be.above(0);
      });
    }

    it("does not resend setRing, which has no tag, and soon uses the other URL", async () => {
      const setRing = () => client.setRing({ replicas: 3 }).catch((error: unknown) => error);
      expect(await setRing()).to.include({ code: "invalid-response", outcome: "unknown" });

      while ((await setRing()) instanceof Error) {
        await setTimeout(50);
      }
    });
  });
}
