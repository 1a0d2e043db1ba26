import assert from "node:assert/strict";
import type { Conflict, Preconditions } from "../options.ts";
import { assertRejectsWith, dnd, JSON_TEXT, MINUTE_MS, outsideTransact } from "./subject.ts";

const decode = (bytes: unknown) => new TextDecoder().decode(bytes as Uint8Array);

/** Registers the tests of `increment()`. */
export function testIncrement(): void {
  for (const key of ["count/plain", "count/../dotted"]) {
    it(`starts ${key} at 0, and applies the TTL only then`, async () => {
      const first = await dnd.increment(key, { ttlMs: MINUTE_MS });
      const second = await dnd.increment(key, { by: -5, ttlMs: 2 * MINUTE_MS });

      assert.deepEqual([first.value, second.value, await dnd.get(key)], [1, -4, -4]);
      assert.equal(typeof first.expiresAt, "number");
      assert.equal(second.expiresAt, first.expiresAt);
    });

    it(`adds to ${key} only if its preconditions hold`, async () => {
      const increment = (options: Preconditions) => dnd.increment(`${key}/if`, options);

      await assertRejectsWith(increment({ ifMatch: "*" }), "precondition-failed");
      const { version } = await increment({ ifNoneMatch: "*" });
      await assertRejectsWith(increment({ ifNoneMatch: "*" }), "precondition-failed");
      assert.equal((await increment({ ifMatch: version })).value, 2);
      await assertRejectsWith(increment({ ifMatch: version }), "precondition-failed");
    });
  }

  it("checks the preconditions of each increment in a batch", async () => {
    const operation = { op: "increment", key: "count/once", ifNoneMatch: "*" } as const;
    const results = await dnd.batch([operation, operation]);

    const outcomes = results.map(({ value, error }) => error?.code ?? value);
    assert.deepEqual(outcomes, [1, "precondition-failed"]);
  });

  it("gives each of several concurrent increments the result of its own precondition", async () => {
    const results = await Promise.allSettled(
      [{ ifMatch: "0" }, {}].map((options) => dnd.increment("count/mixed", options)),
    );

    assert.deepEqual(
      results.map(({ status }) => status),
      ["rejected", "fulfilled"],
    );
  });

  it("starts again once the key has expired", async () => {
    await dnd.increment("count/expired", { by: 7, ttlMs: 1 });
    while ((await dnd.get("count/expired")) !== undefined) {
      await new Promise((resolve) => setTimeout(resolve, 1));
    }

    const { value, expiresAt } = await dnd.increment("count/expired");
    assert.deepEqual([value, expiresAt], [1, undefined]);
  });

  it("accepts an integer in any JSON notation", async () => {
    for (const [text, sum] of Object.entries({ "1e3": 1001, "-0": 1, "2.0": 3, " 4\n": 5 })) {
      await dnd.put("count/notation", text, JSON_TEXT);
      assert.equal((await dnd.increment("count/notation")).value, sum, text);
    }
  });

  it("changes nothing if the value is not an integer", async () => {
    for (const value of [1.5, "1", null, [1], { n: 1 }]) {
      const { version } = await dnd.put("count/other", value);

      await assertRejectsWith(dnd.increment("count/other"), "wrong-type");
      assert.equal((await dnd.entry("count/other"))?.version, version);
    }
  });

  it("adds to a counter that a Redis client has stored as text, and keeps it text", async () => {
    const key = "redis/0/visits";
    await dnd.put(key, "41");

    assert.equal((await dnd.increment(key)).value, 42);
    assert.equal((await dnd.batch([{ op: "increment", key }]))[0]?.value, 43);
    assert.equal(await dnd.get(key), "43");
  });

  it("stays within the safe integers", async () => {
    const by = Number.MIN_SAFE_INTEGER;
    assert.equal((await dnd.increment("count/large", { by })).value, by);
    await assertRejectsWith(dnd.increment("count/large", { by: -1 }), "overflow");

    await dnd.put("count/large", "9007199254740993", JSON_TEXT);
    await assertRejectsWith(dnd.increment("count/large", { by: -9 }), "overflow");
  });

  for (const key of ["bounded/plain", "bounded/../dotted"]) {
    it(`lets ${key} reach its bounds, and changes nothing beyond them`, async () => {
      const add = (by: number) => dnd.increment(key, { by, min: 0, max: 3 });
      const refusal = { code: "out-of-range", status: 409, outcome: "not-applied" };

      await assert.rejects(add(-1), { ...refusal, message: /-1 to 0 .* minimum of 0/ });
      assert.equal(await dnd.get(key), undefined);

      const { version } = await add(3);
      await assert.rejects(add(1), { ...refusal, message: /1 to 3 .* maximum of 3/ });
      await assert.rejects(add(Number.MAX_SAFE_INTEGER), refusal);
      assert.equal((await dnd.entry(key))?.version, version);
      assert.equal((await add(-3)).value, 0);
    });
  }

  it("judges each increment of a batch by its own bounds", async () => {
    const increments = [{ max: 1 }, { max: 1 }, { by: -2, min: 0 }, { by: -2 }, { min: 1 }];
    const results = await dnd.batch(
      increments.map((increment) => ({ op: "increment", key: "bounded/batch", ...increment })),
    );

    const outcomes = results.map(({ value, error }) => error?.code ?? value);
    assert.deepEqual(outcomes, [1, "out-of-range", "out-of-range", -1, "out-of-range"]);
  });

  it("rejects numbers that are not safe integers, and bounds that allow no sum", async () => {
    const numbers = [0.5, NaN, Infinity, 2 ** 53];
    const invalid = numbers.flatMap((number) => [{ by: number }, { min: number }, { max: number }]);

    for (const options of [...invalid, { min: 2, max: 1 }]) {
      await assertRejectsWith(dnd.increment("count/invalid", options), "invalid-argument");
    }
  });
}

/** Registers the tests of `patch()`. */
export function testPatch(): void {
  for (const key of ["patch/plain", "patch/../dotted"]) {
    it(`creates and merges ${key}, and keeps its TTL`, async () => {
      const first = await dnd.patch(key, { a: 1, b: { c: 2 } }, { ttlMs: MINUTE_MS });
      const second = await dnd.patch(key, { a: null, b: { d: 3 } });

      assert.deepEqual(second.value, { b: { c: 2, d: 3 } });
      assert.equal(typeof first.expiresAt, "number");
      assert.equal(second.expiresAt, first.expiresAt);
    });
  }

  it("keeps large numbers and a field named __proto__", async () => {
    await dnd.put("patch/exact", '{"id":9007199254740993}', JSON_TEXT);
    const patch = new TextEncoder().encode('{"__proto__":{"n":1e400}}');

    const { value } = await dnd.patch<Uint8Array>("patch/exact", patch, { raw: true });

    const expected = '{"id":9007199254740993,"__proto__":{"n":1e400}}';
    assert.equal(new TextDecoder().decode(value), expected);
  });

  it("replaces the document with a patch that is not an object", async () => {
    for (const patch of ["text", null, [1]]) {
      assert.deepEqual((await dnd.patch("patch/scalar", patch)).value, patch);
    }
  });

  it("does not create a key if ifMatch is given", async () => {
    const patched = dnd.patch("patch/absent", {}, { ifMatch: "*" });
    await assertRejectsWith(patched, "precondition-failed");
  });

  it("rejects a value that is not JSON", async () => {
    await dnd.put("patch/text", "{}");
    await assertRejectsWith(dnd.patch("patch/text", { a: 1 }), "wrong-type");
  });

  it("runs in a batch, as do increments", async () => {
    const results = await dnd.batch([
      { op: "patch", key: "patch/batch", value: { a: 1 } },
      { op: "increment", key: "patch/batch" },
      { op: "increment", key: "count/batch", by: 2, ttlMs: MINUTE_MS },
    ]);

    const outcomes = results.map(({ value, error }) => error?.code ?? value);
    assert.deepEqual(outcomes, [{ a: 1 }, "wrong-type", 2]);
    assert.equal(typeof results[2]?.expiresAt, "number");
  });
}

/** Registers the tests of `update()`. */
export function testUpdate(): void {
  it("applies each of several concurrent updates once", async () => {
    const items = [1, 2, 3, 4, 5];
    const append = (item: number) =>
      dnd.update<number[]>("update/list", (list = []) => [...list, item]);

    await Promise.all(items.map(append));

    assert.deepEqual((await dnd.get<number[]>("update/list"))?.sort(), items);
  });

  it("keeps the TTL unless a new one is given", async () => {
    const first = await dnd.update("update/ttl", () => 1, { ttlMs: MINUTE_MS });
    const second = await dnd.update("update/ttl", async () => 2);

    assert.equal(typeof first.expiresAt, "number");
    assert.deepEqual([second.value, second.expiresAt], [2, first.expiresAt]);
  });

  it("keeps the media type", async () => {
    const samples: [value: unknown, contentType: string][] = [
      ["<p>", "text/html"],
      [new Uint8Array([1]), "image/png"],
      ['"text"', "application/json"],
    ];
    for (const [value, contentType] of samples) {
      await dnd.put("update/type", value, { contentType });
      const before = await dnd.entry("update/type");
      await dnd.update("update/type", (current) => current);

      const after = await dnd.entry("update/type");
      assert.deepEqual([after?.value, after?.contentType], [before?.value, contentType]);
    }
  });

  for (const number of ["9007199254740993", "0.1234567890123456789", "1e-400", "1e400"]) {
    it(`stores ${number} again as it was`, async () => {
      const key = `update/exact/${number}`;
      const text = `{"id":${number},"ids":[${number}],"likes":1}`;
      const rewrites = [
        () => dnd.update<object>(key, (post) => ({ ...post })),
        () => dnd.update(key, (post) => JSON.stringify(post), JSON_TEXT),
        () => dnd.transact(async (tx) => tx.put(key, await tx.get(key))),
        () => dnd.transact(async (tx) => tx.patch(key, await tx.get(key))),
      ];

      await dnd.put(key, text, JSON_TEXT);
      for (const rewrite of rewrites) {
        await rewrite();
        assert.deepEqual(await dnd.get(key, { raw: true }).then(decode), text);
      }
    });
  }

  it("computes nothing from a number that would be rounded", async () => {
    const key = "update/exact/span";
    // Both are printed again as they are written, but their doubles are 256 apart.
    const text = '{"start":1234567890123456800,"end":1234567890123457000}';
    const { version } = await dnd.put(key, text, JSON_TEXT);
    type Span = { start: number; end: number };
    const computations = [
      ({ start, end }: Span) => end - start,
      ({ start, end }: Span) => start < end,
      ({ start }: Span) => `spans/${start}`,
    ];

    for (const compute of computations) {
      await assert.rejects(
        dnd.update(key, (span) => compute(span as Span)),
        TypeError,
      );
      await assert.rejects(
        dnd.transact(async (tx) => tx.put(key, compute((await tx.get(key)) as Span))),
        TypeError,
      );
    }
    assert.equal((await dnd.entry(key))?.version, version);

    type Raw = Record<keyof Span, { rawJSON: string }>;
    const lengthOf = ({ start, end }: Raw) => Number(BigInt(end.rawJSON) - BigInt(start.rawJSON));
    assert.equal((await dnd.update(key, (span) => lengthOf(span as Raw))).value, 200);
  });

  it("refuses the object that a deep copy makes of a large number", async () => {
    const key = "update/copied";
    const { version } = await dnd.put(key, '{"id":9007199254740993}', JSON_TEXT);
    const copy = (user: unknown) => ({ id: { ...(user as { id: object }).id } });
    const refusal = { code: "invalid-argument", message: /copy of a JSON.rawJSON at "id"/ };

    await assert.rejects(dnd.update(key, copy), refusal);
    await assert.rejects(
      dnd.transact(async (tx) => tx.put(key, copy(await tx.get(key)))),
      refusal,
    );
    assert.equal((await dnd.entry(key))?.version, version);
  });

  it("reports each conflict before the next attempt", async () => {
    const key = "update/reported";
    const reports: [number, string, boolean][] = [];
    const onConflict = ({ attempt, key, elapsedMs }: Conflict) =>
      reports.push([attempt, key, elapsedMs > 0]);
    const interfere = async () =>
      reports.length < 2 && (await outsideTransact(() => dnd.increment(key)));

    await dnd.update(key, () => interfere().then(() => 0), { onConflict });
    const ofUpdate = reports.splice(0);
    await dnd.transact(
      async (tx) => {
        await tx.get(key);
        await interfere();
        tx.put(`${key}/copy`, 0);
      },
      { onConflict },
    );

    const expected = [2, 3].map((attempt) => [attempt, key, true]);
    assert.deepEqual([ofUpdate, reports], [expected, expected]);
  });

  it("accepts numbers that are only spelled differently afterwards", async () => {
    const text = "[1.50, 2e3, -0.0, 9007199254740992]";
    await dnd.put("update/spelling", text, JSON_TEXT);

    await dnd.update("update/spelling", (numbers) => numbers);

    const stored = await dnd.get("update/spelling", { raw: true }).then(decode);
    assert.equal(stored, "[1.5,2000,0,9007199254740992]");
  });

  it("times out while the function is still running", async () => {
    const updated = dnd.update("update/slow", () => new Promise(() => {}), {
      timeoutMs: 200,
    });

    await assert.rejects(updated, { code: "timeout", outcome: "not-applied" });
  });

  it("writes nothing if the function throws", async () => {
    const updated = dnd.update("update/throws", () => {
      throw new RangeError("Out of stock");
    });

    await assert.rejects(updated, RangeError);
    assert.equal(await dnd.get("update/throws"), undefined);
  });
}
