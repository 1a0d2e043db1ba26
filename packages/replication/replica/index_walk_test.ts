import { mock } from "node:test";
import { internalKey, partitionOf, positionOf } from "@dnd/protocol";
import { createEntry } from "@dnd/store/replica";
import { expect } from "chai";
import { MemoryLevel } from "memory-level";
import { at, StaticCluster, WITHOUT_CACHE } from "../_test_utils.ts";
import { count } from "../coordinator/ranges/count.ts";
import { list } from "../coordinator/ranges/list.ts";
import { scan, type ScanResult } from "../coordinator/ranges/scan.ts";
import { ALL_PARTITIONS } from "../placement/partition_set.ts";
import { estimateCount } from "./index_walk.ts";
import { END_POSITION, scanLocal } from "./scan_page.ts";

const numbered = (prefix: string, length: number) =>
  Array.from({ length }, (_, index) => `${prefix}${index}`).sort();

const SMALL = numbered("small/", 1_200);
const LARGE = numbered("large/", 200);
const DELETED = numbered("small/deleted/", 15_000);
const INDEX_ROWS = SMALL.length + LARGE.length + 2 * DELETED.length;

/** Counts what all scans read, until the mocks are reset. */
function countReads(): { rows: number; bytes: number } {
  const read = { rows: 0, bytes: 0 };
  const prototype = MemoryLevel.prototype;
  const open = Reflect.get(prototype, "iterator");
  mock.method(prototype, "iterator", function (this: MemoryLevel, options: object) {
    const iterator = open.call(this, options);
    const nextv = iterator.nextv.bind(iterator);
    iterator.nextv = async (size: number) => {
      const rows = (await nextv(size)) as [string, Buffer | undefined][];
      read.rows += rows.length;
      rows.forEach(([, content]) => (read.bytes += content?.length ?? 0));
      return rows;
    };
    return iterator;
  });
  return read;
}

describe("A small page of a scan", () => {
  const KEY_COUNT = 8_000;
  const PARTITIONS = [200, 400, 600, 800];
  let cluster: StaticCluster;

  // As in a large cluster, the node has few partitions, with many keys in each.
  before(async () => {
    cluster = await StaticCluster.create(1);
    const { map, placement } = cluster.node(0);
    const others = ALL_PARTITIONS.filter((partition) => !PARTITIONS.includes(partition));
    placement.transition("release", others);

    const keys: string[] = [];
    for (let index = 0; keys.length < KEY_COUNT; index++) {
      if (PARTITIONS.includes(partitionOf(`k${index}`))) {
        keys.push(`k${index}`);
      }
    }
    await map.merge(keys.map((key) => createEntry({ key, value: new Uint8Array(1) }, Date.now())));
  });
  afterEach(() => mock.reset());
  after(() => cluster[Symbol.asyncDispose]());

  const firstPage = (prefix: string, count: number) =>
    scanLocal(cluster.node(0), { prefix, count, position: 0 });

  it("reads few rows if it starts in a partition of other nodes", async () => {
    const read = countReads();
    expect((await firstPage("k", 10)).keys).to.have.length(10);
    expect(read.rows).to.be.below(300);
  });

  it("does not walk the index for a single key of an unused prefix", async () => {
    const read = countReads();
    expect(await firstPage("unused", 1)).to.deep.include({ keys: [], end: END_POSITION });
    expect(read.rows).to.be.below(KEY_COUNT / 4);
  });
});

describe("The pages of a scan", () => {
  afterEach(() => mock.reset());

  it("read a small prefix once, and still see the writes between them", async () => {
    await using cluster = await StaticCluster.create(1);
    const { map } = cluster.node(0);
    const keys = numbered("small/", 500);
    const value = new Uint8Array(1);
    await map.merge(
      [...keys, ...numbered("other/", 10_000)].map((key) =>
        createEntry({ key, value }, Date.now()),
      ),
    );
    const pageAt = (position: number) =>
      scanLocal(cluster.node(0), { prefix: "small/", count: 50, position });

    const read = countReads();
    const first = await pageAt(0);
    const [deleted = "", ...unlisted] = keys.filter((key) => !first.keys.includes(key));
    const added = numbered("small/new/", 20).filter((key) => positionOf(key) >= first.end);
    await Promise.all([map.delete(deleted), ...added.map((key) => map.set(key, value))]);

    const later: string[] = [];
    for (let page = first; page.end < END_POSITION; later.push(...page.keys)) {
      page = await pageAt(page.end);
    }
    expect(later.sort()).to.deep.equal([...unlisted, ...added].sort());
    expect(read.rows).to.be.below(3 * keys.length);
  });
});

describe("Reads among many tombstones and registers", () => {
  let cluster: StaticCluster;
  let read: { rows: number; bytes: number };

  before(async () => {
    // A cache would load the index in the background, and those reads would count too.
    cluster = await StaticCluster.create(1, 3, WITHOUT_CACHE);
    const { map } = cluster.node(0);
    const store = (keys: string[], value?: Uint8Array) =>
      map.merge(keys.map((key) => ({ ...createEntry({ key: "any" }, Date.now()), key, value })));
    const registers = DELETED.map((key) => internalKey("p", key));
    await store([...SMALL, ...registers], new Uint8Array(1));
    await store(LARGE, new Uint8Array(400_000));
    await store(DELETED);
    await map.collectGarbage();
  });

  beforeEach(() => (read = countReads()));
  afterEach(() => mock.reset());
  after(() => cluster[Symbol.asyncDispose]());

  for (const priority of ["client", "paced"] as const) {
    const scanAll = async (prefix: string) => {
      const keys: string[] = [];
      for (let position: number | undefined = 0; position !== undefined;) {
        const request = { prefix, position, count: 10, priority };
        const page: ScanResult = await scan(cluster.node(0), request, at("quorum"));
        keys.push(...page.keys);
        position = page.next;
      }
      return keys.sort();
    };

    it(`a ${priority} scan reads small values instead of the index`, async () => {
      expect(await scanAll("small/")).to.deep.equal(SMALL);
      expect(read.rows).to.be.below(INDEX_ROWS / 4);
    });

    it(`a ${priority} scan reads the index once instead of large values`, async () => {
      expect(await scanAll("large/")).to.deep.equal(LARGE);
      expect(read.rows).to.be.below(1.1 * INDEX_ROWS);
      // A sample without any of these keys costs one attempt to read them.
      expect(read.bytes).to.be.below(2 * LARGE.length * 400_000);
    });
  }

  it("a count reads the index once", async () => {
    const { keyCount } = await count(cluster.node(0), { prefix: "small/", r: "quorum" }, (survey) =>
      survey(at("quorum")),
    );

    expect(keyCount).to.equal(SMALL.length);
    expect(read.rows).to.be.below(1.1 * INDEX_ROWS);
  });

  it("a list meets none of them, at any level", async () => {
    const request = { prefix: "small/d", after: "", limit: 10, includeValues: true };
    for (const level of ["one", "quorum"] as const) {
      const { entries, nextCursor } = await list(cluster.node(0), request, at(level));
      expect([entries, nextCursor]).to.deep.equal([[], undefined]);
    }
    expect(read.rows).to.be.below(10);
  });

  it("the estimate of a prefix samples enough values", async () => {
    expect(await estimateCount(cluster.node(0), "large/")).to.be.closeTo(LARGE.length, 20);
  });
});
