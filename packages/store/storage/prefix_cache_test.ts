import { mock } from "node:test";
import { internalKey, PARTITION_COUNT } from "@dnd/protocol";
import { expect } from "chai";
import { MemoryLevel } from "memory-level";
import { createEntry } from "../model/entry.ts";
import { VersionedMap } from "../versioned_map.ts";
import type { PrefixKeys } from "./prefix_cache.ts";
import { RecordReader } from "./record_reader.ts";
import { valueRow } from "./row_layout.ts";

const OPTIONS = { isTooCostly: () => false, keepAbove: 0 };

function keysOf(cached: PrefixKeys | undefined, now = Date.now()): string[] | undefined {
  const partitions = Array.from({ length: PARTITION_COUNT }, (_, partition) => partition);
  return cached && partitions.flatMap((partition) => cached.liveKeysOf(partition, now)).sort();
}

describe("PrefixCache", () => {
  let level: MemoryLevel;
  let map: VersionedMap;

  beforeEach(async () => {
    level = new MemoryLevel();
    map = await VersionedMap.open(level);
    await Promise.all(["a/1", "a/2", "a/3", "b/1"].map((key) => map.set(key, 1)));
  });
  afterEach(() => {
    mock.reset();
    return map.close();
  });

  it("follows writes, deletes, purges and expiry, and ignores internal keys", async () => {
    await map.prefixCache.load("", OPTIONS);

    await map.delete("a/1");
    await map.purge([await map.set("a/2", 2)]);
    await map.set("a/4", 1, { ttlMs: 600_000 });
    const entry = createEntry({ key: "any", value: new Uint8Array(1) }, Date.now());
    await map.merge([{ ...entry, key: internalKey("p", "a/3") }]);

    expect(keysOf(map.prefixCache.get(""))).to.deep.equal(["a/3", "a/4", "b/1"]);
    expect(keysOf(map.prefixCache.get(""), Date.now() + 700_000)).to.deep.equal(["a/3", "b/1"]);
  });

  it("prefers a commit to a row that was read before it", async () => {
    const scanEntries = Reflect.get(RecordReader.prototype, "scanEntries");
    async function* withWrites(this: RecordReader, ...range: Parameters<typeof scanEntries>) {
      for await (const page of scanEntries.apply(this, range)) {
        await Promise.all([map.delete("a/1"), map.set("a/0", 1)]);
        expect(map.prefixCache.get("a/")).to.equal(undefined);
        yield page;
      }
    }
    mock.method(RecordReader.prototype, "scanEntries", withWrites);

    expect(keysOf(await map.prefixCache.load("a/", OPTIONS))).to.deep.equal(["a/0", "a/2", "a/3"]);
  });

  it("discards its keys when the store finds that it has lost rows", async () => {
    await map.prefixCache.load("a/", OPTIONS);

    await level.put(valueRow("b/1"), "damaged");
    await map.entries({ prefix: "b/" }).next();

    expect(map.prefixCache.get("a/")).to.equal(undefined);
  });

  it("keeps neither a costly prefix nor a tiny one", async () => {
    const costly = await map.prefixCache.load("a/", { ...OPTIONS, isTooCostly: () => true });
    const tiny = await map.prefixCache.load("b/", { ...OPTIONS, keepAbove: 1 });

    expect([costly, keysOf(tiny)]).to.deep.equal([undefined, ["b/1"]]);
    expect(map.prefixCache.get("a/") ?? map.prefixCache.get("b/")).to.equal(undefined);
  });

  it("discards a prefix that has outgrown its memory", async () => {
    await map.prefixCache.load("a/", OPTIONS);

    const keys = Array.from({ length: 8_200 }, (_, index) => `a/${index}`.padEnd(2_000, "-"));
    await map.merge(keys.map((key) => createEntry({ key, value: new Uint8Array(1) }, Date.now())));

    expect(map.prefixCache.get("a/")).to.equal(undefined);
  });
});
