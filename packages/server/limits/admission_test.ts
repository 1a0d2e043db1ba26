import { EventEmitter, once } from "node:events";
import { expect } from "chai";
import { Admission, ADMISSION_LIMITS, type AdmissionRequest, REJECTIONS } from "./admission.ts";
import { BUDGET_LIMITS, ByteBudget } from "./byte_budget.ts";

type SubmitOptions = Partial<AdmissionRequest> & { bodyBytes?: number };

/**
 * Each request resolves to "done" or to the reason for its rejection. No limit depends on time
 * unless a test sets it.
 */
function createAdmission(limits: Partial<typeof ADMISSION_LIMITS> = {}) {
  const budget = new ByteBudget({ ...BUDGET_LIMITS, totalBytes: 100, headroomBytes: 0 });
  const admission = new Admission({
    ...ADMISSION_LIMITS,
    targetDelayMs: Infinity,
    recoveryMs: Infinity,
    maxDelayMs: Infinity,
    timeSliceMs: Infinity,
    ...limits,
  });

  let unblock = () => {};
  const blocked = new Promise<void>((resolve) => {
    unblock = resolve;
  });

  async function submit(work: () => Promise<void>, options: SubmitOptions = {}) {
    const { bodyBytes = 0, ...request } = options;
    const lease = budget.lease(() => {});
    lease.forceResize(bodyBytes);
    const lane = { name: "default", maxRunning: 1 };
    try {
      if (admission.shouldShed(request.lane ?? lane)) {
        return "overloaded";
      }
      await admission.run(work, {
        lane,
        lease,
        costBytes: 0,
        isAbandoned: () => false,
        ...request,
      });
      return "done";
    } catch (error) {
      return Object.entries(REJECTIONS).find(([, rejection]) => rejection === error)?.[0] ?? error;
    } finally {
      lease.release();
    }
  }
  return { submit, block: () => blocked, unblock };
}

const finishAtOnce = () => Promise.resolve();
const mustNotRun = () => Promise.reject(new Error("the request has started"));

describe("Admission", () => {
  it("absorbs a burst, and starts its requests in order", async () => {
    const { submit } = createAdmission({ targetDelayMs: -1 });
    const lane = { name: "default", maxRunning: 128 };
    const started: number[] = [];
    const indexes = Array.from({ length: 1000 }, (_, index) => index);

    const results = await Promise.all(
      indexes.map((index) => submit(() => Promise.resolve(void started.push(index)), { lane })),
    );

    expect(new Set(results)).to.deep.equal(new Set(["done"]));
    expect(started).to.deep.equal(indexes);
  });

  it("sheds load once too many requests have arrived behind an overdue one", async () => {
    const { submit, block, unblock } = createAdmission({ targetDelayMs: -1, burstPerSlot: 1 });
    const accepted = [submit(block), submit(finishAtOnce), submit(finishAtOnce)];

    expect(await submit(mustNotRun)).to.equal("overloaded");
    unblock();
    expect(await Promise.all(accepted)).to.deep.equal(["done", "done", "done"]);
  });

  it("does not count a request twice that is checked early and then again", async () => {
    const lane = { name: "default", maxRunning: 1 };
    const admission = new Admission({ ...ADMISSION_LIMITS, targetDelayMs: -1, burstPerSlot: 1 });
    const request = { lane, lease: new ByteBudget().lease(() => {}), costBytes: 0 };
    const gate = new EventEmitter();
    const running = [async () => void (await once(gate, "open")), async () => {}].map((work) =>
      admission.run(work, { ...request, isAbandoned: () => false }),
    );

    const verdicts = [1, 2, 3].map(() => [
      admission.isOverloaded(lane),
      admission.shouldShed(lane),
    ]);

    expect(verdicts).to.deep.equal([
      [false, false],
      [false, true],
      [true, true],
    ]);
    gate.emit("open");
    await Promise.all(running);
  });

  it("serves one lane while another is stuck", async () => {
    const { submit, block, unblock } = createAdmission();
    void submit(block);

    expect(await submit(finishAtOnce, { lane: { name: "other", maxRunning: 1 } })).to.equal("done");
    unblock();
  });

  it("drops a waiting request whose deadline has passed or whose client has gone", async () => {
    const { submit, block, unblock } = createAdmission();
    void submit(block);

    expect(await submit(mustNotRun, { timeoutMs: 1 })).to.equal("queue-timeout");
    expect(await submit(mustNotRun, { isAbandoned: () => true })).to.equal("queue-timeout");
    unblock();
  });

  it("does not let queued bodies take the memory that their requests need to start", async () => {
    const { submit, block, unblock } = createAdmission({ maxQueuedBytes: 50 });
    void submit(block);

    const request = { bodyBytes: 20, costBytes: 30 };
    const results = Array.from({ length: 5 }, () => submit(finishAtOnce, request));
    unblock();

    expect((await Promise.all(results)).join()).to.equal(
      "done,done,overloaded,overloaded,overloaded",
    );
  });

  it("leaves memory for other lanes while one is stuck", async () => {
    const { submit, block, unblock } = createAdmission({ maxLaneBytes: 50 });
    const lane = { name: "stuck", maxRunning: 10 };
    for (let count = 0; count < 5; count++) {
      void submit(block, { lane, costBytes: 20 });
    }

    const result = await submit(finishAtOnce, { costBytes: 20 });
    unblock();
    expect(result).to.equal("done");
  });

  it("holds a request back until the budget has room for it", async () => {
    const { submit, block, unblock } = createAdmission();
    const request = { lane: { name: "bulk", maxRunning: 10 }, costBytes: 60 };
    void submit(block, request);

    expect(await submit(mustNotRun, { ...request, timeoutMs: 1 })).to.equal("queue-timeout");
    const waiting = submit(finishAtOnce, request);
    unblock();
    expect(await waiting).to.equal("done");
  });
});
