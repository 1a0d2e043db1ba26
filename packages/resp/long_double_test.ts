import { expect } from "chai";
import { formatSum, type LongDouble, parseLongDouble } from "./long_double.ts";

function add(a: string, b: string): string | undefined {
  return formatSum(parseLongDouble(a) as LongDouble, parseLongDouble(b) as LongDouble);
}

describe("long double", () => {
  it("adds and prints as Redis does", () => {
    expect(add("0.1", "0.2")).to.equal("0.3");
    expect(add("1000.1", "0.1")).to.equal("1000.19999999999999996");
    expect(add("5.0e3", "-16")).to.equal("4984");
    expect(add("-1e-30", "0")).to.equal("0");
  });

  it("has no sum that is not finite", () => {
    expect(add("1e4932", "1e4932")).to.equal(undefined);
    expect(add("inf", "1")).to.equal(undefined);
  });

  it("does not parse text that is malformed or out of range", () => {
    for (const text of [
      "",
      ".",
      " 1",
      "1 ",
      "1e",
      "nan",
      "0x",
      "0x10",
      "1e4933",
      "1e-99999999999",
    ]) {
      expect(parseLongDouble(text), text).to.equal(undefined);
    }
  });
});
