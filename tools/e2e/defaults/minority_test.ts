// A node without a majority still answers requests that set no option, and marks the answers.
import { type Client, createClient } from "@dnd/client";
import {
  eventually,
  type NodeProcess,
  startCluster,
  waitUntil,
  waitUntilSettled,
} from "@dnd/harness";
import { expect } from "chai";
import { useNodeProcesses } from "../support/fixtures.ts";
import { itOnThreeHosts } from "../support/network.ts";
import { generateKeys, memberStatus } from "../support/steps.ts";
import { send, waitUntilStored } from "./_test_traffic.ts";

const KEYS = generateKeys(10);

/** Gives all replicas the keys that {@linkcode expectDegradedService} works on. */
async function prepare({ client }: NodeProcess, prefix: string): Promise<void> {
  const keys = KEYS.flatMap((key) => [`${prefix}/changed/${key}`, `${prefix}/deleted/${key}`]);
  await Promise.all(keys.map((key) => client.put(key, "old", { w: "all" })));
}

/** Sends each kind of request, from the first moment of an outage. Returns the resulting values. */
async function expectDegradedService(
  node: NodeProcess,
  prefix: string,
): Promise<Record<string, string | undefined>> {
  const values: Record<string, string | undefined> = {};

  for (const key of KEYS) {
    const changed = `${prefix}/changed/${key}`;
    const deleted = `${prefix}/deleted/${key}`;
    const created = `${prefix}/created/${key}`;

    const firstAnswers = await Promise.all([
      send(node, "GET", changed),
      send(node, "PUT", created, "new"),
      send(node, "DELETE", deleted),
    ]);
    const answers = [
      ...firstAnswers,
      await send(node, "PUT", changed, "new"),
      await send(node, "GET", changed),
      await send(node, "GET", deleted),
    ];

    expect(answers.map(({ status, body }) => (status === 404 ? "absent" : body))).to.deep.equal([
      "old",
      "OK",
      "",
      "OK",
      "new",
      "absent",
    ]);
    expect(answers.filter(({ isDegraded }) => !isDegraded)).to.deep.equal([]);
    Object.assign(values, { [changed]: "new", [created]: "new", [deleted]: undefined });
  }
  return values;
}

async function expectConvergence(
  nodes: readonly NodeProcess[],
  values: Record<string, string | undefined>,
): Promise<void> {
  await waitUntilStored(nodes, values);
  for (const node of nodes) {
    await eventually(async () => {
      expect(await send(node, "PUT", "healed", "")).to.include({ status: 200, isDegraded: false });
    });
  }
}

describe("Requests without options succeed as degraded, and converge,", function () {
  const { define } = useNodeProcesses(this);
  const options = { flags: ["--profile=lan"] };
  const survivor = define("survivor", options);
  const peers = [define("peer1", options), define("peer2", options)];
  const nodes = [survivor, ...peers];

  before(() => startCluster(nodes));
  beforeEach(() => waitUntilSettled(nodes));

  it("with two of three nodes dead, also after the survivor has restarted", async () => {
    await Promise.all([prepare(survivor, "dead"), prepare(survivor, "restarted")]);

    await Promise.all(peers.map((peer) => peer.kill()));
    const values = await expectDegradedService(survivor, "dead");
    const { degraded } = await memberStatus(survivor.client, survivor.name);
    expect(degraded?.count).to.equal(6 * KEYS.length);

    await survivor.kill();
    await survivor.start();
    const laterValues = await expectDegradedService(survivor, "restarted");
    await waitUntil("the survivor is ready", async () => (await survivor.client.readiness()).ready);

    await Promise.all(peers.map((peer) => peer.start()));
    await expectConvergence(nodes, { ...values, ...laterValues });
  });

  it("with two of three nodes silent @slow", async () => {
    await prepare(survivor, "silent");

    peers.forEach((peer) => peer.pause());
    const values = await expectDegradedService(survivor, "silent").finally(() => {
      peers.forEach((peer) => peer.resume());
    });

    await expectConvergence(nodes, values);
  });
});

describe("While one of three nodes is cut off, @slow", () => {
  itOnThreeHosts("it degrades, the others do not, and all converge", async (nodes, network) => {
    const [isolated, a, b] = nodes;
    await prepare(isolated, "cut");

    await network.cutOff(isolated.host);
    const values = await expectDegradedService(isolated, "cut");
    expect(await send(a, "PUT", "majority", "new")).to.include({ status: 200, isDegraded: false });
    expect(await send(b, "GET", "majority")).to.include({ body: "new", isDegraded: false });

    await network.heal();
    await expectConvergence(nodes, { ...values, majority: "new" });
  });

  itOnThreeHosts("a client of all three never returns its answer", async (nodes, network) => {
    const [isolated, a] = nodes;
    // With `inOrder`, a client begins with the node that is cut off.
    const connect = (options = {}) =>
      createClient({ urls: nodes.map(({ url }) => url), inOrder: true, ...options });
    const useClient = async (client: Client, index: number) => {
      const [read, written] = [`read/${index}`, `written/${index}`];
      for (let count = 0; count < 30; count++) {
        await a.client.put(read, count);
        const entry = await client.entry(read);
        expect([entry?.value, entry?.degraded]).to.deep.equal([count, undefined]);
        expect(await client.put(written, count)).not.to.have.property("degraded");
        expect(await a.client.get(written)).to.equal(count);
      }
    };
    await using batching = connect();
    await using unbatched = connect({ autoBatch: false });
    await using fetching = connect({ fetch });
    const clients = [batching, unbatched, fetching];
    await Promise.all(clients.map((client) => client.put("before", 1)));

    await network.cutOff(isolated.host);
    await Promise.all(clients.map(useClient));
    expect(await send(isolated, "GET", "before")).to.include({ isDegraded: true });

    // By now, the node answers at once. Each of these is the first call of its client.
    await a.client.put("late", "new");
    await using reader = connect();
    expect(await reader.get("late")).to.equal("new");
    await using batcher = connect();
    const [result] = await batcher.batch([{ op: "get", key: "late" }]);
    expect(result?.item?.value).to.equal("new");
    await using lister = connect();
    expect((await lister.list({ prefix: "late" })).items).to.have.lengthOf(1);
    await using watcher = connect();
    let keys: string[] = [];
    for await (const change of watcher.watch({ prefix: "late", initial: true })) {
      if (change.type === "synced") {
        break;
      }
      keys = change.type === "put" ? [...keys, change.key] : [];
    }
    expect(keys).to.deep.equal(["late"]);
    await using deleter = connect();
    expect(await deleter.delete("late")).not.to.have.property("degraded");
    expect(await a.client.get("late")).to.equal(undefined);
  });
});
