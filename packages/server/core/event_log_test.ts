import { Clock } from "@dnd/store/replica";
import { expect } from "chai";
import { TEST_TIMEOUT_MS, waitUntil } from "../_test_utils.ts";
import type { DndNode } from "../node/dnd_node.ts";
import { createTestCluster } from "../testing.ts";
import { EventLog } from "./event_log.ts";

describe("EventLog", () => {
  async function waitForEvent(node: DndNode, pattern: RegExp): Promise<void> {
    await waitUntil(`${pattern} is recorded`, async () =>
      (await node.history()).events.some(({ message }) => pattern.test(message)),
    );
  }

  it("keeps the last 100 events", () => {
    const events = new EventLog(new Clock());

    for (let number = 1; number <= 250; number++) {
      events.record("info", String(number));
    }

    expect(events.recent()).to.have.length(100);
    expect(events.recent()[0]).to.include({ message: "151" });
  });

  it("records an issue, its end, a new replication factor and a departure @slow", async function () {
    this.timeout(TEST_TIMEOUT_MS);
    await using cluster = await createTestCluster({ nodes: 2, replicas: 3 });
    const [observer, other] = cluster.nodes as [DndNode, DndNode];
    const { name } = await other.cluster();
    await waitForEvent(observer, /2 members/);

    await other.setRing({ replicas: 1 });
    await waitForEvent(observer, /replication factor\D*1\b/);
    await waitForEvent(observer, /^Resolved.*2 members/);

    await other.close();
    await waitForEvent(observer, new RegExp(`${name}.*left`));
  });
});
