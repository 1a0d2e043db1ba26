import { expect } from "chai";
import fc from "fast-check";
import { layOutTable } from "./table_layout.ts";

describe("layOutTable()", () => {
  it("continues a wide table below, and repeats its first column", () => {
    const address = "[2001:db8:85a3:8d3:1319:8a2e:370:7348]";

    const lines = layOutTable([["db1", `${address}:5000`, `${address}:6000`, "1 ms"]], {
      header: ["NAME", "GOSSIP", "HTTP", "RTT"],
    });

    expect(lines).to.deep.equal([
      "NAME  GOSSIP",
      "db1   [2001:db8:85a3:8d3:1319:8a2e:370:7348]:5000",
      "",
      "NAME  HTTP                                         RTT",
      "db1   [2001:db8:85a3:8d3:1319:8a2e:370:7348]:6000  1 ms",
    ]);
  });

  it("wraps the last column of a table without a header", () => {
    const lines = layOutTable([["FAIL", "gossip", `${"word ".repeat(14)}end`]]);

    expect(lines).to.deep.equal([
      `FAIL  gossip  ${"word ".repeat(12)}word`,
      "                word end",
    ]);
  });

  it("fits any cells into 80 columns, without losing a character", () => {
    const cell = fc.string({ unit: fc.constantFrom(..."xxxxxxx "), maxLength: 200, size: "max" });
    const row = fc.tuple(fc.nat(200), cell, cell, cell);
    const countX = (texts: string[]) => texts.join("").replace(/[^x]/g, "").length;

    fc.assert(
      fc.property(fc.array(row), (rows) => {
        const body = rows.map(([nameLength, ...cells]) => ["n".repeat(nameLength), ...cells]);

        const lines = layOutTable(body, { header: ["NAME", "A", "B", "C"] });

        expect(lines.filter((line) => line.length > 80)).to.deep.equal([]);
        expect(countX(lines)).to.equal(countX(body.flat()));
      }),
    );
  });
});
