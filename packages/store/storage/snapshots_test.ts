import { rejects } from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { existsSync, readdirSync, rmSync, statSync, truncateSync } from "node:fs";
import { join } from "node:path";
import { mock } from "node:test";
import { performance } from "@dnd/async";
import { internalKey, partitionOf } from "@dnd/protocol";
import { expect } from "chai";
import {
  copyStore,
  createPopulatedStore,
  editFile,
  expectExactDigests,
  watchCorruption,
} from "../_test_damage.ts";
import {
  createDirectory,
  indexedKeys,
  numberedKeys,
  openWithoutMaintenance,
  waitUntil,
} from "../_test_utils.ts";
import { isSameOrLaterId } from "../model/position.ts";
import { StagedStore } from "../staged_store.ts";
import { VersionedMap } from "../versioned_map.ts";
import type { SnapshotStream } from "./snapshots.ts";

const newPath = () => join(createDirectory(), "snapshot");

function logOf(directory: string): string {
  return join(directory, readdirSync(directory).find((name) => name.endsWith(".log")) ?? "");
}

function flipBit(file: string, offset: number): void {
  editFile(file, (bytes) => bytes.writeUInt8(bytes.readUInt8(offset) ^ 1, offset));
}

async function readAll({ files }: SnapshotStream): Promise<number> {
  let bytes = 0;
  for await (const { content } of files) {
    bytes += content.length;
  }
  return bytes;
}

/** Opens a store, and expects its cached digests to equal those of a full scan. */
async function openExact(directory: string): Promise<VersionedMap> {
  const map = await VersionedMap.open(directory);
  await expectExactDigests(map);
  return map;
}

describe("Snapshots", () => {
  let directory: string;
  let map: VersionedMap;

  beforeEach(async () => {
    directory = createDirectory();
    map = await VersionedMap.open(directory);
    await map.set("user/1", "Jack");
    await map.digestsReady;
  });

  afterEach(async () => {
    mock.reset();
    await map.close();
  });

  describe("VersionedMap.snapshot", () => {
    async function expectOneMoment(roundsPerSnapshot: number): Promise<void> {
      const ballast = randomBytes(500_000);
      let round = 0;
      const write = async () => {
        for (; round < 400; round++) {
          await Promise.all([map.set(`ballast/${round % 20}`, ballast), map.set("round", round)]);
        }
      };
      const taken: { path: string; acknowledged: number }[] = [];
      const take = async () => {
        for (let due = 1; due < 400; due += roundsPerSnapshot) {
          await waitUntil(() => round >= due);
          const path = newPath();
          taken.push({ path, acknowledged: round - 1 });
          await map.snapshot(path);
        }
      };

      await Promise.all([write(), take()]);

      for (const { path, acknowledged } of taken) {
        const copy = await openExact(path);
        expect(copy.get("round")).to.be.at.least(acknowledged);
        await copy.close();
        rmSync(path, { recursive: true });
      }
    }

    it("shows one moment, during writes, flushes and compactions", () => expectOneMoment(160));

    it("does so for many snapshots in a row @slow", () => expectOneMoment(32));

    it("creates a private, independent store with an id of its own", async () => {
      const path = newPath();
      await map.snapshot(path);
      await map.delete("user/1");
      await (await openExact(path)).close();

      await using copy = await openExact(path);
      expect(copy.get("user/1")).to.equal("Jack");
      expect(isSameOrLaterId(copy.witness.position.id, map.witness.position.id)).to.equal(false);
      expect(statSync(path).mode & 0o077).to.equal(0);
    });

    it("copies a temporary map that has just been opened", async () => {
      await using temporary = await VersionedMap.open();
      const path = newPath();
      await temporary.snapshot(path);

      await using copy = await openExact(path);
      expect(copy.size).to.equal(0);
    });

    it("refuses an existing directory, and leaves it alone", async () => {
      await rejects(map.snapshot(directory), { code: "invalid-argument" });

      expect(existsSync(logOf(directory))).to.equal(true);
    });

    it("names the alternative on another file system", async function () {
      if (!existsSync("/dev/shm") || statSync("/dev/shm").dev === statSync(directory).dev) {
        console.log("Skipped, because /dev/shm is not a second file system");
        this.skip();
      }
      const path = `/dev/shm/dnd-test-${randomBytes(8).toString("hex")}`;

      await rejects(map.snapshot(path), { code: "invalid-argument", message: /entries\(\)/ });
      expect(existsSync(path)).to.equal(false);
    });

    it("refuses a directory inside the store", async () => {
      await rejects(map.snapshot(join(directory, "snapshots/monday")), {
        code: "invalid-argument",
      });
    });

    it("neither takes nor opens a snapshot with a damaged table", async () => {
      const store = await createPopulatedStore();
      await using damaged = await openWithoutMaintenance(store.directory);
      const [earlier, later] = [newPath(), newPath()];
      await damaged.snapshot(earlier);
      flipBit(store.tableFile, 100_000);

      await rejects(damaged.snapshot(later), { code: "storage-failed" });
      expect(existsSync(later)).to.equal(false);
      await rejects(VersionedMap.open(earlier), { code: "storage-failed" });

      rmSync(join(earlier, "witness"));
      await using salvaged = await VersionedMap.open(earlier);
      expect(salvaged.dataLoss?.cause).to.equal("corruption");
    });

    it("fails on a damaged log, and saves the rows of that log", async () => {
      const path = newPath();
      flipBit(logOf(directory), 40);

      await rejects(map.snapshot(path), { code: "storage-failed" });
      await map.snapshot(path);

      await using copy = await openExact(path);
      expect(copy.get("user/1")).to.equal("Jack");
    });
  });

  describe("VersionedMap.streamSnapshot", () => {
    const snapshotsIn = (path: string) => readdirSync(join(path, "snapshots"));

    it("serves at most three readers", async () => {
      const [first] = await Promise.all([
        map.streamSnapshot(),
        map.streamSnapshot(),
        map.streamSnapshot(),
      ]);
      await rejects(map.streamSnapshot(), { code: "too-many-requests" });

      expect(await readAll(first)).to.equal(first.bytes);
      await first.close();
      await map.streamSnapshot();
      expect(snapshotsIn(directory)).to.have.lengthOf(3);
    });

    const skipMinute = () => {
      const now = performance.now.bind(performance);
      mock.method(performance, "now", () => now() + 61_000);
    };
    const revocations: [cause: string, code: string, trigger: () => unknown][] = [
      ["its reader is silent", "timeout", skipMinute],
      ["the epoch changes", "not-ready", () => map.recheckKeys()],
      [
        "the disk is almost full",
        "storage-full",
        () => mock.method(map.disk, "availableBytes", async () => 1e6),
      ],
      ["the map closes", "closed", () => map.close()],
    ];
    for (const [cause, code, trigger] of revocations) {
      it(`deletes a snapshot when ${cause}`, async () => {
        const stream = await map.streamSnapshot();

        await trigger();

        await waitUntil(() => snapshotsIn(directory).length === 0);
        await rejects(readAll(stream), { code });
      });
    }

    it("deletes the snapshots of a crashed process", async () => {
      await map.streamSnapshot();
      const crashed = copyStore(directory);

      await (await VersionedMap.open(crashed)).close();

      expect(readdirSync(crashed)).not.to.include("snapshots");
    });

    it("refuses while the digests are being rebuilt", async () => {
      mock.method(map.disk, "availableBytes", async () => Infinity);
      map.recheckKeys();

      await rejects(map.streamSnapshot(), { code: "not-ready" });
    });

    it("fails on a damaged table, which the map repairs once for all readers", async () => {
      const store = await createPopulatedStore();
      await using damaged = await openWithoutMaintenance(store.directory);
      watchCorruption(damaged);
      const streams = [await damaged.streamSnapshot(), await damaged.streamSnapshot()];
      flipBit(store.tableFile, 100_000);

      for (const stream of streams) {
        await rejects(readAll(stream), { code: "storage-failed" });
        await damaged.writer.flush();
      }

      await damaged.digestsReady;
      expect(damaged.dataLoss?.cause).to.equal("corruption");
      await readAll(await damaged.streamSnapshot());
    });
  });

  describe("StagedStore", () => {
    it("takes only the chosen partitions and no internal keys, with exact digests", async () => {
      const entries = await Promise.all(numberedKeys(3).map((key) => map.set(key, "old")));
      await map.merge(entries.map((entry) => ({ ...entry, key: internalKey("p", entry.key) })));
      const [older, newer] = [newPath(), newPath()];
      await map.snapshot(older);
      await Promise.all(numberedKeys(3).map((key) => map.set(key, "new")));
      await map.snapshot(newer);

      const [source, staged] = [await StagedStore.open(older), await StagedStore.open(newer)];
      await staged.retain(new Set([partitionOf("key0")]));
      await staged.copyFrom(source, new Set([partitionOf("key1")]), () => {});
      await Promise.all([source.close(), staged.close()]);

      await using result = await openExact(newer);
      expect(await indexedKeys(result)).to.have.members(["key0", "key1"]);
      expect([result.get("key0"), result.get("key1")]).to.deep.equal(["new", "old"]);
    });

    it("rejects a store that lacks commits, also at a second attempt", async () => {
      const path = newPath();
      await map.snapshot(path);
      truncateSync(logOf(path), statSync(logOf(path)).size - 1);

      await rejects(StagedStore.open(path), /damaged/);
      await rejects(StagedStore.open(path), /damaged/);
    });
  });
});
