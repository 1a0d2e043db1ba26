import assert from "node:assert/strict";
import { expect } from "chai";
import { TEST_TIMEOUT_MS, waitUntil } from "../_test_utils.ts";
import { openSocket } from "../http/_test_utils.ts";
import type { NodeOptions } from "../options.ts";
import { type RawClient, type RedisFixture, useRedisNodes } from "./_test_utils.ts";

/** Returns the number of slot ranges of each master, by its address. */
async function readMap(client: RawClient): Promise<Map<string | undefined, number>> {
  const lines = ((await client.call("CLUSTER", "NODES")) ?? "").trim().split("\n");
  const masters = lines.map((line) => line.split(" ")).filter(({ length }) => length > 8);
  return new Map(masters.map((fields) => [fields[1]?.replace("@0", ""), fields.length - 8]));
}

async function waitForMasters(client: RawClient, count: number): Promise<void> {
  await waitUntil(`the map has ${count} masters`, async () => {
    const rangeCounts = [...(await readMap(client)).values()];
    return rangeCounts.filter((ranges) => ranges > 1).length === count;
  });
}

describe("The Redis Cluster port", function () {
  this.timeout(TEST_TIMEOUT_MS);
  const startNode = useRedisNodes();

  async function start(options: NodeOptions = {}, seed?: RedisFixture) {
    const seeds = seed === undefined ? [] : [seed.node.gossipAddress];
    const fixture = await startNode({ redisClusterPort: 0, profile: "local", seeds, ...options });
    const address = fixture.node.redisClusterAddress ?? "off";
    return { ...fixture, address, client: fixture.connect(openSocket(address)) };
  }

  const addresses: [NodeOptions, RegExp][] = [
    [{}, /^127\.0\.0\.1:\d+$/],
    [{ advertise: "localhost" }, /^localhost:\d+$/],
    [{ advertise: "localhost", serverAddress: "0.0.0.0", insecure: true }, /^localhost:\d+$/],
    [{ redisClusterAdvertise: "db1.example.com" }, /^db1\.example\.com:\d+$/],
    [{ redisClusterAdvertise: "[FD00::1]:7001" }, /^fd00::1:7001$/],
  ];
  for (const [options, expected] of addresses) {
    it(`gives a single node with ${JSON.stringify(options)} all slots at once`, async () => {
      const { client } = await start(options);
      expect([...(await readMap(client)).keys()].join()).to.match(expected);
      expect(await client.call("INCR", "a")).to.equal(":1");
    });
  }

  it("refuses unusable options before it starts", async () => {
    await assert.rejects(start({ redisClusterAdvertise: "10.0.0" }), /redisClusterAdvertise "10/);
    await assert.rejects(start({ redisClusterAdvertise: "a".repeat(101) }), /100 characters/);
    await assert.rejects(start({ redisPort: 7000, redisClusterPort: 7000 }), /must be different/);
    await assert.rejects(start({ redisPort: "off", serverAddress: "0.0.0.0" }), /tokenFile/);
  });

  it("serves no map before the node has a cluster", async () => {
    const { client } = await start({ seeds: ["127.0.0.1:1"] });
    expect(await client.call("CLUSTER", "SLOTS")).to.match(/^-CLUSTERDOWN .*join a cluster/);
  });

  it("counts each key of a large database on one master, and lists all on each", async () => {
    const first = await start();
    const clients = [first.client, (await start({}, first)).client];
    await Promise.all(clients.map((client) => waitForMasters(client, 2)));
    const pairs = Array.from({ length: 1_100 }, (_, index) => [`key${index}`, "1"]);
    await first.client.call("MSET", ...pairs.flat());

    await waitUntil("the counts add up", async () => {
      const counts = await Promise.all(clients.map((client) => client.call("DBSIZE")));
      return counts.reduce((sum, count) => sum + Number(count?.slice(1)), 0) === 1_100;
    });
    expect(await first.client.call("KEYS", "*")).to.equal("*1100");
  });

  it("drains a node that leaves, and serves its clients after it has left the map", async () => {
    const first = await start();
    const { node, client, address } = await start({}, first);
    await Promise.all([waitForMasters(first.client, 2), waitForMasters(client, 2)]);

    const leaving = node.leave();
    await waitUntil("the node drains", async () => (await readMap(client)).get(address) === 1);
    await waitUntil(
      "the node has left the map",
      async () => !(await readMap(first.client)).has(address),
    );
    expect(await client.call("MSET", "a", "1", "b", "2")).to.equal("+OK");
    await leaving;
  });

  it("sends no client to an address that two nodes advertise, and logs that", async () => {
    const lines: (string | undefined)[] = [];
    const log = (_fields: object, message?: string) => void lines.push(message);
    const logger = { trace: log, debug: log, info: log, warn: log, error: log };
    const first = await start({ redisClusterAdvertise: "db:7000", logger });
    await start({ redisClusterAdvertise: "db:7000" }, first);

    await waitUntil("the address is logged", () =>
      lines.join().includes("several nodes advertise db:7000"),
    );
    expect([...(await readMap(first.client))]).to.deep.equal([["db:7000", 1]]);
  });
});
