import { createEntry } from "@dnd/store/replica";
import { expect } from "chai";
import { describeSimulation } from "../_test_utils.ts";
import { SimulatedCluster } from "../cluster/cluster.ts";
import { SimulatedDisk } from "../cluster/disk.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { KEY, textEntry } from "../scenarios/fixtures.ts";
import { DAY_MS, inVirtualTime, SECOND_MS, sleep } from "../virtual_time.ts";
import { Checker } from "./checker.ts";

describeSimulation("Checker, after an isolated node has dated a delete eight days back", () => {
  /** Resolves to the message of the violation, if the checker finds one. */
  function verify(injectFault?: (other: SimulatedNode) => Promise<void>) {
    return inVirtualTime(1, async () => {
      const cluster = new SimulatedCluster({ size: 3, replicationFactor: 3 });
      const [slow, other] = cluster.nodes as [SimulatedNode, SimulatedNode];
      await cluster.startAll();
      await sleep(15 * SECOND_MS);

      cluster.network.isolate([slow]);
      await slow.stop();
      slow.clockOffsetMs = -8 * DAY_MS;
      await slow.start();
      await slow.replicator.coordinator.execute({ op: "delete", key: KEY }, { w: "one" });
      await injectFault?.(other);
      slow.clockOffsetMs = 0;
      cluster.network.heal();

      const violation = await new Checker(cluster).verify().catch((error: Error) => error.message);
      await cluster.close();
      return violation;
    });
  }

  it("finds no violation once the tombstone has spread", async () => {
    expect(await verify()).to.equal(undefined);
  });

  it("reports a replica that keeps the deleted value", async () => {
    const violation = await verify(async ({ map }) => {
      await map.merge([createEntry(textEntry(KEY), Date.now() - 9 * DAY_MS)]);
      map.merge = async () => [];
    });

    expect(violation).to.match(/did not converge/);
  });
});

describeSimulation("Checker, when a plain write has vanished after the loss of a disk", () => {
  /** Resolves to the message of the violation, if the checker finds one. */
  function verify(holders: readonly ("lost" | "surviving")[]) {
    return inVirtualTime(1, async () => {
      const cluster = new SimulatedCluster({ size: 1, replicationFactor: 1 });
      const [node] = cluster.nodes as [SimulatedNode];
      const checker = new Checker(cluster);
      await cluster.startAll();

      const write = node.replicator.coordinator.execute(
        { op: "put", ...textEntry(KEY) },
        { w: "one" },
      );
      await checker.trackPlainWrite(write);
      const lostDisk = holders.includes("lost") ? node.disk.copy() : new SimulatedDisk();
      node.crash();
      node.disk = holders.includes("surviving") ? node.disk : new SimulatedDisk();
      checker.recordDiskLoss(lostDisk);

      node.disk = new SimulatedDisk();
      await node.start();
      const violation = await checker.verify().catch((error: Error) => error.message);
      await cluster.close();
      return violation;
    });
  }

  it("forgives it if only that disk had it", async () => {
    expect(await verify(["lost"])).to.equal(undefined);
  });

  it("reports it if another disk had it too", async () => {
    expect(await verify(["lost", "surviving"])).to.match(/lost the acknowledged write/);
  });

  it("reports it if no disk had it", async () => {
    expect(await verify([])).to.match(/lost the acknowledged write/);
  });
});
