import { expect } from "chai";
import { createLogFormat } from "./log_format.ts";

describe("createLogFormat", () => {
  const text = "a\u001b[2J\u009b\u202e\nz";
  const record = { level: 40, msg: text, path: text, err: { stack: "Error: \u202e\n    at f" } };
  const line = `${JSON.stringify(record)}\n`;

  it("escapes control characters in JSON without changing its value", async () => {
    const output = (await createLogFormat(false))(line);

    expect(output).to.match(/^[ -~]+\n$/);
    expect(JSON.parse(output)).to.deep.equal(record);
  });

  it("escapes control characters for a terminal, but keeps the lines of a stack", async () => {
    const output = (await createLogFormat(true))(line);

    expect(output).to.include("a\\u001b[2J\\u009b\\u202e\\u000az");
    expect(output).to.match(/\n +at f/);
    expect(output).not.to.match(/[\u009b\u202e]/);
  });
});
