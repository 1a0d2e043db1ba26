// The rules of hedging and repeating, through a real client in virtual time.
import type { WireResult } from "@dnd/api";
import { sleep } from "@dnd/async";
import { expect } from "chai";
import { rejectionOf } from "../../_test_utils.ts";
import type { Client, ClientOptions } from "../../create_client.ts";
import { createFetchClient, type HttpClient } from "../runtime/http_client.ts";
import { createKeyValueApi } from "../key_value.ts";
import { Transport } from "../transport.ts";
import {
  connectTo,
  crash,
  cutOff,
  delay,
  EPOCH_MS,
  FakeCluster,
  type Fault,
  hang,
  isTagged,
  loseResponse,
  NO_QUORUM,
  refusal,
  refuse,
  refuseTags,
  settle,
  useVirtualTime,
} from "../failover/_test_utils.ts";
import { MIN_DELAY_MS } from "./hedge_delay.ts";

const QUORUM = { w: "quorum" } as const;

/** Answers a batch with these results, without running it. */
function answer(...results: WireResult[]): Fault {
  const { buffer } = new TextEncoder().encode(JSON.stringify({ results }));
  return (serve) => ({ ...serve(() => NO_QUORUM), arrayBuffer: () => Promise.resolve(buffer) });
}

describe("Delivery", () => {
  let cluster: FakeCluster;
  let client: Client;

  afterEach(() => client.close());
  const time = useVirtualTime();
  const run = <T>(call: Promise<T>) => settle(time.clock, call);
  const errorOf = (call: Promise<unknown>) => run(rejectionOf(call));
  const everywhere = (fault: Fault) => ({ a: fault, b: fault, c: fault });
  const tags = () => cluster.calls.flatMap(({ ops }) => ops.map(isTagged));
  const shapes = () => cluster.calls.map(({ ops }) => ops.map(({ op }) => op).join(" "));

  /** Connects a client that knows the cluster's time. */
  async function connect(options: Partial<ClientOptions> = {}): Promise<void> {
    client = connectTo(cluster, options);
    await run(client.get("warm-up"));
    cluster.requests = [];
  }

  /** Waits for a call, and returns the hosts of its requests. */
  async function hostsOf(call: Promise<unknown>): Promise<string> {
    cluster.requests = [];
    await run(call);
    return cluster.hosts;
  }

  beforeEach(() => {
    cluster = new FakeCluster();
    return connect();
  });

  describe("hedging", () => {
    const CALLS: Record<string, () => Promise<unknown>> = {
      get: () => client.get("k"),
      put: () => client.put("k", 1),
      delete: () => client.delete("k"),
      increment: () => client.increment("k"),
      batch: () => client.batch([{ op: "increment", key: "k", by: 1 }]),
    };
    for (const [name, call] of Object.entries(CALLS)) {
      it(`serves ${name} once through the next node, whatever becomes of the first`, async () => {
        for (const fault of [hang, crash, loseResponse, delay(900), refuse(NO_QUORUM)]) {
          await client.close();
          cluster = new FakeCluster();
          await connect();
          cluster.faults = { a: fault };
          const startedAt = performance.now();

          await run(call());

          expect(cluster.hosts).to.equal("a b");
          expect(performance.now() - startedAt).to.be.below(250);
          await time.clock.tickAsync(1_000);
          expect(cluster.applied).to.have.length(name === "get" ? 0 : 1);
          expect(await hostsOf(client.get("next"))).to.equal("b");
        }
      });
    }

    it("keeps the first send open, and aborts the hedge if that loses", async () => {
      cluster.faults = { a: delay(300), b: hang };

      expect(await hostsOf(client.put("k", 1))).to.equal("a b");
      expect(cluster.calls[1]?.signal.aborted).to.equal(true);
    });

    it("goes on at once if the node of a hedge is down", async () => {
      cluster.faults = { a: hang, b: crash };

      expect(await hostsOf(client.put("k", 1, { timeoutMs: 300 }))).to.equal("a b c");
    });

    it("waits longer, and stays, after the first send has won", async () => {
      cluster.faults = everywhere(delay(300));

      expect(await hostsOf(client.put("k", 1))).to.equal("a b");
      expect(await hostsOf(client.put("k", 2))).to.equal("a");
    });

    it("hedges one request of a node in each delay", async () => {
      await connect({ autoBatch: false });
      cluster.faults = everywhere(hang);
      void Promise.allSettled(Array.from({ length: 20 }, (_, key) => client.put(`${key}`, 1)));

      await time.clock.tickAsync(550);

      expect(cluster.calls.filter(({ host }) => host !== "a")).to.have.length(2);
    });

    it("shares that turn among all connections to a single URL", async () => {
      await connect({ urls: ["http://a"], autoBatch: false });
      cluster.faults = { a: hang };
      void Promise.allSettled(Array.from({ length: 20 }, (_, key) => client.put(`${key}`, 1)));

      await time.clock.tickAsync(2_000);

      const times = cluster.calls.slice(20).map(({ sentAt }) => sentAt);
      const gaps = times.slice(1).map((sentAt, position) => sentAt - (times[position] as number));
      expect(gaps).to.have.length.above(0);
      expect(Math.min(...gaps)).to.be.at.least(MIN_DELAY_MS);
    });

    it("repeats all pending calls of a node as soon as one hedge has won", async () => {
      await connect({ autoBatch: false });
      cluster.faults = { a: hang };
      const startedAt = performance.now();

      await run(Promise.all(Array.from({ length: 20 }, (_, key) => client.put(`${key}`, 1))));

      expect(performance.now() - startedAt).to.be.below(250);
      expect(cluster.calls).to.have.length(40);
    });

    it("does not hedge while a value is uploaded to a node that works", async () => {
      cluster.faults = { a: (serve, request) => delay(request.ops.length * 2_000)(serve, request) };

      expect(await hostsOf(client.put("k", "x".repeat(100_000)))).to.equal("a");
    });

    it("does not hedge while a response is arriving", async () => {
      cluster.faults = {
        a(serve, { ops }) {
          const response = serve();
          const arrayBuffer = () => sleep(ops.length * 2_000).then(() => response.arrayBuffer());
          return { ...response, arrayBuffer };
        },
      };

      expect(await hostsOf(client.put("k", 1))).to.equal("a");
    });

    for (const [options, path] of [
      [{ w: "one" }, "/health"],
      [{}, "/health/ready"],
      [QUORUM, "/health/ready"],
    ] as const) {
      it(`probes ${path} instead of hedging a large write, and then moves the write`, async () => {
        cluster.faults = { a: hang };

        await run(client.put("k", "x".repeat(100_000), options));

        const requests = cluster.requests.map(({ host, path }) => `${host} ${path}`);
        expect(requests).to.deep.equal([
          "a /kv/k",
          `a ${path}`,
          `b ${path}`,
          `c ${path}`,
          "b /kv/k",
        ]);
      });
    }

    it("moves a large write away from a node whose probe shows that it is cut off", async () => {
      cluster.faults["a"] = (serve, request) =>
        (request.ops.length > 0 ? hang : cutOff)(serve, request);

      expect(await hostsOf(client.put("k", "x".repeat(100_000), QUORUM))).to.equal("a b");
    });

    it("stays on a node that fails its probe, if the others do no better", async () => {
      cluster.faults = everywhere(delay(1_200));

      expect(await hostsOf(client.put("k", "x".repeat(100_000), QUORUM))).to.equal("a");
      cluster.faults = {};
      expect(await hostsOf(client.get("k"))).to.equal("a");
    });

    it("repeats no large batch of a slow node, and still leaves a silent one", async () => {
      const putMany = () => Promise.all([...Array(100).keys()].map((n) => client.put(`k${n}`, n)));

      cluster.faults["a"] = (serve, request) => delay(request.ops.length * 10)(serve, request);
      expect(await hostsOf(putMany())).to.equal("a");
      cluster.faults = { a: hang };
      expect(await hostsOf(putMany())).to.equal("a b");
    });

    it("moves a large upload from a silent node to a distant one", async () => {
      cluster.faults = { a: hang, b: delay(400), c: delay(400) };

      expect(await hostsOf(client.put("k", "x".repeat(100_000), QUORUM))).to.equal("a b");
    });

    it("leaves a silent node although every call gives up before the delay", async () => {
      cluster.faults = { a: hang };

      await errorOf(client.put("k", 1, { timeoutMs: 50 }));
      await time.clock.tickAsync(500);

      expect(await hostsOf(client.put("k", 2))).to.equal("b");
    });

    it("moves to a new connection and channel if it has a single URL", async () => {
      const sent: string[] = [];
      const inner = createFetchClient(cluster.fetch);
      const http: HttpClient = {
        ...inner,
        request(url, request) {
          sent.push(`${request.channel} ${request.needsNewConnection ? "new" : "pooled"}`);
          return inner.request(request.channel === 0 ? url : url.replace("//a", "//b"), request);
        },
      };
      const transport = new Transport({ urls: ["http://a"], timeoutMs: 10_000, http });
      const api = createKeyValueApi(transport, { autoBatch: true });
      await run(api.get("k"));
      cluster.faults = { a: hang };

      await run(api.put("k", 1));
      await run(api.put("k", 2));

      expect(sent).to.deep.equal(["0 pooled", "0 pooled", "1 new", "1 pooled"]);
    });
  });

  describe("outcomes", () => {
    const partial = refuse({ ...NO_QUORUM, outcome: "partial" });
    for (const [name, fault, outcome] of [
      ["was refused", refuse(NO_QUORUM), "not-applied"],
      ["could not connect", crash, "not-applied"],
      ["lost its response", loseResponse, "unknown"],
      ["is unanswered", hang, "unknown"],
      ["reached some replicas", partial, "partial"],
    ] as const) {
      it(`reports ${outcome} if the first send ${name}, and the others are refused`, async () => {
        cluster.faults = { ...everywhere(refuse(NO_QUORUM)), a: fault };

        expect(await errorOf(client.put("k", 1, QUORUM))).to.include({
          code: "quorum-unavailable",
          outcome,
        });
      });
    }

    it("soon stops waiting for two silent nodes if the home finds no quorum", async () => {
      cluster.faults = { a: refuse(NO_QUORUM), b: hang, c: hang };
      const timedPut = async () => {
        const startedAt = performance.now();
        const { code, outcome } = await errorOf(client.put("k", 1, QUORUM));
        return { code, outcome, elapsedMs: performance.now() - startedAt };
      };

      const first = await timedPut();
      expect(first).to.include({ code: "quorum-unavailable", outcome: "unknown" });
      expect(first.elapsedMs).to.be.below(5_500);

      for (let count = 0; count < 5; count++) {
        const later = await timedPut();
        expect(later).to.include({ code: "quorum-unavailable", outcome: "not-applied" });
        expect(later.elapsedMs).to.be.below(1_000);
        await time.clock.tickAsync(3_000);
      }
    });

    it("ignores a first send's failed precondition once another send has begun", async () => {
      cluster.write("lock", 7);
      cluster.faults = { a: delay(0, 250), b: delay(200) };
      const other = connectTo(cluster, { urls: ["http://c"] });
      const release = sleep(100).then(() => other.delete("lock"));

      await run(Promise.all([client.put("lock", 1, { ifNoneMatch: "*" }), release]));

      expect(cluster.values).to.deep.equal([undefined, 1]);
    });

    it("reports a repeat's failed precondition as not applied", async () => {
      cluster.write("lock", 7);
      cluster.faults = { a: hang };

      const error = await errorOf(client.put("lock", 1, { ifNoneMatch: "*" }));

      expect(error).to.include({ code: "precondition-failed", outcome: "not-applied" });
      expect(cluster.calls.map(({ attempt }) => attempt)).to.deep.equal([1, 2]);
    });

    it("lets the first send end a call whose repeat was refused", async () => {
      cluster.faults = { a: delay(1_500), b: refuseTags };

      await run(client.increment("k"));

      expect(tags()).to.deep.equal([true, true]);
    });

    it("gives a silent first send two more seconds after a refused repeat", async () => {
      cluster.faults = { a: hang, b: refuseTags };
      const startedAt = performance.now();

      expect(await errorOf(client.increment("k"))).to.include({ outcome: "unknown" });
      expect(performance.now() - startedAt).to.be.within(2_200, 3_000);
      expect(tags()).to.deep.equal([true, true]);
    });

    it("counts a superseded repeat as a success only at the level one", async () => {
      cluster.write("k", 7, 5_000);
      cluster.faults = { a: loseResponse };
      await run(client.put("k", 1, { w: "one" }));

      cluster.faults = { b: loseResponse };
      expect(await errorOf(client.put("k", 2))).to.include({ outcome: "unknown" });
      expect(cluster.applied).to.deep.equal([]);
    });

    it("names the method and the key in an error", async () => {
      for (const fault of [hang, crash, refuse(NO_QUORUM)]) {
        cluster.faults = everywhere(fault);
        const calls = [
          client.get("g"),
          client.put("p", 1),
          client.delete("d"),
          client.increment("i"),
        ];

        const errors = await run(Promise.all(calls.map(rejectionOf)));

        expect(errors.map(({ message }) => message.split(":")[0])).to.deep.equal([
          'Cannot get "g"',
          'Cannot put "p"',
          'Cannot delete "d"',
          'Cannot increment "i"',
        ]);
      }
    });
  });

  describe("tags", () => {
    it("asks once for the cluster's time before its first writes, and after a clock step", async () => {
      client = connectTo(cluster, { autoBatch: false });
      await run(Promise.all([client.put("k", 1), client.put("l", 1)]));
      time.clock.setSystemTime(3_600_000);
      await run(client.put("k", 2));

      const paths = cluster.requests.map(({ path }) => path);
      expect(paths).to.deep.equal(["/health", "/kv/k", "/kv/l", "/health", "/kv/k"]);
      expect(Number(cluster.calls[2]?.ops[0]?.timestamp) / 1000).to.be.closeTo(EPOCH_MS, 100);
    });

    it("falls back to an untagged write, whose version dates no other write", async () => {
      cluster.write("k", 7, 9_000);

      await run(client.put("k", 1));
      await run(client.put("other", 2));

      expect(tags()).to.deep.equal([true, false, true]);
      expect(cluster.values).to.deep.equal([1, 2]);
      expect(Number(cluster.calls[2]?.ops[0]?.timestamp) / 1000).to.be.closeTo(EPOCH_MS, 100);
    });

    for (const w of ["one", undefined] as const) {
      it(`returns the stored version if a send is refused for its own twin, at w=${w}`, async () => {
        const refuseTwin: Fault = async (serve, { attempt }) => {
          await sleep(300);
          return serve(() => (attempt === 1 ? refusal("superseded") : undefined));
        };
        cluster.faults = { a: refuseTwin, b: loseResponse, c: loseResponse };

        const { acked } = await run(client.put("k", 1, { w }));

        expect(acked).to.equal(2);
        expect(cluster.values).to.deep.equal([1]);
      });
    }

    for (const [name, fault] of Object.entries({ hang, loseResponse })) {
      it(`does not repeat a fallback: ${name}`, async () => {
        cluster.faults = {
          a: (serve, request) => (request.ops.some(isTagged) ? refuseTags : fault)(serve, request),
        };
        const startedAt = performance.now();

        expect(await errorOf(client.increment("k"))).to.include({ outcome: "unknown" });
        expect(performance.now() - startedAt).to.be.below(3_000);
        expect(tags()).to.deep.equal([true, false]);
      });

      it(`sends a write once if the nodes send no time: ${name}`, async () => {
        cluster.hostsWithoutTime = ["a", "b", "c"];
        await connect();
        await hostsOf(client.put("warm-up", 1));
        cluster.requests = [];
        cluster.faults = { a: fault };

        expect(await errorOf(client.increment("k"))).to.include({ outcome: "unknown" });
        expect(tags()).to.deep.equal([false]);
      });
    }

    it("takes the time from another node if its home cannot confirm it", async () => {
      cluster.hostsWithoutTime = ["a"];
      await connect();

      await run(client.put("k", 1));

      expect(tags()).to.deep.equal([true]);
    });

    it("reports an invalid argument as such, although the node sends no time", async () => {
      cluster.hostsWithoutTime = ["a"];
      cluster.faults = { a: refuse(refusal("invalid-argument", 400)) };

      expect(await errorOf(client.put("k", 1))).to.include({ code: "invalid-argument" });
      expect(tags()).to.deep.equal([true]);
    });
  });

  describe("the order of a key", () => {
    it("sends one kind of write in a request, and no write after a read", async () => {
      await run(
        Promise.all([
          client.put("k", 1, QUORUM),
          client.put("k", 2, QUORUM),
          client.increment("k", QUORUM),
          client.get("k", { r: "quorum" }),
          client.increment("k", QUORUM),
        ]),
      );

      expect(shapes()).to.deep.equal(["put put", "increment get", "increment"]);
    });

    it("splits an explicit batch likewise", async () => {
      const increment = { op: "increment", key: "k", by: 1 } as const;

      await run(
        client.batch([
          { op: "put", key: "k", value: 1 },
          increment,
          { op: "get", key: "k" },
          increment,
        ]),
      );

      expect(shapes()).to.deep.equal(["put", "increment get", "increment"]);
    });

    it("skips the later phases of a key whose write is in doubt", async () => {
      cluster.faults = { a: loseResponse, b: refuseTags };

      await run(
        client.batch([
          { op: "increment", key: "k", by: 1 },
          { op: "delete", key: "k" },
        ]),
      );

      expect(shapes()).to.deep.equal(["increment", "increment"]);
    });

    it("does not go on with a key after a write of the same phase has ended in doubt", async () => {
      // The first put falls back, and is then not repeated. The second could still be.
      cluster.faults = { a: answer(refusal("outdated"), NO_QUORUM), b: loseResponse };

      const results = await run(
        client.batch([
          { op: "put", key: "k", value: 1 },
          { op: "put", key: "k", value: 2 },
        ]),
      );

      expect(results).to.have.nested.property("[0].error.outcome", "unknown");
      expect(results).to.have.nested.property("[1].error.outcome", "not-applied");
      expect(shapes()).to.deep.equal(["put put", "put"]);
      expect(cluster.values).to.deep.equal([1]);
    });

    it("sends a batch once if it would need many requests", async () => {
      cluster.faults = { a: loseResponse };
      const pair = [
        { op: "get", key: "k" },
        { op: "delete", key: "k" },
      ] as const;

      const error = await errorOf(client.batch(Array.from({ length: 10 }, () => pair).flat()));

      expect(error.outcome).to.equal("unknown");
      expect(cluster.applied).to.have.length(10);
      expect(tags()).not.to.include(true);
    });

    it("holds a tagged write back until the fallback before it has ended", async () => {
      cluster.faults = { a: answer(refusal("outdated"), NO_QUORUM) };

      await run(Promise.all([client.put("k", 1), client.put("k", 2)]));

      expect(shapes()).to.deep.equal(["put put", "put", "put"]);
      expect(cluster.values).to.deep.equal([1, 2]);
    });

    it("ignores a read that was answered behind an undecided write", async () => {
      cluster.faults = {
        a: answer({ ...NO_QUORUM, outcome: "unknown" }, refusal("not-found", 404)),
      };

      const [, value] = await run(Promise.all([client.put("k", 1), client.get("k")]));

      expect(value).to.equal(1);
    });
  });

  describe("the return to a node", () => {
    /** Lets the home fail one call, and returns how long the client then avoids it. */
    async function measureAbsenceMs(): Promise<number> {
      cluster.faults = { a: crash };
      await run(client.get("k"));
      cluster.faults = {};
      const leftAt = performance.now();
      while ((await hostsOf(client.get("k"))) !== "a") {
        await time.clock.tickAsync(500);
      }
      return performance.now() - leftAt;
    }

    it("needs two passed checks, and twice as many after each relapse", async () => {
      expect(await measureAbsenceMs()).to.be.within(2_000, 4_600);
      expect(await measureAbsenceMs()).to.be.within(6_000, 8_600);
      expect(await measureAbsenceMs()).to.be.within(14_000, 16_600);

      await time.clock.tickAsync(60_000);
      expect(await measureAbsenceMs()).to.be.within(2_000, 4_600);
    });

    it("stops checking while the client is unused, and resumes with the next call", async () => {
      cluster.faults = { a: hang };
      await run(client.get("k"));
      await time.clock.tickAsync(70_000);
      expect(time.clock.countTimers()).to.equal(0);

      cluster.faults = {};
      expect(await hostsOf(client.get("k"))).to.equal("b");
      await time.clock.tickAsync(4_100);
      expect(await hostsOf(client.get("k"))).to.equal("a");
    });
  });

  it("spreads clients evenly, and sends administrative calls to the first URL", async () => {
    for (let count = 0; count < 3; count++) {
      await using each = connectTo(cluster, { inOrder: false });
      await run(Promise.allSettled([each.get("k"), each.readiness()]));
    }

    expect(cluster.hosts.split(" ")).to.have.members(["a", "b", "c"]);
    const others = cluster.requests.filter(({ ops }) => ops.length === 0);
    expect(others.map(({ host }) => host)).to.deep.equal(["a", "a", "a"]);
  });
});
