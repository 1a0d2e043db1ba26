import { rejects } from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { existsSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { mock } from "node:test";
import { setTimeout } from "node:timers/promises";
import { Pacer, performance, TaskList } from "@dnd/async";
import { expect } from "chai";
import { ClassicLevel } from "classic-level";
import { collectKeys, createDirectory, numberedKeys } from "../../_test_utils.ts";
import type { WriteSizes } from "../../database.ts";
import { directorySize } from "../../directory/directory_size.ts";
import { type MapEvents, type SetOptions, VersionedMap } from "../../mod.ts";
import { CompactionScheduler } from "./compaction_scheduler.ts";
import { compact } from "./compactor.ts";
import { MIN_RESERVE_BYTES } from "./disk_space.ts";
import type { LevelDatabase } from "../level_database.ts";
import { openDatabase } from "../open_database.ts";
import { MIB, sizesFor } from "../sizes.ts";

const KEYS = numberedKeys(300);
const VALUE_BYTES = 100_000;
const DEADLINE_MS = 60_000;

function fill(map: VersionedMap, options?: SetOptions) {
  return Promise.all(KEYS.map((key) => map.set(key, randomBytes(VALUE_BYTES), options)));
}

async function deleteAll(map: VersionedMap): Promise<void> {
  await Promise.all(KEYS.map((key) => map.delete(key)));
}

/** Waits until less than a fifth of the values' space is in use, besides the reserve file. */
function waitUntilReclaimed(map: VersionedMap, reserveBytes = MIN_RESERVE_BYTES): Promise<void> {
  return waitUntilBelow(map, reserveBytes + (KEYS.length * VALUE_BYTES) / 5);
}

async function waitUntilBelow(map: VersionedMap, limit: number): Promise<void> {
  const deadline = Date.now() + DEADLINE_MS;

  // A second measurement could include the new tables of a compaction that is still running.
  let usedBytes = await map.disk.diskUsage();
  while (usedBytes >= limit && Date.now() < deadline) {
    await setTimeout(50);
    usedBytes = await map.disk.diskUsage();
  }
  expect(usedBytes).to.be.below(limit);
}

describe("Background compaction", () => {
  afterEach(() => mock.reset());

  function manualClock() {
    // Restoring two stacked mocks would leave the first in place, and freeze later tests.
    mock.reset();
    let time = 0;
    mock.method(performance, "now", () => time);
    return { skip: (ms: number) => (time += ms) };
  }

  it("reclaims the space of deleted values, and keeps the other keys", async () => {
    await using map = await VersionedMap.open(createDirectory());
    const keptKeys = ["a", "key1\0", "key1' @ 1 : 1 .. '\\xff", "ключ"];
    await Promise.all(keptKeys.map((key) => map.set(key, "kept")));
    await fill(map);
    expect(await map.disk.diskUsage()).to.be.above(KEYS.length * VALUE_BYTES);

    await deleteAll(map);

    await waitUntilReclaimed(map);
    expect(await collectKeys(map.entries())).to.deep.equal(keptKeys);
  });

  it("reclaims expired, shortened and purged values, also in a temporary map", async () => {
    let now = Date.now();
    await using expired = await VersionedMap.open(undefined, { now: () => now });
    await using shortened = await VersionedMap.open();
    await using purged = await VersionedMap.open();

    await fill(expired, { ttlMs: 1000 });
    now += 1000;
    await fill(shortened);
    await Promise.all(KEYS.map((key) => shortened.set(key, Buffer.of(1))));
    await purged.purge(await fill(purged));

    await Promise.all([expired, shortened, purged].map((map) => waitUntilReclaimed(map, 0)));
  });

  it("does not count the reserve file as part of the database", async () => {
    await using map = await VersionedMap.open(createDirectory());
    const keys = numberedKeys(200);
    await Promise.all(keys.map((key) => map.set(key, randomBytes(VALUE_BYTES))));

    await Promise.all(keys.slice(130).map((key) => map.delete(key)));

    // The reserve covers the remaining 12 MiB of data.
    await waitUntilBelow(map, MIN_RESERVE_BYTES + 12 * MIB + 140 * VALUE_BYTES);
  });

  it("reclaims values that were deleted before a restart", async () => {
    const directory = createDirectory();
    await using map = await VersionedMap.open(directory);
    await fill(map);

    // No compaction starts while this scan is open.
    await map.entries().next();
    await deleteAll(map);
    await map.close();

    await using reopened = await VersionedMap.open(directory);
    await waitUntilReclaimed(reopened);
  });

  it("reclaims rows that a snapshot has carried into the last level", async () => {
    const level = new ClassicLevel(createDirectory());
    await level.batch(
      KEYS.map((key) => ({ type: "put", key, value: randomBytes(VALUE_BYTES) })),
      { valueEncoding: "buffer" },
    );
    const snapshot = level.snapshot();
    await level.batch(KEYS.map((key) => ({ type: "del", key })));
    await level.compactRange("a", "z");
    await level.compactRange("a", "z");
    await snapshot.close();

    await compact(level, {
      rewriteAll: true,
      sizes: sizesFor(0),
      tasks: new TaskList(),
      availableBytes: () => Promise.resolve(0),
      pauseAfter: () => Promise.resolve(),
      mayContinue: () => Promise.resolve(true),
      waitForOpenScans: () => Promise.resolve(),
    });

    await level.close();
    expect(await directorySize(level.location)).to.be.below(10 * VALUE_BYTES);
  });

  /** Compacts about 40 tables with pauses of two minutes. Returns the progress after each pause. */
  async function compactSlowly(availableBytes: number) {
    await using level = new ClassicLevel(createDirectory());
    for (const key of numberedKeys(40).sort()) {
      await level.put(key, randomBytes(VALUE_BYTES), { valueEncoding: "buffer" });
      await level.compactRange("~", "~");
    }
    const clock = manualClock();
    const tasks = new TaskList();
    const progress = tasks.progress;

    await compact(level, {
      rewriteAll: true,
      sizes: { ...sizesFor(0), tableBytes: VALUE_BYTES },
      tasks,
      availableBytes: () => Promise.resolve(availableBytes),
      pauseAfter: async () => {
        clock.skip(120_000);
        progress.push(...tasks.progress);
      },
      mayContinue: () => Promise.resolve(true),
      waitForOpenScans: () => Promise.resolve(),
    });
    return progress;
  }

  it("takes larger chunks if the disk has room", async () => {
    expect(await compactSlowly(0)).to.have.length.within(10, 11);
    expect(await compactSlowly(Infinity)).to.have.length(3);
  });

  it("estimates its remaining time although its chunks are minutes apart", async () => {
    expect((await compactSlowly(Infinity))[1]).to.have.property("etaMs");
  });

  it("pauses for as long as the pacer asks, until the disk is full", async () => {
    const database = (await openDatabase(undefined, { sync: false })) as LevelDatabase;
    const [pacer, tasks] = [new Pacer(), new TaskList()];
    const kinds: string[] = [];
    pacer.pauseAfterHousekeeping = () => Infinity;
    database.isFull = () => {
      kinds.push(tasks.running[0]?.kind ?? "none");
      return Promise.resolve(kinds.length === 2);
    };

    const isComplete = await database.compact({ pacer, tasks }, { rewriteAll: true });
    await database.close();

    expect([isComplete, tasks.running]).to.deep.equal([true, []]);
    expect(kinds).to.deep.equal(["compaction", "compaction"]);
  });

  for (const [kind, waits] of Object.entries({ copy: true, scrub: false })) {
    it(`${waits ? "waits" : "does not wait"} for a ${kind} while there are requests`, async () => {
      const database = (await openDatabase(undefined, { sync: false })) as LevelDatabase;
      const [pacer, tasks] = [new Pacer(), new TaskList()];
      pacer.pauseAfterHousekeeping = () => 1;
      const clock = manualClock();
      const task = tasks.start(kind, 100);
      task.advance(1);
      clock.skip(3_000);
      task.advance(1);
      database.isFull = () => {
        clock.skip(1_000);
        task.advance(20);
        return Promise.resolve(false);
      };

      await database.compact({ pacer, tasks }, { rewriteAll: true });
      await database.close();

      expect(task.done >= task.total).to.equal(waits);
    });
  }

  it("goes on after five minutes if other long work never ends", async () => {
    const database = (await openDatabase(undefined, { sync: false })) as LevelDatabase;
    const [pacer, tasks] = [new Pacer(), new TaskList()];
    pacer.pauseAfterHousekeeping = () => 1;
    tasks.isAnyAdvancing = () => true;
    const clock = manualClock();
    // The wait must count from its own start, not from that of the process.
    clock.skip(3_600_000);
    let minutes = 0;
    database.isFull = () => {
      clock.skip(60_000);
      return Promise.resolve(++minutes === 10);
    };

    await database.compact({ pacer, tasks }, { rewriteAll: true });
    await database.close();

    expect(minutes).to.equal(5);
  });

  it("reports a failure", async () => {
    const directory = createDirectory();
    await using map = await VersionedMap.open(directory);
    await map.set("large", randomBytes(5_000_000));
    await map.close();
    await using reopened = await VersionedMap.open(directory);
    await reopened.delete("large");

    // LevelDB cannot create a table where a directory has the same name.
    for (let number = 0; number < 500; number++) {
      const table = join(directory, `${String(number).padStart(6, "0")}.ldb`);
      if (!existsSync(table)) {
        mkdirSync(table);
      }
    }

    const [failure] = (await once(reopened, "backgroundError")) as MapEvents["backgroundError"];
    expect(failure.task).to.equal("compaction");
  });
});

describe("CompactionScheduler", () => {
  const DATABASE_MEGABYTES = 1000;
  const INSERT = { addedBytes: 1e6, obsoleteBytes: 0 };
  const OVERWRITE = { addedBytes: 1e6, obsoleteBytes: 1e6 };
  const DELETE = { addedBytes: 3, obsoleteBytes: 1e6 };

  const context = { pacer: new Pacer(), tasks: new TaskList() };
  let database: LevelDatabase;
  let scheduler: CompactionScheduler;
  let compactionCount: number;

  beforeEach(async () => {
    compactionCount = 0;
    database = (await openDatabase(undefined, { sync: false })) as LevelDatabase;
    database.diskUsage = () => Promise.resolve(DATABASE_MEGABYTES * 1e6);
    database.compact = () => Promise.resolve(++compactionCount > 0);
    scheduler = new CompactionScheduler(database);
  });

  afterEach(() => database.close());

  async function commit(times: number, ...changes: WriteSizes[]): Promise<void> {
    for (let count = 0; count < times; count++) {
      changes.forEach((sizes) => scheduler.recordWrite(sizes));
      await scheduler.runIfDue(context);
    }
  }

  it("compacts once when a quarter of the database has been deleted", async () => {
    await commit(DATABASE_MEGABYTES, INSERT);
    await commit(250, DELETE);
    expect(compactionCount).to.equal(0);

    await commit(50, DELETE);
    expect(compactionCount).to.equal(1);
  });

  it("does not try again right after a failure", async () => {
    database.compact = () => Promise.reject(new Error("No space left on device"));

    await rejects(commit(300, DELETE), /No space/);
    await scheduler.runIfDue(context);
  });

  it("leaves overwritten and replaced keys to LevelDB", async () => {
    await commit(2 * DATABASE_MEGABYTES, OVERWRITE, DELETE, INSERT);
    expect(compactionCount).to.equal(0);
  });

  it("compacts a full disk whenever it has new garbage, even without a debt", async () => {
    database.isFull = () => Promise.resolve(true);
    await commit(2, OVERWRITE);
    await commit(2);

    expect(compactionCount).to.equal(2);
  });
});
