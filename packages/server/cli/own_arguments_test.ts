import { expect } from "chai";
import { markOwnArguments } from "./own_arguments.ts";
import { createProgram } from "./run.ts";

describe("markOwnArguments", () => {
  const cases = {
    "lock key job --json": "lock key -- job --json",
    "lock --ttl 5 key --wait=0 --json job --ttl -- -h":
      "lock --ttl 5 key --wait=0 --json -- job --ttl -- -h",
    "lock key -- job --json": "lock key -- job --json",
    "put lock value --json": "put lock value --json",
    "incr key --by -3": "incr key --by -3",
  };
  for (const [line, expected] of Object.entries(cases)) {
    it(`reads "${line}" as "${expected}"`, async () => {
      expect(markOwnArguments(await createProgram(), line.split(" ")).join(" ")).to.equal(expected);
    });
  }

  it("refuses an option in place of a value", async () => {
    const program = await createProgram();

    for (const line of ["start --data-dir --ephemeral", "set key value --token --ttl=5"]) {
      expect(() => markOwnArguments(program, line.split(" "))).to.throw("needs a value");
    }
  });
});
