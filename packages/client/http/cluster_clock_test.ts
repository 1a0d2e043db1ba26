import { expect } from "chai";
import { ClusterClock } from "./cluster_clock.ts";
import { EPOCH_MS, useVirtualTime } from "./failover/_test_utils.ts";

describe("ClusterClock", () => {
  const time = useVirtualTime();
  let clock: ClusterClock;
  const nextTimestamp = () => Number(clock.createTag("write")?.timestamp);

  beforeEach(() => {
    clock = new ClusterClock();
    clock.addSample(String(EPOCH_MS), 0);
  });

  it("advances the nodes' time with the monotonic clock", () => {
    time.clock.tick(250);

    expect(nextTimestamp()).to.equal((EPOCH_MS + 250) * 1000);
  });

  it("keeps its precision after a slow response", () => {
    time.clock.tick(3_000);
    clock.addSample(String(EPOCH_MS + 10), 0);

    expect(nextTimestamp()).to.equal((EPOCH_MS + 3_000) * 1000);
  });

  it("exceeds the previous timestamp and the version of a fallback", () => {
    const first = nextTimestamp();
    clock.addSample(String(EPOCH_MS - 500), 0);
    expect(nextTimestamp()).to.equal(first + 1);

    clock.advancePast(EPOCH_MS + 2_000);
    expect(nextTimestamp()).to.be.above((EPOCH_MS + 2_000) * 1000);
  });

  it("disregards a previous timestamp that the nodes would refuse", () => {
    clock.advancePast(EPOCH_MS + 3_600_000);

    expect(nextTimestamp()).to.equal(EPOCH_MS * 1000);
  });

  it("creates distinct, ascending UUIDv7s with the nodes' time", () => {
    const keys = Array.from({ length: 100 }, () =>
      String(clock.createTag("update")?.idempotencyKey),
    );

    expect(keys).to.deep.equal([...new Set(keys)].sort());
    for (const key of keys) {
      expect(key).to.match(/^[\da-f]{8}-[\da-f]{4}-7[\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}$/);
      expect(parseInt(key.replace("-", "").slice(0, 12), 16)).to.equal(EPOCH_MS);
    }
  });

  it("creates no tag after a response without a valid time", () => {
    for (const header of [null, "", "soon", "-1", "1e30"]) {
      clock.addSample(String(EPOCH_MS), 0);
      clock.addSample(header, 0);

      expect(clock.createTag("write")).to.equal(undefined);
    }
  });

  it("is stale without a sample, with an old one, and after the wall clock has stepped", () => {
    expect(new ClusterClock().isStale).to.equal(true);
    time.clock.tick(299_000);
    expect(clock.isStale).to.equal(false);
    time.clock.tick(2_000);
    expect(clock.isStale).to.equal(true);

    clock.addSample(String(EPOCH_MS), performance.now());
    time.clock.setSystemTime(Date.now() + 5_000);
    expect(clock.isStale).to.equal(true);
  });
});
