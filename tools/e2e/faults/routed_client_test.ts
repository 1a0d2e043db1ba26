import { setTimeout } from "node:timers/promises";
import { type Client, createClient, type DndError } from "@dnd/client";
import KeyvDnd from "@dnd/client/keyv";
import { DndRateLimitStore } from "@dnd/client/rate-limit";
import { koaStore } from "@dnd/client/session";
import { eventually, type NodeProcess, startCluster, sum, waitUntil } from "@dnd/harness";
import { expect } from "chai";
import { useNodeProcesses } from "../support/fixtures.ts";

const KEYS = Array.from({ length: 12 }, (_, index) => `key${index}`);
const CALL_INTERVAL_MS = 500;

async function countOperations({ client }: NodeProcess, coordinator: string): Promise<number> {
  const series = `dnd_coordinated_operations_total{coordinator="${coordinator}"} `;
  return Number.parseInt(String((await client.metrics()).split(series)[1]));
}

describe("A routing client of six nodes in two groups", function () {
  const { define } = useNodeProcesses(this);
  const nodes = ["a1", "b1", "a2", "b2", "a3", "b3"].map((name) =>
    define(name, { flags: [`--group=${name[0]}`] }),
  );
  const [home, replica] = nodes as [NodeProcess, NodeProcess];
  let client: Client;

  /** Returns how many operations of the work have gone to a node that is no replica. */
  async function countMisrouted(work: (key: string) => Promise<unknown>): Promise<number> {
    const count = async () =>
      sum(await Promise.all(nodes.map((node) => countOperations(node, "non-replica"))));
    const countBefore = await count();
    await Promise.all(KEYS.map(work));
    return (await count()) - countBefore;
  }

  async function waitUntilUsed(node: NodeProcess): Promise<void> {
    const count = () => countOperations(node, "replica");
    const target = (await count()) + 2 * KEYS.length;
    await waitUntil(`the client uses ${node.name}`, async () => (await count()) > target);
  }

  before(async () => {
    await startCluster(nodes);
    const urls = nodes.map(({ url }) => url);
    client = createClient({ urls, consistency: "quorum", inOrder: true });
  });
  after(() => client.close());

  it("sends locks, updates and the calls of adapters only to replicas", async () => {
    const sessions = koaStore({ client });
    const cache = new KeyvDnd(client);
    const limiter = new DndRateLimitStore({ client, consistency: "quorum" });
    const useEverything = async (key: string) => {
      await using lock = await client.lock(`locks/${key}`);
      const { token } = lock;
      await client.update(`carts/${key}`, () => token);
      await Promise.all([
        sessions.set(key, { token }),
        cache.set(key, "x"),
        limiter.increment(key),
      ]);
      expect(await sessions.get(key)).to.deep.equal({ token });
    };

    expect(await countMisrouted((key) => home.client.get(key, { r: "quorum" }))).to.be.above(0);
    await eventually(async () => expect(await countMisrouted(useEverything)).to.equal(0));
  });

  for (const [fault, begin, end] of [
    ["hangs", () => replica.pause(), () => replica.resume()],
    ["crashes", () => replica.kill(), () => replica.start()],
  ] as const) {
    it(`counts in order and at most once while a replica ${fault}, and returns to it`, async () => {
      const stop = new AbortController();
      const countAtFixedRate = async (key: string) => {
        const calls: Promise<number | DndError["outcome"]>[] = [];
        while (!stop.signal.aborted) {
          const call = client.increment(key).then(({ value }) => value);
          calls.push(call.catch(({ outcome }: DndError) => outcome));
          await setTimeout(CALL_INTERVAL_MS);
        }

        const results = await Promise.all(calls);
        const values = results.filter((result) => typeof result === "number");
        const possible = results.filter((result) => result !== "not-applied");
        expect(values).to.deep.equal([...new Set(values)].sort((a, b) => a - b));
        expect(await client.get(key)).to.be.within(values.length, possible.length);
        expect(results.at(-1)).to.be.a("number");
      };
      const injectFault = async () => {
        await waitUntilUsed(replica);
        await begin();
        await waitUntilUsed(nodes[3] as NodeProcess);
        await end();
        await waitUntilUsed(replica);
      };

      await Promise.all([
        injectFault().finally(() => stop.abort()),
        ...KEYS.map((key) => countAtFixedRate(`${fault}/${key}`)),
      ]);
    });
  }
});
