import assert from "node:assert/strict";
import { once } from "node:events";
import { setTimeout } from "node:timers/promises";
import { assertRejectsWith, dnd } from "./subject.ts";

/** A lock that no test outlasts, however slow the machine is. */
const LONG_LEASE = { ttlMs: 600_000 };

/** Registers the tests of `lock()`. */
export function testLocks(): void {
  for (const key of ["lock/plain", "lock/../dotted"]) {
    it(`admits one holder of ${key} at a time, each with a greater token`, async () => {
      const tokens: string[] = [];
      let holderCount = 0;
      const hold = async () => {
        await using lock = await dnd.lock(key, LONG_LEASE);
        assert.equal(++holderCount, 1);
        tokens.push(lock.token);
        await dnd.get(key);
        holderCount--;
      };

      await Promise.all([hold(), hold(), hold(), hold()]);

      assert.deepEqual(tokens, [...new Set(tokens)].sort());
      assert.equal(await dnd.get(key, { r: "quorum" }), undefined);
    });
  }

  it("gives up after waitMs", async () => {
    await using lock = await dnd.lock("lock/busy", { ...LONG_LEASE, waitMs: 0 });

    for (const waitMs of [0, 50]) {
      await assertRejectsWith(dnd.lock("lock/busy", { waitMs }), "lock-held");
    }
    assert.equal(lock.signal.aborted, false);
  });

  it("cancels the wait, but not the lock, when the caller's signal aborts", async () => {
    const caller = new AbortController();
    const options = { ...LONG_LEASE, signal: caller.signal };
    await using lock = await dnd.lock("lock/cancel", options);
    const waiting = dnd.lock("lock/cancel", options);

    caller.abort(new RangeError("Cancelled"));

    await assert.rejects(waiting, RangeError);
    assert.equal(lock.signal.aborted, false);
  });

  it("renews the lock, and keeps its token", async () => {
    await using lock = await dnd.lock("lock/renewed", { ttlMs: 6000 });
    const { token } = lock;
    const read = () => dnd.entry("lock/renewed", { r: "quorum" });

    while ((await read())?.version === token) {
      await setTimeout(50);
    }

    assert.notEqual(await read(), undefined);
    assert.deepEqual([lock.token, lock.signal.aborted], [token, false]);
  });

  it("aborts the signal once the key is gone", async () => {
    await using lock = await dnd.lock("lock/deleted", { ttlMs: 1000 });
    const aborted = once(lock.signal, "abort");

    await dnd.delete("lock/deleted", { w: "quorum" });

    await aborted;
    assert.throws(() => lock.signal.throwIfAborted(), { code: "lock-lost" });
  });

  it("never releases the lock of a later holder", async () => {
    const { release, signal, token } = await dnd.lock("lock/stale", LONG_LEASE);
    await dnd.delete("lock/stale", { w: "quorum" });
    await using successor = await dnd.lock("lock/stale", LONG_LEASE);

    await release();
    await release();

    assert.equal(signal.aborted, true);
    assert.ok(successor.token > token);
    await assertRejectsWith(dnd.lock("lock/stale", { waitMs: 0 }), "lock-held");
  });

  it("leaves an ordinary value alone", async () => {
    for (const value of ["text", null, { holder: "Jack" }, new Uint8Array([1])]) {
      await dnd.put("lock/value", value, { w: "quorum" });

      await assertRejectsWith(dnd.lock("lock/value"), "wrong-type");
      assert.deepEqual(await dnd.get("lock/value", { r: "quorum" }), value);
    }
  });

  it("rejects an invalid key or option", async () => {
    const invalidTtls = [0, 99, NaN, Infinity, "1000"].map((ttlMs) => ({ ttlMs }));
    const invalidWaits = [-1, NaN, "0"].map((waitMs) => ({ waitMs }));

    for (const options of [...invalidTtls, ...invalidWaits, 5000]) {
      const locked = dnd.lock("lock/invalid", options as never);
      await assertRejectsWith(locked, "invalid-argument");
    }
    await assertRejectsWith(dnd.lock(""), "invalid-key");
  });
}
