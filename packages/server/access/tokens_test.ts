import { expect } from "chai";
import { Tokens } from "./tokens.ts";

describe("Tokens", () => {
  it("ignores comments, blank lines, a byte order mark and carriage returns", () => {
    const tokens = new Tokens("\ufeff# CI\nread readtoken \r\n\r\n\twrite writetoken\ta/\r\n");

    expect(tokens.grantsOf("readtoken")).to.deep.equal({ read: [""], write: [], admin: [] });
    expect(tokens.grantsOf("writetoken")).to.deep.equal({ read: ["a/"], write: ["a/"], admin: [] });
  });

  it("reads lines that end with a carriage return alone", () => {
    expect(new Tokens("# CI\rread readtoken\r").grantsOf("readtoken")?.read).to.deep.equal([""]);
  });

  it("names the part of a line that is wrong", () => {
    expect(() => new Tokens("Read readtoken")).to.throw("the role is not");
    expect(() => new Tokens("read short")).to.throw("the token is not");
    expect(() => new Tokens("read,readtoken")).to.throw("separated by spaces");
    expect(() => new Tokens("admin admintoken # CI")).to.throw("a comment must be");
  });

  it("gives a repeated token its most privileged role", () => {
    const tokens = new Tokens("write sametoken\nadmin sametoken\nread sametoken\n");

    expect(tokens.grantsOf("sametoken")).to.deep.equal({ read: [""], write: [""], admin: [""] });
  });

  it("keeps each role of a repeated token with its own prefix, in any order", () => {
    const lines = ["write sametoken a/b/", "read sametoken a/", "read sametoken c/"];

    for (const text of [lines.join("\n"), lines.toReversed().join("\n")]) {
      const grants = new Tokens(text).grantsOf("sametoken");
      expect(grants).to.deep.equal({ read: ["a/", "c/"], write: ["a/b/"], admin: [] });
    }
  });

  it("ignores the line ending that a Redis client sends with a token from a file", () => {
    const tokens = new Tokens("read readtoken");

    for (const ending of ["\r", "\n", "\r\n"]) {
      expect(tokens.grantsOf(`readtoken${ending}`)?.read).to.deep.equal([""]);
    }
  });

  it("grants nothing to an unknown token", () => {
    expect(new Tokens("read readtoken").grantsOf("othertoken")).to.equal(undefined);
  });

  it("takes a prefix literally, or as a JSON string", () => {
    const plain = ["a*", "%2F", "é/😀", "a#b", 'a"b', "a\\n", "../", "__proto__"];
    const quoted = [" ", "my app/", "#", '"', "a\n", "\u00a0", "\ufffd"];
    const prefixesOf = (field: string) =>
      new Tokens(`read readtoken ${field}`).grantsOf("readtoken")?.read;

    expect(plain.flatMap(prefixesOf)).to.deep.equal(plain);
    expect(quoted.map((text) => JSON.stringify(text)).flatMap(prefixesOf)).to.deep.equal(quoted);
  });

  const invalidLines = {
    "an unknown role": "root secrettoken",
    "an admin token with a prefix": "admin secrettoken a/",
    "two prefixes": "read secrettoken a/ b/",
    "a trailing comment": "read secrettoken #ci",
    "an empty prefix": 'read secrettoken ""',
    "an unterminated prefix": 'read readtoken "secrettoken',
    "an invisible prefix": "read secrettoken \u00a0",
    "a prefix that ends invisibly": "read secrettoken a\u2028",
    "a prefix that is not UTF-8": "read secrettoken \ufffd/",
    "half a character": 'read secrettoken "\\ud83d"',
    "a prefix that is longer than any key": `read secrettoken ${"é".repeat(1025)}`,
  };
  for (const [name, line] of Object.entries(invalidLines)) {
    it(`reports ${name} without revealing the token`, () => {
      expect(() => new Tokens(`read readtoken\n${line}\n`))
        .to.throw(SyntaxError, /line 2/)
        .with.property("message")
        .that.does.not.include("secrettoken");
    });
  }

  it("limits the prefixes of one token", () => {
    const lines = Array.from({ length: 33 }, (_, index) => `read readtoken ${index}/`);

    expect(() => new Tokens(lines.join("\n"))).to.throw(/line 33 .* at most 32 prefixes/);
  });
});
