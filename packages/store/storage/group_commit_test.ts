import { expect } from "chai";
import { digestsOf, InstrumentedLevel, numberedKeys } from "../_test_utils.ts";
import { VersionedMap } from "../versioned_map.ts";

describe("Group commit", () => {
  let level: InstrumentedLevel;
  let map: VersionedMap;

  beforeEach(async () => {
    level = new InstrumentedLevel();
    map = await VersionedMap.open(level);
    await map.digestsReady;
  });

  afterEach(() => map.close());

  it("shares an fsync among concurrent writers", async () => {
    await Promise.all(numberedKeys(400).map((key) => map.set(key, 1)));

    expect(level.fsyncCount).to.be.within(1, 2);
  });

  for (const reachesDisk of [true, false]) {
    const outcome = reachesDisk ? "reached the disk" : "was lost";

    it(`keeps size and digests correct after a failed write that ${outcome}`, async () => {
      const firstEntry = await map.set("user1", "Jack");
      level.interceptNextWrite(async (write) => {
        if (reachesDisk) {
          await write();
        }
        throw new Error("fsync failed");
      });

      const retriedEntry = await map.set("user2", "Jane");
      await map.digestsReady;

      await using reference = await VersionedMap.open();
      await reference.merge([firstEntry, retriedEntry]);
      expect(map.size).to.equal(2);
      expect(await digestsOf(map)).to.deep.equal(await digestsOf(reference));
    });
  }
});

describe("The commit event", () => {
  it("counts the keys of each group that changed something", async () => {
    await using map = await VersionedMap.open();
    const mutationCounts: number[] = [];
    map.on("commit", ({ mutationCount }) => mutationCounts.push(mutationCount));

    const entries = await Promise.all([map.set("a", 1), map.set("b", 2)]);
    await map.merge(entries);

    expect(mutationCounts).to.deep.equal([2]);
  });
});
