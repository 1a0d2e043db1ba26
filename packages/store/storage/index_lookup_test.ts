import { bucketOf, PARTITION_COUNT } from "@dnd/protocol";
import { expect } from "chai";
import { InstrumentedLevel, numberedKeys } from "../_test_utils.ts";
import { VersionedMap } from "../versioned_map.ts";

const ALL_PARTITIONS = [...Array(PARTITION_COUNT).keys()];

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

  const withFilter = (write: () => Promise<void>, partitions = ALL_PARTITIONS) =>
    map.writer.withBulkLoad({ partitions, keyCount: 1_000 }, (scanned) => scanned.then(write));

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

  it("stores the new keys of a bulk load without reading their rows", async () => {
    const keys = numberedKeys(1_000);

    await withFilter(async () => {
      await mergeOld(keys.slice(0, 500));
      await mergeOld(keys.slice(500));
    });

    expect(map.size).to.equal(1_001);
    expect(pointReadCount).to.be.below(60);
  });

  it("keeps the tombstones from before and during a bulk load", async () => {
    const keys = numberedKeys(100);
    await deleteAll(keys.slice(0, 50));

    await withFilter(async () => {
      await deleteAll(keys.slice(50));
      expect(await mergeOld(keys)).to.deep.equal([]);
    });
  });

  it("keeps the tombstones of a commit that is running when a bulk load starts", async () => {
    const keys = keysInOneBucket(5);
    let loaded: Promise<void> | undefined;
    level.interceptNextWrite((write) => {
      loaded = withFilter(async () => {
        expect(await mergeOld(keys)).to.deep.equal([]);
      });
      return write();
    });

    await deleteAll(keys);
    await loaded;
  });

  it("keeps the tombstones that a failed scan has not reached", async () => {
    const keys = numberedKeys(50);
    await deleteAll(keys);
    level.beforeNextScanStep(() => Promise.reject(new Error("Too many open files")));

    await withFilter(async () => {
      expect(await mergeOld(keys)).to.deep.equal([]);
    });
  });

  it("keeps the tombstones of the partitions outside a bulk load", async () => {
    const keys = numberedKeys(50);
    await deleteAll(keys);

    await withFilter(async () => {
      expect(await mergeOld(keys)).to.deep.equal([]);
    }, [0]);
  });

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

    it("keeps the tombstones from before a bulk load", async () => {
      const keys = keysInOneBucket(5);
      await deleteAll(keys);

      await withFilter(async () => {
        expect(await mergeOld(keys)).to.deep.equal([]);
      });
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
