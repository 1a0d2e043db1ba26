// These scenarios test rebalance/purger.ts of @dnd/replication.
import { BUCKETS_PER_PARTITION, partitionOf } from "@dnd/protocol";
import { createEntry } from "@dnd/store/replica";
import type { SimulatedCluster } from "../cluster/cluster.ts";
import { seedKeys } from "../cluster/growth.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { invariant } from "../invariant_violation.ts";
import { SECOND_MS, sleep } from "../virtual_time.ts";
import { assertReadableAfterHealing, assertStored } from "./assertions.ts";
import {
  KEY,
  keysStoredOnlyOn,
  put,
  rankNodes,
  sendReplicate,
  textEntry,
  VALUE,
} from "./fixtures.ts";
import {
  assertDeliversHint,
  assertSettles,
  awaitThat,
  Latch,
  isRunning,
  storeOnlyOn,
} from "./long_work.ts";
import type { Scenario } from "./scenario.ts";

const KEY_COUNT = 100;

interface PausedPurge {
  /** The node that is about to scan and delete the partition of {@linkcode KEY}. */
  node: SimulatedNode;
  heir: SimulatedNode;
  resume: () => void;
}

export const PURGE_SCENARIOS: readonly Scenario[] = [
  duringPurge(
    "late-write-during-purge",
    "refuses a late write to a partition that is being purged",
    async ({ network }, { node, resume }) => {
      network.isolate([node]);
      const refused = await sendReplicate(node, [
        createEntry(textEntry(KEY), node.map.clock.now()),
      ]);
      resume();
      await sleep(SECOND_MS);
      invariant(refused.includes(partitionOf(KEY)), "The write was acknowledged");
      network.heal();
    },
  ),
  duringPurge(
    "sloppy-write-during-purge",
    "accepts and keeps a write through an isolated node that is purging its partition",
    async (cluster, { node, resume }) => {
      cluster.network.isolate([node]);
      await sleep(5 * SECOND_MS);
      const entry = await put(node, { key: KEY, w: "one" });
      resume();
      await sleep(SECOND_MS);
      await assertReadableAfterHealing(cluster, entry);
    },
  ),
  duringPurge(
    "reassignment-during-purge",
    "cancels the purge of a partition that returns, and keeps its new writes",
    async (cluster, { node, resume }) => {
      await node.replicator.membership.setReplicationFactor(3);
      await awaitThat("the partitions return", () => node.replicator.status.partitionsBehind === 0);
      cluster.network.isolate([node]);
      const entry = await put(node, { key: KEY, w: "one" });
      resume();
      await sleep(SECOND_MS);
      await assertReadableAfterHealing(cluster, entry);
    },
  ),
  duringPurge(
    "reassignment-during-purge-commit",
    "does not finish a bootstrap on entries whose purge is waiting for the disk",
    async ({ network }, { node, resume }) => {
      // Only this commit is slow, and no peer hides a loss by repairing it.
      node.disk.extraLatencyMs = 3 * SECOND_MS;
      resume();
      await sleep(10);
      node.disk.extraLatencyMs = 0;
      network.shouldDrop = ({ name }) => name === "Repair";
      await node.replicator.membership.setReplicationFactor(3);

      await awaitThat("the partitions return", () => node.replicator.status.partitionsBehind === 0);
      await node.map.writer.flush();
      assertStored([node], { key: KEY, value: VALUE });
      network.heal();
    },
    // A session that had other keys to fetch would wait for the disk as well.
    { keyCount: 0 },
  ),
  duringPurge(
    "crash-during-purge",
    "finishes a purge after a crash, without restoring a key that was deleted meanwhile",
    async (cluster, { node, heir }) => {
      await heir.replicator.coordinator.execute({ op: "delete", key: KEY }, { w: "all" });
      node.crash();
      await node.start();
      await assertSettles(cluster, KEY_COUNT);
      assertStored(cluster.nodes, { key: KEY, value: undefined });
    },
  ),
  duringPurge(
    "repairs-during-purge",
    "delivers hints and repairs replicas during a purge, which counts as pending",
    async (cluster, { node, heir }) => {
      const [hinted = "", missed = ""] = keysStoredOnlyOn(cluster, [node, heir]);
      await assertDeliversHint(cluster, { from: node, to: heir, key: hinted });

      // Only a session of the purging node can fetch this key.
      cluster.network.shouldDrop = ({ name }) => name === "Repair";
      await storeOnlyOn(heir, missed);
      await awaitThat("the key is repaired", () => node.map.get(missed) === VALUE);
      invariant(
        node.replicator.status.pendingPartitions > 0,
        "The purge does not count as pending",
      );
      cluster.network.heal();
    },
  ),
];

/** Defines a scenario in which three nodes have just gone from three replicas to two. */
function duringPurge(
  id: string,
  title: string,
  script: (cluster: SimulatedCluster, purge: PausedPurge) => Promise<void>,
  { keyCount = KEY_COUNT } = {},
): Scenario {
  return {
    id,
    title,
    size: 3,
    async run(cluster) {
      const [heir, , node] = rankNodes(cluster, KEY);
      await seedKeys(cluster, keyCount);
      await put(heir, { key: KEY, w: "all" });

      const latch = new Latch();
      const { reader } = node.map;
      const scanHeaderPages = reader.scanHeaderPages.bind(reader);
      reader.scanHeaderPages = async function* (fromBucket, ...rest) {
        const isOfKey = fromBucket === partitionOf(KEY) * BUCKETS_PER_PARTITION;
        if (isOfKey && !latch.isReached && isRunning(node, "purge")) {
          await latch.pass();
        }
        yield* scanHeaderPages(fromBucket, ...rest);
      };
      await node.replicator.membership.setReplicationFactor(2);
      await awaitThat("the purge begins", () => latch.isReached);
      // The other nodes finish their handoffs.
      await sleep(5 * SECOND_MS);

      await script(cluster, { node, heir, resume: latch.open });
      latch.open();
      await assertSettles(cluster, keyCount);
    },
  };
}
