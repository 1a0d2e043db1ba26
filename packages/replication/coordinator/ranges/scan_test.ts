import { type ConsistencyLevel, MAX_KEY_BYTES } from "@dnd/api";
import { sleep } from "@dnd/async";
import { bucketOf, partitionOf, positionOf } from "@dnd/protocol";
import { createEntry } from "@dnd/store/replica";
import { expect } from "chai";
import {
  applyOperation,
  at,
  put,
  blackhole,
  failureOf,
  fill,
  LiveCluster,
  patiently,
  StaticCluster,
  type TestNode,
  textEntry,
} from "../../_test_utils.ts";
import type { ScanRequest } from "../../replica/scan_page.ts";
import { scan, type ScanResult } from "./scan.ts";

function numbered(prefix: string, count: number): string[] {
  return Array.from({ length: count }, (_, index) => `${prefix}${index}`).sort();
}

async function allPages(
  scanPage: (position: number, index: number) => Promise<ScanResult>,
): Promise<string[][]> {
  const pages: string[][] = [];
  let position: number | undefined = 0;
  while (position !== undefined) {
    const { keys, next }: ScanResult = await scanPage(position, pages.length);
    expect(next ?? Infinity).to.be.above(position);
    pages.push(keys);
    position = next;
  }
  return pages;
}

describe("scan", () => {
  let cluster: StaticCluster;
  afterEach(() => cluster[Symbol.asyncDispose]());

  /** Requests each page from another node. */
  function pagesOf(
    request: Omit<ScanRequest, "position">,
    r: ConsistencyLevel,
    nodes = cluster.nodes,
  ): Promise<string[][]> {
    return allPages((position, index) =>
      scan(nodes[index % nodes.length] as TestNode, { ...request, position }, at(r)),
    );
  }

  async function keysOf(
    prefix: string,
    r: ConsistencyLevel,
    nodes?: TestNode[],
  ): Promise<string[]> {
    return (await pagesOf({ prefix, count: 7 }, r, nodes)).flat().sort();
  }

  async function writeAll(keys: string[]): Promise<void> {
    const options = { w: "all", ...patiently() } as const;
    await Promise.all(keys.map((key) => put(cluster.node(0), textEntry(key, "1"), options)));
  }

  for (const r of ["one", "quorum"] as const) {
    describe(`at ${r}, with more nodes than replicas`, () => {
      const keys = numbered("a/", 60);

      beforeEach(async () => {
        cluster = await StaticCluster.create(5);
        await writeAll([...keys, "a", "b/1"]);
      });

      it("returns each key of the prefix once, from any node", async () => {
        const pages = await pagesOf({ prefix: "a/", count: 7 }, r);
        expect(pages.flat().sort()).to.deep.equal(keys);
        expect(Math.max(...pages.map(({ length }) => length))).to.equal(7);
      });

      it("needs one page and one RPC per peer for a small prefix", async () => {
        cluster.network.rpcs.length = 0;
        expect(await pagesOf({ prefix: "b/", count: 10 }, r)).to.deep.equal([["b/1"]]);
        expect(cluster.network.rpcs.length).to.be.at.most(4);
      });

      it("completes while a node is silent", async () => {
        cluster.network.intercept = ({ to }) => (to === "node4" ? blackhole() : undefined);
        expect(await keysOf("a/", r, cluster.nodes.slice(0, 4))).to.deep.equal(keys);
      });

      it("completes in the background while a node is silent", async () => {
        cluster.network.intercept = ({ to }) => (to === "node4" ? blackhole() : undefined);
        const pages = await pagesOf({ prefix: "a/", count: 7, priority: "paced" }, r, [
          cluster.node(0),
        ]);
        expect(pages.flat().sort()).to.deep.equal(keys);
      });

      it("fails rather than omit the keys of unreachable partitions", async () => {
        cluster.stop(...cluster.nodes.slice(r === "one" ? 2 : 3));
        const failure = await failureOf(keysOf("a/", r, [cluster.node(0)]));
        expect(failure.code).to.equal(r === "one" ? "not-ready" : "quorum-unavailable");
      });

      it("does not rely on a replica that is out of sync", async () => {
        const { map, placement } = cluster.node(0);
        await placement.markOutOfSync(keys.map(partitionOf));
        await map.purge(await Promise.all(keys.map((key) => map.delete(key))));
        expect(await keysOf("a/", r, [cluster.node(0)])).to.deep.equal(keys);
      });
    });
  }

  it("sees the writes, deletes and expiries at quorum that any one replica has missed", async () => {
    cluster = await StaticCluster.create(5);
    const [created, deleted, expired] = [numbered("c", 30), numbered("d", 30), numbered("e", 30)];
    await writeAll([...deleted, ...expired]);

    const now = Date.now() + 1_000;
    const entries = [
      ...created.map((key) => createEntry(textEntry(key, "1"), now)),
      ...deleted.map((key) => createEntry({ key }, now)),
      ...expired.map((key) => ({
        ...createEntry(textEntry(key, "1"), now),
        expiresAt: Date.now(),
      })),
    ];
    for (const [index, entry] of entries.entries()) {
      const { first, second, third } = cluster.rolesFor(entry.key);
      const majority = [first, second, third].toSpliced(index % 3, 1);
      await Promise.all(majority.map(({ map }) => map.merge([entry])));
    }

    for (const unreachable of cluster.nodes) {
      cluster.network.intercept = ({ to }) => {
        expect(to).not.to.equal(unreachable.id);
      };
      const others = cluster.nodes.filter((node) => node !== unreachable);
      expect(await keysOf("", "quorum", others)).to.deep.equal(created);
    }
  });

  it("returns the longest keys, and never an internal one", async () => {
    cluster = await StaticCluster.create(3);
    const keys = numbered("k", 9).map((key) => key.padEnd(MAX_KEY_BYTES, "-"));
    const change = () => ({ next: { value: Buffer.from("1") }, result: undefined });
    for (const key of keys) {
      await applyOperation(
        cluster.node(0),
        { op: "modify", key, change },
        {
          w: "quorum",
          ...patiently(),
        },
      );
    }

    expect(await keysOf("", "quorum")).to.deep.equal(keys);
    expect(await keysOf(keys[0] as string, "quorum")).to.deep.equal([keys[0]]);
    expect(await keysOf("k".repeat(100_000), "quorum")).to.deep.equal([]);
  });

  it("asks only a quorum in the background, and only for keys with the substring", async () => {
    cluster = await StaticCluster.create(3);
    await writeAll(numbered("a/", 60));
    cluster.network.rpcs.length = 0;

    const request = { prefix: "a/", substring: "42", count: 7, priority: "paced" as const };
    expect(await pagesOf(request, "quorum")).to.deep.equal([["a/42"]]);
    expect(cluster.network.rpcs).to.have.length(1);
  });

  it("accepts any safe integer as the position", async () => {
    cluster = await StaticCluster.create(3);
    await writeAll(["a"]);
    const from = (position: number) =>
      scan(cluster.node(0), { prefix: "", position, count: 1 }, at("quorum"));

    for (const position of [-5, positionOf("a")]) {
      expect(await from(position)).to.deep.equal({ keys: ["a"], isDegraded: false });
    }
    for (const position of [positionOf("a") + 1, 2 ** 48 - 1, 2 ** 48, Number.MAX_SAFE_INTEGER]) {
      expect(await from(position)).to.deep.equal({ keys: [], isDegraded: false });
    }
    expect(await failureOf(from(0.5))).to.include({ code: "invalid-argument" });
  });

  it("splits a bucket that has more keys than a page", async () => {
    cluster = await StaticCluster.create(1);
    const keys: string[] = [];
    for (let index = 0; keys.length < 8; index++) {
      if (bucketOf(`k${index}`) === 7) {
        keys.push(`k${index}`);
      }
    }
    await writeAll(keys);

    const pages = await pagesOf({ prefix: "k", count: 2 }, "quorum");
    expect(pages.map(({ length }) => length)).to.deep.equal([2, 2, 2, 2]);
    expect(pages.flat()).to.have.members(keys);
  });

  it("does not read all large values of a small prefix for each page", async () => {
    cluster = await StaticCluster.create(1);
    const { map } = cluster.node(0);
    await fill(map, 3_000);
    const keys = numbered("a/", 40);
    await Promise.all(keys.map((key) => map.set(key, new Uint8Array(500_000))));

    let valuesRead = 0;
    const entries = map.entries.bind(map);
    map.entries = async function* (options) {
      for await (const entry of entries(options)) {
        valuesRead++;
        yield entry;
      }
    };
    expect((await pagesOf({ prefix: "a/", count: 10 }, "one")).flat()).to.have.members(keys);
    expect(valuesRead).to.be.below(keys.length);
  });

  it("reads few index rows for a small prefix among many keys, and caps a page", async () => {
    cluster = await StaticCluster.create(1);
    const { map } = cluster.node(0);
    const others = await fill(map, 3_000);
    const keys = numbered("a/", 10);
    await writeAll(keys);

    let rows = 0;
    const scanHeaderPages = map.reader.scanHeaderPages.bind(map.reader);
    map.reader.scanHeaderPages = async function* (...range) {
      for await (const headers of scanHeaderPages(...range)) {
        rows += headers.length;
        yield headers;
      }
    };
    expect(await keysOf("a/", "quorum")).to.deep.equal(keys);
    expect(rows).to.be.at.most(1_000);

    const pages = await pagesOf({ prefix: "user/", count: Infinity }, "quorum");
    expect(pages.map(({ length }) => length)).to.deep.equal([1_000, 1_000, 1_000]);
    expect(pages.flat().sort()).to.deep.equal(others.sort());
  });
});

describe("RequestCoordinator.scan", () => {
  it("returns each lasting key once while nodes join and other keys change @slow", async () => {
    await using cluster = new LiveCluster();
    const { replicator } = (await cluster.addBalanced(3))[0] ?? expect.fail();
    const w = "quorum";
    const keys = numbered("lasting/", 100);
    await Promise.all(
      keys.map((key) =>
        replicator.coordinator.execute({ op: "put", ...textEntry(key, "1") }, { w }),
      ),
    );

    await cluster.add();
    await cluster.add();
    do {
      const pages = await allPages(async (position, index) => {
        await replicator.coordinator.execute(
          { op: "put", ...textEntry(`passing/${index}`, "1") },
          { w },
        );
        await replicator.coordinator.execute({ op: "delete", key: `passing/${index - 1}` }, { w });
        const node = cluster.nodes[index % cluster.nodes.length] ?? expect.fail();
        return node.replicator.coordinator.scan({ prefix: "", position, count: 10 }, { r: w });
      });
      const lasting = pages.flat().filter((key) => key.startsWith("lasting/"));
      expect(lasting.sort()).to.deep.equal(keys);
      await sleep(200);
    } while (cluster.nodes.some((node) => node.replicator.status.pendingPartitions > 0));
  });
});
