// A month is longer than the tombstone grace period. A cluster that was down as a whole must
// neither discard its data as too old, nor collect tombstones that a replica has not yet received.
import { type NodeProcess, startCluster, waitUntilSettled } from "@dnd/harness";
import { useNodeProcesses } from "../support/fixtures.ts";
import { expectKeys, generateKeys, populate } from "../support/steps.ts";

const MONTH_MS = 31 * 24 * 3_600_000;
const DELETED_PREFIX = "key1";

describe("A restart after a month of downtime", function () {
  const { define } = useNodeProcesses(this);
  const keys = generateKeys(300);
  const remainingKeys = keys.filter((key) => !key.startsWith(DELETED_PREFIX));

  async function restartAfterAMonth(nodes: readonly NodeProcess[]): Promise<void> {
    await Promise.all(nodes.map((node) => node.stop()));
    for (const node of nodes) {
      node.clockOffsetMs = MONTH_MS;
    }

    await Promise.all(nodes.map((node) => node.start()));
    await waitUntilSettled(nodes);
  }

  it("preserves the keys and the deletes of a standalone node", async () => {
    const node = define("standalone");
    await startCluster([node]);
    await populate(node, keys);
    await node.client.deletePrefix(DELETED_PREFIX);

    await restartAfterAMonth([node]);

    await expectKeys([node], remainingKeys);
  });

  it("preserves a cluster's keys, and resurrects none whose delete a replica missed", async () => {
    const current = define("current");
    const stale = define("stale");
    await startCluster([current, stale]);
    await populate(current, keys);
    await stale.kill();
    await current.client.deletePrefix(DELETED_PREFIX, { w: "one" });

    await restartAfterAMonth([current, stale]);

    await expectKeys([current, stale], remainingKeys);
  });
});
