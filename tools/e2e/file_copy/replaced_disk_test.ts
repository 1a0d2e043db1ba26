import { eventually, runDnd } from "@dnd/harness";
import { expect } from "chai";
import { LargeCluster, outcomeOf, resumeDownload } from "./_test_utils.ts";

describe("A node whose disk is replaced in a large cluster of three", function () {
  const cluster = new LargeCluster(this);
  const peers = [cluster.define("a"), cluster.define("b")] as const;
  const replaced = cluster.define("c");

  before(() => cluster.start(...peers, replaced));

  it("fetches a peer's files, shows its progress, and keeps later writes and deletes", async () => {
    const source = await cluster.startDownload(replaced);
    await cluster.changeKeys(source);
    await eventually(async () => {
      const { stdout } = await runDnd("status", `--url=${source.url}`);
      expect(stdout, stdout).to.match(/download, [1-9]\d?% of [\d.]+ Mi?B/);
    });

    resumeDownload(replaced);

    expect(await outcomeOf(replaced)).to.equal("installed");
    await cluster.expectFilled(replaced);
  });

  it("has the same data after a crash", async () => {
    await replaced.kill();
    await replaced.start();

    await cluster.expectFilled(replaced);
    expect(await outcomeOf(replaced)).to.equal("installed");
  });
});
