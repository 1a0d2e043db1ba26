import { expect } from "chai";
import { Tokens } from "./tokens.ts";

describe("Tokens", () => {
  it("ignores comments and blank lines", () => {
    const tokens = new Tokens("# CI\nread readtoken\n\nwrite writetoken\n");

    expect(tokens.roleOf("readtoken")).to.equal("read");
    expect(tokens.roleOf("writetoken")).to.equal("write");
  });

  it("gives a repeated token its most privileged role", () => {
    const tokens = new Tokens("write sametoken\nadmin sametoken\nread sametoken\n");

    expect(tokens.roleOf("sametoken")).to.equal("admin");
  });

  it("has no role for an unknown token", () => {
    expect(new Tokens("read readtoken").roleOf("othertoken")).to.equal(undefined);
  });

  it("reports an invalid line without revealing its token", () => {
    expect(() => new Tokens("read readtoken\nroot secrettoken\n"))
      .to.throw(SyntaxError, /line 2/)
      .with.property("message")
      .that.does.not.include("secrettoken");
  });
});
