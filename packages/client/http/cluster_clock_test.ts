import { expect } from "chai";
import { ClusterClock } from "./cluster_clock.ts";
import { EPOCH_MS, useVirtualTime } from "./failover/_test_utils.ts";

describe("ClusterClock", () => {
  const time = useVirtualTime();
  let clock: ClusterClock;
  const nextTimestamp = () => Number(clock.createTimestamp()?.timestamp);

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

    expect(nextTimestamp() / 1000).to.be.closeTo(EPOCH_MS + 3_000, 1);
  });

  it("exceeds the previous timestamp, unless that stems from a wrong clock", () => {
    const first = nextTimestamp();
    clock.addSample(String(EPOCH_MS - 500), 0);
    expect(nextTimestamp()).to.equal(first + 1);

    clock.addSample(String(EPOCH_MS - 5_000), 0);
    expect(nextTimestamp()).to.equal((EPOCH_MS - 5_000) * 1000);
  });

  it("dates no write by a response that has waited, and asks once more", () => {
    clock = new ClusterClock();
    time.clock.tick(3_000);
    clock.addSample(String(EPOCH_MS), 0);
    clock.addSample(String(EPOCH_MS), 0);
    expect(clock.createTimestamp()).to.equal(undefined);
    expect(clock.isStale).to.equal(true);

    time.clock.tick(400);
    clock.addSample(String(EPOCH_MS + 3_200), 3_000);
    expect(clock.isStale).to.equal(false);
    expect(clock.createTimestamp(2_000)).to.equal(undefined);
    expect(clock.createTimestamp(60_000)).to.have.property("timestamp", (EPOCH_MS + 3_200) * 1000);
  });

  it("creates distinct UUIDv7s with the nodes' time", () => {
    const keys = Array.from({ length: 100 }, () =>
      String(clock.createIdempotencyKey()?.idempotencyKey),
    );

    expect(new Set(keys).size).to.equal(keys.length);
    for (const key of keys) {
      expect(key).to.match(/^[\da-f]{8}-[\da-f]{4}-7[\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}$/);
      expect(parseInt(key.replace("-", "").slice(0, 12), 16)).to.equal(EPOCH_MS);
    }
  });

  it("ignores a response without a valid time", () => {
    for (const header of [null, "", "soon", "-1", "1e30"]) {
      clock.addSample(header, 0);

      expect(Math.floor(nextTimestamp() / 1000)).to.equal(EPOCH_MS);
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
