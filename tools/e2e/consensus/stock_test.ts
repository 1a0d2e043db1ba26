import { type ClientOptions, createClient, type DndError } from "@dnd/client";
import {
  GENEROUS_TIMEOUT,
  type NodeProcess,
  startCluster,
  waitUntil,
  waitUntilSettled,
} from "@dnd/harness";
import { expect } from "chai";
import { useNodeProcesses } from "../support/fixtures.ts";

const STOCK = 500;
const PURCHASES = 600;
const KEY = "stock";

describe("A stock of 500 that gets 600 simultaneous purchases through five nodes", function () {
  const { define } = useNodeProcesses(this);
  const nodes = ["a", "b", "c", "d", "e"].map((name) => define(name));
  let victim: NodeProcess;
  let survivors: NodeProcess[];
  /** The stock that each purchase has left, or its error. */
  let results: (number | string)[];

  /** Makes an equal share of the purchases through a new client whose home is the node. */
  async function purchaseThrough(home: NodeProcess, options?: Partial<ClientOptions>) {
    const urls = [home, ...nodes.filter((node) => node !== home)].map(({ url }) => url);
    await using client = createClient({ urls, inOrder: true, ...GENEROUS_TIMEOUT, ...options });

    const purchases = Array.from({ length: PURCHASES / nodes.length }, () =>
      client.increment(KEY, { by: -1, min: 0 }).then(
        ({ value }) => results.push(value),
        ({ code, outcome }: DndError) => results.push(`${code}, ${outcome}`),
      ),
    );
    await Promise.all(purchases);
  }

  async function expectSoldOut(): Promise<void> {
    const counts = results.filter((result) => typeof result === "number").sort((a, b) => a - b);
    const errors = results.filter((result) => typeof result === "string");
    expect(errors).to.deep.equal(Array(PURCHASES - STOCK).fill("out-of-range, not-applied"));
    expect(counts).to.deep.equal([...Array(STOCK).keys()]);
    expect(await victim.client.get(KEY, { r: "all" })).to.equal(0);
  }

  before(async () => {
    await startCluster(nodes);
    const { replicas } = await (nodes[0] as NodeProcess).client.explain(KEY);
    victim = nodes.find(({ id }) => id === replicas[0]) as NodeProcess;
    survivors = nodes.filter((node) => node !== victim);
  });

  beforeEach(async () => {
    results = [];
    await victim.client.put(KEY, STOCK, { w: "all" });
  });

  for (const [fault, strike, recover, tag] of [
    ["crashes", () => victim.kill(), () => victim.start(), ""],
    ["hangs", () => victim.pause(), () => victim.resume(), " @slow"],
  ] as const) {
    it(`sells each item once if a replica ${fault} before it has answered${tag}`, async () => {
      // Lose the answer to the first purchases, and delay their repeat until all others are done.
      // The repeat then needs the oldest receipts of the burst.
      let hasStruck = false;
      const othersAreDone = () => results.length >= PURCHASES - PURCHASES / nodes.length;
      const fetchLate: typeof fetch = async (url, init) => {
        if (init?.method !== "POST") {
          return fetch(url, init);
        }
        if (hasStruck) {
          await waitUntil("the other purchases have ended", othersAreDone);
          return fetch(url, init);
        }

        await (await fetch(url, init)).arrayBuffer();
        await strike();
        hasStruck = true;
        throw new TypeError("The response was lost");
      };

      try {
        await Promise.all([
          purchaseThrough(victim, { fetch: fetchLate }),
          ...survivors.map(async (node) => {
            await waitUntil("the victim has failed", () => hasStruck);
            await purchaseThrough(node);
          }),
        ]);
      } finally {
        await recover();
        await waitUntilSettled(nodes);
      }
      await expectSoldOut();
    });
  }

  it("sells each item once if every purchase is a request of its own", async () => {
    await Promise.all(nodes.map((node) => purchaseThrough(node, { autoBatch: false })));
    await expectSoldOut();
  });
});
