import { expect } from "chai";
import * as fc from "fast-check";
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

  it("refuses numbers that would not sort", () => {
    for (const number of [-1, 0.5, NaN, 2 ** 53]) {
      expect(() => key(number)).to.throw(RangeError);
    }
  });
});
