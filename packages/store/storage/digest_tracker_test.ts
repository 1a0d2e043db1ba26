import { cpSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setImmediate } from "node:timers/promises";
import { expect } from "chai";
import { createDirectory, numberedKeys } from "../_test_utils.ts";
import { VersionedMap } from "../versioned_map.ts";
import { DigestTracker } from "./digest_tracker.ts";

const KEY_COUNT = 2000;

/** Opens a map and writes `KEY_COUNT` values and one tombstone. */
async function openPopulatedMap(directory: string): Promise<VersionedMap> {
  const map = await VersionedMap.open(directory);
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
    expect(reopened.digests.partitions).to.deep.equal(map.digests.partitions);
    expect(reopened.digests.bucketsOf(7)).to.deep.equal(map.digests.bucketsOf(7));
  });

  it("are correct after a crash, even if the first rebuild is interrupted", async () => {
    // Start from a checkpoint, which the delete then makes obsolete.
    const directory = createDirectory();
    const populated = await openPopulatedMap(directory);
    await populated.close();
    await using map = await VersionedMap.open(directory);
    await map.delete("key0");

    // A copy of an open directory is what a crash would leave behind.
    const crashedDirectory = createDirectory();
    cpSync(directory, crashedDirectory, { recursive: true });

    const interrupted = await VersionedMap.open(crashedDirectory);
    expect(interrupted.size).to.equal(KEY_COUNT - 1);
    await interrupted.close();
    await interrupted.digestsReady;

    await using reopened = await VersionedMap.open(crashedDirectory);
    await reopened.digestsReady;
    expect(reopened.size).to.equal(KEY_COUNT - 1);
    expect(reopened.digests.partitions).to.deep.equal(map.digests.partitions);
  });

  it("do not include keys that were lost from the write-ahead log", async () => {
    const directory = createDirectory();
    const map = await openPopulatedMap(directory);
    await map.close();
    corruptWriteAheadLog(directory);

    await using reopened = await VersionedMap.open(directory);
    await reopened.digestsReady;

    expect(reopened.size).to.be.below(KEY_COUNT);
    expect(reopened.digests.partitions).not.to.deep.equal(map.digests.partitions);
  });
});

describe("DigestTracker", () => {
  it("makes the callers of a rebuild wait for one that supersedes it after its last page", async () => {
    const endScans: (() => void)[] = [];
    const tracker = new DigestTracker({
      async *scanIndex() {
        await new Promise<void>((resolve) => endScans.push(resolve));
        yield* [];
      },
      mayHaveLostRows: () => false,
      scrubAll: async () => {},
      isClosing: () => false,
      onRebuilt: () => {},
    });
    tracker.rebuild();
    const checkpoint = tracker.ready.then(() => tracker.createCheckpoint());
    tracker.rebuild();

    for (const endScan of endScans) {
      endScan();
      await setImmediate();
    }

    expect(await checkpoint).not.to.equal(undefined);
  });
});
