// These tests fill a small tmpfs. Mounting one requires root, so other users see them skipped.
import { rejects } from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  rmSync,
  statfsSync,
  statSync,
  truncateSync,
} from "node:fs";
import { statfs } from "node:fs/promises";
import { join } from "node:path";
import { DndError } from "@dnd/api";
import { setTimerSource } from "@dnd/async";
import { expect } from "chai";
import { ClassicLevel } from "classic-level";
import { copyStore, describeWithBothReadPaths } from "../../_test_damage.ts";
import { collectKeys, createDirectory, numberedKeys, waitUntil } from "../../_test_utils.ts";
import { VersionedMap } from "../../versioned_map.ts";
import { DiskSpace, MIN_RESERVE_BYTES } from "./disk_space.ts";
import { AFTER_ALL_ROWS, BEFORE_ALL_ROWS } from "../level.ts";
import { MIB, sizesFor } from "../sizes.ts";

const LARGE_VALUE_BYTES = 100_000;

let nextKeyNumber = 0;

/** Writes large values until the map rejects one. Returns the keys written, and the error. */
async function writeUntilRejected(map: VersionedMap): Promise<{ keys: string[]; error: DndError }> {
  const keys: string[] = [];

  while (true) {
    const batchKeys = Array.from({ length: 20 }, () => `key${nextKeyNumber++}`);
    try {
      await Promise.all(batchKeys.map((key) => map.set(key, randomBytes(LARGE_VALUE_BYTES))));
    } catch (error) {
      if (error instanceof DndError) {
        return { keys, error };
      }
      throw error;
    }
    keys.push(...batchKeys);
  }
}

/** Appends to a file until the disk has no free byte left. */
function exhaustDisk(file: string): void {
  for (const chunkBytes of [1_000_000, 1000, 1]) {
    try {
      while (true) {
        appendFileSync(file, Buffer.alloc(chunkBytes));
      }
    } catch {
      // A chunk of this size no longer fits, but a smaller one may.
    }
  }
}

describeWithBothReadPaths("A map on a full disk @slow", () => {
  let mountPoint: string;
  let mapDirectory: string;
  /** Stands in for the files of another program on the same disk. */
  let foreignFile: string;
  let isMounted = false;

  before(function () {
    mountPoint = createDirectory();
    mapDirectory = join(mountPoint, "map");
    foreignFile = join(mountPoint, "foreign");

    try {
      const mountArguments = ["-t", "tmpfs", "-o", "size=250m", "tmpfs", mountPoint];
      execFileSync("mount", mountArguments, { stdio: "ignore" });
      isMounted = true;
    } catch {
      console.log("skipped: mounting a tmpfs is not permitted");
      this.skip();
    }
  });

  function resize(megabytes: number): void {
    execFileSync("mount", ["-o", `remount,size=${megabytes}m`, mountPoint]);
  }

  async function freeBytes(): Promise<number> {
    const { bavail, bsize } = await statfs(mountPoint);
    return bavail * bsize;
  }

  afterEach(() => {
    rmSync(foreignFile, { force: true });
    rmSync(mapDirectory, { recursive: true, force: true });
    resize(250);
  });

  after(() => {
    if (isMounted) {
      execFileSync("umount", ["-l", mountPoint]);
    }
  });

  it("rejects new values and still serves reads", async () => {
    await using map = await VersionedMap.open(mapDirectory);

    const { keys, error } = await writeUntilRejected(map);

    // The headroom and the reserve leave 89 MB, of which a running compaction may take half.
    expect(keys).to.have.length.above(400);
    expect(error.code).to.equal("storage-full");
    expect(error.message).not.to.include(mountPoint);
    for (const key of keys) {
      expect(map.get(key)).to.have.length(LARGE_VALUE_BYTES);
    }
  });

  it("reclaims the space of deleted keys without running out of space itself", async () => {
    await using map = await VersionedMap.open(mapDirectory);
    let minFreeBytes = Infinity;
    const sampler = setInterval(() => {
      const { bavail, bsize } = statfsSync(mountPoint);
      minFreeBytes = Math.min(minFreeBytes, bavail * bsize);
    }, 5);

    try {
      const { keys } = await writeUntilRejected(map);
      const everyOtherKey = keys.filter((_, index) => index % 2 === 0);
      await Promise.all(everyOtherKey.map((key) => map.delete(key)));

      // Space returns gradually, as the compaction progresses.
      let newKeyCount = 0;
      while (newKeyCount < 300) {
        const attempt = await writeUntilRejected(map);
        newKeyCount += attempt.keys.length;
      }
    } finally {
      clearInterval(sampler);
    }

    // The exact minimum depends on when LevelDB compacts which files.
    expect(minFreeBytes).to.be.above(1e6);
  });

  for (const megabytes of [20, 38]) {
    it(`frees a disk of ${megabytes} MB when all keys are deleted`, async () => {
      resize(megabytes);
      await using map = await VersionedMap.open(mapDirectory);
      await writeUntilRejected(map);

      const keys = await collectKeys(map.entries());
      await Promise.all(keys.map((key) => map.delete(key)));

      await waitUntil(async () => (await map.disk.availableBytes()) > 1e6);
    });
  }

  it("frees the space of deleted keys after another program has used up the rest", async () => {
    const filled = await VersionedMap.open(mapDirectory);
    const { keys } = await writeUntilRejected(filled);
    await filled.close();

    // On a busy machine, the burst leaves a backlog of compactions that exceeds the reserve.
    const level = new ClassicLevel(mapDirectory);
    await level.compactRange(BEFORE_ALL_ROWS, AFTER_ALL_ROWS);
    await level.close();

    await using map = await VersionedMap.open(mapDirectory);
    exhaustDisk(foreignFile);

    // The first delete may hit the full disk, and is then repeated in the space of the reserve.
    await Promise.all(keys.map((key) => map.delete(key)));

    await waitUntil(async () => (await map.disk.diskUsage()) < MIN_RESERVE_BYTES + 13e6);
  });

  for (const [count, valueBytes] of [
    [480, 50_000],
    [40, 1_000_000],
  ] as const) {
    it(`deletes ${count} values one by one after another program has filled the disk`, async () => {
      // The values, the reserve and a running compaction must fit beside the headroom.
      resize(count * valueBytes > 30e6 ? 320 : 250);
      await using map = await VersionedMap.open(mapDirectory);
      const keys = numberedKeys(count);
      for (const key of keys) {
        await map.set(key, randomBytes(valueBytes));
      }
      exhaustDisk(foreignFile);

      for (const key of keys) {
        await map.delete(key);
      }

      await waitUntil(async () => (await freeBytes()) > (count * valueBytes) / 2);
    });
  }

  for (const megabytes of [2048, 4096, 8192]) {
    const { writeBufferBytes } = sizesFor(megabytes * MIB);

    it(`reads, deletes and reopens with a nearly full buffer of ${writeBufferBytes / MIB} MiB`, async () => {
      resize(megabytes);
      const map = await VersionedMap.open(mapDirectory);
      const keys = numberedKeys(Math.floor((5.8 * writeBufferBytes) / LARGE_VALUE_BYTES));
      const value = randomBytes(LARGE_VALUE_BYTES);
      for (const key of keys) {
        await map.set(key, value);
      }

      // Filling the disk at its full size would take too much memory.
      resize(Math.ceil((await map.disk.diskUsage()) / MIB) * 2);
      exhaustDisk(foreignFile);
      for (const key of keys.slice(0, 200)) {
        await map.delete(key);
      }
      expect(await map.reader.read("key200", "entry")).to.deep.include({ value });
      await map.close();

      await using reopened = await VersionedMap.open(mapDirectory);
      expect(reopened.size).to.equal(keys.length - 200);
    });
  }

  describe("after a failed compaction has used up the reserve", () => {
    /** Leaves a partial table in all of the free space, and returns its path. */
    function abandonTable(): string {
      const table = join(mapDirectory, "999999.ldb");
      exhaustDisk(foreignFile);
      rmSync(join(mapDirectory, "reserve"));
      exhaustDisk(table);
      return table;
    }

    async function createClosedMap(): Promise<void> {
      await using map = await VersionedMap.open(mapDirectory);
      await map.set("user1", "Jack");
    }

    it("deletes keys", async () => {
      await using map = await VersionedMap.open(mapDirectory);
      const keys = numberedKeys(300);
      await Promise.all(keys.map((key) => map.set(key, "value")));
      abandonTable();

      await Promise.all(keys.slice(1).map((key) => map.delete(key)));

      expect(await collectKeys(map.entries())).to.deep.equal(keys.slice(0, 1));
    });

    it("gets the space back without a request", async () => {
      await createClosedMap();
      // The log of a reopened map is empty, so even the smallest write needs a new block.
      await using map = await VersionedMap.open(mapDirectory);
      abandonTable();

      await waitUntil(async () => (await freeBytes()) > MIN_RESERVE_BYTES / 2);
      await map.writer.flush();
      expect(map.get("user1")).to.equal("Jack");
    });

    it("opens", async () => {
      await createClosedMap();
      abandonTable();

      await using map = await VersionedMap.open(mapDirectory);

      expect(map.get("user1")).to.equal("Jack");
    });

    it("deletes no table while the database is open", async () => {
      await createClosedMap();
      const table = abandonTable();

      await new DiskSpace(mapDirectory, sizesFor(0), () => false).freeSpaceForOpen();

      expect(existsSync(table)).to.equal(true);
    });

    it("deletes no table if the manifest has lost edits", async () => {
      const map = await VersionedMap.open(mapDirectory);
      for (const key of numberedKeys(100)) {
        await map.set(key, randomBytes(LARGE_VALUE_BYTES));
      }
      await map.close();
      abandonTable();
      const names = readdirSync(mapDirectory);
      const manifest = join(mapDirectory, names.find((name) => name.startsWith("MANIFEST")) ?? "");
      const diskSpace = new DiskSpace(mapDirectory, sizesFor(0), () => true);

      for (let bytes = statSync(manifest).size - 1; bytes >= 0; bytes--) {
        truncateSync(manifest, bytes);
        await rejects(diskSpace.freeSpaceForOpen(), { code: "storage-full" });
      }

      expect(readdirSync(mapDirectory)).to.have.members(names);
    });
  });

  it("opens after a large disk has filled up right after a burst of writes", async () => {
    resize(16_000);
    const map = await VersionedMap.open(mapDirectory);
    const keys = numberedKeys(250);
    // Write in a few commits, so that the burst ends before a measurement of the disk has aged.
    for (let start = 0; start < keys.length; start += 25) {
      const values = keys.slice(start, start + 25);
      await Promise.all(values.map((key) => map.set(key, randomBytes(LARGE_VALUE_BYTES))));
    }
    await map.close();

    // Filling the disk at its full size would take too much memory.
    resize(100);
    exhaustDisk(foreignFile);

    await using reopened = await VersionedMap.open(mapDirectory);
    expect(reopened.size).to.equal(keys.length);
  });

  it("does not report a batch that may be on disk as rejected", async () => {
    await using map = await VersionedMap.open(mapDirectory);
    await map.set("user1", "Jack");

    // The disk fills up after the commit has measured the free space, and the reserve is gone.
    const update = map.set("user1", randomBytes(LARGE_VALUE_BYTES), {
      if() {
        rmSync(join(mapDirectory, "reserve"));
        exhaustDisk(foreignFile);
        return true;
      },
    });

    await rejects(update, { code: "storage-failed" });
  });

  it("opens after another program has used up the space", async () => {
    const map = await VersionedMap.open(mapDirectory);
    await map.set("user1", "Jack");
    await map.close();
    exhaustDisk(foreignFile);

    await using reopened = await VersionedMap.open(mapDirectory);

    expect(reopened.get("user1")).to.equal("Jack");
  });

  it("keeps the rows of its log when it is repaired with little space", async () => {
    const map = await VersionedMap.open(mapDirectory);
    const keys = numberedKeys(20);
    await Promise.all(keys.map((key) => map.set(key, randomBytes(LARGE_VALUE_BYTES))));
    await map.close();
    exhaustDisk(foreignFile);
    truncateSync(foreignFile, statSync(foreignFile).size - 2 * LARGE_VALUE_BYTES);
    rmSync(join(mapDirectory, "CURRENT"));

    await using repaired = await VersionedMap.open(mapDirectory);
    await once(repaired, "corruption");

    expect(await collectKeys(repaired.entries())).to.have.members(keys);
  });

  it("cannot be created until there is space", async () => {
    exhaustDisk(foreignFile);
    await rejects(VersionedMap.open(mapDirectory), { code: "storage-full" });

    rmSync(foreignFile);
    await using map = await VersionedMap.open(mapDirectory);
    expect(map.size).to.equal(0);
  });

  it("spares a status request the disk for longer than a commit, if space is ample", async () => {
    resize(16_000);
    let now = 0;
    setTimerSource({ ...globalThis, performance: { now: () => now } });
    try {
      mkdirSync(mapDirectory);
      const space = new DiskSpace(mapDirectory, sizesFor(0), () => false);
      const availableBytes = await space.measure();
      now += 4_000;

      expect(space.recentAmpleBytes("commit")).to.equal(undefined);
      expect(space.recentAmpleBytes("background")).to.equal(availableBytes);
    } finally {
      setTimerSource();
    }
  });

  it("stops reusing a measurement once it has written enough for the reserve to grow", async () => {
    resize(16_000);
    mkdirSync(mapDirectory);
    const space = new DiskSpace(mapDirectory, sizesFor(0), () => false);
    const availableBytes = await space.measure();

    space.recordWrite(MIB);
    expect(space.recentAmpleBytes("background")).to.equal(availableBytes);

    space.recordWrite(3 * MIB);
    expect(space.recentAmpleBytes("commit")).to.equal(undefined);
  });

  it("has a reserve whenever it accepts values", async () => {
    const sizes = { ...sizesFor(0), maxReserveBytes: 60 * MIB, headroomBytes: 90 * MIB };
    const space = new DiskSpace(mountPoint, sizes, () => false);
    space.recordTableSize(1000 * MIB, { isLogEmpty: true });
    appendFileSync(foreignFile, Buffer.alloc(140 * MIB));

    expect(await space.measure()).to.be.above(0);
    expect(await space.reserveFileBytes()).to.be.at.least(MIN_RESERVE_BYTES);
    await space.freeSpaceForOpen();
  });

  it("frees its reserve for a commit while a compaction is doing the same", async () => {
    for (let round = 0; round < 20; round++) {
      const diskSpace = new DiskSpace(mountPoint, sizesFor(0), () => false);
      await diskSpace.measure();
      exhaustDisk(foreignFile);

      const forCommit = statfs(mountPoint).then(() => diskSpace.freeSpaceForOpen());
      await Promise.all([diskSpace.freeSpaceForCompaction(), forCommit]);
      rmSync(foreignFile);
    }
  });

  it("saves the rows of a log that is deleted to make room", async () => {
    const map = await VersionedMap.open(mapDirectory);
    await map.set("user1", "Jack");
    exhaustDisk(foreignFile);

    const logs = readdirSync(mapDirectory).filter((name) => name.endsWith(".log"));
    logs.forEach((name) => rmSync(join(mapDirectory, name)));
    await map.close();

    await using reopened = await VersionedMap.open(mapDirectory);
    expect(reopened.get("user1")).to.equal("Jack");
  });

  it("deletes durably after another program has used up the space", async () => {
    await using map = await VersionedMap.open(mapDirectory);
    const keys = numberedKeys(300);
    await Promise.all(keys.map((key) => map.set(key, randomBytes(10_000))));

    exhaustDisk(foreignFile);
    for (const key of keys.slice(100)) {
      await map.delete(key);
    }
    rmSync(foreignFile);
    await map.set("key100", "new");

    const crashedDirectory = copyStore(mapDirectory);
    await using recovered = await VersionedMap.open(crashedDirectory);

    expect(await collectKeys(recovered.entries())).to.have.members(keys.slice(0, 101));
  });
});
