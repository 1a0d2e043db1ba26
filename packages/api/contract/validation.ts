import assert from "node:assert/strict";
import type { DndErrorCode } from "../errors.ts";
import { MAX_KEY_BYTES } from "../limits.ts";
import type { ConsistencyLevel } from "../options.ts";
import { assertRejectsWith, dnd, runAlone } from "./subject.ts";

type Call = (key: string, level: ConsistencyLevel) => Promise<unknown>;

const CALLS: Record<string, Call> = {
  get: (key, r) => dnd.get(key, { r }),
  put: (key, w) => dnd.put(key, 1, { w }),
  "conditional put": (key, w) => dnd.put(key, 1, { w, ifNoneMatch: "*" }),
  delete: (key, w) => dnd.delete(key, { w }),
  touch: (key, w) => dnd.touch(key, { w }),
  increment: (key, w) => dnd.increment(key, { w }),
  patch: (key, w) => dnd.patch(key, {}, { w }),
  update: (key, w) => dnd.update(key, () => 1, { w }),
  "get in a batch": (key, r) => runAlone({ op: "get", key }, { r }),
  "put in a transaction": (key, w) => dnd.transaction([{ op: "put", key, value: 1 }], { w }),
  "put in transact": (key, w) => dnd.transact((tx) => tx.put(key, 1), { w }),
  "put in a batch": (key, w) => runAlone({ op: "put", key, value: 1 }, { w }),
};

const INVALID_KEYS = [
  ["", "invalid-key"],
  [5 as unknown as string, "invalid-key"],
  [undefined as unknown as string, "invalid-key"],
  [JSON.rawJSON("1234567890123456789") as unknown as string, "invalid-key"],
  ["\ud800", "invalid-key"],
  ["a\ud800", "invalid-key"],
  ["\uffffinternal/a", "invalid-key"],
  ["x".repeat(MAX_KEY_BYTES + 1), "key-too-large"],
  ["é".repeat(MAX_KEY_BYTES / 2 + 1), "key-too-large"],
  ["x".repeat(100_000), "key-too-large"],
] as const;

/** The last one is well-formed, but exceeds the number of replicas. */
const INVALID_LEVELS = [0, -1, 1.5, NaN, 256, "most", "1", 99] as ConsistencyLevel[];

/** Registers the tests that every method refuses the same arguments with the same codes. */
export function testValidation(): void {
  it("refuses a slip instead of giving it another meaning", async () => {
    const key = "validation";
    const slips = [
      () => dnd.put(key, 1, 5000 as never),
      () => dnd.put(key, 1, { ttl: 5000 } as never),
      () => dnd.put(key, 1, { ttlMs: "5000" } as never),
      () => dnd.put(key, 1, { r: "quorum" } as never),
      () => dnd.put(key, 1, null as never),
      () => dnd.get(key, AbortSignal.abort() as never),
      () => dnd.touch(key, 5000 as never),
      () => dnd.increment(key, 5 as never),
      () => dnd.delete(key, "other" as never),
      ...[{ by: undefined }, { min: undefined }, { max: undefined }].flatMap((options) => [
        () => dnd.increment(key, options),
        () => dnd.batch([{ op: "increment", key, ...options }]),
        () => dnd.transaction([{ op: "increment", key, ...options }]),
        () => dnd.transact((tx) => tx.increment(key, options)),
      ]),
      () => dnd.update(key, 1 as never),
      () => dnd.patch(key, JSON.stringify({ b: 1 })),
      () => dnd.patch(key, '\ufeff{"b": 1,}'),
      () => runAlone({ op: "patch", key, value: JSON.stringify({ b: 1 }) }),
      () => dnd.watch({ key: "" }).next(),
      () => dnd.watch({ prefix: "users/", key: "7" }).next(),
      () => dnd.lock(key, { timeoutMs: 5 } as never),
      () => dnd.list("prefix/" as never),
      () => dnd.entries({ cursor: "" } as never).next(),
      () => dnd.watch("prefix/" as never).next(),
      () => dnd.batch({ op: "get", key } as never),
      () => dnd.batch([{ op: "put", key, value: 1, ttl: 5000 } as never]),
      () => dnd.transaction((() => {}) as never),
      () => dnd.transact([{ op: "get", key }] as never),
      () => dnd.transact((tx) => tx.put(key, 1, 5000 as never)),
      () => dnd.transact((tx) => tx.put(key, 1, { ttl: 5000 } as never)),
      () => dnd.transact((tx) => tx.get(key, { r: "one" } as never)),
    ];

    for (const slip of slips) {
      await assert.rejects(slip, { code: "invalid-argument" }, String(slip));
    }
    const levels = { r: "quorum", w: "quorum" } as const;
    assert.equal(await dnd.get(key, levels), undefined);
  });

  it("refuses a delete with a TTL", async () => {
    for (const key of ["validation", ".."]) {
      const operation = { op: "delete", key, ttlMs: 5, w: "one" } as const;
      await assert.rejects(dnd.delete(key, operation), { code: "invalid-argument" });
      await assert.rejects(runAlone(operation), { code: "invalid-argument" });
    }
  });

  it("refuses a malformed level even if there is nothing to write", async () => {
    const options = { w: "most" as ConsistencyLevel };
    await assert.rejects(dnd.batch([], options), { code: "invalid-argument" });
    await assert.rejects(dnd.deletePrefix("none/", options), { code: "invalid-argument" });
  });

  it("refuses to list at a malformed level", async () => {
    const options = { r: "most" as ConsistencyLevel };
    await assert.rejects(dnd.list(options), { code: "invalid-argument" });
    await assert.rejects(dnd.entries(options).next(), { code: "invalid-argument" });
  });

  it("refuses a version in quotes or an empty one, which would never match", async () => {
    for (const ifNoneMatch of ['"1"', 'a", "b', "", " ", 5 as unknown as string]) {
      const put = { op: "put", key: "validation", value: 1, ifNoneMatch } as const;
      const expected = { code: "invalid-argument" };
      await assert.rejects(dnd.put(put.key, 1, { ifNoneMatch }), expected);
      await assert.rejects(runAlone(put), expected);
    }
  });

  it("does not write when no time is left", async () => {
    for (const timeoutMs of [0, -1]) {
      const put = dnd.put("validation", 1, { timeoutMs });
      await assert.rejects(put, { code: "timeout", outcome: "not-applied" });
    }
    assert.equal(await dnd.get("validation"), undefined);
  });

  it("refuses a prefix that no key can have", async () => {
    for (const [prefix, code] of [
      ["\ud800", "invalid-argument"],
      ["x".repeat(MAX_KEY_BYTES + 1), "key-too-large"],
      ["x".repeat(100_000), "key-too-large"],
    ] as const) {
      await assert.rejects(dnd.list({ prefix }), { code });
      await assert.rejects(dnd.entries({ prefix }).next(), { code });
      await assert.rejects(dnd.deletePrefix(prefix), { code });
      await assert.rejects(dnd.watch({ prefix }).next(), { code });
    }
  });

  for (const [name, call] of Object.entries(CALLS)) {
    /** A client sends concurrent calls in another way than a single one. */
    const assertRefused = async (key: string, level: ConsistencyLevel, code: DndErrorCode) => {
      const attempt = () => assertRejectsWith(call(key, level), code);
      await attempt();
      await Promise.all([attempt(), attempt()]);
    };

    it(`refuses invalid keys: ${name}`, async () => {
      for (const [key, code] of INVALID_KEYS) {
        await assertRefused(key, "quorum", code);
      }
    });

    it(`refuses invalid levels: ${name}`, async () => {
      for (const level of INVALID_LEVELS) {
        await assertRefused("validation", level, "invalid-argument");
      }
      assert.equal(await dnd.get("validation"), undefined);
    });
  }
}
