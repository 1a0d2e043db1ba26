import { isDeepStrictEqual } from "node:util";
import { expect } from "chai";
import * as fc from "fast-check";
import { oddText } from "./_test_arbitraries.ts";
import { key } from "./keys.ts";

describe("key", () => {
  const text = fc.string({ unit: fc.constantFrom("a", "/", "%", "2F", "25"), maxLength: 3 });

  it("sorts numbers by value", async () => {
    const number = fc.oneof(fc.nat(200), fc.maxSafeNat());

    await fc.assert(
      fc.property(number, number, (a, b) => (a < b ? key(a) < key(b) : key(a) >= key(b))),
    );
  });

  it("has a prefix that selects exactly the keys with its parts", async () => {
    const selectsExactly = (a: string, b: string, id: string) =>
      key("teams", a, id).startsWith(key("teams", b, "")) === (a === b);

    await fc.assert(fc.property(text, text, text, selectsExactly), { numRuns: 5_000 });
  });

  it("gives different parts different keys", async () => {
    const parts = fc.array(fc.oneof(oddText, fc.constant(7)), { minLength: 1, maxLength: 2 });

    await fc.assert(
      fc.property(parts, parts, (a, b) => (key(...a) === key(...b)) === isDeepStrictEqual(a, b)),
      { numRuns: 5_000, examples: [[[7], ["0000000000000007"]]] },
    );
  });

  it("escapes text as in a URL", async () => {
    await fc.assert(fc.property(oddText, (part) => decodeURIComponent(key(part)) === part));
  });

  it("refuses what would not sort, and shows it", () => {
    for (const part of [-1, 0.5, NaN, Infinity, 2 ** 53, undefined, null]) {
      expect(() => key(part as number)).to.throw(RangeError, String(part));
    }
    const large: unknown = JSON.rawJSON("1234567890123456789");
    expect(() => key(large as number)).to.throw(RangeError, "1234567890123456789");
  });
});
