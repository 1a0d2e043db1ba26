import { MAX_TAG_AGE_MS, type RepeatTag, UUID_V7_PATTERN } from "@dnd/api";
import { expect } from "chai";
import { Lanes } from "./lanes.ts";

const NOW = Date.UTC(2027, 0);

const laneOf = ({ idempotencyKey = "" }: RepeatTag) => idempotencyKey.slice(14);

describe("Lanes", () => {
  it("creates UUIDv7s with the given time", () => {
    const { idempotencyKey = "" } = new Lanes().acquire(NOW);

    expect(idempotencyKey).to.match(UUID_V7_PATTERN);
    expect(parseInt(idempotencyKey.replace("-", "").slice(0, 12), 16)).to.equal(NOW);
  });

  it("reuses a lane only after its release, and only once", () => {
    const lanes = new Lanes();
    const first = lanes.acquire(NOW);
    const concurrent = lanes.acquire(NOW + 1);
    lanes.release(first);
    lanes.release(first);

    const tags = [concurrent, lanes.acquire(NOW + 2), lanes.acquire(NOW + 3)];
    expect(tags.map((tag) => laneOf(tag) === laneOf(first))).to.deep.equal([false, true, false]);
  });

  for (const [situation, elapsedMs] of [
    ["within the same millisecond", 0],
    ["after the clock has gone back", -1],
    ["after its receipts have expired", MAX_TAG_AGE_MS + 1],
  ] as const) {
    it(`does not reuse a lane ${situation}`, () => {
      const lanes = new Lanes();
      const first = lanes.acquire(NOW);
      lanes.release(first);

      expect(laneOf(lanes.acquire(NOW + elapsedMs))).not.to.equal(laneOf(first));
    });
  }
});
