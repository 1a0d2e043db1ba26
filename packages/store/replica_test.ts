import { hash } from "node:crypto";
import { type Entry } from "@dnd/protocol";
import { expect } from "chai";
import { indexedKeys } from "./_test_utils.ts";
import { createEntry } from "./model/entry.ts";
import { VersionedMap } from "./versioned_map.ts";

describe("VersionedMap as a replica", () => {
  let now: number;
  let map: VersionedMap;

  beforeEach(async () => {
    now = Date.UTC(2026, 0, 1);
    map = await VersionedMap.open(undefined, { now: () => now });
  });

  afterEach(() => map.close());

  it("orders the entries that it creates within one millisecond", async () => {
    const entries = Array.from({ length: 100 }, () =>
      createEntry({ key: "user1" }, map.clock.now()),
    );

    await map.merge(entries.toReversed());

    const winner = await map.reader.read("user1", "entry");
    expect(winner?.version).to.equal(entries.at(-1)?.version);
  });

  it("derives the version of a write with a timestamp as SPEC.md says", () => {
    const content = { key: "é", value: Buffer.from("plumless"), contentType: "text/plain" };
    const timestamp = now * 1000;
    const digest = hash("sha256", `${timestamp}  8 2 é text/plainplumless`);
    const writerId = Number.parseInt(digest.slice(0, 12), 16) % 36 ** 8;

    const { version } = createEntry(content, now, { timestamp });

    expect(Number.parseInt(version.slice(-8), 36)).to.equal(writerId);
  });

  it("returns an expired value as it is stored, until it is collected", async () => {
    const { version } = await map.set("user1", "Jack", { ttlMs: 1000 });
    now += 1000;
    expect((await map.reader.read("user1", "entry"))?.value).not.to.equal(undefined);

    await map.collectGarbage();

    expect(await map.reader.read("user1", "header")).to.include({ version, size: undefined });
  });

  it("returns a header that has the size of the value, and is not an entry", async () => {
    await map.set("user1", Buffer.from("Jack"));

    const header = await map.reader.read("user1", "header");

    expect(header).to.include({ size: 4 });
    // @ts-expect-error Merging a header would delete its key.
    header satisfies Entry | undefined;
  });

  it("purges a key without leaving a tombstone", async () => {
    const entry = await map.set("user1", "Jack");

    await map.purge([entry]);

    expect(await indexedKeys(map)).to.deep.equal([]);
  });

  it("does not purge a key that has been overwritten", async () => {
    const outdated = await map.set("user1", "Jack");
    await map.set("user1", "Jill");

    await map.purge([outdated]);

    expect(map.get("user1")).to.equal("Jill");
  });
});
