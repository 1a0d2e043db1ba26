import assert from "node:assert/strict";
import { createReadStream } from "node:fs";
import { Readable } from "node:stream";
import * as fc from "fast-check";
import { decodeValue, encodePatch, encodeValue, hasInexactNumber, isTextType } from "../mod.ts";
import { MAX_JSON_DEPTH } from "./json.ts";

const STRING_WITH_BRACKETS = JSON.stringify('"[[');
const DEEPEST_JSON = "[".repeat(MAX_JSON_DEPTH) + STRING_WITH_BRACKETS + "]".repeat(MAX_JSON_DEPTH);

describe("the value codec", () => {
  it("decodes every JSON value, string and byte array that it encodes", async () => {
    const json = fc.json().map((text): unknown => JSON.parse(text));
    const values = fc.oneof(json, fc.string({ unit: "binary" }), fc.uint8Array());
    // An integer beyond the safe ones is decoded as its digits.
    const keepDigits = (_key: string, value: unknown) =>
      Number.isInteger(value) && !Number.isSafeInteger(value) && !String(value).includes("e")
        ? JSON.rawJSON(String(value))
        : value;
    const expectedOf = (value: unknown): unknown =>
      value instanceof Uint8Array ? value : JSON.parse(JSON.stringify(value), keepDigits);
    await fc.assert(
      fc.property(values, (value) => {
        const { value: bytes, contentType } = encodeValue(value);
        assert.deepEqual(decodeValue(bytes, contentType), expectedOf(value));
      }),
      { examples: [[{ id: -(2 ** 53) }]] },
    );
  });

  it("rejects what JSON cannot express, at any depth", () => {
    const objects = [new Map(), new Set(), /a/, new Error(), new Date(NaN), new Float32Array(1)];
    for (const lossy of [...objects, NaN, Infinity, 1n, Symbol(), () => 1, [undefined]]) {
      for (const value of [lossy, [lossy], { a: { "": lossy } }]) {
        assert.throws(() => encodeValue(value), { code: "invalid-argument" });
      }
    }
  });

  it("rejects a stream, instead of storing its fields", () => {
    const file = createReadStream(import.meta.filename, { start: 0, end: 4 });

    for (const value of [file, { file }, Readable.from(["a"]), new Blob(["a"]).stream()]) {
      assert.throws(() => encodeValue(value), { code: "invalid-argument", message: /a stream/ });
    }
    file.destroy();
  });

  it("accepts the maximum nesting, without counting brackets in strings", () => {
    assert.doesNotThrow(() => encodeValue(DEEPEST_JSON, "application/json"));
  });

  it("rejects JSON text that is nested too deeply", () => {
    assert.throws(() => encodeValue(`[${DEEPEST_JSON}]`, "application/json"), /nested more than/);
  });

  it("rejects a value that is nested too deeply", () => {
    assert.throws(() => encodeValue([JSON.parse(DEEPEST_JSON)]), /nested more than/);
  });

  it("drops a byte order mark from JSON, and from no other value", () => {
    const bytes = new TextEncoder().encode('\ufeff{"limit": 3}');

    assert.deepEqual(encodeValue(bytes, "application/json").value, bytes.slice(3));
    assert.deepEqual(encodePatch(bytes), bytes.slice(3));
    assert.deepEqual(encodeValue(bytes, "text/csv").value, bytes);
  });

  it("names the encoding as the cause if JSON is not UTF-8", () => {
    const error = { code: "invalid-json", message: /not valid UTF-8/ };
    const utf16 = [
      Uint8Array.of(0xff, 0xfe, 0x31, 0),
      Uint8Array.of(0x31, 0),
      Uint8Array.of(0, 0x31),
    ];
    for (const bytes of [...utf16, Uint8Array.of(0x22, 0xfc, 0x22)]) {
      assert.throws(() => encodeValue(bytes, "application/json"), error);
      assert.throws(() => encodePatch(bytes), error);
    }
  });

  it("returns bytes that do not match their media type unchanged", () => {
    const bytes = Uint8Array.of(0xff);
    assert.equal(decodeValue(bytes, "text/plain"), bytes);
    assert.equal(decodeValue(bytes, "application/json"), bytes);
  });

  it("ignores a charset inside another parameter", () => {
    assert.ok(isTextType('text/plain; note="; charset=latin1"'));
  });

  it("detects the numbers that a double cannot hold", () => {
    const inexact = ["9007199254740993", "1e999", "1e-999", "-0", "[0.10000000000000000001]"];
    const exact = ["9007199254740992", "1.50E+3", "0e5", '"1e999"', "[true,0.30000000000000004]"];
    assert.deepEqual([...inexact, ...exact].filter(hasInexactNumber), inexact);
  });
});
