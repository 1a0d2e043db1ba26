import { setTimeout } from "node:timers/promises";
import { expect } from "chai";
import {
  Admission,
  ADMISSION_LIMITS,
  type AdmissionRequest,
  REJECTIONS,
  SLOTS_PER_QUEUE,
} from "./admission.ts";

/**
 * Each request resolves to "done" or to the reason for its rejection. No limit depends on time
 * unless a test sets it.
 */
function createAdmission(limits: Partial<typeof ADMISSION_LIMITS> = {}) {
  const waitingReads = new Map<"one" | "quorum", number>();
  const admission = new Admission({
    isUpdatingLargeValue: (key) => key.startsWith("large/"),
    waitingReads: () => waitingReads,
    limits: {
      ...ADMISSION_LIMITS,
      targetDelayMs: Infinity,

      maxDelayMs: Infinity,
      timeSliceMs: Infinity,
      ...limits,
    },
  });

  let unblock = () => {};
  const blocked = new Promise<void>((resolve) => {
    unblock = resolve;
  });

  async function submit(
    work: (timeoutMs: number) => Promise<unknown>,
    request: Partial<AdmissionRequest> = {},
  ) {
    try {
      if (admission.isOverloaded(request.queue ?? "one", request.updates?.[0]?.key)) {
        return "overloaded";
      }
      await admission.run(work, {
        queue: "one",
        slots: SLOTS_PER_QUEUE,
        timeoutMs: Infinity,
        isAbandoned: () => false,
        ...request,
      });
      return "done";
    } catch (error) {
      return Object.entries(REJECTIONS).find(([, rejection]) => rejection === error)?.[0] ?? error;
    }
  }
  return { submit, block: () => blocked, unblock, waitingReads };
}

const finishAtOnce = () => Promise.resolve();
const mustNotRun = () => Promise.reject(new Error("the request has started"));

function updateOf(key: string, op: "increment" | "patch" = "increment"): Partial<AdmissionRequest> {
  return { queue: "update quorum", slots: 1, updates: [{ op, key }] };
}

describe("Admission", () => {
  it("starts a read while those in all slots are waiting for large values", async () => {
    const { submit, block, unblock, waitingReads } = createAdmission();
    const waiting = Array.from({ length: SLOTS_PER_QUEUE }, () => submit(block, { slots: 1 }));

    waitingReads.set("quorum", SLOTS_PER_QUEUE);
    expect(await submit(mustNotRun, { slots: 1, timeoutMs: 1 })).to.equal("queue-timeout");
    waitingReads.set("one", SLOTS_PER_QUEUE);
    expect(await submit(finishAtOnce, { slots: 1 })).to.equal("done");

    unblock();
    await Promise.all(waiting);
  });

  for (const [what, requestOf] of Object.entries({
    "increments of one key": () => updateOf("hot"),
    "increments of ten keys": (index: number) => updateOf(`hot/${index % 10}`),
    "patches of three keys": (index: number) => updateOf(`hot/${index % 3}`, "patch"),
    "updates of large values": (index: number) => updateOf(`large/${index}`),
  })) {
    it(`starts an update while hundreds of ${what} are waiting`, async () => {
      const { submit, block, unblock } = createAdmission();
      const waiting = Array.from({ length: 500 }, (_, index) => submit(block, requestOf(index)));

      expect(await submit(finishAtOnce, updateOf("other"))).to.equal("done");

      unblock();
      expect(new Set(await Promise.all(waiting))).to.deep.equal(new Set(["done"]));
      // This request needs every slot, so it starts only if all have been returned.
      expect(await submit(finishAtOnce, { queue: "update quorum" })).to.equal("done");
    });
  }

  it("counts a whole slot for a key whose first update has ended", async () => {
    const { submit, block, unblock } = createAdmission({ maxDelayMs: 0 });
    for (let index = 0; index < SLOTS_PER_QUEUE; index++) {
      const first = submit(finishAtOnce, updateOf(`key/${index}`));
      void submit(block, updateOf(`key/${index}`));
      await first;
    }

    const twoSlots = { ...updateOf("other"), slots: 2 };
    expect(await submit(finishAtOnce, twoSlots)).not.to.equal("done");
    unblock();
  });

  it("sheds only the updates of the key that is overloaded", async () => {
    const { submit, block, unblock } = createAdmission({ targetDelayMs: -1, burstSlots: 1 });
    const hot = Array.from({ length: 200 }, () => submit(block, updateOf("hot", "patch")));

    expect(await hot.at(-1)).to.equal("overloaded");
    expect(await submit(finishAtOnce, updateOf("other"))).to.equal("done");
    unblock();
  });

  it("absorbs a burst, and starts its requests in order", async () => {
    const { submit } = createAdmission({ targetDelayMs: -1 });

    const started: number[] = [];
    const indexes = Array.from({ length: 1000 }, (_, index) => index);

    const results = await Promise.all(
      indexes.map((index) => submit(() => Promise.resolve(void started.push(index)), { slots: 1 })),
    );

    expect(new Set(results)).to.deep.equal(new Set(["done"]));
    expect(started).to.deep.equal(indexes);
  });

  it("sheds load once too many requests have arrived behind an overdue one", async () => {
    const { submit, block, unblock } = createAdmission({
      targetDelayMs: -1,
      burstSlots: 2 * SLOTS_PER_QUEUE,
    });
    const accepted = [submit(block), submit(finishAtOnce), submit(finishAtOnce)];

    expect(await submit(mustNotRun)).to.equal("overloaded");
    unblock();
    expect(await Promise.all(accepted)).to.deep.equal(["done", "done", "done"]);
  });

  it("serves one queue while another is stuck", async () => {
    const { submit, block, unblock } = createAdmission();
    void submit(block);

    expect(await submit(finishAtOnce, { queue: "all" })).to.equal("done");
    unblock();
  });

  it("drops a waiting request whose deadline has passed or whose client has gone", async () => {
    const { submit, block, unblock } = createAdmission();
    void submit(block);

    expect(await submit(mustNotRun, { timeoutMs: 1 })).to.equal("queue-timeout");
    expect(await submit(mustNotRun, { isAbandoned: () => true })).to.equal("queue-timeout");
    unblock();
  });

  it("deducts the wait from the timeout of a request", async () => {
    const { submit } = createAdmission();
    let remainingMs = Infinity;
    void submit(() => setTimeout(1).then(() => setTimeout(50)));

    await submit(async (timeoutMs) => (remainingMs = timeoutMs), { timeoutMs: 60_000 });

    expect(remainingMs).to.be.below(59_960);
  });
});
