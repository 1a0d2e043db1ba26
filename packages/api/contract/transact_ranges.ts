// What keeps the function of `transact()` from acting on a read that the commit does not check.
import assert from "node:assert/strict";
import type { Transaction, TransactionListOptions } from "../key_value.ts";
import { assertRejectsWith, dnd, MINUTE_MS, outsideTransact } from "./subject.ts";

/** Registers the tests of the calls that do not go through `tx`. */
export function testTransactScope(): void {
  it("refuses each of them, names tx, and writes nothing", async () => {
    const key = "scope/count";
    const calls: (() => Promise<unknown>)[] = [
      () => dnd.get(key),
      () => dnd.entry(key),
      () => dnd.list(),
      () => dnd.entries().next(),
      () => dnd.watch().next(),
      () => dnd.put(key, 1),
      () => dnd.increment(key),
      () => dnd.update(key, () => 1),
      () => dnd.batch([{ op: "get", key }]),
      () => dnd.transaction([{ op: "get", key }]),
      () => dnd.transact((tx) => tx.put(key, 1)),
      () => dnd.deletePrefix(key),
      () => dnd.lock(key),
    ];

    for (const call of calls) {
      const running = dnd.transact(async (tx) => {
        await tx.get(key);
        await call();
        tx.put(key, 1);
      });

      await assert.rejects(running, { code: "invalid-argument", message: /\btx\b/ }, String(call));
    }
    assert.equal(await dnd.get(key), undefined);
  });

  it("allows those of other callers meanwhile, and those that follow the function", async () => {
    const [started, released] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    let later: Promise<unknown> | undefined;
    const running: Promise<void> = dnd.transact(async () => {
      later = released.promise.then(() => running).then(() => dnd.get("scope/other"));
      started.resolve();
      await released.promise;
    });

    await started.promise;
    await dnd.put("scope/other", 1);
    released.resolve();

    assert.equal(await later, 1);
  });

  it("lets the function release a lock", async () => {
    const lock = await dnd.lock("scope/lock", { ttlMs: 10 * MINUTE_MS });

    await dnd.transact(() => lock.release());

    assert.equal(await dnd.get("scope/lock"), undefined);
  });
}

/** Registers the tests of `tx.list()`. */
export function testTransactList(): void {
  it("lets only one of several callers take what each has found free", async () => {
    const book = (guest: number) =>
      dnd.transact(async (tx) => {
        const { items } = await tx.list({ prefix: "booked/" }, { guard: "guards/booked" });
        if (items.length === 0) {
          tx.put(`booked/${guest}`, guest);
        }
        return items.length === 0;
      });

    const results = await Promise.all([1, 2, 3, 4, 5].map(book));

    assert.equal(results.filter(Boolean).length, 1);
    assert.equal((await dnd.list({ prefix: "booked/" })).items.length, 1);
  });

  it("checks the guard also if it writes nothing, and then leaves it as it is", async () => {
    const [prefix, guard] = ["counted/", "guards/counted"];
    const add = async (tx: Transaction) => {
      await tx.list({ prefix }, { guard });
      tx.put(`${prefix}1`, 1);
    };
    let version: string | undefined;

    const count = await dnd.transact(async (tx) => {
      const { items } = await tx.list({ prefix }, { guard });
      version ??= await outsideTransact(async () => {
        await dnd.transact(add);
        return (await dnd.entry(guard))?.version;
      });
      return items.length;
    });

    assert.equal(count, 1);
    assert.equal((await dnd.entry(guard))?.version, version);
  });

  it("keeps the value, the type and the TTL of a guard", async () => {
    const guard = "guards/room";
    await dnd.put(guard, "a;b", { contentType: "text/csv", ttlMs: MINUTE_MS });
    const before = await dnd.entry(guard);

    await dnd.transact(async (tx) => {
      await tx.list({ prefix: "room/" }, { guard });
      tx.put("room/1", 1);
    });

    const after = await dnd.entry(guard);
    assert.notEqual(after?.version, before?.version);
    assert.deepEqual(after, { ...before, version: after?.version, modifiedAt: after?.modifiedAt });
  });

  it("loses no write of a listed key that has ignored the guard, and keeps its TTL", async () => {
    const key = "doubled/1";
    await dnd.put(key, 1, { ttlMs: MINUTE_MS });
    let interference: Promise<unknown> | undefined;

    await dnd.transact(async (tx) => {
      const options = { prefix: "doubled/", values: true } as const;
      const { items } = await tx.list<number>(options, { guard: "guards/doubled" });
      await (interference ??= outsideTransact(() => dnd.increment(key)));
      items.forEach((item) => tx.put(item.key, 2 * item.value));
    });

    const entry = await dnd.entry(key);
    assert.deepEqual([entry?.value, typeof entry?.expiresAt], [4, "number"]);
  });

  it("shows its own writes as they are then stored, in every range and page", async () => {
    const prefix = "own/";
    const ranges: TransactionListOptions[] = [false, true].flatMap((reverse) => [
      { prefix, reverse },
      { prefix, reverse, start: "own/b", end: "own/e" },
      { prefix, reverse, end: "" },
    ]);
    await dnd.batch(
      ["a", "b", "c", "e", "\uffee"].map((name) => ({ op: "put", key: prefix + name, value: 1 })),
    );

    const seen = await dnd.transact(async (tx) => {
      ["a", "b"].forEach((name) => tx.delete(prefix + name));
      ["own/d", "own/👋", "owner"].forEach((key) => tx.put(key, 5));
      tx.increment("own/e");
      return Promise.all([1, 2, Infinity].map((limit) => listAll(tx, ranges, limit)));
    });

    const stored = ranges.map((range) =>
      Array.fromAsync(dnd.entries({ ...range, values: true }), ({ key, value }) => [key, value]),
    );
    assert.deepEqual(seen, new Array(3).fill(await Promise.all(stored)));
  });

  it("returns a range of several pages whole", async () => {
    for (const part of ["a", "b"]) {
      const keys = Array.from({ length: 501 }, (_, index) => `whole/${part}${index}`);
      await dnd.batch(keys.map((key) => ({ op: "put", key, value: 1 })));
    }

    const page = await dnd.transact((tx) => tx.list({ prefix: "whole/" }, { guard: "guards/w" }));

    assert.deepEqual([page.items.length, page.cursor], [1002, undefined]);
  });

  it("refuses a guard within the range, where it would count as an item", async () => {
    const guard = "seats/guard";
    const addSeat = (range: TransactionListOptions) =>
      dnd.transact(async (tx) => {
        const { items } = await tx.list(range, { guard });
        tx.put(`seats/${items.length}`, true);
      });

    await assert.rejects(addSeat({ prefix: "seats/" }), {
      code: "invalid-argument",
      message: /outside/,
    });
    assert.deepEqual((await dnd.list({ prefix: "seats/" })).items, []);
    await addSeat({ prefix: "seats/", end: guard });
  });

  it("deletes a guard with its range, but not while it adds to the range", async () => {
    const guard = "guards/desks";
    const deleteGuard = (change: (tx: Transaction) => void) =>
      dnd.transact(async (tx) => {
        await tx.list({ prefix: "desks/" }, { guard });
        change(tx);
        tx.delete(guard);
      });

    await assert.rejects(
      deleteGuard((tx) => tx.put("desks/1", true)),
      { code: "invalid-argument", message: /"guards\/desks".*"desks\/1"/ },
    );
    assert.deepEqual((await dnd.list({ prefix: "desks/" })).items, []);

    await dnd.put("desks/1", true);
    await deleteGuard((tx) => tx.delete("desks/1"));
    assert.deepEqual((await dnd.list({ prefix: "desks/" })).items, []);
  });

  it("refuses a list without a guard, or with an option that it would ignore", async () => {
    const guard = "guards/refused";
    for (const args of [
      [{}],
      [{ guard }],
      [{ prefix: "refused/", r: "one" }, { guard }],
      [{ prefix: "refused/", cursor: "x" }, { guard }],
    ]) {
      const running = dnd.transact((tx) => tx.list(...(args as Parameters<Transaction["list"]>)));
      await assertRejectsWith(running, "invalid-argument");
    }
  });
}

/** Returns the keys and values of each range, which it lists in pages. */
function listAll(tx: Transaction, ranges: TransactionListOptions[], limit: number) {
  return Promise.all(
    ranges.map(async (range) => {
      const pairs: unknown[] = [];
      let cursor: string | undefined;
      do {
        const options = { ...range, values: true, limit, cursor };
        const page = await tx.list(options, { guard: "guards/own" });
        assert.ok(page.cursor === undefined || page.items.length === limit);
        pairs.push(...page.items.map(({ key, value }) => [key, value]));
        cursor = page.cursor;
      } while (cursor !== undefined);
      return pairs;
    }),
  );
}
