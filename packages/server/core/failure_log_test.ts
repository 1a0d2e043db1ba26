import { expect } from "chai";
import { pino } from "pino";
import { FailureLog } from "./failure_log.ts";

const ERROR = new Error("Cannot read the store", { cause: new Error("EIO") });

describe("FailureLog", () => {
  let failures: FailureLog;
  let warnings: string[];
  let nowMs: number;

  beforeEach(() => {
    warnings = [];
    nowMs = 0;
    const write = (line: string) => warnings.push((JSON.parse(line) as { msg: string }).msg);
    failures = new FailureLog(pino({ level: "warn" }, { write }), () => nowMs);
  });

  function repeat(step: () => void, { times, everyMs }: { times: number; everyMs: number }): void {
    for (let count = 0; count < times; count++) {
      step();
      nowMs += everyMs;
    }
  }

  const failScrub = () => failures.recordFailure("scrub", ERROR);

  it("logs each cause of failed requests at once, and then once a minute", () => {
    const otherError = new Error(ERROR.message, { cause: new Error("EMFILE") });

    repeat(() => failures.report("request", ERROR), { times: 90, everyMs: 1_000 });
    failures.report("request", otherError);

    const causes = warnings.map((line) => /EIO|EMFILE/.exec(line)?.[0]);
    expect(causes).to.deep.equal(["EIO", "EIO", "EMFILE"]);
  });

  it("logs a cause once, whichever keys it affects", () => {
    const fail = () => failures.report("request", new Error(`Cannot store "${nowMs}": disk full`));

    repeat(fail, { times: 5, everyMs: 1 });

    expect(warnings).to.have.length(1);
  });

  it("limits failures whose messages all differ, without hiding those of another kind", () => {
    repeat(() => failures.report("request", new Error(`key ${nowMs}`)), { times: 99, everyMs: 1 });
    failures.report("request", Object.assign(new Error("Full"), { code: "storage-full" }));

    expect(warnings).to.have.length(4);
    expect(warnings.at(-1)).to.include("Full");
  });

  it("warns once a minute, with the cause, about a task that keeps failing", () => {
    repeat(failScrub, { times: 120, everyMs: 1_000 });

    expect(warnings).to.have.length(2);
    for (const warning of warnings) {
      expect(warning).to.match(/scrub.*EIO/);
    }
  });

  it("counts a short burst of failures without warning", () => {
    repeat(failScrub, { times: 10, everyMs: 100 });

    expect(warnings).to.deep.equal([]);
    expect(failures.totals.get("scrub")).to.equal(10);
  });

  it("does not warn about failures that are hours apart", () => {
    repeat(failScrub, { times: 10, everyMs: 3_600_000 });

    expect(warnings).to.deep.equal([]);
  });

  it("warns about a failing peer, but not about one that succeeds in between", () => {
    const flaky = { id: "a", address: "flaky:5000" };
    const broken = { id: "b", address: "broken:5000" };
    const runCycle = () => {
      failures.recordFailure("anti-entropy", ERROR, { peer: flaky });
      failures.recordFailure("anti-entropy", ERROR, { peer: broken });
      failures.recordSuccess("anti-entropy", { peer: flaky });
    };

    repeat(runCycle, { times: 30, everyMs: 1_000 });

    expect(warnings).to.have.length(1);
    expect(warnings[0]).to.match(/anti-entropy.*broken:5000/);
  });
});
