// Writes over a `fetch` that may send a request twice, through a real client in virtual time.
import { sleep } from "@dnd/async";
import { expect } from "chai";
import { rejectionOf } from "../../_test_utils.ts";
import { type Client, createClient } from "../../create_client.ts";
import {
  crash,
  cutOff,
  delay,
  FakeCluster,
  type Fault,
  hang,
  refusal,
  refuse,
  refuseTags,
  settle,
  useVirtualTime,
} from "./_test_utils.ts";

const overload = refuse(refusal("too-many-requests", 429));

/** Applies a request, and answers only its resend. */
function resent(resend: Fault, meanwhile: () => void = () => {}): Fault {
  return async (serve, request) => {
    serve();
    await sleep(10);
    meanwhile();
    return resend(serve, request);
  };
}

describe("A write over fetch", () => {
  let cluster: FakeCluster;
  let client: Client;

  afterEach(() => client.close());
  const time = useVirtualTime();
  const run = <T>(call: Promise<T>) => settle(time.clock, call);

  beforeEach(async () => {
    cluster = new FakeCluster();
    const urls = ["http://a", "http://b", "http://c"];
    client = createClient({ urls, fetch: cluster.fetch, inOrder: true, onDegraded() {} });
    await run(client.get("warm-up"));
    cluster.requests = [];
  });

  for (const w of [undefined, "quorum", "one"] as const) {
    it(`does not overwrite a write that came before its resend, at w=${w}`, async () => {
      cluster.faults = { a: resent(delay(0), () => cluster.write("k", 2)) };

      await run(client.put("k", 1, { w }));

      cluster.faults = {};
      expect(await run(client.get("k"))).to.equal(2);
    });
  }

  for (const [name, resend] of Object.entries({ crash, overload, refuseTags })) {
    it(`counts once if its resend meets ${name}`, async () => {
      cluster.faults = { a: resent(resend) };

      await run(Promise.allSettled([client.increment("k")]));

      expect(cluster.values).to.deep.equal([1]);
    });

    it(`reports an unknown outcome if every node answers with ${name}`, async () => {
      cluster.faults = { a: resent(resend), b: resend, c: resend };

      expect(await run(rejectionOf(client.increment("k")))).to.include({ outcome: "unknown" });
    });
  }

  it("marks no send as the first", async () => {
    await run(client.increment("k"));

    expect(cluster.calls.map(({ attempt }) => attempt)).to.deep.equal([undefined]);
  });

  it("reports an invalid write as not applied", async () => {
    cluster.faults = { a: refuse(refusal("invalid-key", 400)) };

    expect(await run(rejectionOf(client.put("k", 1)))).to.include({ outcome: "not-applied" });
  });

  it("is stored although the key has a later timestamp", async () => {
    cluster.write("k", 7, 9_000);

    await run(client.put("k", 1));

    expect(await run(client.get("k"))).to.equal(1);
  });

  it("does not wait for a home that waits for its majority", async () => {
    const awaitMajority: Fault = (serve, request) =>
      (request.ops[0]?.idempotencyKey === undefined ? cutOff : hang)(serve, request);
    cluster.faults = { a: awaitMajority, b: hang, c: hang };

    expect(await run(client.put("k", 1, { timeoutMs: 4_000 }))).to.include({ degraded: true });
  });

  it("goes on to a node that has a majority", async () => {
    cluster.faults = { a: cutOff };

    expect(await run(client.put("k", 1))).not.to.have.property("degraded");
    expect(cluster.values).to.deep.equal([1]);
  });

  it("is degraded if it was sent with both tags, although the majority has returned", async () => {
    const regainMajority: Fault = (serve, request) =>
      (request.ops[0]?.timestamp === undefined ? cutOff : delay(1))(serve, request);
    cluster.faults = { a: regainMajority, b: regainMajority, c: regainMajority };

    expect(await run(client.put("k", 1))).to.include({ degraded: true });
    expect(await run(client.put("k", 2))).not.to.have.property("degraded");
  });

  for (const [name, fault] of Object.entries({ crash, hang, cutOff })) {
    it(`is degraded if its home is cut off, and the other nodes ${name}`, async () => {
      cluster.faults = { a: cutOff, b: fault, c: fault };
      const startedAt = performance.now();

      for (const value of [1, 2, 3]) {
        expect(await run(client.put("k", value))).to.include({ degraded: true });
      }

      expect(cluster.values).to.deep.equal([1, 2, 3]);
      expect(performance.now() - startedAt).to.be.below(1_500);
    });
  }
});
