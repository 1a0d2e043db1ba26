import { rejects } from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { type Disk, eventually, startCluster, waitUntil } from "@dnd/harness";
import { expect } from "chai";
import { RawConnection } from "../redis/_test_connection.ts";
import { useDisk, useNodeProcesses } from "../support/fixtures.ts";
import { generateKeys, memberStatus, readinessIssues } from "../support/steps.ts";

const DISK_MEGABYTES = 40;
const VALUE_BYTES = 500_000;

describe("A node whose disk has no room for more values", function () {
  const disk = useDisk(this, { type: "tmpfs", megabytes: DISK_MEGABYTES });
  const { define } = useNodeProcesses(this);
  const healthy = define("healthy");
  const full = define("full", { dataDir: join(disk.path, "data") });
  const keys = generateKeys(60);

  before(async () => {
    await startCluster([healthy, full]);
    for (const key of keys) {
      await healthy.client.put(key, randomBytes(VALUE_BYTES));
    }

    await waitUntil("the node reports disk-full", async () => {
      return (await readinessIssues(full)).includes("disk-full");
    });
  });

  it("is not ready", async () => {
    expect(await full.client.readiness()).to.include({ ready: false });
  });

  it("serves every key, including those that it could not store", async () => {
    for (const key of keys) {
      expect(await full.client.entry(key), key).to.include({ size: VALUE_BYTES });
    }
  });

  it("still coordinates writes", async () => {
    await full.client.put("small", "value");

    expect(await full.client.get("small", { r: "prefer-quorum" })).to.equal("value");
  });

  it("prevents the decommissioning of a peer whose data it would have to take", async () => {
    await rejects(healthy.client.leave(), { name: "DndError", code: "storage-full" });
  });

  describe("after another program has used up the reserved space too", () => {
    before(async () => {
      // Until gossip reports that its peer stays, the full node is the only replica that it knows.
      await eventually(() => full.client.put("earlier", "value"));

      const filler = Buffer.alloc(DISK_MEGABYTES * 2 ** 20);
      await rejects(writeFile(join(disk.path, "filler"), filler), { code: "ENOSPC" });
    });

    it("still coordinates writes", async () => {
      await full.client.put("later", "value");

      expect(await full.client.get("later", { r: "prefer-quorum" })).to.equal("value");
    });

    it("reports that it cannot save a new placement, and keeps serving reads", async () => {
      await healthy.client.setRing({ replicas: 1 });

      await eventually(async () => {
        const { issues } = await memberStatus(healthy.client, full.name);
        const syncFailure = issues.find(({ code }) => code === "sync-failed");
        expect(syncFailure?.message).to.include("ENOSPC").and.not.to.include(disk.path);
      });
      expect(await full.client.get("earlier", { r: "prefer-quorum" })).to.equal("value");
    });
  });
});

describe("Three nodes whose disks have filled together", function () {
  const createDisk = () => useDisk(this, { type: "tmpfs", megabytes: 64 });
  const [a, b, c] = [createDisk(), createDisk(), createDisk()];
  const { define } = useNodeProcesses(this);
  const defineOn = (name: string, { path }: Disk) =>
    define(name, { dataDir: join(path, "data"), redis: true });
  const node = defineOn("a", a);
  const peers = [defineOn("b", b), defineOn("c", c)];
  const keys = generateKeys(1_200);
  const refusals = new Map<string, string>();
  let redis: RawConnection;

  before(async () => {
    await startCluster([node, ...peers]);
    redis = await RawConnection.open(node);

    for (let start = 0; start < keys.length; start += 20) {
      const writes = keys.slice(start, start + 20).map(async (key) => {
        const { type, value } = await redis.send(
          "SET",
          key,
          randomBytes(30_000).toString("latin1"),
        );
        if (type === "-") {
          refusals.set(key, value as string);
        }
      });
      await Promise.all(writes);
    }
  });
  after(() => redis?.[Symbol.dispose]());

  it("refuse writes with storage-full, and name no key of another write", () => {
    expect(refusals.size).to.be.above(100);
    for (const [key, message] of refusals) {
      expect(message).to.include("storage-full");
      expect(message.match(/".*?"/g)).to.deep.equal([`"redis/0/${key}"`]);
    }
  });

  it("serve quorum reads", async () => {
    for (const key of keys) {
      const { type, value } = await redis.send("STRLEN", key);
      expect(type, JSON.stringify(value)).to.equal(":");
      expect(value).to.be.oneOf(refusals.has(key) ? ["0", "30000"] : ["30000"]);
    }
  });

  it("delete keys, and then accept writes again", async () => {
    expect(await redis.send("DEL", ...keys.slice(0, 10))).to.include({ value: "10" });
    expect(await redis.send("FLUSHDB")).to.include({ value: "OK" });

    await eventually(() => node.client.put("large", randomBytes(VALUE_BYTES), { w: "all" }));
  });
});
