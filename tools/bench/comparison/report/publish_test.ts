import { expect } from "chai";
import { DEFAULT_SETTINGS } from "../measure.ts";
import { addReport } from "./publish.ts";
import type { Report } from "./tables.ts";

function reportOf(date: string, cases: string[]): Report {
  const results = cases.map((name) => ({ case: name, title: name, driver: "dnd", rounds: [] }));
  return { date, machine: "", loadAverage: 0, versions: {}, settings: DEFAULT_SETTINGS, results };
}

describe("addReport", () => {
  const published = [reportOf("Monday", ["put", "get"])];

  it("leaves the other cases with the run that measured them", () => {
    const report = reportOf("Tuesday", ["get"]);

    expect(addReport(published, report)).to.deep.equal([reportOf("Monday", ["put"]), report]);
  });

  it("drops a run whose cases have all been measured again", () => {
    const report = reportOf("Tuesday", ["put", "get"]);

    expect(addReport(published, report)).to.deep.equal([report]);
  });

  it("drops a case that no longer exists", () => {
    const report = reportOf("Tuesday", ["get"]);

    expect(addReport([reportOf("Monday", ["removed"])], report)).to.deep.equal([report]);
  });
});
