import { readFileSync } from "node:fs";
import process from "node:process";
import { mock } from "node:test";
import { expect } from "chai";
import { createDirectory } from "../_test_utils.ts";
import { openDatabase } from "./open_database.ts";
import { PointReader } from "./point_reader.ts";

function countMappings(pathPrefix: string): number {
  const lines = readFileSync("/proc/self/maps", "utf8").split("\n");
  return lines.filter((line) => line.includes(pathPrefix)).length;
}

describe("The new tables of a database", () => {
  before(function () {
    if (process.platform !== "linux") {
      this.skip();
    }
  });
  afterEach(() => mock.reset());

  for (const isLarge of [true, false]) {
    it(isLarge ? "are not mapped if it is large" : "are mapped if it is small", async () => {
      mock.getter(PointReader.prototype, "isLarge", () => isLarge);
      const directory = createDirectory();
      const database = await openDatabase(directory, {});
      const content = Buffer.from("Jack");

      await database.write([{ type: "put", name: "e/user", content }], {
        addedBytes: 0,
        obsoleteBytes: 0,
      });
      await database.flushLog();

      expect(await database.getEach(["e/user"])).to.deep.equal([content]);
      expect(countMappings(`${directory}/0`) === 0).to.equal(isLarge);
      await database.close();
      expect(countMappings(directory)).to.equal(0);
    });
  }
});
