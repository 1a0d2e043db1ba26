import assert from "node:assert/strict";
import type { Transaction, TransactionOperation, TransactionPutOptions } from "../key_value.ts";
import { assertRejectsWith, dnd, JSON_TEXT, MINUTE_MS, outsideTransact } from "./subject.ts";

/** Operations that fail on a key whose value is 1, with the code and the status of each. */
const FAILURES: [Partial<TransactionOperation>, string, number][] = [
  [{ op: "check", ifNoneMatch: "*" }, "precondition-failed", 412],
  [{ op: "put", value: 2, ifMatch: null }, "precondition-failed", 412],
  [{ op: "increment", by: -2, min: 0 }, "out-of-range", 409],
  [{ op: "touch", key: "transaction/absent" }, "not-found", 404],
  [{ op: "check" }, "invalid-argument", 400],
  [{ op: "check", ifMatch: undefined }, "invalid-argument", 400],
  [{ op: "increment", by: undefined }, "invalid-argument", 400],
  [{ op: "put", key: "", value: 1 }, "invalid-key", 400],
  [{ op: "put", value: new Map() }, "invalid-argument", 400],
  [{ op: "put", value: 1, ttlMs: -1 }, "invalid-argument", 400],
  [{ op: "modify" as never }, "invalid-argument", 400],
  [{ op: "rename" as never }, "invalid-argument", 400],
];

/** Registers the tests of `transaction()`. */
export function testTransactions(): void {
  it("applies operations in order, and returns the results of a batch", async () => {
    const [a, b] = ["transaction/a", "transaction/b"];

    const results = await dnd.transaction([
      { op: "get", key: a },
      { op: "put", key: a, value: { n: 1 } },
      { op: "check", key: a, ifMatch: "*" },
      { op: "patch", key: a, value: { m: 2 } },
      { op: "touch", key: a, ttlMs: MINUTE_MS },
      { op: "get", key: a },
      { op: "increment", key: b, by: 3 },
      { op: "delete", key: b },
    ]);

    const [absent, , check, patch, , get, increment, deletion] = results;
    const statuses = results.map(({ status }) => status);
    assert.deepEqual(statuses, [404, 200, 200, 200, 200, 200, 200, 204]);
    assert.equal(absent?.error?.code, "not-found");
    assert.deepEqual(check, { status: 200 });
    assert.deepEqual(patch?.value, { n: 1, m: 2 });
    assert.deepEqual(get?.item, await dnd.entry(a));
    assert.equal(increment?.value, 3);
    assert.equal(deletion?.existed, true);
    assert.equal(await dnd.get(b), undefined);
  });

  it("gives the keys with one TTL the same expiry time", async () => {
    const keys = Array.from({ length: 1000 }, (_, index) => `transaction/ttl/${index}`);

    await dnd.transaction(keys.map((key) => ({ op: "put", key, value: 1, ttlMs: MINUTE_MS })));

    const items = await Array.fromAsync(dnd.entries({ prefix: "transaction/ttl/" }));
    assert.equal(items.length, keys.length);
    assert.equal(new Set(items.map(({ expiresAt }) => expiresAt)).size, 1);
  });

  it("applies nothing if an operation fails or is invalid, and names it", async () => {
    const [first, key] = ["transaction/first", "transaction/one"];
    await dnd.put(key, 1);

    for (const [fields, code, status] of FAILURES) {
      const failing = { key, ...fields } as TransactionOperation;
      const running = dnd.transaction([{ op: "put", key: first, value: 1 }, failing]);

      const expected = { code, status, index: 1, key: failing.key, outcome: "not-applied" };
      await assert.rejects(running, expected, `${failing.op}: ${code}`);
    }
    assert.deepEqual([await dnd.get(first), await dnd.get(key)], [undefined, 1]);
  });

  it("names the failed check of a transaction that only reads", async () => {
    const running = dnd.transaction([
      { op: "get", key: "transaction/absent" },
      { op: "check", key: "transaction/also absent", ifMatch: "*" },
    ]);

    const expected = { code: "precondition-failed", index: 1, outcome: "not-applied" };
    await assert.rejects(running, expected);
  });

  it("takes from 0 to 1,000 operations", async () => {
    const increments = (count: number) =>
      new Array<TransactionOperation>(count).fill({ op: "increment", key: "transaction/count" });

    assert.deepEqual(await dnd.transaction([]), []);
    await assertRejectsWith(dnd.transaction(increments(1001)), "invalid-argument");
    assert.equal((await dnd.transaction(increments(1000))).at(-1)?.value, 1000);
  });
}

/** Registers the tests of `transact()`. */
export function testTransact(): void {
  it("loses none of several concurrent transfers", async () => {
    const [alice, bob] = ["transact/alice", "transact/bob"];
    await dnd.put(alice, 100);

    const transfer = async (tx: Transaction) => {
      const [from = 0, to = 0] = await Promise.all([tx.get<number>(alice), tx.get<number>(bob)]);
      tx.put(alice, from - 1);
      tx.put(bob, to + 1);
      return to + 1;
    };
    const results = await Promise.all([1, 2, 3, 4, 5].map(() => dnd.transact(transfer)));

    assert.deepEqual(results.sort(), [1, 2, 3, 4, 5]);
    assert.deepEqual([await dnd.get(alice), await dnd.get(bob)], [95, 5]);
  });

  it("starts again if a key that it has only read, and found absent, is created", async () => {
    await dnd.transact(async (tx) => {
      const source = await tx.get("transact/source");
      await outsideTransact(() => dnd.put("transact/source", "new", { ifMatch: null })).catch(
        () => {},
      );
      tx.put("transact/copy", source ?? "absent");
    });

    assert.equal(await dnd.get("transact/copy"), "new");
  });

  for (const ending of ["returns", "throws"]) {
    it(`discards what its function ${ending} after inconsistent reads`, async () => {
      const [a, b] = [`transact/${ending}/a`, `transact/${ending}/b`];
      let callCount = 0;

      const running = dnd.transact(async (tx) => {
        callCount++;
        const first = await tx.get(a);
        // Every attempt meets a write, which a reader must still get past.
        await outsideTransact(() =>
          dnd.transaction([a, b].map((key) => ({ op: "increment", key }))),
        );
        const seen = `${String(first)} ${String(await tx.get(b))}`;
        return ending === "returns" ? seen : Promise.reject(new Error(seen));
      });

      assert.equal(await running.catch((error: Error) => error.message), "1 1");
      assert.equal(callCount, 2);
    });
  }

  it("writes nothing if its function throws", async () => {
    const failure = new Error("Insufficient funds");

    const running = dnd.transact((tx) => {
      tx.put("transact/thrown", 1);
      throw failure;
    });

    await assert.rejects(running, (error) => error === failure);
    assert.equal(await dnd.get("transact/thrown"), undefined);
  });

  it("reports a write that fails, without starting again", async () => {
    const running = dnd.transact(async (tx) => {
      await tx.get("transact/unread");
      tx.put("transact/refused", 1);
      tx.put("transact/refused", 2, { ifMatch: null });
    });

    const expected = { code: "precondition-failed", index: 1, outcome: "not-applied" };
    await assert.rejects(running, { ...expected, key: "transact/refused" });
  });

  it("reads its own writes as they are then stored", async () => {
    const keyOf = (name: string) => `transact/own/${name}`;
    const keys = ["put", "deleted", "counter", "document", "touched"].map(keyOf);
    await dnd.put(keyOf("deleted"), 1);
    await dnd.put(keyOf("counter"), 5, { ttlMs: MINUTE_MS });
    await dnd.put(
      keyOf("document"),
      '{"id":9007199254740993,"a":{"b":1,"c":[2]},"d":3}',
      JSON_TEXT,
    );
    await dnd.put(keyOf("touched"), "text", { ttlMs: MINUTE_MS });
    const readAll = (reader: Pick<Transaction, "entry">) =>
      Promise.all(
        keys.map(async (key) => {
          const item = await reader.entry(key, { raw: true });
          return item && [item.value, item.size, item.contentType, "expiresAt" in item];
        }),
      );

    const seen = await dnd.transact(async (tx) => {
      const value = { n: 1 };
      tx.put(keyOf("put"), value, { ttlMs: MINUTE_MS });
      value.n++;
      assert.deepEqual(await tx.get(keyOf("put")), { n: 1 });
      tx.patch(keyOf("put"), { m: { gone: null } });
      tx.delete(keyOf("deleted"));
      tx.increment(keyOf("counter"), { by: 2 });
      tx.patch(keyOf("document"), { a: { b: null, "e,": "}" }, d: {} });
      tx.touch(keyOf("touched"));
      return readAll(tx);
    });

    assert.deepEqual(seen, await readAll(dnd));
    assert.equal(await dnd.get(keyOf("counter")), 7);
  });

  it("keeps the TTL of a key that it has read, unless it is given one or null", async () => {
    const key = "transact/ttl";
    const rewrite = async (options?: TransactionPutOptions) => {
      const predicted = await dnd.transact(async (tx) => {
        await tx.get(key);
        tx.put(key, 2, options);
        return (await tx.entry(key))?.expiresAt;
      });
      const stored = (await dnd.entry(key))?.expiresAt;
      assert.equal(typeof predicted, typeof stored);
      return stored;
    };

    assert.equal(await rewrite(), undefined);
    const expiresAt = await rewrite({ ttlMs: MINUTE_MS });
    assert.equal(typeof expiresAt, "number");
    assert.equal(await rewrite(), expiresAt);
    assert.equal(await rewrite({ ifMatch: "*" }), expiresAt);
    await assert.rejects(rewrite({ ifMatch: null }), { code: "precondition-failed" });
    assert.equal(await rewrite({ ttlMs: null }), undefined);

    await rewrite({ ttlMs: MINUTE_MS });
    await dnd.transact((tx) => tx.put(key, "unread"));
    assert.equal((await dnd.entry(key))?.expiresAt, undefined);
  });

  for (const read of ["first", "repeated"]) {
    it(`commits nothing if its function does not await a ${read} read`, async () => {
      const [stock, order] = ["transact/unawaited/stock", "transact/unawaited/order"];
      await dnd.put(stock, 5);
      const takeOne = async (tx: Transaction) => tx.put(stock, Number(await tx.get(stock)) - 1);
      let unawaited: Promise<void> | undefined;

      const running = dnd.transact(async (tx) => {
        if (read === "repeated") {
          await tx.get(stock);
        }
        unawaited = takeOne(tx);
        tx.put(order, 1);
      });

      await assert.rejects(running, { code: "invalid-argument", message: /await is missing/ });
      // Nothing handles this promise in an application, so its rejection would end the process.
      await unawaited;
      assert.deepEqual([await dnd.get(stock), await dnd.get(order)], [5, undefined]);
    });
  }

  it("commits nothing if a read that it does not await ends together with its own", async () => {
    const [stock, order] = ["transact/overtaken/stock", "transact/overtaken/order"];
    let unawaited: Promise<void> | undefined;

    const running = dnd.transact(async (tx) => {
      const read = tx.get(stock);
      // Each layer of asynchronous helpers delays the write by a microtask.
      const layers = Array.from({ length: 10 }, () => (value: unknown) => value);
      unawaited = layers
        .reduce((value, layer) => value.then(layer), read)
        .then(() => tx.put(stock, 4));
      await read;
      tx.put(order, 1);
    });

    await assert.rejects(running, { code: "invalid-argument", message: /await is missing/ });
    await unawaited;
    assert.deepEqual([await dnd.get(stock), await dnd.get(order)], [undefined, undefined]);
  });

  it("refuses a write after its function has ended", async () => {
    const { tx } = await dnd.transact((tx) => ({ tx }));

    assert.throws(() => tx.put("transact/late", 1), { code: "invalid-argument" });
  });

  it("times out in a function that hangs, without writing", async () => {
    const hang = (tx: Transaction) => new Promise(() => tx.put("transact/hung", 1));

    const running = dnd.transact(hang, { timeoutMs: 20 });

    await assert.rejects(running, { code: "timeout", outcome: "not-applied" });
  });
}
