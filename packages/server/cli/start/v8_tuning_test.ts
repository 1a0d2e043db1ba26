import { execFile } from "node:child_process";
import process from "node:process";
import { promisify } from "node:util";
import { expect } from "chai";

const FULL_COLLECTION = /Mark-Compact/g;
const LOST_HIDDEN_CLASS = /embedded weak objects cleared/;

/** Alternates between a hot function, whose objects die at once, and garbage for the heap. */
const WORKLOAD = `
  import { setImmediate } from "node:timers/promises";
  import { tuneV8 } from ${JSON.stringify(import.meta.resolve("./v8_tuning.ts"))};

  class Request {
    constructor(id) { this.id = id; }
  }
  function serve(requests) {
    for (let id = 0; id < 20_000; id++) requests[0] = new Request(id);
    requests[0] = undefined;
  }

  tuneV8();
  const ballast = [];
  for (let turn = 0; turn < 600; turn++) {
    serve([undefined]);
    ballast[turn % 10] = new Array(500_000).fill(1.5);
    await setImmediate();
  }`;

describe("tuneV8()", () => {
  it("keeps the optimized code of a request through full garbage collections", async () => {
    const flags = ["--trace-gc", "--trace-deopt", "--input-type=module"];
    const { stdout } = await promisify(execFile)(process.execPath, [...flags, "-e", WORKLOAD]);

    expect(stdout.match(FULL_COLLECTION)).to.have.length.above(4);
    expect(stdout).not.to.match(LOST_HIDDEN_CLASS);
  });
});
