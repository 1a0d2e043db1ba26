import { randomBytes } from "node:crypto";
import { type Entry, partitionOf } from "@dnd/protocol";
import { expect } from "chai";
import {
  corruptManifestPointer,
  createPopulatedStore,
  describeWithBothReadPaths,
  editFile,
  expectRestoredByMerge,
  openRawLevel,
  watchCorruption,
} from "../../_test_damage.ts";
import { collectKeys, createDirectory, indexedKeys } from "../../_test_utils.ts";
import { VersionedMap } from "../../versioned_map.ts";
import { indexRow, valueRange, valueRow } from "../row_layout.ts";

const GARBAGE = Buffer.from("corrupted");

describeWithBothReadPaths("Key repair", () => {
  it("drops values with a flipped bit, so that another replica can restore them", async () => {
    const { directory, entries, tableFile } = await createPopulatedStore();
    await using map = await VersionedMap.open(openRawLevel(directory));
    editFile(tableFile, (bytes) => {
      for (const { value } of entries.slice(0, 2)) {
        const offset = bytes.indexOf(value);
        bytes.writeUInt8(bytes.readUInt8(offset) ^ 1, offset);
      }
    });
    const intactKeys = entries.slice(2).map(({ key }) => key);

    const corruptedPartitions = watchCorruption(map);

    expect(() => map.get("key0"))
      .to.throw()
      .with.property("code", "storage-failed");
    expect(await collectKeys(map.entries())).to.have.members(intactKeys);
    await expectRestoredByMerge(map, entries);
    expect([...corruptedPartitions]).to.have.members([partitionOf("key0"), partitionOf("key1")]);
    expect(map.isUnrecoverable).to.equal(false);
  });

  it("identifies the missing key when a list finds a row with a corrupted name", async () => {
    const { directory, entries } = await createPopulatedStore();
    const level = openRawLevel(directory);
    const content = (await level.get(valueRow("key0"))) as Buffer;
    await level.batch().del(valueRow("key0")).put(valueRow("kex0"), content).write();
    await level.close();

    await using map = await VersionedMap.open(directory);
    const corruptedPartitions = watchCorruption(map);

    expect(await collectKeys(map.entries())).not.to.include("kex0");
    await expectRestoredByMerge(map, entries);
    expect(corruptedPartitions).to.include(partitionOf("key0"));
  });

  it("does not serve older values that reappear after newer rows are lost", async () => {
    const directory = createDirectory();
    const original = await VersionedMap.open(directory);
    await original.set("overwritten", "old");
    await original.set("deleted", "old");
    await original.close();

    const level = openRawLevel(directory);
    const oldValueRows = await level.iterator(valueRange({})).all();
    const updated = await VersionedMap.open(level);
    const newEntry = await updated.set("overwritten", "new");
    await updated.delete("deleted");

    // Losing the table with the newer value rows would expose the older ones in the same way.
    for (const [rowName, content] of oldValueRows) {
      await level.put(rowName, content);
    }
    await updated.close();
    corruptManifestPointer(directory);

    await using map = await VersionedMap.open(directory);
    await map.digestsReady;
    await map.merge([newEntry]);

    expect(map.get("overwritten")).to.equal("new");
    expect(map.get("deleted")).to.equal(undefined);
  });

  describe("of an index row that is not cached", () => {
    /** Writes a key, and reopens the map, so that the cache cannot hide the corruption. */
    async function openWithCorruptedIndexRow(write: (map: VersionedMap) => Promise<Entry>) {
      const level = openRawLevel(createDirectory());
      const original = await VersionedMap.open(level);
      const older = await original.set("victim", "older");
      const newer = await write(original);
      await original.close();

      const map = await VersionedMap.open(level);
      await map.digestsReady;
      // The first background scrub would otherwise race with the test for the row.
      await map.collectGarbage();
      await level.put(indexRow("victim"), GARBAGE);
      return { map, older, newer, [Symbol.asyncDispose]: () => map.close() };
    }

    for (const form of ["entry", "header"] as const) {
      it(`reports a lost tombstone before a read of its ${form} returns`, async () => {
        await using fixture = await openWithCorruptedIndexRow((map) => map.delete("victim"));
        const corruptedPartitions = watchCorruption(fixture.map);

        await fixture.map.reader.read("victim", form);

        expect([...corruptedPartitions]).to.deep.equal([partitionOf("victim")]);
      });
    }

    it("returns the header of the intact value, even on a full disk", async () => {
      await using fixture = await openWithCorruptedIndexRow((map) => map.set("victim", "newer"));
      const { map, newer } = fixture;
      map.disk.availableBytes = async () => 0;

      expect(await map.reader.read("victim", "header")).to.include({ version: newer.version });
    });

    it("fails the read if the repair fails", async () => {
      await using fixture = await openWithCorruptedIndexRow((map) => map.delete("victim"));
      fixture.map.disk.availableBytes = () => Promise.reject(new Error("EIO"));

      const [read] = await Promise.allSettled([fixture.map.reader.read("victim", "entry")]);

      expect(read.status).to.equal("rejected");
    });

    it("does not let an older entry replace the intact value", async () => {
      await using fixture = await openWithCorruptedIndexRow((map) => map.set("victim", "newer"));

      await fixture.map.merge([fixture.older]);

      expect(fixture.map.get("victim")).to.equal("newer");
    });
  });

  describe("of a row that is corrupted while the map is open", () => {
    async function openMapWithTwoKeys() {
      const level = openRawLevel(createDirectory());
      const map = await VersionedMap.open(level);
      const intact = await map.set("intact", randomBytes(9));
      const victim = await map.set("victim", randomBytes(9));

      // Complete the initial scrub, so that it does not find the corruption first.
      await map.digestsReady;
      await map.collectGarbage();
      return { level, map, intact, victim, [Symbol.asyncDispose]: () => map.close() };
    }

    it("restores the digests when a write finds a corrupted index row", async () => {
      await using fixture = await openMapWithTwoKeys();
      const { level, map, intact } = fixture;
      await level.put(indexRow("victim"), GARBAGE);

      const overwritten = await map.set("victim", randomBytes(9));

      await expectRestoredByMerge(map, [intact, overwritten]);
    });

    it("restores the digests when a version scan finds a corrupted index row", async () => {
      await using fixture = await openMapWithTwoKeys();
      const { level, map, intact, victim } = fixture;
      await level.put(indexRow("victim"), GARBAGE);

      expect(await indexedKeys(map)).to.have.members(["intact", "victim"]);

      await expectRestoredByMerge(map, [intact, victim]);
    });
  });
});
