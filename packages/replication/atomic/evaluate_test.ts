import type { ChangeFunction } from "@dnd/api";
import type { Entry } from "@dnd/protocol";
import { applyExpiry, Clock, createEntry, nextVersion } from "@dnd/store/replica";
import { expect } from "chai";
import { evaluateAll } from "./evaluate.ts";

const TTL_MS = 80;
const EXPIRES_AT = Date.UTC(2030, 0);
const LEASE = createEntry({ key: "lock", value: Buffer.from("holder") }, EXPIRES_AT - TTL_MS, {
  ttlMs: TTL_MS,
});

/** Returns the time that a change receives, and whether it finds the lease held. */
function observe(stored: Entry, wallClock: () => number): { now: number; isHeld: boolean } {
  const seen = { now: NaN, isHeld: false };
  const change: ChangeFunction<unknown> = (current, now) => ({
    result: Object.assign(seen, { now, isHeld: current !== undefined }),
  });
  const { key } = stored;
  const { signal } = new AbortController();
  const command = { request: { key, change }, signal, wasProposed: false };
  const clock = new Clock({ wallClock, isTrusted: true });

  evaluateAll(key, stored, [command], nextVersion(EXPIRES_AT), clock);
  return seen;
}

describe("evaluateAll", () => {
  for (const tickMs of [1, 5_000]) {
    it(`ends a lease exactly at its expiry time if reading the clock takes ${tickMs} ms`, () => {
      for (let ticksLeft = 0; ticksLeft < 20; ticksLeft++) {
        let time = EXPIRES_AT - ticksLeft * tickMs;

        const { now, isHeld } = observe(LEASE, () => (time += tickMs));

        expect(isHeld, `${EXPIRES_AT - now} ms before the expiry`).to.equal(now < EXPIRES_AT);
      }
    });
  }

  it("starts a lease after the previous one if replicas with faster clocks have expired that", () => {
    const seen = observe(applyExpiry(LEASE, EXPIRES_AT), () => EXPIRES_AT - 3);

    expect(seen).to.deep.equal({ now: EXPIRES_AT, isHeld: false });
  });

  it("does not adopt the time of a wrong clock that has expired a value", () => {
    const time = EXPIRES_AT - 30_000;

    expect(observe(applyExpiry(LEASE, EXPIRES_AT), () => time).now).to.equal(time);
  });
});
