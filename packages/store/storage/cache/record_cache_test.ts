import { mock } from "node:test";
import { type Entry, internalKey, partitionOf } from "@dnd/protocol";
import { expect } from "chai";
import { numberedKeys } from "../../_test_utils.ts";
import { headerOf, tombstoneOf } from "../../model/header.ts";
import { RecordCache } from "./record_cache.ts";

const MIB = 2 ** 20;
const OLD: Entry = { key: "k", version: "1", value: Buffer.from("old") };
const NEW: Entry = { key: "k", version: "2", value: Buffer.from("new") };
const PARTITION = partitionOf("k");

function failAllocation(): never {
  throw new RangeError("Array buffer allocation failed");
}

describe("RecordCache", () => {
  let cache: RecordCache;
  let isIndexReliable: boolean;
  let storedKeys: Set<string>;

  beforeEach(() => {
    isIndexReliable = true;
    storedKeys = new Set();
    cache = new RecordCache(MIB, {
      isIndexReliable: () => isIndexReliable,
      recordCount: () => storedKeys.size,
    });
  });

  afterEach(() => mock.reset());

  const beginWrite = (key: string, after?: Entry) =>
    cache.beginWrite([{ key, before: undefined, after }]);

  function write(key: string, after?: Entry): void {
    beginWrite(key, after);
    cache.endWrite("succeeded");
    storedKeys.add(key);
  }

  function load(entries: Entry[], whileScanning = () => {}): void {
    const scan = cache.beginScan([PARTITION]);
    whileScanning();
    cache.addScannedHeaders(scan, entries.map(headerOf));
    cache.endScan({ isComplete: true });
  }

  /** Reads as the record reader does, from a disk that has this entry. */
  function read(entry: Entry): void {
    if (cache.get(entry.key, "entry") === undefined) {
      cache.trackRead(entry.key, "entry")({ record: entry });
    }
  }

  function evictHeaders(): void {
    for (const key of numberedKeys(50_000)) {
      cache.trackRead(key, "header")({ record: headerOf({ ...OLD, key }) });
    }
  }

  const versionOf = (key: string) => cache.get(key, "header")?.record?.version;

  describe("and a write", () => {
    it("ignores a read that started before it and finished after it", () => {
      const fill = cache.trackRead("k", "entry");
      write("k");

      expect(fill({ record: OLD })).to.equal(true);
      expect(cache.get("k", "entry")).to.equal(undefined);
    });

    it("neither serves nor accepts its key meanwhile, even in a complete partition", () => {
      load([]);
      beginWrite("k", NEW);
      cache.trackRead("k", "entry")({ record: OLD });
      expect(cache.get("k", "entry")).to.equal(undefined);

      cache.endWrite("succeeded");
      expect(cache.get("k", "entry")?.record).to.deep.include(NEW);
    });

    it("forgets everything if it fails", () => {
      load([OLD]);
      beginWrite("k", NEW);
      cache.endWrite("failed");

      expect(cache.get("k", "header")).to.equal(undefined);
    });

    it("forgets its key if the system has no memory for the new item", () => {
      load([]);
      mock.method(Buffer, "allocUnsafeSlow", failAllocation);

      write("k", NEW);

      expect(cache.get("k", "header")).to.equal(undefined);
    });

    it("never applies it if the system has no memory to begin it", () => {
      const changes = [
        { key: "k", before: undefined, after: tombstoneOf(NEW) },
        { key: "other", before: undefined, after: NEW },
      ];
      mock.method(Buffer, "from", failAllocation, { times: 1 });
      expect(() => cache.beginWrite(changes)).to.throw(RangeError);

      write("other");

      expect(cache.get("k", "header")).to.equal(undefined);
    });

    it("is not affected by a caller that modifies a value", () => {
      const value = Buffer.from("abc");
      beginWrite("k", { ...NEW, value });
      value.fill(0);
      cache.endWrite("succeeded");
      cache.get("k", "entry")?.record?.value?.fill(0);

      expect(cache.get("k", "entry")?.record?.value).to.deep.equal(Buffer.from("abc"));
    });
  });

  it("counts a miss for a large value, but none for a large internal record", () => {
    const value = Buffer.alloc(20_000);

    read({ ...OLD, value });
    read({ ...OLD, value, key: internalKey("p", "k") });

    expect(cache).to.include({ misses: 1, largeMisses: 1 });
  });

  it("reports a scanned index row that does not list a cached value", () => {
    read(NEW);
    const scan = cache.beginScan([PARTITION]);

    cache.addScannedHeaders(scan, [headerOf(tombstoneOf(OLD))]);

    expect(scan.damagedKeys).to.deep.equal(["k"]);
  });

  it("reports no value as absent only because its index row is", () => {
    cache.trackRead("k", "header")({ record: undefined });
    expect(cache.get("k", "entry")).to.equal(undefined);

    cache.trackRead("k", "entry")({ record: undefined });
    expect(cache.get("k", "entry")).to.deep.equal({ record: undefined });
  });

  describe("with a complete partition", () => {
    it("knows that a key is absent, unless the index is in doubt", () => {
      load([]);
      expect(cache.get("k", "entry")).to.deep.equal({ record: undefined });

      isIndexReliable = false;
      expect(cache.get("k", "entry")).to.equal(undefined);
    });

    it("does not repeat that a key was absent while the index is in doubt", () => {
      cache.trackRead("k", "header")({ record: undefined });
      isIndexReliable = false;

      expect(cache.get("k", "entry")).to.equal(undefined);
    });

    it("does not let a tombstone hide a value row while the index is in doubt", () => {
      load([tombstoneOf(OLD)]);
      isIndexReliable = false;

      expect(cache.get("k", "entry")).to.equal(undefined);
    });

    const losses = {
      "an eviction": evictHeaders,
      "an invalidation": () => cache.invalidate("k"),
      "a clear": () => cache.clear(),
    };
    for (const [title, lose] of Object.entries(losses)) {
      it(`does not call a key absent after ${title}`, () => {
        load([OLD]);
        lose();

        expect(cache.get("k", "header")).to.equal(undefined);
      });

      it(`does not complete a load after ${title}`, () => {
        load([OLD], () => {
          write("k", NEW);
          lose();
        });

        expect(cache.get("k", "header")).to.equal(undefined);
      });
    }

    it("does not call a key absent whose header a commit has had no room for", () => {
      const keys = numberedKeys(20_000).filter((key) => partitionOf(key) !== PARTITION);
      load([]);
      keys.forEach((key) => write(key, { ...OLD, key }));

      write("k", NEW);

      expect(cache.get("k", "header")).to.equal(undefined);
    });
  });

  describe("and a scan", () => {
    it("skips the row of a key that was purged since the scan began", () => {
      load([OLD], () => write("k"));

      expect(cache.get("k", "header")).to.deep.equal({ record: undefined });
    });

    it("skips the row of a key whose purge was running when the scan began", () => {
      beginWrite("k");
      load([OLD], () => cache.endWrite("succeeded"));

      expect(cache.get("k", "header")).to.deep.equal({ record: undefined });
    });

    it("neither adds nor reports a value that a commit has replaced, or from before a clear", () => {
      const scan = cache.beginScan();
      write("k", NEW);
      cache.addScannedValues(scan, [OLD]);
      expect(scan.damagedKeys).to.deep.equal([]);

      const abandoned = cache.beginScan();
      cache.clear();
      cache.addScannedValues(abandoned, [OLD]);
      expect(cache.get("k", "entry")).to.equal(undefined);
    });
  });

  describe("and a value row", () => {
    const disagreements = {
      "another version": [NEW],
      "the tombstone of its expiry": [tombstoneOf(OLD)],
      "no record": [],
    };
    for (const [title, indexed] of Object.entries(disagreements)) {
      it(`reports damage if the index has ${title}`, () => {
        load(indexed);

        expect(cache.trackRead("k", "entry")({ record: OLD })).to.equal(false);
        const scan = cache.beginScan();
        cache.addScannedValues(scan, [OLD]);
        expect(scan.damagedKeys).to.deep.equal(["k"]);
        expect(cache.get("k", "entry")?.record?.value).to.equal(undefined);
      });

      it(`reports damage if a later read of the index finds ${title}`, () => {
        read(OLD);

        expect(cache.trackRead("k", "header")({ record: indexed.map(headerOf)[0] })).to.equal(
          false,
        );
      });
    }

    it("takes no header from it, and drops it if the index row disagrees", () => {
      read(OLD);
      expect(cache.get("k", "entry")?.record).to.deep.include(OLD);
      expect(versionOf("k")).to.equal(undefined);

      cache.trackRead("k", "header")({ record: headerOf(NEW) });
      expect(versionOf("k")).to.equal(NEW.version);
      expect(cache.get("k", "entry")).to.equal(undefined);
    });
  });

  describe("that is full", () => {
    const entriesOf = (prefix: string, count: number, bytes = 1_000) =>
      numberedKeys(count).map((key) => ({ ...OLD, key: prefix + key, value: Buffer.alloc(bytes) }));
    const popular = entriesOf("popular/", 100);
    const cachedCount = (entries: Entry[]) =>
      entries.filter(({ key }) => cache.get(key, "entry") !== undefined).length;

    it("keeps popular values through an import, and passes over all other keys", () => {
      const others = entriesOf("other/", 4_000);
      [...popular, ...popular].forEach(read);

      others.forEach((entry) => write(entry.key, entry));
      expect(cachedCount(popular)).to.equal(popular.length);
      [...others, ...others].forEach(read);
      expect(cachedCount(popular)).to.equal(popular.length);
      expect(others.filter(({ key }) => versionOf(key) === undefined)).to.have.lengthOf(0);
    });

    it("keeps popular values through reads of many absent keys", () => {
      [...popular, ...popular].forEach(read);

      for (const key of numberedKeys(100_000)) {
        cache.trackRead(`absent/${key}`, "header")({ record: undefined });
      }

      expect(cachedCount(popular)).to.equal(popular.length);
    });

    it("keeps values that are in use while far more headers than fit come and go", () => {
      for (const [index, entry] of entriesOf("other/", 60_000, 10).entries()) {
        write(entry.key, entry);
        cache.trackRead(entry.key, "header")({ record: headerOf(entry) });
        read(popular[index % popular.length] as Entry);
      }

      expect(cachedCount(popular)).to.equal(popular.length);
    });

    for (const readsHeaders of [false, true]) {
      it(`serves popular values after more ${readsHeaders ? "checked " : ""}deletes than fit`, () => {
        const thirdOfCache = entriesOf("popular/", 330);
        [...thirdOfCache, ...thirdOfCache].forEach(read);

        for (const [index, entry] of entriesOf("deleted/", 30_000, 0).entries()) {
          if (readsHeaders) {
            cache.trackRead(entry.key, "header")({ record: headerOf(entry) });
          }
          write(entry.key, tombstoneOf(entry));
          read(thirdOfCache[index % thirdOfCache.length] as Entry);
        }

        expect(cachedCount(thirdOfCache)).to.be.above(0.95 * thirdOfCache.length);
      });
    }

    it("admits the values that have become popular since", () => {
      entriesOf("other/", 4_000).forEach((entry) => write(entry.key, entry));

      popular.flatMap((entry) => [entry, entry]).forEach(read);

      expect(cachedCount(popular)).to.equal(popular.length);
    });
  });
});
