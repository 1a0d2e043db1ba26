import { mock } from "node:test";
import { inspect } from "node:util";
import { expect } from "chai";
import * as fc from "fast-check";
import protobuf from "protobufjs/minimal.js";
import { decode, encode } from "./codec.ts";
import { FIELD_TYPES } from "./generated/fields.ts";
import type { Entry } from "./messages.ts";

const entry: Entry = {
  key: "é",
  version: "0mjk3zv9c00abcd1234",
  contentType: "text/plain",
  value: Uint8Array.of(0, 255),
  expiresAt: Date.UTC(2026, 0, 1),
  shortTombstone: true,
};

describe("encode and decode", () => {
  it("round-trip any batch of entries", async () => {
    const anyEntry = fc.record(
      {
        key: fc.string({ unit: "binary" }),
        version: fc.string(),
        contentType: fc.string(),
        value: fc.uint8Array(),
        expiresAt: fc.maxSafeNat(),
        shortTombstone: fc.boolean(),
      },
      { requiredKeys: ["key", "version", "shortTombstone"] },
    );

    await fc.assert(
      fc.property(fc.array(anyEntry), (entries) => {
        expect(decode("Update", encode("Update", { entries }))).to.deep.equal({ entries });
      }),
    );
  });

  it("distinguish an empty value from a tombstone", () => {
    const empty = decode("Entry", encode("Entry", { value: new Uint8Array() }));
    const tombstone = decode("Entry", encode("Entry", {}));

    expect(empty.value).to.have.length(0);
    expect(tombstone.value).to.equal(undefined);
  });

  it("preserve the byte order mark at the start of a key", () => {
    expect(decode("Entry", encode("Entry", { key: "\ufeffa" })).key).to.equal("\ufeffa");
  });
});

describe("encode", () => {
  it("treats an undefined field as absent", () => {
    expect(encode("ReadResponse", { entries: undefined, status: undefined })).to.have.length(0);
  });

  const WRONG_INPUTS: [name: string, message: unknown, error: RegExp][] = [
    [
      "Update",
      { entries: [{ key: "a", value: "paid" }] },
      /Update\.entries\[0\]\.value: expected a Uint8Array .* but got the string "paid"/,
    ],
    ["Entry", { value: new Uint16Array(1) }, /Entry\.value: .* the type Uint16Array/],
    ["Entry", { key: 7 }, /Entry\.key: expected a string .* but got the number 7/],
    ["Entry", { key: "a\ud800" }, /Entry\.key: .* lone surrogates/],
    ["Entry", { vaule: Buffer.of() }, /Entry\.vaule: the fields of Entry are key, /],
    ["Entry", Object.create({ key: "a" }), /Entry\.key: it is inherited/],
    ["Entry", { expiresAt: 2 ** 64 }, /Entry\.expiresAt: .* below 2\^64/],
    ["Entry", { shortTombstone: "false" }, /Entry\.shortTombstone: expected a boolean/],
    ["Entry", { expiresAt: new Date(0) }, /Entry\.expiresAt: .* the type Date/],
    ["Entry", { expiresAt: -1 }, /Entry\.expiresAt: expected a number from 0/],
    ["Entry", { expiresAt: NaN }, /Entry\.expiresAt: .* the number NaN/],
    ["MemberUpdate", { state: "alive" }, /MemberUpdate\.state: expected a number/],
    ["ReadRequest", { keys: "user1" }, /ReadRequest\.keys: expected an array/],
    ["Update", { entries: [null] }, /Update\.entries\[0\]: expected an object/],
    ["Update", [{ key: "a" }], /Update: expected an object/],
    ["toString", {}, /no message of that name/],
  ];
  for (const [name, message, error] of WRONG_INPUTS) {
    it(`refuses ${name} ${inspect(message, { breakLength: Infinity, compact: true })}`, () => {
      expect(() => encode(name as "Entry", message as object)).to.throw(TypeError, error);
    });
  }

  it("accepts an empty value of the right type in every field of the schema", () => {
    const scalars: Record<string, unknown> = { string: "", bool: false, bytes: Buffer.of() };
    const emptyValueOf = (type: string): unknown =>
      type.endsWith("[]")
        ? [emptyValueOf(type.slice(0, -2))]
        : (scalars[type] ?? (type in FIELD_TYPES ? {} : 0));

    for (const [name, fields] of Object.entries(FIELD_TYPES)) {
      for (const [field, type] of Object.entries(fields)) {
        expect(() => encode(name as "Entry", { [field]: emptyValueOf(type) })).to.not.throw();
      }
    }
  });

  it("truncates a fraction in an integer field", () => {
    const bytes = encode("Ack", { timeMs: 1_767_225_600_000.75 });

    expect(decode("Ack", bytes).timeMs).to.equal(1_767_225_600_000);
  });
});

describe("decode", () => {
  it("omits absent optional fields and fills in the defaults of the others", () => {
    const decoded = decode("Entry", encode("Entry", { key: "a" }));

    expect(decoded).to.deep.equal({ key: "a", version: "", shortTombstone: false });
  });

  it("omits absent message fields", () => {
    const decoded = decode("PaxosMessage", new Uint8Array());

    expect(decoded).to.deep.equal({ key: "", ballot: "" });
  });

  it("returns bytes fields as views of the input", () => {
    const bytes = encode("Update", { entries: [{ value: Uint8Array.of(1, 2) }] });
    const [decoded] = decode("Update", bytes).entries;

    bytes.fill(7);

    expect(decoded?.value).to.deep.equal(Uint8Array.of(7, 7));
  });

  it("drops unknown fields", () => {
    const field31 = Buffer.from("f80101", "hex");
    const bytes = Buffer.concat([encode("Entry", entry), field31]);

    expect(decode("Entry", bytes)).to.deep.equal(entry);
  });

  it("passes on an unknown enum value", () => {
    const type99 = Buffer.from("3063", "hex");

    expect(decode("Change", type99).type).to.equal(99);
  });

  it("rejects a message that is truncated at any position", () => {
    const bytes = encode("Update", { entries: [entry] });

    for (let length = 1; length < bytes.length; length++) {
      expect(() => decode("Update", bytes.subarray(0, length)), `${length} bytes`).to.throw(Error);
    }
  });

  it("allocate a large value once, and do not overwrite it with the next message", () => {
    const value = new Uint8Array(4_000_000).fill(7);
    const alloc = mock.method(protobuf.BufferWriter, "alloc");
    const bytes = encode("Update", { entries: [{ ...entry, value }] });
    const allocatedBytes = alloc.mock.calls.reduce((sum, call) => sum + call.arguments[0], 0);
    alloc.mock.restore();
    encode("Entry", entry);

    const [decoded] = decode("Update", bytes).entries;
    expect(allocatedBytes).to.be.within(value.length, 1.01 * value.length);
    expect(decoded).to.include({ key: entry.key, expiresAt: entry.expiresAt });
    expect(Buffer.compare(decoded?.value as Uint8Array, value)).to.equal(0);
  });

  it("rejects a field that extends beyond its enclosing message", () => {
    // An entry of 2 bytes whose key claims the 3 bytes that follow the entry.
    const bytes = Buffer.from("0a02" + "0a03" + "616263", "hex");

    expect(() => decode("Update", bytes)).to.throw(RangeError);
  });

  it("decodes text alike from a Buffer and a plain array, also with U+FFFD or a byte order mark", () => {
    for (const key of ["cart/7", "a\ufffdb", "\ufeffcart", "\ufffd".repeat(100)]) {
      const bytes = encode("Entry", { key, version: "after" });

      for (const input of [Buffer.from(bytes), new Uint8Array(bytes)]) {
        expect(decode("Entry", input)).to.include({ key, version: "after" });
      }
    }
  });

  it("rejects invalid UTF-8 in a Buffer, which Node.js would replace with U+FFFD", () => {
    for (const text of [[0xff], [0xc0, 0x80], [0xed, 0xa0, 0x80], [0x61, 0xe2, 0x82]]) {
      expect(() => decode("Entry", Buffer.of(0x0a, text.length, ...text))).to.throw();
    }
  });

  it("rejects a string that is not valid UTF-8", () => {
    expect(() => decode("Entry", Buffer.from("0a01ff", "hex"))).to.throw(Error);
  });

  it("rejects deep nesting before the stack overflows", () => {
    const startGroupTag = 0x7b;
    const bytes = Buffer.alloc(100_000, startGroupTag);

    expect(() => decode("Entry", bytes)).to.throw(/depth/);
  });
});
