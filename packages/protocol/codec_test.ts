import { expect } from "chai";
import fc from "fast-check";
import { decode, encode } from "./codec.ts";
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
  it("round-trip any batch of entries", () => {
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

    fc.assert(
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

  it("rejects a field that extends beyond its enclosing message", () => {
    // An entry of 2 bytes whose key claims the 3 bytes that follow the entry.
    const bytes = Buffer.from("0a02" + "0a03" + "616263", "hex");

    expect(() => decode("Update", bytes)).to.throw(RangeError);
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
