import { mock } from "node:test";
import { DndError } from "@dnd/api";
import { performance, sleep } from "@dnd/async";
import { expect } from "chai";
import { failureOf, patiently } from "../_test_utils.ts";
import { runWithin } from "./_test_utils.ts";
import { ClientRequest, REJECTIONS } from "./client_request.ts";
import { ConcurrencyLimits, type OperationClass, type RoundSize } from "./concurrency_limits.ts";

const MIB = 1024 * 1024;

const read = (level: OperationClass["level"]) => ({ kind: "read", level, bytes: 0 }) as const;
const write = (bytes: number) => ({ kind: "write", level: "one", bytes }) as const;
const update = (level: OperationClass["level"]) => ({ kind: "update", level, bytes: 0 }) as const;

function round({
  valueBytes = 0,
  inputBytes = [0],
  documentCount = 0,
  keyCount = 1,
} = {}): RoundSize {
  const keys = Array.from({ length: keyCount }, (_, index) => `key${index}`);
  return { keys, inputBytes, documentCount, measureValue: () => Promise.resolve(valueBytes) };
}

describe("ConcurrencyLimits", () => {
  let limits: ConcurrencyLimits;
  let testEnd: AbortController;
  const isBlocked = () => false;
  const hang = () => new Promise<void>(() => {});

  beforeEach(() => {
    limits = new ConcurrencyLimits();
    testEnd = new AbortController();
  });

  afterEach(() => {
    testEnd.abort();
    mock.restoreAll();
  });

  /** Submits operations or rounds that never end, and returns how many of them have started. */
  async function countStarted(
    count: number,
    demand: OperationClass | RoundSize,
    work = hang,
    request = new ClientRequest(),
  ) {
    const { signal } = testEnd;
    let startedCount = 0;
    const start = () => {
      startedCount++;
      return work();
    };
    for (let index = 0; index < count; index++) {
      const ended =
        "kind" in demand
          ? runWithin(limits, demand, start, { request, signal, isBlocked })
          : limits.runRound(demand, start, {
              signal,
              isBlocked,
              inputBytes: Math.max(...demand.inputBytes),
            });
      // Those that are still waiting time out when the test ends.
      ended.catch(() => undefined);
    }
    await sleep(1);
    return startedCount;
  }

  it("starts reads of one level while those of the others are stuck", async () => {
    for (const level of ["all", "quorum", "one"] as const) {
      expect(await countStarted(200, read(level))).to.equal(128);
    }
  });

  it("starts reads while writes of the same level are stuck", async () => {
    await countStarted(200, write(100));

    expect(await countStarted(200, read("one"))).to.equal(128);
  });

  it("lets the caller shed small patches of large documents, but not other updates", async () => {
    const refusal = new DndError("too-many-requests", "Overloaded");
    const onOverload = () => {
      throw refusal;
    };
    const claim = { ...patiently(), isBlocked, onOverload, inputBytes: 0 };
    await countStarted(100, round({ valueBytes: MIB }));
    await sleep(200);

    const patch = limits.runRound(round({ valueBytes: MIB }), hang, claim);

    expect(await failureOf(patch)).to.equal(refusal);
    expect(await limits.runRound(round(), async () => "done", claim)).to.equal("done");
  });

  it("starts few large writes at once, and small ones beside them", async () => {
    expect(await countStarted(60, write(MIB))).to.equal(8);
    expect(await countStarted(60, write(100))).to.equal(60);
  });

  it("starts more small writes of batches than of separate requests", async () => {
    expect(await countStarted(2000, write(100))).to.equal(128);

    const batched = new ClientRequest({ isBatched: true });
    expect(await countStarted(2000, { ...write(100), level: "all" }, hang, batched)).to.equal(1024);
  });

  it("starts a read while hundreds are waiting for large values", async () => {
    const fetch = () => limits.whileFetching("quorum", hang());

    expect(await countStarted(500, read("quorum"), fetch)).to.equal(500);
    expect(await countStarted(1, read("quorum"))).to.equal(1);
  });

  for (const [what, size, largeCount, smallCount] of [
    ["a large input", round({ inputBytes: [MIB] }), 4, 132],
    ["a large current value", round({ valueBytes: MIB }), 8, 128],
    ["the largest input", round({ inputBytes: [15 * MIB], keyCount: 2 }), 1, 132],
    ["many large current values", round({ valueBytes: 15 * MIB, keyCount: 15 }), 1, 132],
    ["very many keys", round({ keyCount: 1000 }), 2, 132],
  ] as const) {
    it(`starts few rounds with ${what} at once, and small ones beside them`, async () => {
      expect(await countStarted(100, size)).to.equal(largeCount);
      expect(await countStarted(200, round())).to.equal(smallCount);
    });
  }

  it("leaves room beside three hot documents, however many patches they have", async () => {
    await countStarted(4, round());

    expect(await countStarted(3, round({ valueBytes: 10_000, documentCount: 500 }))).to.equal(3);
    expect(await countStarted(200, round())).to.equal(32);
  });

  it("is overloaded only once a long queue has also waited, and only for that class", async () => {
    // With the real clock, a busy machine would let the queue wait while it is being filled.
    let now = performance.now();
    mock.method(performance, "now", () => now);
    await countStarted(2_000, read("all"));
    await countStarted(2_000, round());
    await countStarted(200, read("one"));
    expect(limits.isOverloaded(read("all"))).to.equal(false);

    now += 200;

    const classes = [read("all"), update("quorum"), read("one"), read("quorum")];
    expect(classes.map((each) => limits.isOverloaded(each))).to.deep.equal([
      true,
      true,
      false,
      false,
    ]);
  });

  it("reports a timeout in the queue as not applied", async () => {
    await countStarted(1, write(8 * MIB));
    const controller = new AbortController();

    const waiting = runWithin(limits, write(MIB), hang, {
      ...patiently(),
      signal: controller.signal,
      isBlocked,
    });
    controller.abort();

    expect(await failureOf(waiting)).to.include({ code: "timeout", outcome: "not-applied" });
    expect(limits.queuedCount).to.equal(0);
  });

  it("drops an operation whose client has left while it waited, and frees its share", async () => {
    const request = new ClientRequest({ client: { hasBackpressure: false, hasLeft: () => true } });
    void countStarted(1, write(8 * MIB), () => sleep(10));

    const dropped = runWithin(limits, write(MIB), hang, { ...patiently(), request, isBlocked });

    expect(await failureOf(dropped)).to.equal(REJECTIONS["queue-timeout"]);
    expect(await countStarted(8, write(MIB))).to.equal(8);
  });
});
