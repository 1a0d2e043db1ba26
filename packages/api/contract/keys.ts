import assert from "node:assert/strict";
import type { EntriesOptions } from "../options.ts";
import { MAX_KEY_BYTES } from "../limits.ts";
import { assertRejectsWith, dnd } from "./subject.ts";

/** Keys that a URL parser, a router or a plain JavaScript object might alter or confuse. */
const SPECIAL_KEYS: readonly string[] = Object.values({
  pathSegments: ["/", "//", "a/", "/a", "a//b", ".", "..", "a/./b", "a/../b", "...", "../../kv/x"],
  escapes: ["%", "%2e", "%2f", "%00", "%ff", "a%20b", "a+b", "\\"],
  whitespace: ["a b", " ", "\u0000", "\r\n", "\t"],
  punctuation: ["?", "a?b=c", "#", "&", "=", ";", ":", "@", "{}", '"', "'", "*", ",", "<script>"],
  javaScript: ["__proto__", "constructor", "toString", "null", "undefined", "0"],
  unicode: ["Key", "key", "é", "e\u0301", "鍵", "🔑", "\ufeff", "\ufffd", "\uffff"],
}).flat();

/** Both are exactly as long as the limit. */
const LONGEST_KEYS = ["x".repeat(MAX_KEY_BYTES), "🔑".repeat(MAX_KEY_BYTES / 4)];

/** Registers the tests of key handling. */
export function testKeys(): void {
  it("writes, reads and deletes special keys without confusing them", async () => {
    const keys = [...SPECIAL_KEYS, ...LONGEST_KEYS];

    for (const key of keys) {
      await dnd.put(key, { key });
    }
    for (const key of keys) {
      assert.deepEqual(await dnd.get(key), { key });
    }
    for (const key of keys) {
      assert.equal((await dnd.delete(key)).existed, true, key);
    }
    for (const key of keys) {
      assert.equal(await dnd.entry(key), undefined);
    }
  });

  it("pages through the longest keys with the longest prefix", async () => {
    const prefix = "é".repeat(MAX_KEY_BYTES / 2 - 1);
    const keys = [`${prefix}a/`, `${prefix}b/`];
    await Promise.all(keys.map((key) => dnd.put(key, 1)));

    const first = await dnd.list({ prefix, limit: 1 });
    const second = await dnd.list({ prefix, limit: 1, cursor: first.cursor });
    assert.deepEqual(
      [...first.items, ...second.items].map(({ key }) => key),
      keys,
    );
  });
}

/** Stores the prefix itself and each special key under it, and returns those keys. */
async function putSpecialKeys(prefix: string): Promise<string[]> {
  const keys = [prefix, ...SPECIAL_KEYS.map((key) => prefix + key)];
  for (const key of keys) {
    await dnd.put(key, { key });
  }

  return keys;
}

/** Registers the tests of `list()` and `entries()`. */
export function testListing(): void {
  it("lists keys in the order of their UTF-8 bytes", async () => {
    const keys = await putSpecialKeys("sorted");

    const listedKeys: string[] = [];
    for await (const { key } of dnd.entries({ prefix: "sorted" })) {
      listedKeys.push(key);
      assert.deepEqual(await dnd.get(key), { key });
    }

    keys.sort((a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b)));
    assert.deepEqual(listedKeys, keys);
  });

  it("stops `entries()` after `limit` keys", async () => {
    const prefix = "limit/";
    const keys = ["a", "b", "c"].map((name) => prefix + name);
    await Promise.all(keys.map((key) => dnd.put(key, 1)));
    const keysOf = async (options: EntriesOptions) => {
      const listed: string[] = [];
      for await (const { key } of dnd.entries({ prefix, ...options })) {
        listed.push(key);
      }
      return listed;
    };

    for (const limit of [0, 2, 5_000, Infinity]) {
      assert.deepEqual(await keysOf({ limit }), keys.slice(0, limit));
    }
    assert.deepEqual(await keysOf({ limit: 1, reverse: true }), keys.slice(-1));
    for (const limit of [-1, 1.5]) {
      await assertRejectsWith(keysOf({ limit }), "invalid-argument");
    }
  });

  it("has types that say when a value is there", async () => {
    const key = "typed";
    const { watchCursor: after } = await dnd.list({ watch: true });
    await dnd.put(key, 1);
    const options = { prefix: key, values: true } as const;

    // This would not compile if a value could be undefined.
    const values: number[] = (await dnd.list<number>(options)).items.map(({ value }) => value);
    const entry = await dnd.entry<number>(key);
    const [result] = await dnd.batch<number>([{ op: "get", key }]);
    values.push(entry ? entry.value : 0, result?.item ? result.item.value : 0);
    for await (const { value } of dnd.entries<number>(options)) {
      values.push(value);
    }
    for await (const change of dnd.watch<number>({ ...options, after })) {
      values.push(change.type === "put" ? change.value : 0);
      break;
    }
    const { items } = await dnd.list<number>({ prefix: key });
    // @ts-expect-error Without the option `values`, an item has none.
    const absent: number[] = items.map(({ value }) => value);

    assert.deepEqual([values, absent], [[1, 1, 1, 1, 1], [undefined]]);
  });

  it("paginates values and common prefixes", async () => {
    for (const name of ["a", "b/1", "b/2", "c", "d/1"]) {
      await dnd.put(`list/${name}`, name);
    }

    const options = { prefix: "list/", delimiter: "/", values: true, limit: 2 };
    const values: unknown[] = [];
    const prefixes: string[] = [];
    let cursor: string | undefined;
    do {
      const page = await dnd.list({ ...options, cursor });
      assert.ok(page.items.length + page.prefixes.length <= options.limit);
      values.push(...page.items.map(({ value }) => value));
      prefixes.push(...page.prefixes);
      cursor = page.cursor;
    } while (cursor !== undefined);

    assert.deepEqual(values, ["a", "c"]);
    assert.deepEqual(prefixes, ["list/b/", "list/d/"]);
  });
}

/** Registers the tests of `deletePrefix()`. */
export function testDeletePrefix(): void {
  it("returns the number of deleted keys", async () => {
    const keys = await putSpecialKeys("obsolete");

    assert.equal(await dnd.deletePrefix("obsolete"), keys.length);
  });

  it("rejects an empty or missing prefix", async () => {
    for (const prefix of ["", undefined]) {
      await assertRejectsWith(dnd.deletePrefix(prefix as string), "invalid-argument");
    }
  });
}
