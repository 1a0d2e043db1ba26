// The contract suite covers locks on real nodes. These tests need faults at exact moments, so they
// run in virtual time against a model of one linearizable key.
import assert from "node:assert/strict";
import { once } from "node:events";
import { DndError, type Item, type LockOptions, type PutOptions } from "@dnd/api";
import type { Clock } from "@sinonjs/fake-timers";
import { expect } from "chai";
import { sleep, withTimeout } from "@dnd/async";
import { inVirtualTime } from "./_test_utils.ts";
import { acquireLock } from "./lock.ts";
import type { LockTarget } from "./lock_record.ts";

const TTL_MS = 15_000;

type Method = keyof LockTarget["store"];

/** Stands between a client and the key. `apply` executes the request. */
type Network = (apply: () => unknown, method: Method) => Promise<unknown>;

const healthy: Network = async (apply) => apply();
const hang = () => new Promise<never>(() => {});

/** Passes the next request of one method to `fault`, and all others to the key. */
function onNext(faultyMethod: Method, fault: Network): Network {
  let hasFailed = false;
  return (apply, method) => {
    const isFaulty = method === faultyMethod && !hasFailed;
    hasFailed ||= isFaulty;
    return (isFaulty ? fault : healthy)(apply, method);
  };
}

const loseResponse: Network = (apply) => {
  apply();
  return hang();
};

class ModelKey {
  #item: Pick<Item, "value" | "version" | "expiresAt"> | undefined;
  #writeCount = 0;

  read(now = Date.now()) {
    return (this.#item?.expiresAt ?? 0) > now ? this.#item : undefined;
  }

  write(value: unknown, { ifMatch, ttlMs = 0 }: PutOptions, now: number) {
    if (this.read(now)?.version !== ifMatch) {
      throw new DndError("precondition-failed", "The precondition failed");
    }
    const version = String(++this.#writeCount).padStart(9, "0");
    this.#item = value === undefined ? undefined : { value, version, expiresAt: now + ttlMs };
    return { version };
  }
}

class ModelClient {
  network = healthy;
  /** How far the clock of this client's coordinator is ahead. */
  skewMs = 0;
  readonly requests: Method[] = [];
  readonly #key: ModelKey;

  constructor(key: ModelKey) {
    this.#key = key;
  }

  lock(options?: LockOptions) {
    const now = () => Date.now() + this.skewMs;
    const store = {
      entry: (_: string, call: PutOptions) =>
        this.#send("entry", call, () => this.#key.read(now())),
      put: (_: string, value: unknown, call: PutOptions) =>
        this.#send("put", call, () => this.#key.write(value, call, now())),
      delete: (_: string, call: PutOptions) =>
        this.#send("delete", call, () => this.#key.write(undefined, call, now())),
    } as LockTarget["store"];
    return acquireLock({ key: "job", store, closing: new AbortController().signal }, options);
  }

  #send(method: Method, options: PutOptions, apply: () => unknown): Promise<unknown> {
    this.requests.push(method);
    return withTimeout(() => this.network(apply, method), options);
  }
}

describe("acquireLock", () => {
  let clock: Clock;
  let key: ModelKey;
  let client: ModelClient;
  let rival: ModelClient;

  function test(title: string, body: () => Promise<void>): void {
    it(title, () =>
      inVirtualTime((virtualClock) => {
        clock = virtualClock;
        key = new ModelKey();
        [client, rival] = [new ModelClient(key), new ModelClient(key)];
        return body();
      }),
    );
  }

  test("polls more often while the lock changes hands than while one holder keeps it", async () => {
    const countPolls = async (nextHolder: () => string) => {
      const waiter = new ModelClient(key);
      waiter.network = async () => ({ value: { lockHolder: nextHolder() } });
      await assert.rejects(waiter.lock({ waitMs: 10_000 }), { code: "lock-held" });
      return waiter.requests.length;
    };

    const whileKept = await countPolls(() => "leader");
    const whileBusy = await countPolls(() => crypto.randomUUID());

    expect(whileKept).to.be.within(35, 60);
    expect(whileBusy).to.be.above(2 * whileKept);
  });

  test("polls with reads only, and acquires soon after a release", async () => {
    const lock = await rival.lock();
    const waiting = client.lock();
    await sleep(4 * TTL_MS);
    expect(client.requests).not.to.include("put");

    await lock.release();

    await withTimeout(waiting, { timeoutMs: 500 });
  });

  test("sends one request if waitMs is 0 and the lock is held", async () => {
    await rival.lock();

    await assert.rejects(client.lock({ waitMs: 0 }), { code: "lock-held" });
    expect(client.requests).to.deep.equal(["entry"]);
  });

  test("reports an outage that began during the wait, and not the holder before it", async () => {
    await rival.lock();
    const attempt = client.lock({ waitMs: 5_000 });
    await sleep(1_000);

    client.network = () => Promise.reject(new DndError("quorum-unavailable", "No quorum"));

    await assert.rejects(attempt, { code: "quorum-unavailable" });
  });

  test("recognizes its own acquisition after a lost response, even if waitMs is 0", async () => {
    client.network = onNext("put", loseResponse);

    const { token } = await client.lock({ waitMs: 0 });

    expect(token).to.equal(key.read()?.version);
  });

  test("undoes an acquisition that completes after the caller has cancelled", async () => {
    const caller = new AbortController();
    client.network = onNext("put", async (apply) => {
      caller.abort(new RangeError("Cancelled"));
      await sleep(100);
      return apply();
    });

    await assert.rejects(client.lock({ signal: caller.signal }), RangeError);
    await sleep(200);

    expect(client.requests).to.include("delete");
    expect(key.read()).to.equal(undefined);
  });

  test("does not return a lease that was over before it was confirmed", async () => {
    client.network = onNext("put", async (apply) => {
      const result = apply();
      await sleep(2000);
      return result;
    });

    const lock = await client.lock({ ttlMs: 1000 });

    expect(lock.signal.aborted).to.equal(false);
  });

  test("waits through an outage, and reports it if the wait ends first", async () => {
    client.network = () => Promise.reject(new DndError("quorum-unavailable", "No quorum"));
    const waiting = client.lock();

    await assert.rejects(client.lock({ waitMs: 5000 }), { code: "quorum-unavailable" });
    client.network = healthy;
    await waiting;
  });

  test("does not wait if no node can be reached at the start", async () => {
    client.network = () => Promise.reject(new DndError("unreachable", "Connection refused"));

    await assert.rejects(client.lock(), { code: "unreachable" });
  });

  for (const [fault, network] of Object.entries({ request: hang, response: loseResponse })) {
    test(`keeps the lock if the ${fault} of a renewal is lost`, async () => {
      const lock = await client.lock();
      client.network = onNext("put", network);

      await assert.rejects(rival.lock({ waitMs: 2 * TTL_MS }), { code: "lock-held" });
      expect(lock.signal.aborted).to.equal(false);
    });

    test(`frees the lock if the ${fault} of the release is lost`, async () => {
      const lock = await client.lock();
      client.network = onNext("delete", network);

      await lock.release();

      expect(key.read()).to.equal(undefined);
    });
  }

  const refuse: Network = () => Promise.reject(new DndError("quorum-unavailable", "No quorum"));
  for (const [fault, network] of Object.entries({ refused: refuse, lost: hang })) {
    test(`keeps a long lock if its renewals are ${fault} until 15 s before its end`, async () => {
      const ttlMs = 3_600_000;
      // The pauses between the retries are random, so one lock could be lucky.
      const holders = Array.from({ length: 5 }, () => new ModelClient(new ModelKey()));
      const locks = await Promise.all(holders.map((holder) => holder.lock({ ttlMs })));
      holders.forEach((holder) => (holder.network = network));
      await sleep((ttlMs * 2) / 3 - 15_000);

      holders.forEach((holder) => (holder.network = healthy));
      await sleep(30_000);

      expect(locks.map(({ signal }) => signal.aborted)).not.to.include(true);
    });
  }

  test("keeps a short lock if each request takes a quarter of its TTL", async () => {
    client.network = (apply) => sleep(250).then(apply);
    const lock = await client.lock({ ttlMs: 1_000 });

    await sleep(5_000);

    expect(lock.signal.aborted).to.equal(false);
  });

  test("acquires a lock that is held only briefly without a long pause", async () => {
    const lock = await rival.lock();
    void sleep(5).then(lock.release);

    await withTimeout(client.lock(), { timeoutMs: 30 });
  });

  test("frees the lock while a renewal is in flight", async () => {
    const lock = await client.lock();
    client.network = onNext("put", loseResponse);
    while (key.read()?.version === lock.token) {
      await sleep(100);
    }

    await lock.release();

    expect(key.read()).to.equal(undefined);
  });

  test("counts the lease from the request, and aborts before a fast clock expires it", async () => {
    [client.skewMs, rival.skewMs] = [-1000, 1000];
    client.network = onNext("put", async (apply) => {
      const result = apply();
      client.network = hang;
      await sleep(2900);
      return result;
    });
    const { signal } = await client.lock();
    const abortedAt = once(signal, "abort").then(() => performance.now());

    await rival.lock();

    expect(performance.now() - (await abortedAt)).to.be.at.least(3000);
    expect(signal.reason).to.include({ code: "lock-lost" });
  });

  test("shows the loss after a pause, before any timer has run", async () => {
    let wasAborted = false;
    setTimeout(() => (wasAborted = lock.signal.aborted), 1);
    const lock = await client.lock();

    clock.jump(TTL_MS);

    expect(wasAborted).to.equal(true);
  });

  test("never has two holders, however requests are delayed and lost", async () => {
    let seed = 1;
    const random = () => (seed = (seed * 48_271) % 0x7fffffff) / 0x7fffffff;
    const delay = () => sleep(random() < 0.2 ? random() * 2 * TTL_MS : random() * 50);
    const holders: { token: string; signal: AbortSignal }[] = [];

    const compete = async (skewMs: number) => {
      const competitor = new ModelClient(key);
      competitor.skewMs = skewMs;
      competitor.network = (apply) => delay().then(apply).finally(delay);

      while (holders.length < 100) {
        await using lock = await competitor.lock();
        const previous = holders.at(-1);
        assert(previous === undefined || (previous.signal.aborted && previous.token < lock.token));
        holders.push({ token: lock.token, signal: lock.signal });
        await sleep(random() * 2 * TTL_MS);
      }
    };

    await Promise.all([-1000, 0, 1000].map(compete));
  });
});
