import { setTimeout } from "node:timers/promises";
import { expect } from "chai";
import { Admission, classOf, type RequestClass } from "./admission.ts";
import { ClientRequest, REJECTIONS } from "./client_request.ts";

const IDLE_LIMITS: ConstructorParameters<typeof Admission>[0] = {
  queuedCount: 0,
  isOverloadedBy: () => false,
};

interface Submission {
  requestClass?: RequestClass;
  timeoutMs?: number;
  hasLeft?: boolean;
  id?: string;
}

/** Each request resolves to "done" or to the reason for its rejection. */
function createAdmission(limits = IDLE_LIMITS) {
  const admission = new Admission(limits);

  let unblock = () => {};
  const blocked = new Promise<void>((resolve) => {
    unblock = resolve;
  });

  async function submit(
    work: () => Promise<unknown>,
    { requestClass = "list", timeoutMs = 600_000, hasLeft = false, id = "web" }: Submission = {},
  ) {
    try {
      if (admission.isOverloadedBy(id, requestClass)) {
        return "overloaded";
      }
      const client = { id, hasBackpressure: false, hasLeft: () => hasLeft };
      await admission.run(new ClientRequest({ timeoutMs, client }), work, requestClass);
      return "done";
    } catch (error) {
      return Object.entries(REJECTIONS).find(([, rejection]) => rejection === error)?.[0] ?? error;
    }
  }

  const occupyLists = (work = () => blocked) => {
    Array.from({ length: LISTS_AT_ONCE }, () => void submit(work));
  };
  return { submit, block: () => blocked, occupyLists, unblock, admission };
}

const finishAtOnce = () => Promise.resolve();
const mustNotRun = () => Promise.reject(new Error("the request has started"));

function blockEventLoop(durationMs: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, durationMs);
}

const LISTS_AT_ONCE = 4;
const READ = { requestClass: classOf("read", {}) };

describe("Admission", () => {
  it("leaves it to the concurrency limits to limit the running operations on keys", async () => {
    const { submit, block, unblock } = createAdmission();
    void submit(block, READ);

    expect(await submit(finishAtOnce, READ)).to.equal("done");
    unblock();
  });

  it("sheds the operations that the concurrency limits cannot keep up with", async () => {
    const { submit } = createAdmission({
      ...IDLE_LIMITS,
      isOverloadedBy: (_, { kind }) => kind === "read",
    });

    expect(await submit(mustNotRun, READ)).to.equal("overloaded");
    expect(await submit(finishAtOnce, { requestClass: classOf("write", {}) })).to.equal("done");
  });

  it("absorbs a burst of operations, and starts them in order over several time slices", async () => {
    const { submit } = createAdmission();
    const started: number[] = [];
    const start = async (index: number) => {
      blockEventLoop(index % 100 === 0 ? 15 : 0);
      started.push(index);
    };

    const indexes = Array.from({ length: 1000 }, (_, index) => index);
    const results = await Promise.all(indexes.map((index) => submit(() => start(index), READ)));

    expect(new Set(results)).to.deep.equal(new Set(["done"]));
    expect(started).to.deep.equal(indexes);
  });

  it("sheds the requests of a client whose delay stands", async () => {
    const { submit, occupyLists, unblock } = createAdmission();
    occupyLists();
    const accepted = [submit(finishAtOnce)];
    await setTimeout(550);

    expect(await submit(mustNotRun)).to.equal("overloaded");
    accepted.push(submit(finishAtOnce, { id: "other" }));
    unblock();
    expect(new Set(await Promise.all(accepted))).to.deep.equal(new Set(["done"]));
  });

  it("lets the event loop poll between slow starts", async () => {
    const { submit } = createAdmission();
    const events: string[] = [];
    const startSlowly = async () => {
      blockEventLoop(15);
      events.push("start");
      setImmediate(() => events.push("iteration"));
    };

    await Promise.all([submit(startSlowly, READ), submit(startSlowly, READ)]);

    expect(events.slice(0, 3)).to.deep.equal(["start", "iteration", "start"]);
  });

  it("neither starves nor sheds other requests during a backlog with backpressure", async () => {
    const { submit, admission } = createAdmission();
    const startSlowly = async () => blockEventLoop(1);
    const client = { id: "redis", hasBackpressure: true, hasLeft: () => false };
    const backlog = Array.from({ length: 2000 }, () =>
      admission.run(
        new ClientRequest({ timeoutMs: 600_000, client }),
        startSlowly,
        READ.requestClass,
      ),
    );
    await setTimeout(700);

    const classes = ["cluster", "list", classOf("write", {}, 2 ** 20), READ.requestClass] as const;
    const results = await Promise.all(
      classes.map((requestClass) => submit(finishAtOnce, { requestClass })),
    );

    expect(results).to.deep.equal(["done", "done", "done", "done"]);
    expect(admission.queuedCount).to.be.above(0);
    await Promise.all(backlog);
  });

  for (const stuck of ["list", "import", "delete", "export", "cluster"] as const) {
    it(`serves the other queues while the ${stuck} queue is stuck`, async () => {
      const { submit, block, unblock } = createAdmission();
      Array.from({ length: 128 }, () => void submit(block, { requestClass: stuck }));

      for (const requestClass of ["list", "import", "delete", "export", "cluster"] as const) {
        if (requestClass !== stuck) {
          expect(await submit(finishAtOnce, { requestClass })).to.equal("done");
        }
      }
      unblock();
    });
  }

  it("starts a small operation ahead of a backlog of large ones", async () => {
    const { submit, admission } = createAdmission();
    const requestClass = classOf("write", {}, 2 ** 20);
    const startSlowly = async () => blockEventLoop(11);
    const backlog = Array.from({ length: 10 }, () => submit(startSlowly, { requestClass }));

    await submit(finishAtOnce, READ);

    expect(admission.queuedCount).to.be.above(5);
    await Promise.all(backlog);
  });

  it("drops a waiting request whose deadline has passed or whose client has gone", async () => {
    const { submit, occupyLists, unblock } = createAdmission();
    occupyLists();

    expect(await submit(mustNotRun, { timeoutMs: 1 })).to.equal("queue-timeout");
    const abandoned = submit(mustNotRun, { hasLeft: true });
    unblock();
    expect(await abandoned).to.equal("queue-timeout");
  });
});
