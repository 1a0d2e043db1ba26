import assert from "node:assert/strict";
import type { Item } from "../results.ts";
import { assertRejectsWith, dnd, JSON_TEXT } from "./subject.ts";

const JSON_TYPE = "application/json";
const TEXT_TYPE = "text/plain; charset=utf-8";
const BINARY_TYPE = "application/octet-stream";

const SAMPLES: readonly { value: unknown; contentType: string }[] = [
  {
    value: { name: "Jack", tags: ["a", 1, null, ""], é: { nested: true } },
    contentType: JSON_TYPE,
  },
  { value: null, contentType: JSON_TYPE },
  { value: 0, contentType: JSON_TYPE },
  { value: "\ufeffgrüße 👋\r\n", contentType: TEXT_TYPE },
  { value: '{"a":1}', contentType: TEXT_TYPE },
  { value: "", contentType: TEXT_TYPE },
  { value: Uint8Array.from([0, 255, 128, 10, 13]), contentType: BINARY_TYPE },
  { value: new Uint8Array(0), contentType: BINARY_TYPE },
];

/** The HTTP client sends the second key in a batch, because a URL cannot contain `..`. */
const KEYS = ["value", "value/../value"];

/** Registers the tests of value encoding. */
export function testValues(): void {
  it("returns each value unchanged, with its metadata", async () => {
    for (const { value, contentType } of SAMPLES) {
      for (const key of KEYS) {
        const { version } = await dnd.put(key, value);

        const entry = await dnd.entry(key);
        assert.ok(entry !== undefined);
        assert.deepEqual(entry.value, value);
        assert.equal(entry.key, key);
        assert.equal(entry.version, version);
        assert.equal(entry.contentType, contentType);
        assert.ok(Math.abs(entry.modifiedAt - Date.now()) < 60_000);
      }
    }
  });

  it("stores an explicit content type", async () => {
    await dnd.put("value", "a;b", { contentType: "text/csv" });

    assert.equal((await dnd.entry("value"))?.contentType, "text/csv");
  });

  it("stores JSON text verbatim and parses it on read", async () => {
    const text = ' {"a" : 1}';

    await dnd.put("value", text, JSON_TEXT);

    assert.deepEqual(await dnd.get("value"), { a: 1 });
    assert.equal((await dnd.entry("value"))?.size, text.length);
  });

  it("returns the stored bytes for a raw read", async () => {
    for (const key of KEYS) {
      for (const text of [' {"a" : 1}', '"5"']) {
        await dnd.put(key, text, JSON_TEXT);

        const bytes = await dnd.get<Uint8Array>(key, { raw: true });
        assert.equal(new TextDecoder().decode(bytes), text);
      }
    }
  });

  it("returns the stored bytes for a raw list and a raw watch", async () => {
    const bytes = new TextEncoder().encode('{"price": 1.10, "id": 1234567890123456789}');
    const options = { prefix: "raw/", values: true, raw: true };
    const { watchCursor } = await dnd.list({ watch: true });
    await dnd.put("raw/1", bytes, JSON_TEXT);

    const { items } = await dnd.list<Uint8Array>(options);
    assert.deepEqual([...(items[0]?.value ?? [])], [...bytes]);
    for await (const change of dnd.watch<Uint8Array>({ ...options, after: watchCursor })) {
      assert.ok(change.type === "put");
      assert.deepEqual([...(change.value ?? [])], [...bytes]);
      break;
    }
  });

  it("returns an integer that would be rounded as one object, from every method", async () => {
    // JavaScript prints the second id as it is written, although it cannot hold it.
    for (const digits of ["1234567890123456789", "-1234567890123456800"]) {
      const key = `large/${digits}`;
      const { watchCursor } = await dnd.list({ watch: true });
      await dnd.put(key, `{"id":${digits},"n":1}`, JSON_TEXT);
      await using changes = dnd.watch({ key, values: true, after: watchCursor });

      const values = [
        ((await changes.next()).value as Item).value,
        await dnd.get(key),
        (await dnd.entry(key))?.value,
        (await dnd.list({ prefix: key, values: true })).items[0]?.value,
        (await Array.fromAsync(dnd.entries({ prefix: key, values: true })))[0]?.value,
        (await dnd.batch([{ op: "get", key }]))[0]?.item?.value,
        (await dnd.transaction([{ op: "get", key }]))[0]?.item?.value,
        (await dnd.patch(key, { n: 2 })).value,
        (await dnd.batch([{ op: "patch", key, value: { n: 3 } }]))[0]?.value,
        (await dnd.transaction([{ op: "patch", key, value: { n: 4 } }]))[0]?.value,
        (await dnd.update(key, (value) => value)).value,
        await dnd.transact((tx) => tx.get(key)),
      ] as { id: unknown }[];

      const ids = [...new Set(values.map(({ id }) => id))];
      assert.equal(JSON.stringify(ids), `[${digits}]`);
      assert.ok(JSON.isRawJSON(ids[0]));
      await dnd.put(key, { ...values[1], n: 5 });
      const stored = await dnd.get<Uint8Array>(key, { raw: true });
      assert.equal(new TextDecoder().decode(stored), `{"id":${digits},"n":5}`);
    }
  });

  it("returns all other numbers as numbers", async () => {
    await dnd.put(
      "value",
      '[9007199254740991, 1e30, 0.12345678901234567890, "9007199254740993"]',
      JSON_TEXT,
    );

    const expected = [Number.MAX_SAFE_INTEGER, 1e30, 0.12345678901234568, "9007199254740993"];
    assert.deepEqual(await dnd.get("value"), expected);
  });

  it("rejects a value that cannot be encoded without loss", async () => {
    const cycle: unknown[] = [];
    cycle.push(cycle);
    const values = [undefined, NaN, [undefined], { a: 1n }, new Map([[1, 2]]), cycle, "\ud83d"];

    for (const value of values) {
      await assertRejectsWith(dnd.put("lossy", value), "invalid-argument");
    }

    assert.equal(await dnd.get("lossy"), undefined);
  });

  it("rejects malformed JSON under a JSON content type", async () => {
    const write = dnd.put("malformed", "{oops", JSON_TEXT);

    await assertRejectsWith(write, "invalid-json");
    assert.equal(await dnd.get("malformed"), undefined);
  });
}
