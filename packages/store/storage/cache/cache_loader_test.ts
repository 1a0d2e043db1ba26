import { spawnSync } from "node:child_process";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import { mock } from "node:test";
import { setImmediate } from "node:timers/promises";
import { setTimerSource, TaskList } from "@dnd/async";
import { type Entry, PARTITION_COUNT, partitionOf } from "@dnd/protocol";
import { expect } from "chai";
import { ClassicLevel } from "classic-level";
import {
  editFile,
  expectExactDigests,
  openRawLevel,
  transferSnapshot,
  watchCorruption,
} from "../../_test_damage.ts";
import {
  ALL_PARTITIONS,
  createDirectory,
  InstrumentedLevel,
  MODULE_URL,
  numberedKeys,
  waitUntil,
  withRandom,
} from "../../_test_utils.ts";
import type { Database } from "../../database.ts";
import type { Level } from "../../leveldb/level.ts";
import type { MapOptions } from "../../map_options.ts";
import { VersionedMap } from "../../versioned_map.ts";
import { indexRow, rowWritesFor, valueRow } from "../row_layout.ts";

describe("A map with a cache", () => {
  /** Runs the periodic jobs of the map that was opened last, and ends any backoff. */
  let tick: () => void;
  let now: number;

  async function open(location: string | Level, options: MapOptions = {}): Promise<VersionedMap> {
    let skippedMs = 0;
    setTimerSource({
      process,
      setTimeout,
      clearTimeout,
      clearInterval,
      setImmediate: globalThis.setImmediate,
      performance: { now: () => performance.now() + skippedMs },
      setInterval(callback, intervalMs) {
        // A commit has a shorter interval, with which it times the disk.
        if (intervalMs === 1_000) {
          tick = () => {
            skippedMs += 1_000;
            callback();
          };
        }
        return setTimeout(() => {});
      },
    });
    const map = await VersionedMap.open(location, { now: () => now, ...options });
    await map.digestsReady;
    return map;
  }

  const completeCount = ({ cache }: VersionedMap) =>
    [...ALL_PARTITIONS].filter((partition) => cache.isComplete(partition)).length;

  const tickUntil = (condition: () => boolean) => waitUntil(() => (tick(), condition()));
  const untilComplete = (map: VersionedMap) =>
    tickUntil(() => completeCount(map) === PARTITION_COUNT);

  async function fill(location: string | Level, keys: string[]): Promise<Entry[]> {
    await using map = await open(location);
    return await Promise.all(keys.map((key) => map.set(key, key)));
  }

  beforeEach(() => (now = Date.UTC(2030, 0)));
  afterEach(() => void setTimerSource());

  it("loads its records, and then reads nothing from the disk", async () => {
    const directory = createDirectory();
    await fill(directory, numberedKeys(300));
    await using map = await open(directory);
    map.preload();

    await untilComplete(map);
    await waitUntil(() => map.reader.peek("key99", "entry") !== undefined);
    await map.set("new", 1);

    expect([map.get("key0"), map.get("absent"), map.get("new")]).to.eql(["key0", undefined, 1]);
    expect(map.cache.misses).to.equal(0);
  });

  for (const [extent, valueBytes] of [
    ["all", 10],
    ["some", 2_000],
  ] as const) {
    it(`reports a load of ${extent} of its values as a task, which ends at its total`, async () => {
      const directory = createDirectory();
      {
        await using map = await open(directory);
        await Promise.all(numberedKeys(3_000).map((key) => map.set(key, "x".repeat(valueBytes))));
      }
      const tasks = new TaskList();
      await using map = await open(directory, { tasks, cacheBytes: 2 ** 20 });
      const start = mock.method(tasks, "start").mock;
      const task = () => start.calls.find(({ result }) => result?.kind === "cache-load")?.result;
      map.preload();

      await tickUntil(() => task() !== undefined && tasks.running.length === 0);

      expect(task()?.done).to.be.above(3_000).and.to.equal(task()?.total);
      expect(map.cache.isFull).to.equal(extent === "some");
    });
  }

  it("reports the hit rate of the recent reads, and none once they are long ago", async () => {
    await using map = await open(createDirectory());
    await untilComplete(map);
    await Promise.all([map.set("small", 1), map.set("large", "x".repeat(20_000))]);
    const pass = (seconds: number) => Array.from({ length: seconds }, () => tick());

    pass(60);
    expect(map.cache.status()).to.have.all.keys("sizeBytes", "limitBytes", "full");

    ["small", "large", "large", "large"].forEach((key) => map.get(key));
    expect(map.reader.isCached("small")).to.equal(true);
    expect(map.cache.status()).to.include({ hitRatio: 0.25, largeMissRatio: 1, full: false });

    pass(60);
    map.get("small");
    expect(map.cache.status())
      .to.include({ hitRatio: 1 })
      .and.not.to.have.property("largeMissRatio");
  });

  it("loads no values unless it is asked to", async () => {
    const directory = createDirectory();
    await fill(directory, numberedKeys(300));
    await using map = await open(directory);

    await untilComplete(map);
    await map.collectGarbage();

    expect(numberedKeys(300).filter((key) => map.reader.peek(key, "entry"))).to.deep.equal([]);
  });

  it("postpones the load of a large store for as long as it is told to", async () => {
    const directory = createDirectory();
    await fill(directory, numberedKeys(20_000));
    await using map = await open(directory);
    let isBusy = true;
    let checkCount = 0;
    map.preload({ postponeWhile: () => (checkCount++, isBusy) });

    await tickUntil(() => checkCount > 5);
    expect(map.cache.bytes).to.equal(0);

    isBusy = false;
    await tickUntil(() => map.cache.bytes > 0);
  });

  describe("whose index has a damaged name", () => {
    const keys = numberedKeys(300_000).filter((key) => partitionOf(key) < 2);

    /** Returns a closed store with one uncompressed table, and a function that damages it. */
    async function createStore(): Promise<[string, (offset: number, mask: number) => void]> {
      const directory = createDirectory();
      await fill(directory, keys);
      const level = new ClassicLevel(directory, { compression: false });
      await level.compactRange("", "~");
      await level.close();

      const table = readdirSync(directory).find((name) => name.endsWith(".ldb")) ?? "";
      const flipBit = (offset: number, mask: number) =>
        editFile(join(directory, table), (bytes) => {
          // A table has only some names in full. Take one from the middle of the first partition.
          const starts = keys.map((key) => bytes.indexOf(indexRow(key))).filter((at) => at > 0);
          const position = (starts.sort((a, b) => a - b)[starts.length >> 2] ?? NaN) + offset;
          bytes.writeUInt8(bytes.readUInt8(position) ^ mask, position);
        });
      return [directory, flipBit];
    }

    for (const [title, offset, mask] of [
      ["sorts after the index", 0, 0x02],
      ["sorts before the index", 0, 0x08],
      ["sorts into a later partition", 3, 0x01],
    ] as const) {
      it(`calls no key absent, and reports damage, if that name ${title}`, async () => {
        const [directory, flipBit] = await createStore();
        await using map = await open(directory);
        await map.collectGarbage();
        const corruptedPartitions = watchCorruption(map);
        flipBit(offset, mask);

        const isCalledAbsent = (key: string) => map.reader.peekVersion(key) === "";
        await tickUntil(() => corruptedPartitions.size > 0 || keys.some(isCalledAbsent));
        expect(keys.filter(isCalledAbsent)).to.deep.equal([]);

        await tickUntil(() => map.isUnrecoverable || completeCount(map) === PARTITION_COUNT);
        expect(keys.filter((key) => map.get(key) !== key)).to.deep.equal([]);
      });

      it(`lets no condition take a key for absent if that name ${title}`, async () => {
        const [directory, flipBit] = await createStore();
        await using map = await open(directory, { testCacheBytes: 0, sync: false });
        await map.collectGarbage();
        flipBit(offset, mask);

        const results = await Promise.allSettled(
          keys.map((key) => map.set(key, "new", { if: (version) => version === undefined })),
        );

        expect(results.filter(({ status }) => status === "fulfilled")).to.have.length(0);
      });

      it(`trusts no digests that were rebuilt while that name ${title}`, async () => {
        const [directory, flipBit] = await createStore();
        const level = openRawLevel(directory);
        flipBit(offset, mask);

        // A database that the caller supplies has no check of its files, and no saved digests.
        await using map = await VersionedMap.open(level);
        const corruptedPartitions = watchCorruption(map);
        await map.digestsReady.catch(() => undefined);

        expect(corruptedPartitions.size).to.be.above(0);
      });
    }
  });

  it("takes no partition for empty without a scan", async () => {
    const level = openRawLevel(createDirectory());
    await using map = await open(level);
    await map.collectGarbage();
    const after = { key: "k", version: (await map.set("other", 1)).version };
    for (const row of rowWritesFor({ key: "k", before: undefined, after })) {
      await (row.type === "put" ? level.put(row.name, Buffer.from(row.content)) : undefined);
    }

    await untilComplete(map);

    expect(map.reader.peekVersion("k")).to.equal(after.version);
  });

  it("loads nothing that would not fit, and becomes complete after a mass delete", async () => {
    const directory = createDirectory();
    const entries = await fill(directory, numberedKeys(2_000));
    await using map = await open(directory, { testCacheBytes: 50_000 });
    tick();
    await map.collectGarbage();
    expect(map.cache.bytes).to.equal(0);

    await map.purge(entries.slice(100));

    await untilComplete(map);
    expect(map.get("key0")).to.equal("key0");
  });

  it("retries a partition whose scan has failed", async () => {
    const level = new InstrumentedLevel();
    await fill(level, ["k"]);
    await using map = await open(level);
    await map.collectGarbage();
    const failedTasks: string[] = [];
    map.on("backgroundError", ({ task }) => failedTasks.push(task));
    const iterator = level.iterator.bind(level);
    level.iterator = (range) => {
      const isIndex = (range as { gte: string }).gte.startsWith("i/");
      return isIndex ? expect.fail("Too many open files") : iterator(range);
    };

    await tickUntil(() => failedTasks.includes("cache-load"));
    expect(map.cache.isComplete(partitionOf("k"))).to.equal(false);

    level.iterator = iterator;
    await untilComplete(map);
  });

  it("doubles its wait after each failed scan, up to five minutes", async () => {
    const level = new InstrumentedLevel();
    await fill(level, ["k"]);
    await using map = await open(level);
    await map.collectGarbage();
    let failureCount = 0;
    map.on("backgroundError", ({ task }) => (failureCount += Number(task === "cache-load")));
    const iterator = level.iterator.bind(level);
    level.iterator = (range) => {
      const isIndex = (range as { gte: string }).gte.startsWith("i/");
      return isIndex ? expect.fail("Too many open files") : iterator(range);
    };

    const waitsInSeconds: number[] = [];
    while (failureCount < 12) {
      const previousCount = failureCount;
      let seconds = 0;
      for (; failureCount === previousCount; seconds++) {
        tick();
        await setImmediate();
      }
      waitsInSeconds.push(seconds);
    }

    expect(waitsInSeconds.at(-1)).to.be.within(200, 600);
  });

  for (const [title, row] of [
    ["index", indexRow("k")],
    ["value", valueRow("k")],
  ] as const) {
    it(`repairs a corrupted ${title} row that it meets`, async () => {
      const level = openRawLevel(createDirectory());
      await fill(level, ["k"]);
      await using map = await open(level);
      map.preload();
      await map.collectGarbage();
      const corruptedPartitions = watchCorruption(map);
      await level.put(row, Buffer.from("corrupted"));

      await tickUntil(() => corruptedPartitions.size > 0);
      await untilComplete(map);

      expect(map.get("k")).to.equal(title === "index" ? "k" : undefined);
    });
  }

  it("forgets a header whose row the rebuild of the digests has skipped", async () => {
    const level = openRawLevel(createDirectory());
    await using map = await open(level);
    await Promise.all(numberedKeys(3).map((key) => map.set(key, 1)));
    await level.put(indexRow("key0"), Buffer.from("corrupted"));

    map.recheckKeys();
    await map.digestsReady;

    expect(map.reader.peek("key1", "header")).to.equal(undefined);
    await expectExactDigests(map);
  });

  it("does not keep a process alive while it loads", async () => {
    const directory = createDirectory();
    await fill(directory, numberedKeys(5_000));
    const script = `
      const { VersionedMap } = await import(${JSON.stringify(MODULE_URL)});
      const map = await VersionedMap.open(${JSON.stringify(directory)});
      while (map.cache.bytes === 0) await new Promise((resolve) => setTimeout(resolve, 1));
      process.on("exit", () => console.log(map.cache.isComplete(1023)));`;

    const { stdout } = spawnSync(process.execPath, ["--input-type=module", "-e", script]);

    expect(stdout.toString()).to.equal("false\n");
  });

  for (const testCacheBytes of [1_500, 5_000, 30_000, 1_000_000]) {
    it(`answers as a plain map does, with ${testCacheBytes} bytes`, () =>
      withRandom(async (random) => {
        await using other = await VersionedMap.open();
        await using map = await open(createDirectory(), { testCacheBytes, sync: false });
        map.preload();
        const corruptedPartitions = watchCorruption(map);
        const database = map.disk as Database;
        const neighbors = numberedKeys(20_000).filter((key) => partitionOf(key) === 0);
        const keys = [...neighbors, "🔑", "é".repeat(500), "k".repeat(2048)];

        /** The states of each key, oldest first, including that of its running write. */
        const histories = new Map(keys.map((key) => [key, [undefined] as (string | undefined)[]]));
        /** The position in each history that a write has acknowledged, or a read has seen. */
        const floors = new Map<string, number>();
        const busyKeys = new Set<string>();

        async function change(key: string, step: number): Promise<void> {
          if (busyKeys.has(key)) {
            return;
          }
          busyKeys.add(key);
          const history = histories.get(key) ?? [];
          const value = String(step).padEnd(random.pick([0, 40, 300, 20_000]));
          const kind = random.pick(["set", "set", "delete", "purge", "expire"] as const);

          history.push(kind === "set" ? value : undefined);
          if (kind === "set") {
            await map.set(key, value);
          } else if (kind === "delete") {
            await map.delete(key);
          } else {
            const header = await map.reader.read(key, "header");
            const expired = header && { key, version: `${header.version.slice(0, -8)}zzzzzzzz` };
            await (kind === "purge" || expired === undefined || expired.version === header?.version
              ? map.purge(header === undefined ? [] : [header])
              : map.merge([{ ...expired, value: Buffer.from(value), expiresAt: now - 1 }]));
          }
          floors.set(key, history.length - 1);
          busyKeys.delete(key);
        }

        async function verify(key: string): Promise<void> {
          const floor = floors.get(key) ?? 0;
          const entry = await random.pick([
            () => map.reader.read(key, "entry"),
            () => map.reader.read(key, "header").then(() => map.reader.read(key, "entry")),
            async () => (isSwapping ? map.reader.read(key, "entry") : map.entry(key)),
          ])();

          const value = entry?.value && Buffer.from(entry.value).toString();
          const position = histories.get(key)?.indexOf(value, floor) ?? -1;
          expect(position, `${key.slice(0, 20)} is ${value?.trim()}`).not.to.equal(-1);
          floors.set(key, Math.max(position, floors.get(key) ?? 0));
        }

        let isSwapping = false;
        const faults = {
          none: () => setImmediate(),
          recheck: async () => map.recheckKeys(),
          repair: () => (map.reader as typeof map.reader & Repairs).repairRow(valueRow("key0")),
          async failedWrite() {
            const write = database.write.bind(database);
            database.write = async (...args) => {
              database.write = write;
              await (random.below(2) === 0 ? database.write(...args) : undefined);
              throw new Error("I/O error");
            };
            await map.set("fault", now);
            database.write = write;
          },
          async swap() {
            const snapshot = await transferSnapshot(other, map);
            isSwapping = true;
            await snapshot
              .prepare(ALL_PARTITIONS, () => {})
              .then(() => snapshot.install(() => {}))
              .finally(() => ((isSwapping = false), snapshot.close()));
          },
        };

        let step = 0;
        async function runClient(): Promise<void> {
          while (step++ < 6_000) {
            now++;
            await random.pick([change, verify, verify])(random.pick(keys), step);
            await (random.below(4) === 0 ? setImmediate() : undefined);
          }
        }
        async function runFaults(): Promise<void> {
          const weights = { none: 400, recheck: 2, repair: 10, failedWrite: 2, swap: 1 };
          while (step < 6_000) {
            tick();
            await faults[random.pickWeighted(weights)]();
          }
        }
        await Promise.all([runFaults(), ...Array.from({ length: 8 }, runClient)]);

        await Promise.all(keys.map(verify));
        await map.digestsReady;
        await expectExactDigests(map);
        expect(map.cache.bytes).to.be.at.most(testCacheBytes);
        expect([...corruptedPartitions]).to.deep.equal([]);
      }));
  }
});

/** The map's type hides this method of its reader. */
interface Repairs {
  repairRow(rowName: string): Promise<void>;
}
