// Every later version must open the files in testdata/0.1.0. Never regenerate them: a release that
// writes a new format adds a folder beside that one.
//
// The folders are the data directories of a cluster of two nodes. Both stores have a table and a
// log. Node a was stopped gracefully. Then b alone stored a tombstone for `deleted` and accepted a
// proposal that changes `proposed` from 1 to 2, and was killed.
//
// The exports are from a build with an earlier disk format, which must not matter to an import.
// export.ndjson has the same values, and redis.ndjson a hash and a script from Redis clients.
import { cpSync } from "node:fs";
import { join } from "node:path";
import { runDnd, startCluster } from "@dnd/harness";
import { expect } from "chai";
import { Redis } from "ioredis";
import { useNodeProcesses } from "../support/fixtures.ts";

const FROZEN = join(import.meta.dirname, "../../compatibility/testdata/0.1.0");
const WRITTEN_AT = Date.parse("2026-12-28T23:25:00Z");
const MINUTE_MS = 60_000;
const QUORUM = { r: "quorum" } as const;

const VALUES = {
  json: { name: "Jack" },
  "text/é🔑": "hello",
  binary: Uint8Array.of(0, 255, 10),
  logged: "late write",
  counter: 41,
  "ttl/century": "late",
};

describe("The data directories of version 0.1.0", () => {
  describe("on one node alone", function () {
    const a = useNodeProcesses(this).define("a");

    it("remember that its partitions are in sync", async () => {
      cpSync(join(FROZEN, "a"), a.dataDir, { recursive: true });
      a.clockOffsetMs = WRITTEN_AT - Date.now();
      await a.start();

      const { members, partitions } = await a.client.ring();

      expect(members.find(({ id }) => id === a.id)).to.include({ inSync: partitions });
    });
  });

  for (const [when, ageMs] of Object.entries({
    "a minute later": MINUTE_MS,
    "a day later": 24 * 60 * MINUTE_MS,
  })) {
    describe(when, function () {
      const { define } = useNodeProcesses(this);
      const [a, b] = [define("a"), define("b")];

      before(async () => {
        for (const node of [a, b]) {
          cpSync(join(FROZEN, node.name), node.dataDir, { recursive: true });
          node.clockOffsetMs = WRITTEN_AT + ageMs - Date.now();
        }
        await startCluster([a, b]);
      });

      it("start as the same members, without any damage", async () => {
        const { clusterId, issues } = await a.client.cluster();

        expect([a.id, b.id, clusterId]).to.deep.equal([
          "b72a68a40d58bb6ee835c6adbd00a98f",
          "b00082afb3584bbeaba67c8d4a63ab3c",
          "b107bcfa349462d0",
        ]);
        expect(issues.map(({ code }) => code)).not.to.include("data-loss");
        expect([...a.log, ...b.log]).to.deep.equal([]);
      });

      it("keep their values, types and versions", async () => {
        for (const [key, value] of Object.entries(VALUES)) {
          expect(await a.client.get(key, QUORUM), key).to.deep.equal(value);
        }
        expect(await a.client.entry("binary", QUORUM)).to.include({
          contentType: "image/png",
          version: "0i4tcvw5y4gztfcim96",
        });
      });

      it("keep their expiry times", async () => {
        const [hour, century] = await Promise.all(
          ["ttl/hour", "ttl/century"].map((key) => a.client.entry(key, QUORUM)),
        );

        expect(hour?.value).to.equal(ageMs < 60 * MINUTE_MS ? "soon" : undefined);
        expect(century?.expiresAt).to.equal(Date.parse("2126-12-04T23:24:24.058Z"));
      });

      it("let the tombstone override the value that the other node has", async () => {
        expect(await a.client.get("deleted", QUORUM)).to.equal(undefined);
      });

      it("finish the proposal before the next update", async () => {
        expect(await a.client.increment("proposed")).to.include({ value: 3 });
      });
    });
  }
});

describe("The exports of version 0.1.0", function () {
  const node = useNodeProcesses(this).define("a", { redis: true });

  before(async () => {
    node.clockOffsetMs = WRITTEN_AT - Date.now();
    await startCluster([node]);
  });

  it("restore the hashes and scripts of Redis clients", async () => {
    const result = await runDnd("import", join(FROZEN, "redis.ndjson"), `--url=${node.url}`);
    expect(result).to.include({ exitCode: 0 });
    const redis = new Redis(node.redisUrl);

    try {
      expect(await redis.hgetBuffer("hash", "bytes")).to.deep.equal(Buffer.of(0, 255));
      expect(await redis.evalsha("b4fd437650857f4385027911665aa648849b37e1", 0)).to.equal("frozen");
    } finally {
      redis.disconnect();
    }
  });

  it("restore the values and their expiry times", async () => {
    const result = await runDnd("import", join(FROZEN, "export.ndjson"), `--url=${node.url}`);

    expect(result).to.include({ exitCode: 0 });
    for (const [key, value] of Object.entries({ ...VALUES, proposed: 1, "ttl/hour": "soon" })) {
      expect(await node.client.get(key), key).to.deep.equal(value);
    }
    const hour = await node.client.entry("ttl/hour");
    expect(hour?.expiresAt).to.be.closeTo(Date.parse("2026-12-29T00:24:24.788Z"), MINUTE_MS);
  });
});
