import { expect } from "chai";
import { classifyText } from "./type_guess.ts";

const CASES = {
  json: ['{"a": 1}', " [1, 2]\n", '"paid"', "12e3", "null"],
  "malformed-json": [
    ...['{"a": 1,}', "[1, 2,]", '[{"a": 1} {"a": 2}]', '["a" "b"]', "[1 2 3]", "[True, False]"],
    ...["[1,2", "[1", "[{},", "{", '"paid', "[1]]", '{"a": 1}}', '{"a": 1}\n}', '{"a": 1} x'],
    // What a shell, Python or a word processor makes of the quotes.
    ...["{a:1}", "{first-name: Jack}", "{$set: 1}", "[a, b]", "{'a': 1}", "{“a”: 1}"],
    ...[`'{"a": 1}'`, "'[1, 2]'", '{\\"a\\": 1}'],
    ...[
      '// limits\n{"a": 1}',
      "/** limits */ [1]",
      "{a:1} // one",
      '["a"], "b"]',
      '{\n  /* limits */\n  "a": 1\n}',
    ],
  ],
  text: [
    ...["", "hello", "12e3456", '"Hello," she said', "'tis", "// a comment", "1, 2"],
    ...["[INFO] started", "[INFO] started [ok]", "[2027-01-06 12:00] started", "[1, 2] cite it"],
    ...["{{name}}", "{name} has joined", "{name:>10} joined", "{user:1000}.following"],
    ...["[redacted]", "[::1]", "[section]\nkey=1"],
    '{"a": 1}\r\n{"a": 2}\r\n',
  ],
};

describe("classifyText", () => {
  for (const [kind, texts] of Object.entries(CASES)) {
    it(`recognizes ${kind}`, () => {
      expect(texts.filter((text) => classifyText(text) !== kind)).to.deep.equal([]);
    });
  }
});
