// Tries to break the order recipe, as it is printed in the guide.
import { readFileSync } from "node:fs";
import { type Client, createClient, DndError } from "@dnd/client";
import { type NodeProcess, startCluster, waitUntil, waitUntilSettled } from "@dnd/harness";
import { expect } from "chai";
import { useNodeProcesses } from "../support/fixtures.ts";

const GUIDE = readFileSync(new URL("../guide.md", import.meta.resolve("@dnd/docs")), "utf8");

type Store = Pick<Client, "get" | "put" | "increment">;
type PlaceOrder = (id: string, item: string, quantity: number) => Promise<string>;

/** Returns the guide's function, bound to a store. */
async function loadRecipe(): Promise<(dnd: Store) => PlaceOrder> {
  const [typed = ""] = /^async function placeOrder.*?^}/ms.exec(GUIDE) ?? [];
  const untyped = typed.replace(/: (string|number|Order)\b|<Order>/g, "");
  const source = `export default (dnd, DndError) => ${untyped}`;
  const { default: bind } = (await import(
    `data:text/javascript,${encodeURIComponent(source)}`
  )) as {
    default: (dnd: Store, errorClass: typeof DndError) => PlaceOrder;
  };
  return (dnd) => bind(dnd, DndError);
}

describe("The guide's recipe for an order, on four nodes", function () {
  const { define } = useNodeProcesses(this);
  const nodes = ["a", "b", "c", "d"].map((name) => define(name));
  let clients: Client[];
  let dnd: Client;
  let recipeFor: (dnd: Store) => PlaceOrder;

  /** Returns the recipe of an application that does something else before it takes a step. */
  function interruptedAt(step: 2 | 3, interrupt: () => Promise<unknown>): PlaceOrder {
    const before = async (next: number) => next === step && (await interrupt());
    return recipeFor({
      get: (key) => dnd.get(key),
      increment: (key, options) => before(2).then(() => dnd.increment(key, options)),
      put: (key, order, options) =>
        before(options?.ifMatch === undefined ? 1 : 3).then(() => dnd.put(key, order, options)),
    });
  }

  before(async () => {
    await startCluster(nodes);
    recipeFor = await loadRecipe();
    clients = nodes.map((_, home) => {
      const urls = [...nodes.slice(home), ...nodes.slice(0, home)].map(({ url }) => url);
      return createClient({ urls, inOrder: true, consistency: "quorum" });
    });
    dnd = clients[0] as Client;
  });

  after(() => Promise.all(clients.map((client) => client.close())));

  it("sells the stock exactly once while a node hangs, and each order arrives twice", async () => {
    const { replicas } = await dnd.explain("stock/tea");
    const victim = nodes.find(({ id }) => id === replicas[0]) as NodeProcess;
    await dnd.increment("stock/tea", { by: 200 });
    const ids = Array.from({ length: 120 }, (_, index) => `tea-${index}`);
    const answers = new Map<string, string[]>(ids.map((id) => [id, []]));

    let answerCount = 0;
    const submit = async (id: string, position: number) => {
      const placeOrder = recipeFor(clients[position % clients.length] as Client);
      answers.get(id)?.push(await placeOrder(id, "tea", 2));
      if (++answerCount === 1) {
        victim.pause();
      }
    };
    try {
      await Promise.all(ids.flatMap((id) => [id, id]).map(submit));
    } finally {
      victim.resume();
      await waitUntilSettled(nodes);
    }

    const statuses = [];
    for await (const { key, value } of dnd.entries<{ status: string }>({
      prefix: "orders/tea-",
      values: true,
      r: "quorum",
    })) {
      const given = answers.get(key.replace("orders/", ""))?.filter((each) => each !== "pending");
      expect(new Set(given), key).to.deep.equal(new Set([value?.status]));
      statuses.push(value?.status);
    }
    expect(statuses.filter((status) => status === "accepted")).to.have.length(100);
    expect(statuses.filter((status) => status === "sold-out")).to.have.length(20);
    expect(await dnd.get("stock/tea")).to.equal(0);
  });

  for (const [step, remaining] of [
    [2, 5],
    [3, 4],
  ] as const) {
    it(`leaves the order pending if the application crashes before step ${step}`, async () => {
      const id = `crash-${step}`;
      await dnd.increment(`stock/${id}`, { by: 5 });
      let hasCrashed = false;
      void interruptedAt(step, () => new Promise(() => (hasCrashed = true)))(id, id, 1);
      await waitUntil("the application has crashed", () => hasCrashed);

      expect(await recipeFor(dnd)(id, id, 1)).to.equal("pending");
      expect(await dnd.get(`stock/${id}`)).to.equal(remaining);
    });
  }

  it("refuses a quantity that would create stock, before it claims the id", async () => {
    const [result] = await Promise.allSettled([recipeFor(dnd)("negative", "coffee", -5)]);

    expect(result).to.have.property("reason").that.is.instanceOf(RangeError);
    expect(await dnd.get("orders/negative")).to.equal(undefined);
  });

  it("does not accept an order that was cancelled while the application was slow", async () => {
    await dnd.increment("stock/slow", { by: 5 });
    const cancel = async () => {
      const entry = await dnd.entry("orders/slow");
      await dnd.put("orders/slow", { status: "cancelled" }, { ifMatch: entry?.version });
    };

    const [result] = await Promise.allSettled([interruptedAt(3, cancel)("slow", "slow", 1)]);

    expect(result).to.have.nested.property("reason.code", "precondition-failed");
    expect(await recipeFor(dnd)("slow", "slow", 1)).to.equal("cancelled");
  });
});
