import { rejects } from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { randomBytes, randomUUID } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import { mock } from "node:test";
import { setTimeout } from "node:timers/promises";
import { performance } from "@dnd/async";
import { expect } from "chai";
import { ClassicLevel } from "classic-level";
import { editFile, openRawLevel } from "../_test_damage.ts";
import { createDirectory, numberedKeys } from "../_test_utils.ts";
import { VersionedMap } from "../versioned_map.ts";
import { PointReader } from "./point_reader.ts";
import { MIB } from "./sizes.ts";

/** Level 1 may hold 10 MiB, and each further level ten times as much. */
function hasOverfullLevel(tableList: string): boolean {
  const levels = tableList.split(/--- level \d+ ---/).slice(2);
  return levels.some((tables, index) => {
    const sizes = [...tables.matchAll(/^ \d+:(\d+)\[/gm)].map(([, bytes]) => Number(bytes));
    return sizes.reduce((sum, bytes) => sum + bytes, 0) >= 10 ** (index + 1) * MIB;
  });
}

describe("A large store", () => {
  afterEach(() => mock.reset());

  it("writes nothing because of reads @slow", async () => {
    const directory = createDirectory();
    const filling = await VersionedMap.open(directory, { sync: false });
    const keys = Array.from({ length: 9_000 }, () => randomUUID()).sort();
    await Promise.all(keys.map((key) => filling.set(key, randomBytes(16_000))));
    await filling.close();
    const level = openRawLevel(directory);
    await level.compactRange("", "~");
    // LevelDB would move these tables down before it compacts anything because of reads.
    for (
      let poll = 0;
      poll < 6_000 && hasOverfullLevel(level.getProperty("leveldb.sstables"));
      poll++
    ) {
      await setTimeout(10);
    }
    await level.close();
    const reopened = await VersionedMap.open(directory);
    // The next open turns these into a table that every read has to pass through.
    const spreadKeys = keys.filter((_, index) => index % 50 === 0);
    await Promise.all(spreadKeys.map((key) => reopened.set(key, "value")));
    await reopened.close();

    const levels = mock.method(ClassicLevel.prototype, "approximateSize").mock;

    /** Returns the bytes of the compactions that LevelDB has logged since it was opened. */
    async function compactedBytesAfterReading(): Promise<number> {
      await using map = await VersionedMap.open(directory);
      expect(await map.reader.readAll(keys.slice(0, 4000), "entry")).not.to.include(undefined);
      // Closing would abort a compaction, and a manual one waits for it.
      await (levels.calls.at(-1)?.this as typeof level).compactRange("~", "~");
      await map.close();
      const log = readFileSync(join(directory, "LOG"), "utf8");
      const tables = [...log.matchAll(/Generated table .* (\d+) bytes/g)];
      return tables.reduce((sum, [, bytes]) => sum + Number(bytes), 0);
    }

    expect(await compactedBytesAfterReading()).to.equal(0);

    // The read path of a small store shows that this test can tell.
    mock.getter(PointReader.prototype, "isLarge", () => false);
    expect(await compactedBytesAfterReading()).to.be.above(1e6);
  });
});

describe("PointReader in a large database", () => {
  let level: ReturnType<typeof openRawLevel>;
  let reader: PointReader;

  beforeEach(async () => {
    level = openRawLevel(createDirectory());
    await level.open();
    reader = new PointReader(level);
    reader.tableBytes = Infinity;
  });

  afterEach(async () => {
    mock.reset();
    await level.close();
  });

  it("returns exactly the named rows", async () => {
    const rows = { ab: Buffer.from("small"), ключ: randomBytes(100_000), empty: Buffer.alloc(0) };
    await Promise.all(Object.entries(rows).map(([name, content]) => level.put(name, content)));

    const contents = await reader.read(["a", ...Object.keys(rows), "abc"]);

    expect(contents).to.deep.equal([undefined, ...Object.values(rows), undefined]);
  });

  for (const bytes of [100, 100_000]) {
    it(`returns no overwritten row of ${bytes} bytes from beneath an unreadable block`, async () => {
      await level.put("key", randomBytes(bytes));
      await level.compactRange("", "~");
      await level.put("key", Buffer.alloc(1000));
      await level.compactRange("~", "~");
      const tables = readdirSync(level.location).filter((name) => name.endsWith(".ldb"));
      editFile(join(level.location, tables.sort().at(-1) ?? ""), (table) =>
        table.fill(0xff, 0, 20),
      );

      await rejects(reader.read(["key"]), /Corruption/);
    });
  }

  it("stops seeking in a run of deleted rows, and only there", async () => {
    const names = numberedKeys(1000);
    await level.batch(names.map((key) => ({ type: "del", key })));
    await Promise.all(["a", "b", "z"].map((name) => level.put(name, Buffer.from(name))));
    // Every seek appears to be slow.
    let now = 0;
    mock.method(performance, "now", () => (now += 10));
    const getMany = mock.method(level, "getMany").mock;

    for (const name of names) {
      await reader.read([name]);
    }
    expect(getMany.callCount()).to.be.above(names.length / 2);

    getMany.resetCalls();
    await reader.read(["a", "z"]);
    expect(getMany.callCount()).to.equal(0);
  });

  it("does not search for a gap after every slow seek", async () => {
    await level.put("a", Buffer.from("a"));
    // Every seek appears to be slow, and every search finds no gap.
    let now = 0;
    mock.method(performance, "now", () => now);
    const iterator = level.iterator.bind(level);
    let searchCount = 0;
    mock.method(level, "iterator", (range: { gte?: string; gt?: string }) => {
      now += range.gte === "a" ? 6 : 0;
      searchCount += Number(range.gt === "a");
      return iterator(range);
    });

    for (let count = 0; count < 100; count++) {
      await reader.read(["a"]);
    }

    expect(searchCount).to.be.within(1, 7);
  });

  it("does not retain large rows in memory @slow", async () => {
    await level.put("large", randomBytes(1e6));
    await level.close();
    const script = `
      import { ClassicLevel } from ${JSON.stringify(import.meta.resolve("classic-level"))};
      import { PointReader } from ${JSON.stringify(import.meta.resolve("./point_reader.ts"))};

      const reader = new PointReader(new ClassicLevel(${JSON.stringify(level.location)}));
      reader.tableBytes = Infinity;
      for (let read = 0; read < 1000; read++) await reader.read(["large"]);
      console.log(process.memoryUsage.rss() / 1e6);`;

    const megabytes = Number(execFileSync(process.execPath, ["--input-type=module", "-e", script]));

    expect(megabytes).to.be.below(300);
  });
});
