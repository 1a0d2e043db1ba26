import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "chai";
import { ClassicLevel } from "classic-level";
import { createDirectory } from "../../_test_utils.ts";
import { parseManifest } from "./manifest.ts";

describe("parseManifest", () => {
  it("lists the files that LevelDB keeps, from edits that span several blocks", async () => {
    const directory = createDirectory();
    const level = new ClassicLevel(directory);
    // An edit contains the first and last row name of each new table.
    for (let round = 0; round < 30; round++) {
      const rowName = String(round % 7).repeat(3_000);
      await level.put(rowName, "value");
      await level.compactRange(rowName, rowName);
    }
    await level.close();

    const names = readdirSync(directory);
    const bytes = readFileSync(join(directory, names.find((name) => /^MANI/.test(name)) ?? ""));
    const { tables, log } = parseManifest(bytes);

    expect(bytes).to.have.length.above(100_000);
    expect([...tables.keys(), log]).to.have.members(names.filter((name) => /^\d/.test(name)));
  });
});
