import { eventually, startCluster, waitUntilSettled } from "@dnd/harness";
import { expect } from "chai";
import { useNodeProcesses } from "../support/fixtures.ts";
import { expectKeys, memberStatus, putWithShortTimeout } from "../support/steps.ts";

describe("A node whose two peers are paused", function () {
  const { define } = useNodeProcesses(this);
  const survivor = define("survivor");
  const peers = [define("peer1"), define("peer2")];

  function pausePeers(): void {
    for (const peer of peers) {
      peer.pause();
    }
  }

  function resumePeers(): void {
    for (const peer of peers) {
      peer.resume();
    }
  }

  before(async () => {
    await startCluster([survivor, ...peers]);
    await survivor.client.put("existing", "old", { w: "all" });
    pausePeers();
  });

  it("serves reads at the consistency level one", async () => {
    expect(await survivor.client.get("existing", { r: "one" })).to.equal("old");
  });

  it("accepts writes at the consistency level one, and lists them", async () => {
    await survivor.client.put("new", "value", { w: "one" });

    await expectKeys([survivor], ["existing", "new"]);
  });

  it("rejects a quorum write", async () => {
    const error = await putWithShortTimeout(survivor, { key: "existing", value: "", w: "quorum" });

    expect(error).to.include({ status: 503, code: "quorum-unavailable" });
  });

  it("describes the ring without the figures of the paused members", async () => {
    for (const { name } of peers) {
      expect(await memberStatus(survivor.client, name)).to.include({ keys: null });
    }
  });

  it("replicates the writes that the peers missed once they resume", async () => {
    await survivor.client.put("missed", "value");

    resumePeers();

    for (const { client } of peers) {
      await eventually(async () =>
        expect(await client.get("missed", { r: "one" })).to.equal("value"),
      );
    }
  });

  it("shuts down gracefully although its RPCs are unanswered", async () => {
    // A node sends no RPCs to members that it has declared dead, so start from a healthy cluster.
    resumePeers();
    await waitUntilSettled([survivor, ...peers]);
    pausePeers();
    await survivor.client.ring();

    expect(await survivor.stop()).to.equal(0);
  });
});
