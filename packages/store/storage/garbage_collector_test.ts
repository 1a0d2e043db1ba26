import { mock } from "node:test";
import { Pacer, setTimerSource, sleep, TaskList } from "@dnd/async";
import { PARTITION_COUNT } from "@dnd/protocol";
import FakeTimers from "@sinonjs/fake-timers";
import { expect } from "chai";
import { MemoryLevel } from "memory-level";
import {
  createDirectory,
  DAY_MS,
  digestsOf,
  HOUR_MS,
  indexedKeys,
  InstrumentedLevel,
  numberedKeys,
  openWithoutMaintenance,
  synchronize,
} from "../_test_utils.ts";
import type { Level } from "../leveldb/level.ts";
import { VersionedMap } from "../versioned_map.ts";
import type { GroupCommit } from "./group_commit.ts";

describe("Garbage collection", () => {
  let now: number;

  beforeEach(() => {
    now = Date.UTC(2026, 0, 1, 0, 20);
  });

  function openMap(location?: string | Level): Promise<VersionedMap> {
    return VersionedMap.open(location, { now: () => now, sync: false });
  }

  async function advanceClock(durationMs: number, maps: VersionedMap[]): Promise<void> {
    now += durationMs;
    for (const map of maps) {
      await map.collectGarbage();
    }
  }

  it("purges a tombstone at the first full hour after a week", async () => {
    await using map = await openMap();
    await map.set("user1", "Jack");
    const tombstone = await map.delete("user1");

    await advanceClock(7 * DAY_MS + HOUR_MS / 2, [map]);
    expect(await map.reader.read("user1", "entry")).to.include({ version: tombstone.version });

    await advanceClock(HOUR_MS / 2, [map]);
    expect(await map.reader.read("user1", "entry")).to.equal(undefined);
    expect(await digestsOf(map)).to.deep.equal(new BigUint64Array(PARTITION_COUNT));
  });

  describe("with a purge horizon", () => {
    const horizon = Date.UTC(2026, 0, 1, 1);

    it("purges the tombstones before it, even right after a restart", async () => {
      const directory = createDirectory();
      const original = await openMap(directory);
      await original.delete("deleted");
      await original.set("short", "Jack", { ttlMs: 1_000 });
      await original.set("renewed", "Jack");
      await original.set("renewed", "Jack", { ttlMs: 1_000 });
      await original.set("live", "Jack", { ttlMs: DAY_MS });
      now = horizon + 1;
      await original.delete("later");
      await original.close();

      now += 2 * HOUR_MS;
      await using map = await openMap(directory);
      await map.collectGarbage();
      map.purgeHorizon = horizon;
      await map.collectGarbage();
      expect(await indexedKeys(map)).to.have.members(["live", "later"]);

      map.purgeHorizon += HOUR_MS;
      await map.collectGarbage();
      expect(await indexedKeys(map)).to.deep.equal(["live"]);
    });

    it("does not take a purged tombstone back", async () => {
      await using map = await openMap();
      const tombstone = await map.delete("user1");
      map.purgeHorizon = horizon;
      await advanceClock(2 * HOUR_MS, [map]);

      expect(await map.merge([tombstone])).to.deep.equal([]);
      expect(await indexedKeys(map)).to.deep.equal([]);
    });

    it("purges an old tombstone that arrived while the horizon was not in force", async () => {
      await using map = await openMap();
      const tombstone = await map.delete("user1");
      map.purgeHorizon = horizon;
      await advanceClock(2 * HOUR_MS, [map]);
      map.purgeHorizon = 0;
      await map.merge([tombstone]);
      await map.collectGarbage();

      map.purgeHorizon = horizon;
      await map.collectGarbage();
      expect(await indexedKeys(map)).to.deep.equal([]);
    });

    it("keeps a new tombstone although the horizon lies in the future", async () => {
      await using map = await openMap();
      map.purgeHorizon = horizon + DAY_MS;
      await map.delete("user1");

      await advanceClock(HOUR_MS, [map]);
      expect(await indexedKeys(map)).to.deep.equal(["user1"]);
    });

    it("does not visit the values that expire during the tombstones' week", async () => {
      await using map = await openMap();
      const keys = numberedKeys(500);
      await Promise.all(
        keys.map((key, index) => map.set(key, 1, { ttlMs: DAY_MS + 1 + index * 600_000 })),
      );
      await map.delete("user1");
      await advanceClock(2 * HOUR_MS, [map]);
      const { mock: applied } = mock.method(map.writer as GroupCommit, "applyAllOrThrow");

      map.purgeHorizon = horizon;
      await map.collectGarbage();

      const visited = applied.calls.flatMap((call) => call.arguments[0].map(({ key }) => key));
      expect(visited).to.deep.equal(["user1"]);
    });
  });

  describe("during a purge", () => {
    const purgeAt = Date.UTC(2026, 0, 1, 2);
    let timers: ReturnType<typeof FakeTimers.install>;
    let pacer: Pacer;
    let tasks: TaskList;
    let map: VersionedMap;

    beforeEach(async () => {
      setTimerSource(globalThis);
      timers = FakeTimers.install({
        toFake: ["setTimeout", "clearTimeout", "setInterval", "clearInterval", "performance"],
        shouldClearNativeTimers: true,
      });
      [pacer, tasks] = [new Pacer(), new TaskList()];
      map = await VersionedMap.open(new MemoryLevel(), { now: () => now, pacer, tasks });
      await map.collectGarbage();
    });

    afterEach(() => map.close().finally(() => timers.uninstall()));

    async function deleteKeys(): Promise<void> {
      await Promise.all(numberedKeys(3_000).map((key) => map.delete(key)));
      map.purgeHorizon = purgeAt - HOUR_MS;
    }

    async function expireKeys(): Promise<void> {
      await Promise.all(numberedKeys(3_000).map((key) => map.set(key, 1, { ttlMs: 1_000 })));
      await advanceClock(1_000, [map]);
    }

    async function serveRequests(durationMs: number): Promise<void> {
      for (let elapsedMs = 0; elapsedMs < durationMs; elapsedMs += 10) {
        pacer.recordRequest();
        now += 10;
        await timers.tickAsync(10);
      }
    }

    for (const [kind, leaveTombstones] of [
      ["tombstones behind the horizon", deleteKeys],
      ["short tombstones", expireKeys],
    ] as const) {
      it(`of ${kind}, expires values on time`, async () => {
        await leaveTombstones();
        await map.set("~on the hour", 1, { ttlMs: purgeAt - now });
        await map.set("~later", 1, { ttlMs: purgeAt - now + 1_500 });
        mock.method(pacer, "run", async (slice: () => Promise<unknown>) => {
          await sleep(300);
          return slice();
        });

        now = purgeAt;
        await serveRequests(4_000);

        expect(map.size).to.equal(0);
        // The purge counts its rows first.
        await serveRequests(2_000);
        expect(map.tombstoneCount).to.be.within(100, 2_999);
      });
    }

    it("keeps a fixed rate until the requests stop", async () => {
      await deleteKeys();
      now = purgeAt;

      await serveRequests(3_000);
      expect(map.tombstoneCount).to.be.closeTo(2_000, 100);

      for (let step = 0; step < 100; step++) {
        await timers.tickAsync(10);
      }
      expect(map.tombstoneCount).to.equal(0);
    });

    it("outpaces 1,000 new tombstones a second", async () => {
      const start = tasks.start.bind(tasks);
      tasks.start = (kind) => start(kind, 3_600 * 1_000);
      await deleteKeys();
      now = purgeAt;

      await serveRequests(2_500);
      expect(map.tombstoneCount).to.equal(0);
    });

    it("estimates the time for the whole backlog, of however many hours", async () => {
      for (let hour = 0; hour < 3; hour++) {
        await Promise.all(numberedKeys(3_000).map((key) => map.delete(`${hour}/${key}`)));
        now += HOUR_MS;
      }
      map.purgeHorizon = purgeAt + HOUR_MS;
      now += HOUR_MS;

      await serveRequests(6_500);

      expect(tasks.progress[0]).to.include({ kind: "expiry", total: 9_000 });
      expect(tasks.progress[0]?.etaMs).to.be.closeTo(2 * map.tombstoneCount, 500);
    });
  });

  it("leaves an idle database alone, but still expires each value on time", async () => {
    const level = new InstrumentedLevel();
    await using map = await openMap(level);
    const idleForSeconds = async (seconds: number) => {
      for (let second = 0; second < seconds; second++) {
        await advanceClock(1_000, [map]);
      }
    };
    await map.set("long", "Jack", { ttlMs: 35_000 });
    await idleForSeconds(3);

    const iterator = mock.method(level, "iterator");
    await idleForSeconds(5);
    expect(iterator.mock.callCount()).to.equal(0);

    await map.set("short", "Jill", { ttlMs: 1_000 });
    await idleForSeconds(1);
    expect(map.size).to.equal(1);

    await idleForSeconds(26);
    expect(map.size).to.equal(0);
  });

  for (const [title, isFull, priority] of [
    ["tells the pacer the age of its backlog", false, "paced"],
    ["is not paced on a full disk", true, "unpaced"],
  ] as const) {
    it(title, async () => {
      const [pacer, tasks] = [new Pacer(), new TaskList()];
      // The periodic cache load would use the pacer too.
      await using map = await openWithoutMaintenance(undefined, { now: () => now, pacer, tasks });
      await map.collectGarbage();
      await Promise.all(numberedKeys(2_000).map((key) => map.set(key, 1, { ttlMs: 1_000 })));
      map.disk.isFull = () => Promise.resolve(isFull);
      const run = mock.method(pacer, "run").mock;
      const start = mock.method(tasks, "start").mock;

      await advanceClock(60_000, [map]);

      const ages = new Set(run.calls.map((call) => call.arguments[1]?.overdueMs));
      const priorities = new Set(run.calls.map((call) => call.arguments[1]?.priority));
      const task = start.calls.find((call) => call.arguments[0] === "expiry")?.result;
      expect([map.size, ...ages, ...priorities]).to.deep.equal([0, 59_000, priority]);
      expect(task?.done).to.be.above(0).and.equal(task?.total);
      expect(tasks.running).not.to.include(task);
    });
  }

  it("purges no tombstone in the first hour after a restart", async () => {
    const directory = createDirectory();
    const original = await openMap(directory);
    const tombstone = await original.delete("user1");
    await original.close();
    now += 8 * DAY_MS;

    await using restarted = await openMap(directory);
    await advanceClock(HOUR_MS / 2, [restarted]);
    expect(await restarted.reader.read("user1", "entry")).to.include({
      version: tombstone.version,
    });

    await advanceClock(HOUR_MS, [restarted]);
    expect(await restarted.reader.read("user1", "entry")).to.equal(undefined);
  });

  it("keeps a tombstone that arrives after its grace period only where it removes a value", async () => {
    await using map = await openMap();
    await using lagging = await openMap();
    await using empty = await openMap();
    await lagging.merge([await map.set("user1", "Jack")]);
    const tombstone = await map.delete("user1");
    now += 8 * DAY_MS;

    await Promise.all([lagging.merge([tombstone]), empty.merge([tombstone])]);
    await advanceClock(6 * DAY_MS, [lagging]);

    expect(lagging.get("user1")).to.equal(undefined);
    expect([await indexedKeys(lagging), await indexedKeys(empty)]).to.deep.equal([["user1"], []]);

    await advanceClock(2 * DAY_MS, [lagging]);
    expect(await indexedKeys(lagging)).to.deep.equal([]);
  });

  it("takes back a value that it has expired too early, and does not spread the loss", async () => {
    await using map = await openMap();
    await using other = await openMap();
    const entry = await map.set("user1", "Jack", { ttlMs: HOUR_MS });
    await advanceClock(HOUR_MS, [map]);
    now -= HOUR_MS;

    await synchronize(map, other);
    expect(await indexedKeys(other)).to.deep.equal([]);

    await map.merge([entry]);
    expect(map.get("user1")).to.equal("Jack");
  });

  it("frees a value that expires while it is being written", async () => {
    const level = new InstrumentedLevel();
    await using map = await openMap(level);
    let collection: Promise<void> | undefined;
    level.interceptNextWrite(async (write) => {
      now += 1000;
      collection = map.collectGarbage();
      await write();
    });

    await map.set("user1", "Jack", { ttlMs: 1000 });
    expect(map.size).to.equal(1);

    await collection;
    expect(map.size).to.equal(0);
  });

  it("purges sessions an hour after they expire, however often they were renewed", async () => {
    await using map = await openMap();
    await using peer = await openMap();
    const maps = [map, peer];

    for (let renewal = 0; renewal < 3; renewal++) {
      await Promise.all(numberedKeys(100).map((key) => map.set(key, renewal, { ttlMs: HOUR_MS })));
      await synchronize(map, peer);
      await advanceClock(HOUR_MS / 2, maps);
    }
    expect([map.size, peer.size]).to.deep.equal([100, 100]);

    await advanceClock(HOUR_MS, maps);
    expect([map.size, peer.size]).to.deep.equal([0, 0]);
    expect(await indexedKeys(map)).to.have.length(100);

    await advanceClock(2 * HOUR_MS, maps);
    expect(await indexedKeys(map)).to.deep.equal([]);
    expect(await indexedKeys(peer)).to.deep.equal([]);
  });

  describe("of a value with a TTL that replaced a permanent value", () => {
    let directory: string;
    let map: VersionedMap;
    /** Has the permanent value, and misses everything that follows. */
    let absent: VersionedMap;

    beforeEach(async () => {
      directory = createDirectory();
      map = await openMap(directory);
      absent = await openMap();
      await absent.merge([await map.set("user1", "Jack")]);
    });

    afterEach(() => Promise.all([map.close(), absent.close()]));

    async function expectNoResurrectionAfter(durationMs: number): Promise<void> {
      await advanceClock(durationMs, [map, absent]);
      await synchronize(map, absent);
      expect([map.size, absent.size]).to.deep.equal([0, 0]);
    }

    it("keeps the tombstone for days if the permanent value was deleted first", async () => {
      await map.delete("user1");
      await map.set("user1", "Jill", { ttlMs: 1000 });
      expect(map.get("user1")).to.equal("Jill");

      await expectNoResurrectionAfter(5 * DAY_MS);
    });

    it("keeps the tombstone for days if the writer never saw the permanent value", async () => {
      await using unaware = await openMap();
      now++;
      await map.merge([await unaware.set("user1", "Jill", { ttlMs: 1000 })]);
      expect(map.get("user1")).to.equal("Jill");

      await expectNoResurrectionAfter(5 * DAY_MS);
    });

    it("keeps the tombstone after a restart that follows a month of downtime", async () => {
      await map.set("user1", "Jill", { ttlMs: 1000 });
      await map.close();
      now += 31 * DAY_MS;
      map = await openMap(directory);

      await expectNoResurrectionAfter(0);
    });
  });
});
