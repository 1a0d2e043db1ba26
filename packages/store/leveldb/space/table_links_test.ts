import { randomBytes } from "node:crypto";
import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { mock } from "node:test";
import { setTimeout } from "node:timers/promises";
import { performance } from "@dnd/async";
import { expect } from "chai";
import { createDirectory } from "../../_test_utils.ts";
import { openDatabase } from "../open_database.ts";
import { PointReader } from "../point_reader.ts";
import { LONG_SCAN_MS } from "./table_links.ts";

describe("A long scan of a large database", () => {
  afterEach(() => mock.reset());

  it("has a second link to each table, until it has ended", async () => {
    mock.getter(PointReader.prototype, "isLarge", () => true);
    const directory = createDirectory();
    const database = await openDatabase(directory, {});
    const rows = Array.from(
      { length: 5_000 },
      (_, index) => ({ type: "put", name: `e/${index}`, content: randomBytes(100) }) as const,
    );
    await database.write(rows, { addedBytes: 0, obsoleteBytes: 0 });
    await database.flushLog();
    const table = readdirSync(directory).find((name) => name.endsWith(".ldb")) ?? "";
    const countLinks = () => statSync(join(directory, table)).nlink;

    const scan = database.scanSnapshot({ gte: "e/", lt: "f" }, { isReadToEnd: true });
    await scan.next();
    expect(countLinks()).to.equal(1);

    const { now } = performance;
    mock.method(performance, "now", () => now() + LONG_SCAN_MS);
    await scan.next();
    expect(countLinks()).to.equal(2);

    await scan.return(undefined);
    for (let poll = 0; poll < 3_000 && countLinks() > 1; poll++) {
      await setTimeout(10);
    }
    expect(countLinks()).to.equal(1);
    await database.close();
  });
});
