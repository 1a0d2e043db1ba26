import { partitionOf } from "@dnd/protocol";
import { expect } from "chai";
import { indexedKeys, numberedKeys } from "./_test_utils.ts";
import { VersionedMap } from "./versioned_map.ts";

describe("LocalReplica", () => {
  let now: number;
  let map: VersionedMap;

  beforeEach(async () => {
    now = Date.UTC(2026, 0, 1);
    map = await VersionedMap.open(undefined, { now: () => now });
  });

  afterEach(() => map.close());

  it("orders the entries that it creates within one millisecond", async () => {
    const entries = Array.from({ length: 100 }, () => map.replica.newEntry({ key: "user1" }));

    await map.merge(entries.toReversed());

    const winner = await map.replica.getRecord("user1");
    expect(winner?.version).to.equal(entries.at(-1)?.version);
  });

  it("returns an expired value as it is stored, until it is collected", async () => {
    const { version } = await map.set("user1", "Jack", { ttlMs: 1000 });
    now += 1000;
    expect((await map.replica.getRecord("user1"))?.value).not.to.equal(undefined);

    await map.collectGarbage();

    expect(await map.replica.getRecord("user1")).to.include({ version, value: undefined });
  });

  it("returns an empty value when asked to omit it", async () => {
    await map.set("user1", "Jack");

    const record = await map.replica.getRecord("user1", { omitValue: true });

    expect(record?.value).to.have.length(0);
  });

  it("resumes a list of the keys in some partitions after the last key of a page", async () => {
    const keys = numberedKeys(5);
    await Promise.all(keys.map((key) => map.set(key, 1)));
    const partitions = keys.map(partitionOf);

    const firstPage = await map.replica.keysInPartitions(partitions, { limit: 2 });
    const secondPage = await map.replica.keysInPartitions(partitions.slice(1), {
      after: "key1",
      limit: 10,
    });

    expect(firstPage).to.deep.equal(["key0", "key1"]);
    expect(secondPage).to.deep.equal(["key2", "key3", "key4"]);
  });

  it("purges a key without leaving a tombstone", async () => {
    const entry = await map.set("user1", "Jack");

    await map.replica.purge([entry]);

    expect(await indexedKeys(map)).to.deep.equal([]);
  });

  it("does not purge a key that has been overwritten", async () => {
    const outdated = await map.set("user1", "Jack");
    await map.set("user1", "Jill");

    await map.replica.purge([outdated]);

    expect(map.get("user1")).to.equal("Jill");
  });
});
