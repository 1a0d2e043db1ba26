import { bucketOf, PARTITION_COUNT } from "@dnd/protocol";
import { expect } from "chai";
import { InstrumentedLevel, numberedKeys } from "../_test_utils.ts";
import { VersionedMap } from "../versioned_map.ts";

const LOAD = { partitions: [...Array(PARTITION_COUNT).keys()], expectedKeys: 1_000 };

describe("IndexLookup", () => {
  let level: InstrumentedLevel;
  let map: VersionedMap;
  let oldVersion: string;
  let pointReadCount: number;

  beforeEach(async () => {
    level = new InstrumentedLevel();
    map = await VersionedMap.open(level);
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

  /** The keys of one large commit do not enter the cache. */
  const deleteAll = (keys: string[]) => Promise.all(keys.map((key) => map.delete(key)));

  /** Takes 65,536 attempts for each key, divided by the number of buckets. */
  function keysInFirstBuckets(bucketCount: number, count: number): string[] {
    const keys: string[] = [];
    for (let index = 0; keys.length < count; index++) {
      if (bucketOf(`key${index}`) < bucketCount) {
        keys.push(`key${index}`);
      }
    }
    return keys;
  }

  it("stores the new keys of a bulk load without reading their rows", async () => {
    const keys = numberedKeys(1_000);

    await map.writer.withBulkLoad(LOAD, async () => {
      await mergeOld(keys.slice(0, 500));
      await mergeOld(keys.slice(500));
    });

    expect(map.size).to.equal(1_001);
    expect(pointReadCount).to.be.below(60);
  });

  it("keeps the tombstones from before and during a bulk load", async () => {
    const keys = numberedKeys(100);
    await deleteAll(keys.slice(0, 50));

    await map.writer.withBulkLoad(LOAD, async () => {
      await deleteAll(keys.slice(50));
      expect(await mergeOld(keys)).to.deep.equal([]);
    });
  });

  it("keeps the tombstones of a commit that is running when a bulk load starts", async () => {
    const keys = keysInFirstBuckets(64, 10);
    let loaded: Promise<void> | undefined;
    level.interceptNextWrite((write) => {
      loaded = map.writer.withBulkLoad(LOAD, async () => {
        expect(await mergeOld(keys)).to.deep.equal([]);
      });
      return write();
    });

    await deleteAll(keys);
    await loaded;
  });

  it("keeps the tombstones of large partitions, and of those outside the bulk load", async () => {
    const keys = [...keysInFirstBuckets(64, 120), ...numberedKeys(50)];
    await deleteAll(keys);

    await map.writer.withBulkLoad({ ...LOAD, partitions: [0] }, async () => {
      expect(await mergeOld(keys)).to.deep.equal([]);
    });
  });

  it("purges the keys of a bucket without point reads", async () => {
    const entries = await mergeOld(keysInFirstBuckets(1, 10));
    pointReadCount = 0;

    await map.purge(entries.slice(1));

    expect(map.size).to.equal(2);
    expect(pointReadCount).to.equal(0);
  });
});
