import { rejects } from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { eventually, startCluster, waitUntil } from "@dnd/harness";
import { expect } from "chai";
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

    expect(await full.client.get("small")).to.equal("value");
  });

  it("prevents the decommissioning of a peer whose data it would have to take", async () => {
    await rejects(healthy.client.leave(), { name: "DndError", code: "storage-full" });
  });

  describe("after another program has used up the reserved space too", () => {
    before(async () => {
      await full.client.put("earlier", "value");

      const filler = Buffer.alloc(DISK_MEGABYTES * 2 ** 20);
      await rejects(writeFile(join(disk.path, "filler"), filler), { code: "ENOSPC" });
    });

    it("still coordinates writes", async () => {
      await full.client.put("later", "value");

      expect(await full.client.get("later")).to.equal("value");
    });

    it("reports that it cannot save a new placement, and keeps serving reads", async () => {
      await healthy.client.setRing({ replicas: 1 });

      await eventually(async () => {
        const { issues } = await memberStatus(healthy.client, full.name);
        const syncFailure = issues.find(({ code }) => code === "sync-failed");
        expect(syncFailure?.message).to.include("ENOSPC");
      });
      expect(await full.client.get("earlier")).to.equal("value");
    });
  });
});
