import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { existsSync, readdirSync, rmSync, statSync, truncateSync } from "node:fs";
import { basename, join } from "node:path";
import { DndError } from "@dnd/api";
import { expect } from "chai";
import {
  corruptManifestPointer,
  createPopulatedStore,
  describeWithBothReadPaths,
  editFile,
  expectRestoredByMerge,
  openRawLevel,
  type PopulatedStore,
  watchCorruption,
} from "../../_test_damage.ts";
import { collectKeys, DAY_MS, openWithoutMaintenance } from "../../_test_utils.ts";
import { indexRow, valueRow } from "../../storage/row_layout.ts";
import { VersionedMap } from "../../versioned_map.ts";

describeWithBothReadPaths("Database recovery", () => {
  let store: PopulatedStore;

  beforeEach(async () => {
    store = await createPopulatedStore();
  });

  it("salvages the other tables when one is missing, and reports the loss", async () => {
    rmSync(store.tableFile);

    await using map = await VersionedMap.open(store.directory);
    await once(map, "corruption");

    expect(map.get("key0")).to.equal(undefined);
    expect(map.get("key99")).to.deep.equal(store.entries[99]?.value);
    await expectRestoredByMerge(map, store.entries);
  });

  it("repairs a database whose manifest is missing, and reports possible loss", async () => {
    corruptManifestPointer(store.directory);

    await using map = await VersionedMap.open(store.directory);
    await once(map, "corruption");

    await expectRestoredByMerge(map, store.entries);
  });

  it("keeps the tables if CURRENT is missing", async () => {
    rmSync(join(store.directory, "CURRENT"));

    await using map = await VersionedMap.open(store.directory);
    await once(map, "corruption");

    expect(await collectKeys(map.entries())).to.have.length(store.entries.length);
  });

  it("keeps the tables that a truncated manifest no longer lists", async () => {
    const [manifest = ""] = readdirSync(store.directory).filter((name) => /^MANIFEST/.test(name));
    const file = join(store.directory, manifest);
    truncateSync(file, statSync(file).size - 1);

    await using map = await VersionedMap.open(store.directory);
    await once(map, "corruption");

    expect(await collectKeys(map.entries())).to.have.length(store.entries.length);
  });

  it("drops only the damaged block of a table, and keeps the original", async () => {
    // LevelDB would abort the process when it compacts a row that is out of order.
    editFile(store.tableFile, (bytes) => {
      bytes.write(valueRow("zey50"), bytes.indexOf(valueRow("key50")));
    });

    await using map = await VersionedMap.open(store.directory);
    await once(map, "corruption");

    expect(await collectKeys(map.entries())).to.have.length(store.entries.length - 1);
    expect(readdirSync(join(store.directory, "lost"))).to.include(basename(store.tableFile));
    await expectRestoredByMerge(map, store.entries);
  });

  const damages = {
    damaged: (file: string) => editFile(file, (bytes) => bytes.fill(0, 1000, 1100)),
    deleted: (file: string) => rmSync(file),
  };
  for (const [title, damage] of Object.entries(damages)) {
    it(`finds a table that is ${title} while it is open`, async () => {
      await using map = await openWithoutMaintenance(store.directory);
      const corruptions = watchCorruption(map);
      // LevelDB keeps the table open from now on, so reads do not notice a deletion.
      map.get("key0");
      damage(store.tableFile);

      for (let run = 0; run < 100 && !corruptions.has(undefined); run++) {
        await map.collectGarbage();
      }

      expect(corruptions).to.include(undefined);
      await expectRestoredByMerge(map, store.entries);
    });
  }

  it("counts each key once when a repair interrupts a digest rebuild", async () => {
    // The corrupted index row makes the rebuild wait for a commit, which first runs the repair.
    const level = openRawLevel(store.directory);
    await level.put(indexRow("key1"), randomBytes(30));
    const originalGetSync = level.getSync.bind(level);
    level.getSync = () => {
      level.getSync = originalGetSync;
      throw Object.assign(new Error("Corruption: bad block"), { code: "LEVEL_CORRUPTION" });
    };

    await using map = await VersionedMap.open(level);
    expect(() => map.get("key0")).to.throw(DndError, "I/O error");

    await expectRestoredByMerge(map, store.entries);
  });

  it("repairs a second bad block that appears days after the first", async () => {
    let now = Date.now();
    await using map = await openWithoutMaintenance(store.directory, { now: () => now });
    watchCorruption(map);

    for (const offset of [100_000, 900_000]) {
      const { id } = map.witness.position;
      editFile(store.tableFile, (bytes) => bytes.writeUInt8(bytes.readUInt8(offset) ^ 1, offset));
      now += 2 * DAY_MS;
      await map.collectGarbage();
      await map.digestsReady;

      expect(map.isUnrecoverable).to.equal(false);
      expect(map.witness.position.id).not.to.equal(id);
    }
    await expectRestoredByMerge(map, store.entries);
  });

  describe("when a repair does not remove the corruption", () => {
    let map: VersionedMap;

    beforeEach(async () => {
      // The byte after a row's name is 0 for a delete and 1 for a put. LevelDB fails to read a row
      // with any other type, but a compaction copies the row and gives it a valid checksum.
      const rowName = valueRow("key50");
      editFile(store.tableFile, (bytes) => {
        bytes.writeUInt8(3, bytes.indexOf(rowName) + rowName.length);
      });
      const level = openRawLevel(store.directory);
      await level.del(valueRow("key50 neighbour"));
      await level.compactRange("", "~");
      await level.close();

      map = await VersionedMap.open(store.directory);
      watchCorruption(map);

      // These operations are expected to fail. The first failure triggers the repair, and a later
      // one shows that it did not help.
      for (let attempt = 0; attempt < 3; attempt++) {
        await map.reader.read("key50", "entry").catch(() => undefined);
        await map.collectGarbage().catch(() => undefined);
        await Promise.allSettled([map.digestsReady]);
      }
    });

    afterEach(() => map.close());

    it("reports the map as unrecoverable, and keeps serving the other keys", () => {
      expect(map.isUnrecoverable).to.equal(true);
      expect(map.get("key0")).to.deep.equal(store.entries[0]?.value);
    });

    it("sets the files aside on reset, and continues with a healthy map", async () => {
      await map.reset();

      expect(map.isUnrecoverable).to.equal(false);
      expect(existsSync(`${store.directory}-corrupted`)).to.equal(true);
      await expectRestoredByMerge(map, store.entries);
    });
  });
});
