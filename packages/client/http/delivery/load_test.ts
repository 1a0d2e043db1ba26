// What a real client does to nodes of limited capacity, in virtual time.
import type { DndError } from "@dnd/api";
import { sleep } from "@dnd/async";
import { expect } from "chai";
import type { Client, ClientOptions } from "../../create_client.ts";
import {
  connectTo,
  crash,
  delay,
  FakeCluster,
  type Fault,
  hang,
  NO_QUORUM,
  refusal,
  refuse,
  settle,
  useVirtualTime,
} from "../failover/_test_utils.ts";

const OVERLOADED = refusal("too-many-requests", 429);

interface Outcome {
  startedAt: number;
  endedAt: number;
  error: DndError | undefined;
}

/**
 * Nodes that share one CPU, on which a request costs as much as two operations. A request that has
 * to wait for longer than `maxWaitMs` is refused, and a health check passes the queue.
 */
function sharedCpu(operationsPerSecond: number, maxWaitMs = Infinity): Fault {
  let idleAt = 0;
  return async (serve, { ops }) => {
    const waitMs = Math.max(idleAt - performance.now(), 0);
    const isRefused = waitMs > maxWaitMs;
    const costMs = (1000 * (2 + (isRefused ? 0 : ops.length))) / operationsPerSecond;
    idleAt = performance.now() + waitMs + costMs;
    await sleep(isRefused || ops.length === 0 ? costMs : waitMs + costMs);
    return serve(() => (isRefused ? OVERLOADED : undefined));
  };
}

describe("A client under load", () => {
  let cluster: FakeCluster;
  let clients: Client[];
  let keyCount = 0;

  afterEach(() => Promise.all(clients.map((client) => client.close())));
  const time = useVirtualTime();
  const run = <T>(call: Promise<T>) => settle(time.clock, call);
  const setFaults = (fault: Fault) => (cluster.faults = { a: fault, b: fault, c: fault });
  const successesOf = (outcomes: Outcome[]) => outcomes.filter(({ error }) => error === undefined);

  beforeEach(() => {
    cluster = new FakeCluster();
    clients = [];
  });

  async function connect(options: Partial<ClientOptions> = {}): Promise<Client> {
    const client = connectTo(cluster, options);
    clients.push(client);
    await run(client.put("warm-up", 0));
    cluster.requests = [];
    return client;
  }

  async function record(call: Promise<unknown>): Promise<Outcome> {
    const startedAt = performance.now();
    const error = await call.then(
      () => undefined,
      (cause: DndError) => cause,
    );
    return { startedAt, endedAt: performance.now(), error };
  }

  /** Makes calls at a fixed rate, and returns their outcomes, which may still be pending. */
  async function offer(call: () => Promise<unknown>, rate: number, durationMs: number) {
    const outcomes: Promise<Outcome>[] = [];
    for (let elapsedMs = 0; elapsedMs < durationMs; elapsedMs += 20) {
      while (outcomes.length <= (rate * elapsedMs) / 1000) {
        outcomes.push(record(call()));
      }
      await time.clock.tickAsync(20);
    }
    return outcomes;
  }

  const CALLS = {
    puts: (client: Client) => client.put(`k${keyCount++}`, 1),
    "puts of few keys": (client: Client) => client.put(`k${keyCount++ % 500}`, 1),
    batches: (client: Client) => client.batch([{ op: "put", key: `k${keyCount++}`, value: 1 }]),
  };
  for (const [name, capacity] of [
    ["puts", 100],
    ["puts of few keys", 100],
    ["batches", 33],
  ] as const) {
    for (const multiple of [1.5, 3, 10]) {
      it(`keeps the goodput of ${name} at ${multiple} times the capacity, and recovers`, async () => {
        const client = await connect();
        const call = () => CALLS[name](client);
        setFaults(sharedCpu(100, 1_000));

        const flood = await offer(call, multiple * capacity, 20_000);
        const fallenAt = performance.now();
        const requestCount = cluster.requests.length;
        const calm = await offer(call, 3, 7_000);
        const outcomes = await run(Promise.all(flood));

        const served = successesOf(outcomes).filter(({ endedAt }) => endedAt < fallenAt);
        expect(served.length / 20).to.be.above(0.7 * capacity);
        const inDoubt = outcomes.filter(({ error }) => error && error.outcome !== "not-applied");
        expect(inDoubt).to.deep.equal([]);
        expect(requestCount / outcomes.length).to.be.below(1.2);
        const late = (await run(Promise.all(calm))).filter((at) => at.startedAt > fallenAt + 5_000);
        expect(Math.max(...late.map((at) => at.endedAt - at.startedAt))).to.be.below(100);
      });
    }
  }

  it("completes a burst that takes most of its timeout", async () => {
    const client = await connect();
    setFaults(sharedCpu(1_000, 500));

    const burst = Array.from({ length: 5_000 }, () => record(CALLS.puts(client)));

    expect(successesOf(await run(Promise.all(burst)))).to.have.length(5_000);
  });

  it("fails no call of many callers that each await theirs", async () => {
    const client = await connect();
    setFaults(sharedCpu(500));
    const work = async () => {
      while (performance.now() < 15_000) {
        await CALLS.puts(client);
      }
    };

    await run(Promise.all(Array.from({ length: 2_000 }, work)));

    expect(cluster.applied.length).to.be.above(7_000);
  });

  it("adds few requests while all nodes are slow", async () => {
    const client = await connect({ autoBatch: false });
    setFaults(sharedCpu(30));
    let callCount = 0;
    const work = async () => {
      for (; performance.now() < 20_000; callCount++) {
        await client.increment(`k${keyCount++}`);
      }
    };

    await run(Promise.all(Array.from({ length: 18 }, work)));

    expect(callCount).to.be.above(180);
    expect(cluster.requests.length / callCount).to.be.below(1.2);
  });

  it("sends a call about once while every node refuses it", async () => {
    const client = await connect();
    setFaults(refuse(OVERLOADED));

    const outcomes = await run(Promise.all(await offer(() => CALLS.puts(client), 20, 30_000)));

    expect(outcomes.filter(({ error }) => error?.outcome !== "not-applied")).to.deep.equal([]);
    const sendCount = cluster.calls.reduce((sum, { ops }) => sum + ops.length, 0);
    expect(sendCount / outcomes.length).to.be.below(1.2);
  });

  for (const [name, fault] of Object.entries({ crash, hang })) {
    it(`survives the loss of a node with an empty budget: ${name}`, async () => {
      const client = await connect({ autoBatch: false });
      setFaults(refuse(OVERLOADED));
      await run(Promise.all(Array.from({ length: 20 }, () => record(CALLS.puts(client)))));
      cluster.faults = { a: fault };

      const calls = Array.from({ length: 200 }, () => record(CALLS.puts(client)));

      expect(successesOf(await run(Promise.all(calls)))).to.have.length(200);
      expect(cluster.applied).to.have.length(201);
    });
  }

  it("makes its batches larger instead of its requests more", async () => {
    const client = await connect();
    setFaults(delay(400));

    const outcomes = await run(Promise.all(await offer(() => CALLS.puts(client), 200, 10_000)));

    expect(successesOf(outcomes)).to.have.length(outcomes.length);
    expect(cluster.calls.length).to.be.below(70);
  });

  it("waits longer for its probes while no node answers in time", async () => {
    const client = await connect({ autoBatch: false });
    setFaults(delay(8_000));

    void Promise.all(await offer(() => CALLS.puts(client), 2, 7_500));

    const probes = cluster.requests.filter(({ ops }) => ops.length === 0);
    expect(probes.length).to.be.at.most(6);
  });

  it("asks for the time only once while the calls that wait for it time out", async () => {
    setFaults(hang);
    const client = connectTo(cluster, { urls: ["http://a"] });
    clients.push(client);

    await run(Promise.all(await offer(() => CALLS.puts(client), 50, 3_000)));

    expect(cluster.requests.length).to.be.below(15);
  });

  it("holds no call up for long behind slow keys", async () => {
    const client = await connect();
    await run(Promise.all(await offer(() => CALLS.puts(client), 10, 1_000)));
    setFaults((serve, request) =>
      delay(request.ops[0]?.key.startsWith("slow") ? 8_000 : 1)(serve, request),
    );
    void Promise.all(await offer(() => client.put(`slow${keyCount++}`, 1), 10, 1_000));
    await time.clock.tickAsync(500);

    const outcomes = await run(Promise.all(await offer(() => CALLS.puts(client), 50, 3_000)));

    expect(Math.max(...outcomes.map((at) => at.endedAt - at.startedAt))).to.be.below(600);
  });

  it("keeps other calls fast beside a caller that always uses a slow key", async () => {
    const client = await connect();
    setFaults((serve, request) =>
      delay(request.ops.some(({ key }) => key === "slow") ? 3_000 : 2)(serve, request),
    );
    const slowCaller = (async () => {
      while (performance.now() < 20_000) {
        await client.get("slow");
      }
    })();

    const outcomes = await run(Promise.all(await offer(() => CALLS.puts(client), 10, 20_000)));
    await run(slowCaller);

    const slow = outcomes.filter(({ startedAt, endedAt }) => endedAt - startedAt > 200);
    expect(slow.length).to.be.below(0.1 * outcomes.length);
  });

  it("fails no call because the nodes are far away", async () => {
    setFaults(delay(300));
    const client = await connect({ timeoutMs: 1_000 });

    const call = () => client.put(`k${keyCount++}`, 1, { timeoutMs: 600 });
    const outcomes = await run(Promise.all(await offer(call, 50, 4_000)));

    expect(successesOf(outcomes)).to.have.length(outcomes.length);
  });

  it("fails no urgent call because it waits behind patient ones", async () => {
    setFaults(delay(300));
    const client = await connect();

    const call = async () => {
      void record(CALLS.puts(client));
      await sleep(20);
      await client.put(`k${keyCount++}`, 1, { timeoutMs: 400 });
    };
    const outcomes = await run(Promise.all(await offer(call, 25, 4_000)));

    expect(successesOf(outcomes)).to.have.length(outcomes.length);
  });

  it("sheds no load that slow nodes accept", async () => {
    const client = await connect();
    setFaults(delay(600));

    const outcomes = await run(Promise.all(await offer(() => CALLS.puts(client), 500, 10_000)));

    expect(successesOf(outcomes)).to.have.length(outcomes.length);
  });

  it("fails calls without a quorum quickly, and so holds up no others", async () => {
    const client = await connect();
    setFaults((serve) => serve(({ key }) => (key.startsWith("lost") ? NO_QUORUM : undefined)));

    const outcomes: Promise<Outcome>[] = [];
    const call = () => {
      outcomes.push(record(client.put(`lost${keyCount++}`, 1)));
      return CALLS.puts(client);
    };
    const others = await run(Promise.all(await offer(call, 100, 4_000)));

    expect(successesOf(others)).to.have.length(others.length);
    const lost = await run(Promise.all(outcomes));
    expect(Math.max(...lost.map((at) => at.endedAt - at.startedAt))).to.be.below(1_000);
  });

  it("does not take a stray refusal for an overload", async () => {
    const client = await connect();
    let sendCount = 0;
    setFaults((serve) => serve(() => (sendCount++ === 0 ? OVERLOADED : undefined)));
    await run(CALLS.puts(client));
    setFaults(delay(300));

    const call = () => client.put(`k${keyCount++}`, 1, { timeoutMs: 600 });
    const outcomes = await run(Promise.all(await offer(call, 25, 4_000)));

    expect(successesOf(outcomes)).to.have.length(outcomes.length);
  });

  it("fails no call if the nodes pause for five seconds", async () => {
    const client = await connect();
    setFaults((serve, request) => delay(Math.max(5_000 - performance.now(), 2))(serve, request));

    const outcomes = await run(Promise.all(await offer(() => CALLS.puts(client), 200, 8_000)));

    expect(successesOf(outcomes)).to.have.length(outcomes.length);
  });

  it("moves a large batch away from a node that passes its probes, and hangs on keys", async () => {
    const client = await connect();
    cluster.faults["a"] = (serve, request) =>
      (request.ops.length > 0 ? hang : delay(1))(serve, request);

    await run(Promise.all(Array.from({ length: 100 }, () => CALLS.puts(client))));

    expect(cluster.hosts).to.equal("a b");
  });

  it("has one probe of a node in flight, whatever is overdue there", async () => {
    const client = await connect({ autoBatch: false });
    setFaults(hang);

    const putLarge = () => client.put(`k${keyCount++}`, "x".repeat(100_000));
    void Promise.all(await offer(putLarge, 10, 1_500));

    const probes = cluster.requests.filter(({ ops }) => ops.length === 0);
    expect(probes.map(({ host }) => host)).to.deep.equal(["a", "b", "c"]);
  });

  it("waits longer before a hedge after a timeout", async () => {
    const client = await connect({ timeoutMs: 1_000 });
    setFaults(hang);
    const firstHedgeMs = async () => {
      await time.clock.tickAsync(60_000);
      cluster.requests = [];
      await run(record(client.get("k")));
      return (cluster.calls[1]?.sentAt ?? Infinity) - (cluster.calls[0]?.sentAt ?? 0);
    };

    expect(await firstHedgeMs()).to.be.below(0.6 * (await firstHedgeMs()));
  });
});
