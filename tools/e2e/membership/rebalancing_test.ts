import { startCluster, waitUntilSettled } from "@dnd/harness";
import { expect } from "chai";
import { useNodeProcesses } from "../support/fixtures.ts";
import { QuorumWorkload } from "../support/quorum_workload.ts";

describe("A cluster under quorum traffic while nodes join, crash and leave", function () {
  const { define } = useNodeProcesses(this);
  const a = define("a");
  const b = define("b");
  const c = define("c");
  const d = define("d");
  let workload: QuorumWorkload;

  before(async () => {
    await startCluster([a, b, c]);
    workload = new QuorumWorkload([a, b, c]);

    try {
      await addNode();
      await decommissionDuringCrash();
      await shrinkBelowReplicationFactor();
    } finally {
      await workload.stop();
    }
  });

  async function addNode(): Promise<void> {
    await d.start([a]);
    workload.addCoordinator(d);
    await waitUntilSettled([a, b, c, d]);
  }

  async function decommissionDuringCrash(): Promise<void> {
    await workload.removeCoordinator(b);
    await b.kill();
    await workload.removeCoordinator(a);
    await a.client.leave();

    await b.start([c]);
    await waitUntilSettled([b, c, d]);
    workload.addCoordinator(b);
  }

  async function shrinkBelowReplicationFactor(): Promise<void> {
    await workload.removeCoordinator(c);
    await c.client.leave();
    await waitUntilSettled([b, d]);
  }

  it("serves every request", () => {
    expect(workload.failedRequests).to.deep.equal([]);
  });

  it("never returns a stale value", () => {
    expect(workload.staleReads).to.deep.equal([]);
  });

  it("keeps every acknowledged write on each remaining node", async () => {
    expect(workload.acknowledged).not.to.be.empty;

    for (const [key, value] of workload.acknowledged) {
      for (const { name, client } of [b, d]) {
        expect(await client.get(key, { r: "one" }), `${key} on ${name}`).to.equal(value);
      }
    }
  });
});
