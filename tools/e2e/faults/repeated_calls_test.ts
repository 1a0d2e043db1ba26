// A paused node resumes only after the calls have succeeded without it. These tests therefore need
// no limits on time: a call that waits for that node stops the progress that they await.
import { setTimeout } from "node:timers/promises";
import { type ClientOptions, createClient } from "@dnd/client";
import { type NodeProcess, startCluster, uuidV7, waitUntil, waitUntilSettled } from "@dnd/harness";
import { expect } from "chai";
import { useNodeProcesses } from "../support/fixtures.ts";
import { startBalancer } from "./_test_balancer.ts";
import { ClientLoad } from "./_test_client_load.ts";

/** Lets a node that has resumed execute the requests in its sockets, which nobody awaits. */
const BACKLOG_MS = 500;

type Settings = Omit<ClientOptions, "urls">;
type Fault = (load: ClientLoad) => Promise<void>;

const COMMON_SETTINGS: Settings[] = [{}, { autoBatch: false }, { consistency: "quorum" }];
const OTHER_SETTINGS: Settings[] = [
  { consistency: "quorum", autoBatch: false },
  { fetch: (url, init) => fetch(url, init) },
  { fetch: (url, init) => fetch(url, init), autoBatch: false },
];

describe("Three nodes whose clients repeat calls", function () {
  const { define } = useNodeProcesses(this);
  const nodes = ["a", "b", "c"].map((name) => define(name));
  const [victim, survivor] = nodes as [NodeProcess, NodeProcess];
  const urls = () => nodes.map(({ url }) => url);

  async function crash(load: ClientLoad): Promise<void> {
    await victim.kill();
    await load.awaitProgress().finally(() => victim.start());
  }

  async function hang(load: ClientLoad): Promise<void> {
    victim.pause();
    await load.awaitProgress().finally(() => victim.resume());
  }

  /** Clients avoid a node that has failed them, so each pause strikes new ones. */
  async function stutter(load: ClientLoad): Promise<void> {
    for (let pauses = 0; pauses < 2; pauses++) {
      await hang(load);
      load.renewClients();
      await load.awaitProgress();
    }
  }

  async function awaitRecovery(): Promise<void> {
    await waitUntilSettled(nodes);
    await setTimeout(BACKLOG_MS);
  }

  /** Expects that every call succeeds, counts once, and shows a watcher one change. */
  async function expectExactlyOnce(fault: Fault, options: ClientOptions[]): Promise<void> {
    const prefix = `${crypto.randomUUID()}/`;
    const changedKeys: string[] = [];
    const watchOptions = { prefix: `${prefix}watched/` };
    const { watchCursor } = await survivor.client.list({ ...watchOptions, watch: true });
    const stopWatch = new AbortController();
    const watch = async () => {
      const { signal } = stopWatch;
      for await (const change of survivor.client.watch({
        ...watchOptions,
        after: watchCursor,
        signal,
      })) {
        changedKeys.push(change.type === "reset" ? change.reason : change.key);
      }
    };

    const run = async () => {
      const load = new ClientLoad(prefix, options);
      try {
        await load.awaitProgress();
        await fault(load);
        await load.awaitProgress();
      } finally {
        await load.stop();
      }
      await awaitRecovery();

      expect(load.failures).to.deep.equal([]);
      for (const [key, values] of load.counters) {
        const expected = values.map((_, index) => index + 1);
        expect(
          values.toSorted((a, b) => a - b),
          key,
        ).to.deep.equal(expected);
        expect(await victim.client.get(key, { r: "quorum" }), key).to.equal(values.length);
      }

      const { watchedKeys } = load;
      await waitUntil("the watcher has caught up", () => changedKeys.length >= watchedKeys.length);
      expect(changedKeys.toSorted()).to.deep.equal(watchedKeys.toSorted());
    };
    await Promise.all([watch(), run().finally(() => stopWatch.abort())]);
  }

  before(() => startCluster(nodes));

  it("count an increment once that each gets with the same Idempotency-Key", async () => {
    const request = { method: "POST", headers: { "idempotency-key": uuidV7() } };
    const increment = async ({ url }: NodeProcess) => {
      const response = await fetch(`${url}/increment/stock?by=5`, request);
      const { status, headers } = response;
      return { status, etag: headers.get("etag"), body: await response.text() };
    };

    const responses = await Promise.all(nodes.map(increment));
    await survivor.client.increment("stock");
    responses.push(await increment(victim));

    const expected = { status: 200, etag: responses[0]?.etag, body: "5" };
    expect(responses).to.deep.equal(responses.map(() => expected));
    expect(await survivor.client.get("stock", { r: "quorum" })).to.equal(6);
  });

  for (const w of ["quorum", "one"] as const) {
    it(`do not let a put at w=${w} that waited in a paused node undo a later one`, async () => {
      const key = `order/${w}`;
      await using client = createClient({ urls: urls(), inOrder: true });
      await client.put(key, "new", { w: "all" });

      victim.pause();
      try {
        await client.put(key, "pending", { w });
        await client.put(key, "paid", { w });
      } finally {
        victim.resume();
        await awaitRecovery();
      }

      expect(await survivor.client.get(key, { r: "all" })).to.equal("paid");
    });
  }

  for (const [title, settings] of [
    ["with common settings", COMMON_SETTINGS],
    ["with other settings @slow", OTHER_SETTINGS],
  ] as const) {
    describe(`apply each increment, batch, update, lock and watched write once, ${title}`, () => {
      for (const [name, fault] of Object.entries({
        hangs: hang,
        "stutters @slow": stutter,
        crashes: crash,
      })) {
        it(`while the clients' first node ${name}`, async () => {
          const options = settings.map((each) => ({ ...each, urls: urls(), inOrder: true }));
          await expectExactlyOnce(fault, options);
        });
      }

      it("while a node hangs behind the clients' only URL @slow", async () => {
        using balancer = await startBalancer(nodes);
        const options = settings.map((each) => ({ ...each, urls: [balancer.url] }));
        const hangBehindBalancer: Fault = (load) => {
          balancer.reportHang(victim);
          return hang(load);
        };
        await expectExactlyOnce(hangBehindBalancer, options);
      });
    });
  }
});
