import { expect } from "chai";
import { failureOf } from "../_test_utils.ts";
import { useVirtualTime } from "./_test_utils.ts";
import { ClientRequest, REJECTIONS } from "./client_request.ts";
import { ClientUsage } from "./client_usage.ts";
import { FairQueue } from "./fair_queue.ts";

describe("FairQueue", () => {
  const time = useVirtualTime();
  let queue: FairQueue;
  let usage: ClientUsage;
  /** The clients whose requests have started, or have been refused, in order. */
  let events: string[];

  beforeEach(() => {
    usage = new ClientUsage();
    queue = new FairQueue(1, usage);
    queue.tryAcquire();
    events = [];
  });

  function submit(id: string, { count = 1, hasBackpressure = false } = {}): void {
    for (let index = 0; index < count; index++) {
      const client = { id, hasBackpressure, hasLeft: () => false };
      queue.acquire(new ClientRequest({ client })).then(
        () => events.push(id),
        (error) => events.push(error === REJECTIONS["queue-timeout"] ? `${id} refused` : id),
      );
    }
  }

  /** Ends one running request in each interval. */
  async function serve(count: number, intervalMs: number): Promise<void> {
    for (let index = 0; index < count; index++) {
      await time.clock.tickAsync(intervalMs);
      queue.release();
    }
    await time.clock.tickAsync(0);
  }

  it("lets clients take turns", async () => {
    submit("heavy", { count: 100 });
    submit("light", { count: 2 });

    await serve(5, 1);

    expect(events).to.deep.equal(["heavy", "light", "heavy", "light", "heavy"]);
  });

  it("absorbs a burst of any length that is served quickly", async () => {
    submit("heavy", { count: 10_000 });

    for (let count = 0; count < 10; count++) {
      await time.clock.tickAsync(40);
      expect(queue.isOverloadedBy("heavy")).to.equal(false);
      Array.from({ length: 1_000 }, () => queue.release());
    }
    expect(queue.waitingCount).to.equal(0);
  });

  it("is overloaded only by a client whose delay stands, and only while it does", async () => {
    submit("heavy", { count: 5 });
    await serve(3, 250);
    submit("light");

    expect(["heavy", "light"].map((id) => queue.isOverloadedBy(id))).to.deep.equal([true, false]);
    await serve(3, 1);
    expect(queue.isOverloadedBy("heavy")).to.equal(false);
  });

  it("lets a light client go ahead of the heavy ones, in every second turn", async () => {
    for (const id of ["a", "b", "c"]) {
      Array.from({ length: 20 }, () => usage.record(id));
      submit(id);
    }
    submit("light", { count: 2 });

    await serve(3, 1);

    expect(events).to.deep.equal(["light", "a", "light"]);
  });

  it("refuses a client that floods it, even if another is heavier elsewhere", async () => {
    Array.from({ length: 10_000 }, () => usage.record("reader"));
    submit("uploader", { count: 100 });

    await serve(1, 600);

    expect(queue.isOverloadedBy("uploader")).to.equal(true);
  });

  it("refuses no light client for the delay that a heavy one causes", async () => {
    Array.from({ length: 20 }, () => usage.record("heavy"));
    submit("heavy", { count: 20 });
    submit("light", { count: 2 });
    await serve(1, 600);
    submit("light");

    expect(["heavy", "light"].map((id) => queue.isOverloadedBy(id))).to.deep.equal([true, false]);
    await serve(5, 600);
    expect(events.filter((event) => event.startsWith("light"))).to.have.members(
      Array(3).fill("light"),
    );
  });

  it("is not overloaded by a client that always has a request waiting briefly", async () => {
    submit("steady");
    for (let count = 0; count < 100; count++) {
      submit("steady");
      await serve(1, 40);
      expect(queue.isOverloadedBy("steady")).to.equal(false);
    }
  });

  it("gives the requests that join a standing delay one second, unless they cannot retry", async () => {
    submit("early", { count: 2 });
    await serve(1, 600);
    submit("late", { count: 2 });
    submit("redis", { hasBackpressure: true });

    await serve(2, 1_100);

    expect(events).to.deep.equal(["early", "early", "late refused", "late refused", "redis"]);
  });

  it("gives a client that is alone its full wait", async () => {
    submit("batch", { count: 2 });
    await serve(1, 600);
    submit("batch");

    await serve(2, 1_100);

    expect(events).to.deep.equal(["batch", "batch", "batch"]);
  });

  it("starts no request that has used half of its time", async () => {
    const client = { hasBackpressure: true, hasLeft: () => false };
    const result = failureOf(queue.acquire(new ClientRequest({ client, timeoutMs: 200 })));

    await serve(1, 101);

    expect(await result).to.equal(REJECTIONS["queue-timeout"]);
  });

  it("lets another request use what a waiting one lends, and then takes it back", async () => {
    await queue.lend(1, queue.acquire(new ClientRequest()));
    queue.release();

    expect(queue.tryAcquire()).to.equal(false);
  });
});
