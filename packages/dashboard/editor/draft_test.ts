import { JSON_TYPE, TEXT_TYPE } from "@dnd/api";
import { expect } from "chai";
import { blankDraft, type Draft, findProblem, typeOf } from "./draft.ts";

const BLANK = blankDraft("k");

function draftWith(text: string): Draft {
  return { ...BLANK, body: { kind: "text", text, layout: { lineEnding: "\n", isCompact: true } } };
}

describe("The draft of a new key", () => {
  it("has its trailing comma named", () => {
    expect(findProblem(draftWith('{"a": 1,}'), BLANK)).to.include('trailing comma after `{"a": 1`');
  });

  it("is text if, as JSON, it would be read as an infinite number", () => {
    expect(typeOf(draftWith("12e3456"))).to.equal(TEXT_TYPE);
    expect(typeOf(draftWith("12e3"))).to.equal(JSON_TYPE);
  });
});
