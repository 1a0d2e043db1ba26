// What a real client does with degraded answers, in virtual time.
import type { Degradable } from "@dnd/api";
import { sleep } from "@dnd/async";
import { expect } from "chai";
import { rejectionOf } from "../../_test_utils.ts";
import type { Client, ClientOptions } from "../../create_client.ts";
import {
  connectTo,
  crash,
  cutOff,
  delay,
  FakeCluster,
  type Fault,
  hang,
  isTagged,
  loseResponse,
  refusal,
  refuse,
  settle,
  useVirtualTime,
} from "./_test_utils.ts";

describe("MajoritySearch", () => {
  let cluster: FakeCluster;
  let client: Client;

  afterEach(() => client.close());
  const time = useVirtualTime();
  const run = <T>(call: Promise<T>) => settle(time.clock, call);

  async function connect(options: Partial<ClientOptions> = {}): Promise<void> {
    cluster = new FakeCluster();
    cluster.write("k", 7);
    client = connectTo(cluster, options);
    await run(client.get("k"));
    cluster.requests = [];
  }

  async function timedGet(): Promise<{ degraded: true | undefined; elapsedMs: number }> {
    const startedAt = performance.now();
    const item = await run(client.entry("k"));
    return { degraded: item?.degraded, elapsedMs: performance.now() - startedAt };
  }

  beforeEach(() => connect());

  const CALLS: Record<string, () => Promise<(Degradable | undefined)[]>> = {
    entry: async () => [await client.entry("k")],
    put: async () => [await client.put("k", 1)],
    delete: async () => [await client.delete("k")],
    list: async () => [await client.list()],
    "list with values": async () => [await client.list({ values: true })],
    "concurrent calls": () =>
      Promise.all([client.put("l", 1), client.entry("l"), client.entry("k")]),
    batch: () =>
      client.batch([
        { op: "get", key: "absent" },
        { op: "put", key: "k", value: 1 },
        { op: "get", key: "k" },
      ]),
  };
  for (const [name, call] of Object.entries(CALLS)) {
    it(`prefers a whole answer, and moves to its node: ${name}`, async () => {
      for (const b of [cutOff, crash, hang]) {
        await client.close();
        await connect();
        cluster.faults = { a: cutOff, b };

        for (const result of await run(call())) {
          expect(result).not.to.have.property("degraded");
        }
        expect(cluster.applied).to.have.length.below(2);
        cluster.requests = [];
        await run(client.get("next"));
        expect(cluster.hosts).to.equal("c");
      }
    });

    it(`marks the answer if no node has a majority: ${name}`, async () => {
      for (const others of [cutOff, crash, hang]) {
        await client.close();
        await connect();
        cluster.faults = { a: cutOff, b: others, c: others };

        for (const result of await run(call())) {
          expect(result).to.have.property("degraded", true);
        }
        expect(cluster.applied).to.have.length.below(2);
      }
    });
  }

  it("refuses the degraded answer of get() only after it has asked the other nodes", async () => {
    cluster.faults = { a: cutOff, b: cutOff };
    expect(await run(client.get("absent"))).to.equal(undefined);

    cluster.faults = { a: cutOff, b: cutOff, c: cutOff };
    const error = await rejectionOf(run(client.get("absent")));

    expect(error).to.include({ code: "quorum-unavailable" });
  });

  it("reports only the degraded answers that the caller gets", async () => {
    const reported: unknown[] = [];
    await client.close();
    await connect({ onDegraded: (answer) => reported.push(answer) });

    cluster.faults = { a: cutOff };
    await run(client.get("k"));
    cluster.faults = { a: cutOff, b: cutOff, c: cutOff };
    await run(client.entry("absent"));

    expect(reported).to.deep.equal([{ op: "get", key: "absent" }]);
  });

  it("does not believe a degraded 404", async () => {
    const notFound = () => refusal("not-found", 404);
    cluster.faults = { a: (serve) => serve(notFound, { isCutOff: true }) };

    expect(await run(client.get("k"))).to.equal(7);
  });

  it("repeats a write with the same timestamp", async () => {
    cluster.faults = { a: cutOff };

    await run(client.put("k", 1));

    const [first, second] = cluster.calls.map(({ ops }) => ops[0]?.timestamp);
    expect(second).to.equal(first).and.to.be.a("number");
  });

  it("does not repeat an untagged write, but moves for the next call", async () => {
    cluster.faults = { a: cutOff };
    await time.clock.tickAsync(400_000);
    cluster.hostsWithoutTime = ["a", "b", "c"];

    expect(await run(client.put("k", 1))).to.have.property("degraded", true);
    await time.clock.tickAsync(100);
    expect(await run(client.put("k", 2))).not.to.have.property("degraded");
    expect(cluster.values).to.deep.equal([1, 2]);
  });

  it("waits for a majority that is slow or overloaded", async () => {
    let refusalCount = 0;
    const overloaded = refuse(refusal("too-many-requests", 429));
    const slow: Fault = (serve, request) => delay(request.ops.length * 3_000)(serve, request);
    const shedding: Fault = (serve, request) =>
      (request.ops.length > 0 && refusalCount++ < 6 ? overloaded : delay(1))(serve, request);

    for (const others of [slow, shedding]) {
      await client.close();
      await connect();
      cluster.faults = { a: cutOff, b: others, c: others };

      expect(await timedGet()).to.include({ degraded: undefined });
    }
  });

  it("gives the checks time if the degraded answer has used up the patience", async () => {
    // The hedges are sent within 600 ms, and the checks take 100 ms.
    const slow: Fault = (serve, request) =>
      delay(request.ops.length > 0 ? 3_000 : 100)(serve, request);
    const late: Fault = (serve, request) => sleep(2_000).then(() => cutOff(serve, request));
    cluster.faults = { a: late, b: slow, c: slow };

    expect(await timedGet()).to.include({ degraded: undefined });
  });

  it("waits for silent nodes only once, and notices their return", async () => {
    cluster.faults = { a: cutOff, b: hang, c: hang };
    expect((await timedGet()).elapsedMs).to.be.within(1_000, 1_050);

    for (const pauseMs of [0, 500, 3_000, 30_000]) {
      await time.clock.tickAsync(pauseMs);
      expect((await timedGet()).elapsedMs).to.be.below(10);
    }

    cluster.faults = { a: cutOff };
    await time.clock.tickAsync(4_000);
    expect(await timedGet()).to.include({ degraded: undefined });
  });

  it("asks the other nodes about once a second during an outage", async () => {
    cluster.faults = { a: cutOff, b: cutOff, c: cutOff };

    for (let count = 0; count < 100; count++) {
      expect(await timedGet()).to.include({ degraded: true });
      await time.clock.tickAsync(25);
    }

    expect(cluster.calls.filter(({ host }) => host === "b")).to.have.length(3);
  });

  /** Like a node on one side of a split, which has a majority only for some keys. */
  function withMajorityFor(keys: string[], latencyMs = 1): Fault {
    return async (serve, { ops, path }) => {
      await sleep(path.startsWith("/health") ? 1 : latencyMs);
      return serve(undefined, { isCutOff: !ops.some(({ key }) => keys.includes(key)) });
    };
  }

  const FAILED_SEARCHES: Record<string, () => Promise<unknown>> = {
    "a list": () => client.list(),
    "another key": () => client.entry("lost"),
    "the cluster's time": async () => {
      await time.clock.tickAsync(400_000);
      cluster.hostsWithoutTime = ["a", "b", "c"];
      await client.put("own", 1);
    },
  };
  for (const [name, search] of Object.entries(FAILED_SEARCHES)) {
    it(`still finds the majority of a key after a failed search for ${name}`, async () => {
      cluster.faults = { a: withMajorityFor(["own"]), b: cutOff, c: withMajorityFor(["k"]) };

      await run(search());

      expect(await timedGet()).to.include({ degraded: undefined });
    });
  }

  it("searches for the other keys of a batch, if one of them is known to have no majority", async () => {
    cluster.faults = { a: cutOff, b: cutOff, c: withMajorityFor(["k"]) };
    await run(client.entry("lost"));

    const results = await run(client.batch(["lost", "k"].map((key) => ({ op: "get", key }))));

    expect(results.map(({ degraded }) => degraded)).to.deep.equal([true, undefined]);
  });

  it("waits for a slow node that has a majority for few keys", async () => {
    cluster.faults = { a: cutOff, b: crash, c: withMajorityFor(["k"], 3_000) };

    expect(await timedGet()).to.include({ degraded: undefined });
  });

  it("searches for no key if it has reached only one node", async () => {
    cluster.faults = { a: cutOff, b: crash, c: crash };
    await run(client.entry("first"));
    cluster.requests = [];

    await run(client.entry("k"));

    expect(cluster.hosts).to.equal("a");
  });

  describe("behind a proxy", () => {
    /** Sends the client's channels to these hosts in turn, and all further ones to the last. */
    async function connectThrough(hosts: string): Promise<void> {
      await client.close();
      cluster = new FakeCluster();
      cluster.write("k", 7);
      const channels: (string | undefined)[] = [];
      cluster.balance = (request) => {
        if (!channels.includes(request.client)) {
          channels.push(request.client);
        }
        return hosts.charAt(Math.min(channels.indexOf(request.client), hosts.length - 1));
      };
      client = connectTo(cluster, { urls: ["http://proxy"] });
    }

    it("gets past a node that the proxy chooses many times in a row", async () => {
      await connectThrough("aaaaaaaaaab");
      cluster.faults = { a: cutOff };

      expect(await timedGet()).to.include({ degraded: undefined });
    });

    it("waits for a slow majority", async () => {
      await connectThrough("ab");
      cluster.faults = { a: cutOff, b: withMajorityFor(["k"], 3_000) };

      expect(await timedGet()).to.include({ degraded: undefined });
    });

    it("waits only a second for silent nodes", async () => {
      await connectThrough("ab");
      cluster.faults = { a: cutOff, b: hang };

      expect((await timedGet()).elapsedMs).to.be.within(1_000, 1_050);
    });

    it("returns to the nodes that it has found, however rarely the proxy chooses them", async () => {
      await connectThrough("aaaaaba");
      cluster.faults = { a: withMajorityFor(["own"]), b: withMajorityFor(["k"]) };
      await run(client.list());

      for (let count = 0; count < 3; count++) {
        expect(await timedGet()).to.include({ degraded: undefined });
        expect(await run(client.put("own", 1))).not.to.have.property("degraded");
      }
    });

    it("adds two requests a second for a lone node, after the first search", async () => {
      await connectThrough("a");
      cluster.faults = { a: cutOff };
      await timedGet();
      cluster.requests = [];

      for (let count = 0; count < 100; count++) {
        await run(client.entry(`key/${count}`));
        await time.clock.tickAsync(25);
      }

      expect(cluster.calls).to.have.length(104);
    });
  });

  it("returns the degraded answer within a short timeout", async () => {
    cluster.faults = { a: cutOff, b: hang, c: hang };

    expect(await run(client.get("k", { r: "prefer-quorum", timeoutMs: 200 }))).to.equal(7);
    expect((await timedGet()).elapsedMs).to.be.below(250);
  });

  it("reports an unknown outcome if the majority has a newer version than a degraded write", async () => {
    cluster.faults = { a: cutOff, b: refuse(refusal("superseded")) };

    expect(await run(rejectionOf(client.put("k", 1)))).to.include({ outcome: "unknown" });
  });

  it("sends a write that a cut-off node has refused to the majority, with a tag", async () => {
    cluster.faults = { a: (serve) => serve(() => refusal("superseded"), { isCutOff: true }) };

    expect(await run(client.put("k", 1))).not.to.have.property("degraded");
    expect(cluster.calls.flatMap(({ ops }) => ops.map(isTagged))).not.to.include(false);
  });

  it("counts a repeat as overwritten if that refusal is degraded", async () => {
    cluster.write("k", 7, 5_000);
    cluster.faults = { a: loseResponse, b: cutOff, c: crash };

    expect(await run(client.put("k", 1))).to.have.property("degraded", true);
  });

  it("sends no level unless one is named, also in a shared batch", async () => {
    for (const consistency of [undefined, "one", "prefer-quorum", "quorum"] as const) {
      await client.close();
      await connect({ consistency });

      await run(Promise.all([client.put("k", 1), client.get("l")]));

      expect(cluster.calls.map(({ level }) => level)).to.deep.equal([consistency ?? null]);
    }
  });

  it("reads at a quorum for an update and a prefix delete", async () => {
    await connect({ consistency: "prefer-quorum" });

    await run(client.update("k", () => 1));
    // These nodes answer only the read that precedes the delete.
    await run(client.deletePrefix("k").catch(() => undefined));

    const reads = cluster.requests.filter(
      ({ method, path }) => method === "GET" && /kv/.test(path),
    );
    expect(reads.map(({ level }) => level)).to.deep.equal(["quorum", "quorum"]);
  });
});
