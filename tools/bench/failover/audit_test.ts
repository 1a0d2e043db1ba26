import { expect } from "chai";
import { type Anomaly, findTorn, judge } from "./audit.ts";
import type { Call, Operation } from "./load.ts";

const ok: Call = { startedAtMs: 0, endedAtMs: 5, outcome: "acknowledged" };
const slow: Call = { ...ok, endedAtMs: 1000 };
const failed: Call = { ...ok, outcome: "failed" };
const refused: Call = { ...ok, outcome: "refused" };

const CASES: [string, Operation, Call[], number | undefined, Anomaly[]][] = [
  ["accepts increments that count once", "increment", [ok, failed, ok], 101, []],
  ["finds an increment that counts twice", "increment", [ok, ok], 21, ["counted-twice"]],
  ["finds a failed increment that counts", "increment", [failed, ok], 11, ["failed-but-applied"]],
  ["lets no duplicate hide a loss", "increment", [ok, ok], 2, ["counted-twice", "lost"]],
  ["finds a transaction that counts twice", "transaction", [ok, ok], 12, ["counted-twice"]],
  ["accepts a last put that has failed", "put", [ok, failed], 1, []],
  ["finds a failed put that undoes later ones", "put", [failed, ok, ok], 0, ["late-put"]],
  ["finds a resent put that undoes a later one", "put", [ok, slow, ok], 1, ["late-put"]],
  ["tells lost puts from a late one", "put", [ok, ok, ok], 0, ["lost", "lost"]],
  ["counts only acknowledged puts as lost", "put", [ok, failed], undefined, ["lost"]],
  ["finds a false conflict", "compare-and-set", [ok, refused], 1, ["refused-but-applied"]],
  ["accepts a failure without effect", "compare-and-set", [ok, failed], 0, []],
];

describe("the audit of a series", () => {
  for (const [title, operation, calls, value, expected] of CASES) {
    it(title, () => {
      const findings = judge({ operation, key: "key", calls }, value);
      expect(findings.map(({ anomaly }) => anomaly)).to.deep.equal(expected);
    });
  }

  it("finds a transaction that has changed only one of its keys", () => {
    const series = { operation: "transaction" as const, key: "key", calls: [ok, failed, ok] };
    expect(findTorn(series, [111, 111])).to.deep.equal([]);
    expect(findTorn(series, [101, 111])).to.deep.equal([
      { anomaly: "torn", key: "key", call: failed },
    ]);
  });
});
