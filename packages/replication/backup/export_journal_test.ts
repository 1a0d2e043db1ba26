import { mock } from "node:test";
import { sleep } from "@dnd/async";
import { expect } from "chai";
import { LiveCluster, type LiveNode, patiently } from "../_test_utils.ts";
import { BackupPin } from "./pin.ts";

describe("ExportJournal", () => {
  afterEach(() => mock.reset());

  it("corrects a short export from a single journal", async () => {
    await using cluster = new LiveCluster();
    await cluster.addBalanced(3);
    const { replicator } = cluster.nodes[0] as LiveNode;
    const incrementAll = (...keys: string[]) =>
      replicator.coordinator.transact(keys.map((key) => ({ op: "increment", key })));
    const pins = mock.method(BackupPin, "place").mock;
    await incrementAll("a", "b");
    await sleep(100);

    using journal = replicator.exportJournal({ prefix: "", signal: patiently().signal });
    await journal.follow();
    await incrementAll("c", "d");
    const corrections = await Array.fromAsync(journal.corrections());

    expect(corrections.map(({ key }) => key)).to.have.members(["c", "d"]);
    expect(pins.callCount()).to.equal(1);
  });
});
