import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { rm, writeFile } from "node:fs/promises";
import { type AddressInfo, connect, createServer } from "node:net";
import { networkInterfaces } from "node:os";
import { pipeline } from "node:stream";
import { parseHostPort } from "@dnd/gossip";
import { eventually, sum, waitUntilSettled } from "@dnd/harness";
import type { DndNode, NodeOptions } from "@dnd/server";
import { expect } from "chai";
import { RedisStore } from "connect-redis";
import session from "express-session";
import { temporaryPath, useEmbeddedNodes } from "../../support/fixtures.ts";
import { requirePrograms, skip } from "../../support/prerequisites.ts";
import { generateKeys, scrapeMetrics } from "../../support/steps.ts";
import { RawConnection } from "../_test_connection.ts";
import { type ClusterClients, connectClients, type Seed } from "./_test_clients.ts";
import { successesOf } from "./_test_load.ts";

const WRITE_TOKEN = "write-0123456789abcdef0123456789abcdef";
const SHOP_TOKEN = "shop-0123456789abcdef0123456789abcdef";

describe("Redis Cluster clients", function () {
  let nodes: DndNode[];

  // A node that still has clients takes seconds to stop, so this precedes the fixture's hook.
  afterEach(() =>
    eventually(async () => {
      expect(sum(await readSeries(nodes, "dnd_redis_connections"))).to.equal(0);
    }),
  );

  const { start } = useEmbeddedNodes(this);
  const tokenFile = temporaryPath();
  const pemFile = temporaryPath();

  before(async () => {
    const tokens = `write ${WRITE_TOKEN}\nwrite ${SHOP_TOKEN} redis/0/shop:\n`;
    await writeFile(tokenFile, tokens, { mode: 0o600 });
  });
  beforeEach(() => void (nodes = []));
  after(() => Promise.all([tokenFile, pemFile].map((file) => rm(file, { force: true }))));

  /** Adds a node for each argument, and returns the port of the cluster's first node. */
  async function addNodes(...options: NodeOptions[]): Promise<Seed> {
    for (const each of options) {
      const seeds = nodes.map(({ gossipAddress }) => gossipAddress);
      nodes.push(await start(`node${nodes.length}`, { redisClusterPort: 0, seeds, ...each }));
    }
    await waitUntilSettled(nodes);
    return portOf(nodes[0]);
  }

  /** Writes and reads new keys, until each client has used every node that has the port. */
  async function expectRouting({ all }: ClusterClients): Promise<void> {
    const masters = nodes.filter(({ redisClusterAddress }) => redisClusterAddress !== undefined);

    for (const client of all) {
      const before = await readSeries(masters, successesOf("GET"));
      const errors: unknown[] = [];

      await eventually(async () => {
        for (const key of Array.from({ length: 8 }, () => `shop:${randomUUID()}`)) {
          try {
            expect(await client.call("INCRBY", key, "1")).to.equal(1);
            expect(await client.call("GET", key)).to.equal("1");
          } catch (error) {
            errors.push(error);
            return;
          }
        }
        const after = await readSeries(masters, successesOf("GET"));
        after.forEach((count, index) => expect(count, client.name).not.to.equal(before[index]));
      });
      expect(errors.map(String), client.name).to.deep.equal([]);
    }
  }

  it("use a single node", async () => {
    using clients = await connectClients(await addNodes({}));
    await expectRouting(clients);
  });

  it("learn which option they need from the standalone port", async () => {
    await addNodes({ redisPort: 0 });
    const seed = parseHostPort(nodes[0]?.redisAddress ?? "");

    await assert.rejects(connectClients(seed), /--redis-cluster-port/);
  });

  it("reach every key although its only replica may lack the port", async () => {
    const seed = await addNodes({ replicas: 1 }, {}, { redisClusterPort: "off" });
    using clients = await connectClients(seed);

    await expectRouting(clients);
    expect(clients.nodeRedis.masters).to.have.length(2);
  });

  it("get the map only with a password", async () => {
    const seed = await addNodes({ tokenFile }, { tokenFile });
    using stranger = await RawConnection.open(seed);
    for (const command of ["CLUSTER SLOTS", "CLUSTER SHARDS", "CLUSTER NODES", "GET a", "GET b"]) {
      expect((await stranger.send(...command.split(" "))).value).to.match(/^NOAUTH/);
    }

    using clients = await connectClients({ ...seed, password: WRITE_TOKEN });
    await expectRouting(clients);
  });

  it("stay within the prefix of their token", async () => {
    const seed = await addNodes({ tokenFile }, { tokenFile });
    using clients = await connectClients({ ...seed, password: SHOP_TOKEN });

    await expectRouting(clients);
    for (const client of clients.all) {
      await assert.rejects(client.call("GET", "blog:1"), /NOPERM/i);
    }
  });

  it("verify certificates that have a host name, and no IP address", async function () {
    requirePrograms(this, ["openssl"]);
    const request = "req -x509 -newkey ed25519 -nodes -subj /CN=localhost".split(" ");
    const output = ["-addext", "subjectAltName=DNS:localhost", "-keyout", pemFile, "-out", pemFile];
    execFileSync("openssl", [...request, ...output], { stdio: "pipe" });

    const options = {
      address: "127.0.0.1",
      redisClusterAdvertise: "localhost",
      tlsCert: pemFile,
      tlsKey: pemFile,
    };
    const { port } = await addNodes(options);
    using clients = await connectClients({ host: "localhost", port, caFile: pemFile });
    await expectRouting(clients);

    await addNodes(options);
    await expectRouting(clients);
  });

  it("follow a redirect to an IPv6 address", async function () {
    const interfaces = Object.values(networkInterfaces()).flat();
    if (!interfaces.some((each) => each?.address === "::1")) {
      skip(this, "this test needs IPv6 on the loopback interface");
    }

    using clients = await connectClients(await addNodes({ address: "::1" }));
    await expectRouting(clients);

    await addNodes({ address: "::1" });
    await expectRouting(clients);
  });

  it("connect to the advertised addresses of mapped ports", async () => {
    using first = await mapPort(() => portOf(nodes[0]));
    using second = await mapPort(() => portOf(nodes[1]));
    const addresses = [first.address, second.address];
    await addNodes(...addresses.map((address) => ({ redisClusterAdvertise: address })));
    using clients = await connectClients(parseHostPort(first.address));

    await expectRouting(clients);
    expect(clients.nodeRedis.masters.map(({ address }) => address)).to.have.members(addresses);
  });

  it("let connect-redis count and clear the sessions of all nodes", async () => {
    using clients = await connectClients(await addNodes({}, {}));
    await expectRouting(clients);
    const store = new RedisStore({ client: clients.nodeRedis });
    await Promise.all(
      generateKeys(20).map((id) => store.set(id, { cookie: new session.Cookie() })),
    );

    expect(await store.length()).to.equal(20);
    await store.clear();
    expect(await store.length()).to.equal(0);
  });

  it("cause one RPC for each GET on six nodes", async () => {
    using clients = await connectClients(await addNodes({}, {}, {}, {}, {}, {}));
    const keys = generateKeys(30);
    await Promise.all(keys.map((key) => clients.nodeRedis.set(key, key)));
    const countRpcs = async () =>
      sum(await readSeries(nodes, 'dnd_rpc_duration_seconds_count{rpc="Read"}'));

    for (const client of clients.all) {
      // On a busy machine, a read can be slow enough to be hedged with a second RPC.
      await eventually(async () => {
        const before = await countRpcs();
        for (const key of keys) {
          expect(await client.call("GET", key)).to.equal(key);
        }
        expect((await countRpcs()) - before, client.name).to.equal(keys.length);
      });
    }
  });
});

function portOf(node: DndNode | undefined): Seed {
  return parseHostPort(node?.redisClusterAddress ?? "");
}

function readSeries(nodes: readonly DndNode[], series: string): Promise<number[]> {
  return Promise.all(nodes.map(async (node) => (await scrapeMetrics(node))[series] ?? 0));
}

/** Forwards a new port to a target, as a container runtime does for a published port. */
async function mapPort(target: () => Seed): Promise<Disposable & { address: string }> {
  const server = createServer({ noDelay: true }, (client) => {
    const backend = connect({ ...target(), noDelay: true });
    pipeline(client, backend, client, () => backend.destroy());
  });
  await once(server.listen(0, "127.0.0.1"), "listening");

  const { port } = server.address() as AddressInfo;
  return { address: `127.0.0.1:${port}`, [Symbol.dispose]: () => void server.close() };
}
