import assert from "node:assert/strict";
import { getEventListeners, once } from "node:events";
import { expect } from "chai";
import { Deadline, SharedDeadlines, withTimeout } from "./deadline.ts";
import { sleep } from "./delay.ts";

const never = new Promise<never>(() => {});

describe("withTimeout", () => {
  it("resolves to the result of an operation that finishes in time", async () => {
    expect(await withTimeout(Promise.resolve(1), { timeoutMs: 60_000 })).to.equal(1);
  });

  it("aborts the operation and rejects at the timeout", async () => {
    let received: AbortSignal | undefined;
    const operation = (signal: AbortSignal) => {
      received = signal;
      return never;
    };

    await assert.rejects(withTimeout(operation, { timeoutMs: 1 }), {
      code: "timeout",
      outcome: "unknown",
    });
    expect(received?.aborted).to.equal(true);
  });

  it("lets the operation report its own result during the grace period", async () => {
    const operation = (signal: AbortSignal) => once(signal, "abort").then(() => "partial");
    expect(await withTimeout(operation, { timeoutMs: 1, graceMs: 60_000 })).to.equal("partial");
  });

  it("rejects with the reason of the caller's signal, without a grace period", async () => {
    const caller = new AbortController();
    const waiting = withTimeout(never, { graceMs: 60_000, signal: caller.signal });
    caller.abort(new Error("cancelled"));
    await assert.rejects(waiting, /cancelled/);
  });

  it("does not start an operation whose signal has already aborted", async () => {
    const signal = AbortSignal.abort(new Error("cancelled"));
    await assert.rejects(
      withTimeout(() => assert.fail("started"), { signal }),
      /cancelled/,
    );
  });
});

describe("Deadline", () => {
  it("applies only its latest time limit", async () => {
    const deadline = new Deadline({ timeoutMs: 1 });

    deadline.restart(undefined);
    await deadline.wait(sleep(10));
    deadline.restart(1);

    await assert.rejects(deadline.wait(never), { code: "timeout" });
    expect(deadline.hasExpired).to.equal(true);
  });

  it("rejects later waits with the reason of whichever signal aborted", async () => {
    const [first, second] = [new AbortController(), new AbortController()];
    const deadline = new Deadline({ signal: first.signal });
    deadline.abortWith(second.signal);

    second.abort(new Error("cancelled"));

    await assert.rejects(deadline.wait(never), /cancelled/);
    expect(deadline.signal.aborted).to.equal(true);
    expect(getEventListeners(first.signal, "abort")).to.deep.equal([]);
  });
});

describe("SharedDeadlines", () => {
  const deadlines = new SharedDeadlines({ maxTimeoutMs: 10_000, graceMs: 1 });

  it("shares neither short timeouts, which it would delay noticeably, nor unusually long ones", () => {
    const shared = Array.from({ length: 20 }, () => deadlines.after(10_000));
    shared.forEach((deadline) => deadline?.release());

    expect(shared).not.to.include(undefined);
    expect(new Set(shared).size).to.be.below(20);
    expect([100, 10_001].map((each) => deadlines.after(each))).to.deep.equal([
      undefined,
      undefined,
    ]);
  });

  it("rejects only the waits that outlast it, and gives later ones a new deadline", async () => {
    const deadline = deadlines.after(2_000) as Deadline;

    const stuck = deadline.wait(never);
    expect(await deadline.wait(Promise.resolve(1))).to.equal(1);
    await assert.rejects(stuck, { code: "timeout" });

    const later = deadlines.after(2_000);
    later?.release();
    expect(later?.signal.aborted).to.equal(false);
  });
});
