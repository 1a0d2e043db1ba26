import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import process from "node:process";
import { mock } from "node:test";
import { Pacer, performance, TaskList } from "@dnd/async";
import { internalKey } from "@dnd/protocol";
import { expect } from "chai";
import { ClassicLevel } from "classic-level";
import { copyStore, expectRestoredByMerge } from "../../_test_damage.ts";
import {
  createDirectory,
  DAY_MS,
  HOUR_MS,
  MODULE_URL,
  numberedKeys,
  openWithoutMaintenance,
  waitUntil,
} from "../../_test_utils.ts";
import { LevelDatabase } from "../../leveldb/level_database.ts";
import type { LiveEntry } from "../../model/entry.ts";
import { VersionedMap } from "../../versioned_map.ts";
import { RowComparison } from "./row_comparison.ts";
import { indexRow, valueRow } from "../row_layout.ts";

describe("Scrubber", () => {
  let now: number;
  let level: ClassicLevel;
  let map: VersionedMap;
  let entry: LiveEntry;

  beforeEach(async () => {
    now = Date.UTC(2026, 0, 1);
    level = new ClassicLevel(createDirectory());
    map = await openWithoutMaintenance(level, { now: () => now });
    entry = await map.set("user1", randomBytes(9));
  });

  afterEach(() => map.close());

  it("finds a corrupted value that is never read, soon after the map is opened", async () => {
    await level.put(valueRow("user1"), "corrupted");

    await map.collectGarbage();

    await expectRestoredByMerge(map, [entry]);
  });

  it("finds an intact value that is older than the index says", async () => {
    const encoding = { valueEncoding: "buffer" };
    const olderRow = await level.get(valueRow("user1"), encoding);
    const newer = await map.set("user1", randomBytes(9));
    await level.put(valueRow("user1"), olderRow, encoding);

    await map.collectGarbage();

    await expectRestoredByMerge(map, [newer]);
  });

  it("runs again after a day, and reports a vanished row as unrecoverable", async () => {
    await map.collectGarbage();
    // A corrupted name has this effect: LevelDB silently skips a row that is out of order.
    await level.del(indexRow("user1"));

    now += DAY_MS;
    await map.collectGarbage();

    expect(map.isUnrecoverable).to.equal(true);
  });
});

describe("The scrub of a growing store", () => {
  it("ends although more than a page of ascending keys arrives in each of its pauses", async () => {
    const maxPauses = 20;
    const pacer = new Pacer();
    const map = await openWithoutMaintenance(new ClassicLevel(createDirectory()), { pacer });
    let pauses = 0;
    pacer.run = async (slice, { priority } = {}) => {
      if (priority === "housekeeping" && ++pauses < maxPauses) {
        const prefix = String(pauses).padStart(2, "0");
        await Promise.all(numberedKeys(5).map((key) => map.set(prefix + key, randomBytes(65_536))));
      }
      return slice();
    };

    await map.collectGarbage().finally(() => map.close());

    expect(pauses).to.be.within(1, maxPauses - 1);
  });
});

describe("The scrub of a large store", () => {
  const keys = numberedKeys(12_000);
  let now: number;
  let directory: string;
  let map: VersionedMap;
  let countPages: () => number;
  let countRows: () => number;
  let pacer: Pacer;
  let tasks: TaskList;

  // Without a cache to load, every slice of the pacer is the scrub's.
  const open = (path: string) =>
    VersionedMap.open(path, { now: () => now, pacer, tasks, testCacheBytes: 0 });

  beforeEach(async () => {
    now = Date.UTC(2026, 0, 1);
    [pacer, tasks] = [new Pacer(), new TaskList()];
    directory = createDirectory();
    map = await open(directory);
    await map.collectGarbage();
    await Promise.all(keys.map((key) => map.set(key, "value")));
    await map.collectGarbage();

    const addPage = mock.method(RowComparison.prototype, "addPage").mock;
    countPages = () => addPage.callCount();
    countRows = () => addPage.calls.flatMap((call) => call.arguments[0]).length;
  });

  afterEach(async () => {
    mock.reset();
    await map.close();
  });

  it("looks up no value, although keys are written, added and deleted meanwhile", async () => {
    const getEach = mock.method(LevelDatabase.prototype, "getEach").mock;
    // On a busy machine, the writes would slow the scrub down tenfold.
    pacer.recordRequest = () => {};
    now += DAY_MS;

    let isDone = false;
    const scrub = map.collectGarbage().finally(() => (isDone = true));
    for (let round = 0; !isDone; round++) {
      const some = keys.filter((_, index) => index % 300 === round % 300);
      await Promise.all(some.flatMap((key) => [map.set(`${key}+`, round), map.delete(key)]));
    }
    await scrub;

    const lookups = getEach.calls.flatMap((call) => call.arguments[0]);
    expect(countRows()).to.be.above(keys.length);
    expect(lookups.filter((name) => name.startsWith(valueRow("")))).to.deep.equal([]);
  });

  it("announces the rows that remain, including tombstones and internal keys", async () => {
    await Promise.all(keys.slice(3_000).map((key) => map.delete(key)));
    await map.merge([{ ...(await map.set("owner", 1)), key: internalKey("p", "owner") }]);
    const start = mock.method(tasks, "start").mock;
    now += DAY_MS;
    await waitUntil(() => countPages() > 0);
    await map.close();
    map = await open(directory);

    await map.collectGarbage();

    const scrubs = start.calls.filter((call) => call.arguments[0] === "scrub");
    expect(scrubs[0]?.arguments[1]).to.equal(countRows());
    expect(scrubs.at(-1)?.arguments[1]).to.equal(scrubs.at(-1)?.result?.done);
  });

  it("does not delay expiry while it waits for its turn", async () => {
    await map.set("session", "value", { ttlMs: DAY_MS + HOUR_MS });
    now += DAY_MS;
    await waitUntil(() => countPages() > 0);
    const run = mock.method(pacer, "run").mock;
    run.mockImplementationOnce(async (slice) => {
      now += HOUR_MS;
      await waitUntil(() => map.size === keys.length);
      return slice();
    });

    await waitUntil(() => map.size === keys.length);

    // The garbage collector may be listed too, for the moment in which it ends its run.
    expect(tasks.running.map(({ kind }) => kind)).to.include("scrub");
    await waitUntil(() => tasks.running.length === 0);
  });

  it("lets a script exit that has not closed its map", () => {
    const script = `
      import { VersionedMap } from ${JSON.stringify(MODULE_URL)};
      import { Pacer, sleep, TaskList } from ${JSON.stringify(import.meta.resolve("@dnd/async"))};
      const [pacer, tasks] = [new Pacer(), new TaskList()];
      // Slow the scrub down, so that it outlasts all other work that keeps the process alive.
      pacer.run = (slice) => sleep(200).then(slice);
      const options = { now: () => ${now + DAY_MS}, pacer, tasks, testCacheBytes: 0 };
      await VersionedMap.open(process.argv[1], options);
      const isScrubbing = () => tasks.running.some(({ kind }) => kind === "scrub");
      const timer = setInterval(() => isScrubbing() && clearInterval(timer), 1);
      process.on("exit", () => console.log(String(isScrubbing())));`;
    const args = ["--input-type=module", "-e", script, copyStore(directory)];

    const output = execFileSync(process.execPath, args, { encoding: "utf8", timeout: 30_000 });

    expect(output.trim()).to.equal("true");
  });

  it("does not start again after a crash", async () => {
    await using restarted = await open(copyStore(directory));

    await restarted.collectGarbage();

    expect(countPages()).to.equal(0);
  });

  it("verifies the files that the open had no time for", async () => {
    await map.close();
    const verifyFiles = mock.method(LevelDatabase.prototype, "verifyFiles").mock;
    let elapsedMs = 0;
    const slowOpen = mock.method(performance, "now", () => (elapsedMs += 10_000)).mock;
    map = await open(directory);
    slowOpen.restore();

    await map.collectGarbage();

    expect([verifyFiles.callCount(), countPages()]).to.deep.equal([1, 0]);
  });

  it("hurries through those files, but not through the rows of a scrub that is due", async () => {
    await map.close();
    now += DAY_MS;
    let elapsedMs = 0;
    const slowOpen = mock.method(performance, "now", () => (elapsedMs += 10_000)).mock;
    map = await open(directory);
    slowOpen.restore();
    const run = mock.method(pacer, "run").mock;

    await map.collectGarbage();

    const priorities = run.calls.map((call) => call.arguments[1]?.priority);
    expect(priorities).to.include.members(["paced", "housekeeping"]);
  });

  it("continues after a clean shutdown", async () => {
    now += DAY_MS;
    await waitUntil(() => countPages() > 0);
    await map.close();
    expect(countRows()).to.be.below(keys.length);

    map = await open(directory);
    await map.collectGarbage();

    expect(countRows()).to.equal(2 * keys.length);
  });

  it("starts after a crash if a wrong clock had expired a value", async () => {
    await map.set("session", "value", { ttlMs: HOUR_MS });
    now += 2 * HOUR_MS;
    await map.collectGarbage();
    const crashed = copyStore(directory);
    await map.close();
    now -= 2 * HOUR_MS;

    map = await open(crashed);
    await map.collectGarbage();

    expect(await map.reader.read("session", "header")).to.equal(undefined);
  });
});
