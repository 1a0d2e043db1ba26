import { isWellFormed } from "@dnd/api";
import { expect } from "chai";
import fc from "fast-check";
import { escapeKey, escapePrefix, unescapeKey } from "./keys.ts";

/** Parts of characters, of the escape character and of its hex digits. */
const PIECES = [
  "66",
  "38",
  "00",
  "ff",
  "c3",
  "a9",
  "ef",
  "bf",
  "bd",
  "efbfbd",
  "eda080",
  "f09f9880",
  "c080",
  "e09f80",
  "f08f8080",
  "f4908080",
];
const key = fc
  .array(fc.constantFrom(...PIECES))
  .map((pieces) => Buffer.from(pieces.join(""), "hex"));

describe("escapeKey", () => {
  it("leaves text as it is", () => {
    expect(escapeKey(Buffer.from("\ufeffcaf\u00e9/%20\\"))).to.equal("\ufeffcaf\u00e9/%20\\");
  });

  it("gives well-formed text from which the key can be recovered", () => {
    const property = fc.property(key, (bytes) => {
      expect(isWellFormed(escapeKey(bytes))).to.equal(true);
      expect(unescapeKey(escapeKey(bytes))).to.deep.equal(bytes);
    });
    fc.assert(property, { numRuns: 2000 });
  });

  it("gives a key the escaped prefix of each of its prefixes", () => {
    const property = fc.property(key, key, (start, rest) =>
      escapeKey(Buffer.concat([start, rest])).startsWith(escapePrefix(start)),
    );
    fc.assert(property, { numRuns: 2000 });
  });

  it("does not slow down for the text around a byte that is not UTF-8", () => {
    const fastestMs = (bytes: Buffer) => {
      const durations = Array.from({ length: 50 }, () => {
        const startedAt = performance.now();
        escapeKey(bytes);
        return performance.now() - startedAt;
      });
      return Math.min(...durations);
    };
    const text = Buffer.alloc(2000, "a");
    const binary = Buffer.concat([Buffer.of(0xff), text]);

    expect(fastestMs(binary) / fastestMs(text)).to.be.below(100);
  });

  it("does not take other text for a key", () => {
    for (const text of ["\ufffd", "\ufffd41", "\ufffdc3\ufffda9"]) {
      expect(unescapeKey(text)).to.equal(undefined);
    }
  });
});
