import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import type { DndError } from "@dnd/api";
import { sleep } from "@dnd/async";
import { expect } from "chai";
import { GENEROUS_TIMEOUT, TEST_TIMEOUT_MS, waitUntil } from "../_test_utils.ts";
import { httpAddressOf, sendRequest } from "../http/_test_utils.ts";
import { createNode } from "./create_node.ts";
import type { DndNode } from "./dnd_node.ts";

const QUORUM = { r: "quorum", w: "quorum", ...GENEROUS_TIMEOUT } as const;
const CLOSED = { code: "closed", outcome: "not-applied" };

const STOPS: Record<string, (node: DndNode) => Promise<unknown>> = {
  "close()": (node) => node.close(),
  "leave()": (node) => node.leave(),
  "POST /cluster/leave": async (node) => {
    const { status } = await sendRequest(httpAddressOf(node), "POST /cluster/leave");
    expect(status).to.equal(200);
  },
};

describe("Shutdown", function () {
  this.timeout(TEST_TIMEOUT_MS);
  const nodes: DndNode[] = [];
  afterEach(() => Promise.all(nodes.splice(0).map((node) => node.close())));

  async function startCluster(size: number) {
    while (nodes.length < size) {
      const seeds = nodes.map((node) => node.gossipAddress);
      nodes.push(await createNode({ ephemeral: true, seeds, serverPort: 0 }));
    }
    const [staying, stopping] = [nodes[0], nodes.at(-1)] as [DndNode, DndNode];
    await Promise.all(nodes.map((node) => node.ready(GENEROUS_TIMEOUT)));
    await waitUntil("all are in sync", async () => (await staying.ring()).pendingPartitions === 0);
    return { staying, stopping };
  }

  for (const [name, stop] of Object.entries(STOPS)) {
    it(`turns clients away, and then finishes their work, on ${name}`, async () => {
      const { staying, stopping } = await startCluster(4);
      const isRefusing = async () => !(await stopping.readiness()).ready;
      async function* lines() {
        await waitUntil("the node is no longer ready", isRefusing);
        await assert.rejects(stopping.put("late", 1), CLOSED);
        await assert.rejects(stopping.ready(), CLOSED);
        yield JSON.stringify({ key: "imported", value: "1", encoding: "utf8" });
      }

      const [result] = await Promise.all([stopping.import(lines()), stop(stopping)]);

      expect(result).to.deep.equal({ imported: 1, failed: [] });
      const { items } = await staying.list(QUORUM);
      expect(items.map(({ key }) => key)).to.deep.equal(["imported"]);
      await stopping.closed;
    });
  }

  it("finishes every kind of embedded call that is in progress", async () => {
    const { staying, stopping } = await startCluster(3);
    await stopping.put("old/1", 1, QUORUM);
    const keys = Array.from({ length: 160 }, (_, index) => `new/${index}`);
    const operations = keys.map((key) => ({ op: "increment", key }) as const);

    await Promise.all([
      ...keys.map((key) => stopping.increment(key, QUORUM)),
      stopping.batch(operations, QUORUM),
      stopping.update("updated", () => 2, QUORUM),
      stopping.deletePrefix("old/", QUORUM),
      stopping.list(QUORUM),
      stopping.close(),
    ]);

    const { items } = await staying.list({ ...QUORUM, values: true, limit: 1000 });
    expect(items.map(({ value }) => value)).to.deep.equal(Array(keys.length + 1).fill(2));
  });

  it("leaves no lock behind that it has not granted", async () => {
    const { staying, stopping } = await startCluster(3);

    await Promise.all([assert.rejects(stopping.lock("lock"), CLOSED), stopping.close()]);

    expect(await staying.get("lock", QUORUM)).to.equal(undefined);
  });

  it("finishes the requests of a mounted HTTP API, and refuses later ones", async () => {
    const { stopping } = await startCluster(3);
    const server = createServer(stopping.handler).listen(0, "127.0.0.1");
    server.on("request", () => void stopping.close());
    await once(server, "listening");
    const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;

    try {
      const put = () => sendRequest(address, "PUT /kv/a?w=quorum", { body: "1" });
      expect((await put()).status).to.be.below(300);
      expect((await put()).status).to.equal(503);
      expect((await sendRequest(address, "GET /health/ready")).status).to.equal(503);
    } finally {
      server.close();
    }
  });

  it("cancels a leave whose handoff has not finished", async () => {
    const { stopping } = await startCluster(2);

    await Promise.all([assert.rejects(stopping.leave(), CLOSED), stopping.close()]);
    await assert.rejects(stopping.leave(), CLOSED);
  });

  it("stops calls that outlast the grace period between two writes @slow", async () => {
    const { staying, stopping } = await startCluster(3);
    let isClosed = false;
    async function* lines() {
      for (let index = 0; !isClosed; index++) {
        yield JSON.stringify({ key: `key${index}`, value: "1", encoding: "utf8" });
        await sleep(10);
      }
      yield JSON.stringify({ key: "last", value: "1", encoding: "utf8" });
    }

    const [{ imported, failed }, updateError] = await Promise.all([
      stopping.import(lines()),
      stopping
        .update("updated", () => stopping.closed.then(() => 1), QUORUM)
        .catch((error: DndError) => error),
      stopping.close().then(() => (isClosed = true)),
    ]);

    expect(failed).not.to.have.length(0);
    [updateError, ...failed].forEach((failure) => expect(failure).to.include(CLOSED));
    expect((await staying.list({ ...QUORUM, limit: 1000 })).items).to.have.length(imported);
  });
});
