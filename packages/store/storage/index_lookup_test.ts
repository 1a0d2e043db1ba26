import { bucketOf } from "@dnd/protocol";
import { expect } from "chai";
import { InstrumentedLevel } from "../_test_utils.ts";
import { VersionedMap } from "../versioned_map.ts";

describe("IndexLookup", () => {
  let level: InstrumentedLevel;
  let map: VersionedMap;
  let oldVersion: string;
  let pointReadCount: number;

  beforeEach(async () => {
    level = new InstrumentedLevel();
    map = await VersionedMap.open(level, { testCacheBytes: 0 });
    await map.digestsReady;
    oldVersion = (await map.set("first", 0)).version;

    const { getMany } = level;
    pointReadCount = 0;
    level.getMany = (names, options) => {
      pointReadCount += names.length;
      return getMany(names, options);
    };
  });

  afterEach(() => map.close());

  const mergeOld = (keys: string[]) =>
    map.merge(keys.map((key) => ({ key, version: oldVersion, value: Buffer.from("old") })));

  const deleteAll = (keys: string[]) => Promise.all(keys.map((key) => map.delete(key)));

  function keysInOneBucket(count: number): string[] {
    const keys: string[] = [];
    for (let index = 0; keys.length < count; index++) {
      if (bucketOf(`key${index}`) === 0) {
        keys.push(`key${index}`);
      }
    }
    return keys;
  }

  it("stores the new keys of a bucket without point reads", async () => {
    expect(await mergeOld(keysInOneBucket(10))).to.have.length(10);
    expect(pointReadCount).to.equal(0);
  });

  it("keeps the tombstones that lie beyond the limit of a scan", async () => {
    const keys = keysInOneBucket(48).sort();
    await deleteAll(keys);

    expect(await mergeOld(keys.filter((_, index) => index % 6 === 0))).to.deep.equal([]);
  });

  describe("with scans that end early without an error", () => {
    beforeEach(() => {
      const iterator = level.iterator.bind(level);
      level.iterator = (range) => iterator({ ...range, limit: 1 });
    });

    it("keeps the tombstones of a bucket", async () => {
      const keys = keysInOneBucket(10);
      await deleteAll(keys);

      expect(await mergeOld(keys)).to.deep.equal([]);
    });
  });

  it("purges the keys of a bucket without point reads", async () => {
    const entries = await mergeOld(keysInOneBucket(10));
    pointReadCount = 0;

    await map.purge(entries.slice(1));

    expect(map.size).to.equal(2);
    expect(pointReadCount).to.equal(0);
  });
});
