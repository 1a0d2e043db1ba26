import { setTimeout } from "node:timers/promises";
import { Clock } from "@dnd/store/replica";
import { expect } from "chai";
import { createTestCluster } from "../testing.ts";
import type { DndNode } from "./dnd_node.ts";
import { EventLog } from "./event_log.ts";

describe("EventLog", () => {
  async function waitForEvent(node: DndNode, text: string): Promise<void> {
    while (!(await node.history()).events.some(({ message }) => message === text)) {
      await setTimeout(20);
    }
  }

  it("keeps the last 100 events", () => {
    const events = new EventLog(new Clock());

    for (let number = 1; number <= 250; number++) {
      events.record("info", String(number));
    }

    expect(events.recent()).to.have.length(100);
    expect(events.recent()[0]).to.include({ message: "151" });
  });

  it("records a new replication factor and a departure on another node @slow", async function () {
    this.timeout(60_000);
    await using cluster = await createTestCluster({ nodes: 2, replicas: 2 });
    const [observer, other] = cluster.nodes as [DndNode, DndNode];
    const { name } = await other.cluster();

    await other.setRing({ replicas: 1 });
    await waitForEvent(observer, "The replication factor is 1");

    await other.close();
    await waitForEvent(observer, `${name} has left`);
  });
});
