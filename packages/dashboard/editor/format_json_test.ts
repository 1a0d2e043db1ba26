import { expect } from "chai";
import { compactJson, formatJson } from "./format_json.ts";

const VALUE = { a: [1, { b: 'x"{,}\\' }, []], "": {}, c: null, d: [true, -1.5e-7, "é\n"] };
const COMPACT = JSON.stringify(VALUE);
const INDENTED = JSON.stringify(VALUE, null, 2);

describe("formatJson()", () => {
  it("indents like JSON.stringify", () => {
    expect(formatJson(COMPACT)).to.equal(INDENTED);
  });

  it("preserves large numbers, duplicate names and escapes", () => {
    const text = '{"a":12345678901234567890,"a":1.0,"b":"\\u0041"}';

    expect(compactJson(formatJson(text))).to.equal(text);
  });
});

describe("compactJson()", () => {
  it("removes indentation", () => {
    expect(compactJson(INDENTED)).to.equal(COMPACT);
  });
});
