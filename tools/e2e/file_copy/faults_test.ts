import { readFileSync, writeFileSync } from "node:fs";
import { type NodeProcess, waitUntil } from "@dnd/harness";
import { expect } from "chai";
import { memberStatus } from "../support/steps.ts";
import {
  LargeCluster,
  outcomeOf,
  resumeDownload,
  setMarker,
  temporaryFiles,
} from "./_test_utils.ts";

/** Flips a bit in the table that is sent last. The store shares that file with its snapshot. */
function rotLastTable(source: NodeProcess): void {
  const table = temporaryFiles(source).findLast((path) => path.endsWith(".ldb")) ?? "";
  const bytes = readFileSync(table);
  const middle = Math.floor(bytes.length / 2);
  writeFileSync(table, bytes.with(middle, bytes.readUInt8(middle) ^ 1), { flag: "r+" });
}

describe("A node that is being filled with files", function () {
  const cluster = new LargeCluster(this);
  const peers = [cluster.define("a"), cluster.define("b")] as const;
  const receiver = cluster.define("c");

  async function reachMidDownload(node = receiver): Promise<NodeProcess> {
    const source = await cluster.startDownload(node);
    await cluster.changeKeys(source);
    return source;
  }

  before(() => cluster.start(...peers, receiver));

  it("copies keys if its source is killed", async () => {
    const source = await reachMidDownload();

    await source.kill();
    resumeDownload(receiver);

    expect(await outcomeOf(receiver)).to.include("copying keys instead");
    await source.start();
    await cluster.expectFilled(receiver);
  });

  it("copies keys if its source has a rotten table", async () => {
    rotLastTable(await reachMidDownload());
    resumeDownload(receiver);

    expect(await outcomeOf(receiver)).to.match(/\.ldb|damage/);
    await cluster.expectFilled(receiver);
  });

  it("copies keys if its source has no hard links", async () => {
    peers.forEach((peer) => setMarker(peer, "no-hard-links"));

    await cluster.startEmpty(receiver);
    await cluster.changeKeys(peers[0]);

    expect(await outcomeOf(receiver)).to.include("hard links");
    await cluster.expectFilled(receiver);
  });

  it("leaves no files when it is stopped, and starts over", async () => {
    const source = await reachMidDownload();

    const exitCode = receiver.stop();
    // Resume only now, or the download could finish first. The shutdown waits for the held write.
    await waitUntil("the shutdown has begun", () =>
      receiver.log.some((line) => line.includes("SIGTERM")),
    );
    resumeDownload(receiver);

    expect(await exitCode).to.equal(0);
    expect(temporaryFiles(receiver)).to.deep.equal([]);
    await cluster.changeKeys(source);
    await receiver.start();
    expect(await outcomeOf(receiver)).to.equal("installed");
    await cluster.expectFilled(receiver);
  });

  // This takes a minute, after which the source deletes the abandoned snapshot.
  it("starts over after a crash", async () => {
    const source = await reachMidDownload();

    await receiver.kill();
    resumeDownload(receiver);
    await cluster.changeKeys(source);
    await receiver.start();

    expect(await outcomeOf(receiver)).to.equal("installed");
    await cluster.expectFilled(receiver);
  });

  it("gets every key if its source leaves", async () => {
    const fourth = cluster.define("d");
    const source = await reachMidDownload(fourth);

    // The source cannot finish leaving until the new node has its partitions.
    const hasLeft = source.client.leave();
    await waitUntil("the source is leaving", async () => {
      const { assigned } = await memberStatus(fourth.client, source.name);
      return assigned === 0;
    });
    resumeDownload(fourth);
    await hasLeft;

    expect(await source.exited()).to.equal(0);
    expect(temporaryFiles(source)).to.deep.equal([]);
    await cluster.expectFilled(fourth);
  });
});
