import { sleep } from "@dnd/async";
import { decode } from "@dnd/protocol";
import { expect } from "chai";
import { LiveCluster, type LiveNode, patiently } from "../_test_utils.ts";
import { pinKeyAt } from "../paxos/shrinking.ts";

describe("ExportJournal", () => {
  it("corrects a short export from a single journal", async () => {
    await using cluster = new LiveCluster();
    await cluster.addBalanced(3);
    const { replicator } = cluster.nodes[0] as LiveNode;
    const incrementAll = (...keys: string[]) =>
      replicator.coordinator.transact(keys.map((key) => ({ op: "increment", key })));
    await incrementAll("a", "b");
    await sleep(100);

    using journal = replicator.exportJournal({ prefix: "", signal: patiently().signal });
    await journal.follow();
    await incrementAll("c", "d");
    const corrections = await Array.fromAsync(journal.corrections());

    expect(corrections.map(({ key }) => key)).to.have.members(["c", "d"]);

    const pins = cluster.network.rpcs
      .filter(({ name }) => name === "Replicate")
      .flatMap(({ body }) => decode("ReplicateRequest", body).update?.entries ?? [])
      .filter(({ key }) => key === pinKeyAt(Date.now()));
    expect(new Set(pins.map(({ version }) => version)).size).to.equal(1);
  });
});
