import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { partitionOf } from "@dnd/protocol";
import { expect } from "chai";
import { copyStore } from "../_test_damage.ts";
import {
  createDirectory,
  indexedKeys,
  InstrumentedLevel,
  numberedKeys,
  openWithoutMaintenance,
  waitUntil,
} from "../_test_utils.ts";
import { VersionedMap } from "../versioned_map.ts";
import { indexRow, valueRow } from "./row_layout.ts";

const KEY_COUNT = 2000;

/** Opens a map and writes `KEY_COUNT` values and one tombstone. */
async function openPopulatedMap(location: string | InstrumentedLevel): Promise<VersionedMap> {
  const map = await VersionedMap.open(location);
  await Promise.all(numberedKeys(KEY_COUNT).map((key, index) => map.set(key, index)));
  await map.delete("absent");
  await map.digestsReady;
  return map;
}

function corruptWriteAheadLog(directory: string): void {
  const logNames = readdirSync(directory).filter((name) => name.endsWith(".log"));
  for (const name of logNames) {
    const file = join(directory, name);
    writeFileSync(file, readFileSync(file).fill(1, 100, 200));
  }
}

describe("The digests and size of a reopened map", () => {
  it("are restored without a scan after a clean shutdown", async () => {
    const directory = createDirectory();
    const map = await openPopulatedMap(directory);
    await Promise.allSettled([map.set("before close", 1), map.close(), map.set("after close", 1)]);

    await using reopened = await VersionedMap.open(directory);

    expect(reopened.size).to.equal(KEY_COUNT + 1);
    expect(reopened.digests?.partitions).to.deep.equal(map.digests?.partitions);
    expect(reopened.digests?.bucketsOf(7)).to.deep.equal(map.digests?.bucketsOf(7));
    const valuesOf = ({ digests }: VersionedMap) =>
      digests?.bucketsOf(partitionOf("key0"), { valuesOnly: true });
    expect(valuesOf(reopened)).to.deep.equal(valuesOf(map));
  });

  it("are correct after a crash, even if the first rebuild is interrupted", async () => {
    // Start from a digest cache, which the delete then makes obsolete.
    const directory = createDirectory();
    const populated = await openPopulatedMap(directory);
    await populated.close();
    await using map = await VersionedMap.open(directory);
    await map.delete("key0");

    const crashedDirectory = copyStore(directory);

    const interrupted = await VersionedMap.open(crashedDirectory);
    expect(interrupted.size).to.equal(KEY_COUNT - 1);
    await interrupted.close();

    await using reopened = await VersionedMap.open(crashedDirectory);
    await reopened.digestsReady;
    expect(reopened.size).to.equal(KEY_COUNT - 1);
    expect(reopened.digests?.partitions).to.deep.equal(map.digests?.partitions);
  });

  it("do not include keys that were lost from the write-ahead log", async () => {
    const directory = createDirectory();
    const map = await openPopulatedMap(directory);
    await map.close();
    corruptWriteAheadLog(directory);

    await using reopened = await VersionedMap.open(directory);
    await reopened.digestsReady;

    expect(reopened.size).to.be.below(KEY_COUNT);
    expect(reopened.digests?.partitions).not.to.deep.equal(map.digests?.partitions);
  });
});

describe("The digests of a map", () => {
  let level: InstrumentedLevel;
  let original: VersionedMap;
  let firstKey: string;

  async function corrupt(rowName: string): Promise<void> {
    const batch = level.batch();
    batch.put(rowName, "corrupted");
    await batch.write({ sync: false });
  }

  beforeEach(async () => {
    level = new InstrumentedLevel();
    original = await openPopulatedMap(level);
    [firstKey = ""] = await indexedKeys(original);
    await original.close();
  });

  it("are unavailable after a failed rebuild, which is reported and retried", async () => {
    await using map = await VersionedMap.open(level);
    const failures: unknown[] = [];
    map.on("backgroundError", (failure) => failures.push(failure));
    level.beforeNextScanStep(() => Promise.reject(new Error("EMFILE")));

    const [rebuild] = await Promise.allSettled([map.digestsReady]);
    expect(rebuild.status).to.equal("rejected");
    expect(map.digests).to.equal(undefined);
    expect(failures).to.have.length(1);

    await waitUntil(() => map.digests !== undefined);
    expect(map.digests?.partitions).to.deep.equal(original.digests?.partitions);
  });

  it("are correct if an index row rots after the rebuild has read it", async () => {
    await using map = await VersionedMap.open(level);
    level.beforeNextScanStep(async () => {
      await corrupt(indexRow(firstKey));
      await map.reader.read(firstKey, "header");
    });

    await map.digestsReady;

    expect(map.digests?.partitions).to.deep.equal(original.digests?.partitions);
  });

  it("are unavailable until a lost value is out of them, but need no scan", async () => {
    await using map = await openWithoutMaintenance(level);
    await corrupt(valueRow(firstKey));
    const { epoch } = map;
    const digestsDuringWrite: unknown[] = [];
    level.interceptNextWrite((write) =>
      write().then(() => void digestsDuringWrite.push(map.digests)),
    );
    level.scannedRowCount = 0;

    await map.reader.read(firstKey, "entry");
    await map.digestsReady;

    expect(digestsDuringWrite).to.deep.equal([undefined]);
    expect(map.epoch).to.be.above(epoch);
    expect(map.size).to.equal(KEY_COUNT - 1);
    expect(level.scannedRowCount).to.be.below(KEY_COUNT);
  });
});
