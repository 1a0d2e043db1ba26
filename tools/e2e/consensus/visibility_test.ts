import { rejects } from "node:assert/strict";
import { writeEtag } from "@dnd/api";
import type { Change } from "@dnd/client";
import { eventually, startCluster, waitUntil, waitUntilSettled } from "@dnd/harness";
import { expect } from "chai";
import { useNodeProcesses } from "../support/fixtures.ts";

/** One stamp or two. With its ballot, a version would have three. */
const CLIENT_VERSION = /^(?:[0-9a-z]{19}){1,2}$/;
const REPLICAS = 3;
const RACES = 20;

async function toArray<T>(items: AsyncIterable<T>): Promise<T[]> {
  const result: T[] = [];
  for await (const item of items) {
    result.push(item);
  }
  return result;
}

// With four nodes, each key also has a coordinator that is not one of its replicas.
describe("What clients see of quorum updates", function () {
  const { define } = useNodeProcesses(this);
  const [a, b, c, d] = [define("a"), define("b"), define("c"), define("d")];
  const nodes = [a, b, c, d];
  const w = "quorum";

  /** The version that the last write of each existing key has returned. */
  const latest: Record<string, string> = {};
  /** The key and the version of every successful write. */
  const written = new Set<string>();
  const watched = new Map(nodes.map((node) => [node, [] as Change[]]));
  const stopWatching = new AbortController();
  const watches: Promise<void>[] = [];

  async function record(key: string, write: Promise<{ version: string } | undefined>) {
    const { version = "" } = (await write) ?? {};
    written.add(`${key} ${version}`);
    latest[key] = version;
    return version;
  }

  async function startWatches(): Promise<void> {
    for (const [{ client }, changes] of watched) {
      const { watchCursor } = await client.list({ watch: true });
      const watch = async () => {
        for await (const change of client.watch({
          after: watchCursor,
          signal: stopWatching.signal,
        })) {
          changes.push(change);
        }
      };
      watches.push(watch());
    }
  }

  before(async () => {
    await startCluster(nodes);
    await startWatches();

    await record("created", a.client.put("created", 1, { w, ifNoneMatch: "*" }));
    await record("patched", b.client.patch("patched", { name: "Jack" }, { w }));
    await record("touched", c.client.put("touched", 1, { w }));
    await record("touched", d.client.touch("touched", { w, ttlMs: 3_600_000 }));
    await record("mixed", a.client.increment("mixed", { w: "all" }));
    await record("mixed", b.client.increment("mixed", { w: "one" }));

    const ifMatch = await record("deleted", a.client.increment("deleted", { w }));
    await record("deleted", b.client.delete("deleted", { w, ifMatch }));
    delete latest["deleted"];

    // This leaves a promise for a key that has never existed.
    await rejects(c.client.put("refused", 1, { w, ifMatch }), { status: 412 });

    // Competing proposers commit the same state again, under other ballots.
    for (let race = 0; race < RACES; race++) {
      await Promise.all(nodes.map(({ client }) => record("hot", client.increment("hot", { w }))));
    }
    await record("hot", d.client.increment("hot", { w }));
  });

  after(async () => {
    stopWatching.abort();
    await Promise.allSettled(watches);
  });

  it("writes return versions without a ballot", () => {
    for (const write of written) {
      expect(write.split(" ")[1]).to.match(CLIENT_VERSION);
    }
  });

  it("watches report each written version at most once, and nothing else", async () => {
    for (const [{ name }, changes] of watched) {
      const reported = () =>
        changes.map((each) => (each.type === "reset" ? "reset" : `${each.key} ${each.version}`));
      await waitUntil(`${name} reports the latest versions`, () =>
        Object.entries(latest).every(([key, version]) => reported().includes(`${key} ${version}`)),
      );

      expect([...written]).to.include.members(reported());
      expect(reported()).to.deep.equal([...new Set(reported())]);
    }
  });

  function describeState(): void {
    it("reads return the written versions", async () => {
      for (const { client } of nodes) {
        for (const [key, version] of Object.entries(latest)) {
          const [result] = await client.batch([{ op: "get", key }]);
          expect(result?.item, key).to.include({ version });
          expect(await client.entry(key, { r: "quorum" }), key).to.include({ version });
        }
      }
    });

    it("lists and exports contain exactly the written keys and versions", async () => {
      const expected = Object.entries(latest).map(([key, version]) => [key, writeEtag(version)]);

      for (const { client } of nodes) {
        const items = await toArray(client.entries());
        const lines = await toArray(client.export());

        expect(items.map(({ key, version }) => [key, writeEtag(version)])).to.have.deep.members(
          expected,
        );
        expect(lines.map(({ key, etag }) => [key, etag])).to.have.deep.members(expected);
        expect((await client.list({ delimiter: "/" })).prefixes).to.deep.equal([]);
      }
    });

    it("key counts include only the written keys", async () => {
      await eventually(async () => {
        const { members } = await a.client.ring();
        const storedKeys = members.reduce((sum, member) => sum + (member.keys ?? 0), 0);
        expect(storedKeys).to.equal(REPLICAS * Object.keys(latest).length);
      });
    });

    it("/explain shows the written version on each replica, and none after a 412", async () => {
      for (const key of [...Object.keys(latest), "refused"]) {
        const expected = latest[key] && writeEtag(latest[key]);
        const { etag, versions } = await b.client.explain(key);
        const replicaEtags = versions.flatMap((replica) => replica.etag ?? []);

        expect(etag, key).to.equal(expected);
        expect(replicaEtags, key).to.deep.equal(expected ? Array(REPLICAS).fill(expected) : []);
      }
    });
  }

  describe("once the replicas have converged", () => {
    before(async () => {
      for (const key of [...Object.keys(latest), "deleted"]) {
        await a.client.get(key, { r: "all" });
      }
    });

    describeState();
  });

  describe("after consensus state has moved to other nodes", () => {
    before(async () => {
      nodes.splice(nodes.indexOf(d), 1);
      await d.client.leave();
      await waitUntilSettled(nodes);
    });

    describeState();
  });
});
