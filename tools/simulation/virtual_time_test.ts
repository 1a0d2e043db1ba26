import { nextVersion } from "@dnd/store/replica";
import { expect } from "chai";
import { rejects } from "node:assert/strict";
import { HOUR_MS, inVirtualTime, sleep } from "./virtual_time.ts";

describe("inVirtualTime", () => {
  it("advances both clocks to the next timer without waiting for it", async () => {
    const elapsed = await inVirtualTime(1, async () => {
      const wallStart = Date.now();
      const monotonicStart = performance.now();
      await sleep(HOUR_MS);
      return { wallMs: Date.now() - wallStart, monotonicMs: performance.now() - monotonicStart };
    });

    expect(elapsed).to.deep.equal({ wallMs: HOUR_MS, monotonicMs: HOUR_MS });
  });

  it("derives random numbers from the seed", async () => {
    const draw = (seed: number) => inVirtualTime(seed, async () => Math.random());

    expect(await draw(1)).to.equal(await draw(1));
    expect(await draw(1)).not.to.equal(await draw(2));
  });

  it("derives versions from the seed, whatever the process has written before", async () => {
    const write = (seed: number) => inVirtualTime(seed, async () => nextVersion(Date.now()));

    expect(await write(1)).to.equal(await write(1));
    expect(await write(1)).not.to.equal(await write(2));
  });

  it("reports a deadlock instead of hanging", async () => {
    const waitForever = () => new Promise<never>(() => {});

    await rejects(inVirtualTime(1, waitForever), /Deadlock/);
  });

  it("restores the globals when the program fails", async () => {
    const globals = () => [setTimeout, Date, performance, Math.random];
    const before = globals();

    await rejects(inVirtualTime(1, () => Promise.reject(new Error("Failed"))));

    expect(globals()).to.have.ordered.members(before);
  });
});
