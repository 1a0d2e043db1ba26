import { execFileSync } from "node:child_process";
import { rmSync, statfsSync } from "node:fs";
import { join } from "node:path";
import { eventually, type NodeProcess } from "@dnd/harness";
import { expect } from "chai";
import { useDisk } from "../support/fixtures.ts";
import { LargeCluster, outcomeOf, resumeDownload, temporaryFiles } from "./_test_utils.ts";

/** Takes all the free space on a node's disk, while `run` runs. */
async function whileFull({ dataDir }: NodeProcess, run: () => Promise<void>): Promise<void> {
  const filler = `${dataDir}.filler`;
  // Try again if the node has taken some of the measured space.
  await eventually(() => {
    const { bavail, bsize } = statfsSync(dataDir);
    execFileSync("fallocate", [`--length=${bavail * bsize}`, filler], { stdio: "pipe" });
  });
  await run().finally(() => rmSync(filler));
}

describe("A disk that fills up during a copy by files", function () {
  const sourceDisk = useDisk(this, { type: "tmpfs", megabytes: 640 });
  const receiverDisk = useDisk(this, { type: "tmpfs", megabytes: 640 });
  const cluster = new LargeCluster(this);
  const source = cluster.define("source", { dataDir: join(sourceDisk.path, "data") });
  const receiver = cluster.define("receiver", { dataDir: join(receiverDisk.path, "data") });

  before(() => cluster.start(source));

  beforeEach(async () => {
    await cluster.startDownload(receiver);
    await cluster.changeKeys(source);
  });

  it("makes the receiver delete its files, and copy keys once it has room", async () => {
    await whileFull(receiver, async () => {
      resumeDownload(receiver);

      // A write to the live store may hit the full disk first, which makes that store recover.
      expect(await outcomeOf(receiver)).to.match(/disk is almost full|has had to recover|ENOSPC/);
      expect(temporaryFiles(receiver)).to.deep.equal([]);
    });

    await cluster.expectFilled(receiver);
  });

  it("makes the source delete its snapshot, and send keys", async () => {
    await whileFull(source, async () => {
      await eventually(() => expect(temporaryFiles(source)).to.deep.equal([]));
      resumeDownload(receiver);

      expect(await outcomeOf(receiver)).to.include("low on space");
    });

    await cluster.expectFilled(receiver);
  });
});
