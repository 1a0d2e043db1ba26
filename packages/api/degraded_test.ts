import { setImmediate } from "node:timers/promises";
import { expect } from "chai";
import { createDegradedReporter } from "./degraded.ts";

describe("createDegradedReporter()", () => {
  const { now } = Date;
  let warnings: string[];
  const warn = (message: string) => void warnings.push(message);

  beforeEach(() => (warnings = []));
  afterEach(() => (Date.now = now));

  it("warns at most once a minute by default, without the key", () => {
    const report = createDegradedReporter({}, warn);

    const counts = [0, 1, 59_999, 60_000, 60_001].map((time) => {
      Date.now = () => time;
      report({ op: "get", key: "secret" });
      return warnings.length;
    });

    expect(counts).to.deep.equal([1, 1, 1, 2, 2]);
    expect(warnings.join()).not.to.include("secret");
  });

  it("logs the error of a callback that throws or rejects", async () => {
    const error = new Error("broken");
    const throwing = () => {
      throw error;
    };

    for (const onDegraded of [throwing, () => Promise.reject(error)]) {
      createDegradedReporter({ onDegraded }, warn)({ op: "list" });
    }
    await setImmediate();

    expect(warnings.filter((message) => message.includes("broken"))).to.have.length(2);
  });
});
