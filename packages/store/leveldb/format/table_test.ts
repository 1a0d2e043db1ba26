import { randomBytes } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "chai";
import { openRawLevel } from "../../_test_damage.ts";
import { createDirectory, numberedKeys } from "../../_test_utils.ts";
import { verifyTable } from "./table.ts";

describe("verifyTable", () => {
  it("checks a large table in several steps, up to the first damage", async () => {
    const level = openRawLevel(createDirectory());
    await level.batch(
      numberedKeys(80).map((key) => ({ type: "put", key, value: randomBytes(100_000) })),
    );
    await level.compactRange("~", "~");
    await level.close();
    const name = readdirSync(level.location).find((file) => file.endsWith(".ldb")) ?? "";
    const table = readFileSync(join(level.location, name));

    expect([...verifyTable(table)]).to.deep.equal([true, true, true, true]);
    expect([...verifyTable(table.fill(0, 3_000_000, 3_000_100))]).to.deep.equal([true, false]);
  });
});
