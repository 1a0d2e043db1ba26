import { sleep } from "@dnd/async";
import { expect } from "chai";
import { failureOf, patiently } from "../_test_utils.ts";
import { runWithin, useVirtualTime } from "./_test_utils.ts";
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
  const time = useVirtualTime();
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
              request,
              signal,
              isBlocked,
              inputBytes: Math.max(...demand.inputBytes),
            });
      // Those that are still waiting time out when the test ends.
      ended.catch(() => undefined);
    }
    // The number of running operations takes a moment to rise to what the memory allows.
    await time.clock.tickAsync(400);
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

  it("is overloaded only once a delay stands, and only for that class", async () => {
    await countStarted(2_000, read("all"));
    expect(limits.isOverloadedBy(undefined, read("all"))).to.equal(false);
    await countStarted(2_000, round());
    await countStarted(100, read("one"));
    await time.clock.tickAsync(1_000);

    const classes = [read("all"), update("quorum"), read("one"), read("quorum")];
    expect(classes.map((each) => limits.isOverloadedBy(undefined, each))).to.deep.equal([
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
    await countStarted(1, write(8 * MIB), () => sleep(1_000));

    const options = { ...patiently(), request, isBlocked };
    const dropped = failureOf(runWithin(limits, write(MIB), hang, options));
    await time.clock.tickAsync(1_000);

    expect(await dropped).to.equal(REJECTIONS["queue-timeout"]);
    expect(await countStarted(8, write(MIB))).to.equal(8);
  });
});
