// Hinted handoff. These scenarios test hints/hint_delivery.ts of @dnd/replication.
import { PARTITION_COUNT, partitionOf } from "@dnd/protocol";
import type { SimulatedCluster } from "../cluster/cluster.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { invariant } from "../invariant_violation.ts";
import { MINUTE_MS, SECOND_MS, sleep, waitUntil } from "../virtual_time.ts";
import { assertStored } from "./assertions.ts";
import { KEY, put, rankNodes, VALUE } from "./fixtures.ts";
import type { Nodes, Scenario } from "./scenario.ts";

const REPLICATION_FACTOR = 3;

/** Long enough for gossip to report a member as down. */
const DETECTION_MS = 10 * SECOND_MS;

export const HINT_SCENARIOS: readonly Scenario[] = [
  {
    id: "hints-after-restart",
    title: "repairs a restarted replica from the hints of all coordinators, without a scan",
    size: 4,
    replicationFactor: REPLICATION_FACTOR,
    async run(cluster, [absent, first, second, third]) {
      await fillAllPartitions(cluster);
      absent.crash();
      await sleep(DETECTION_MS);
      const expected = await writeInEveryWay(cluster, absent, [first, second, third]);

      // Anti-entropy would be faster than the hints, if it did not wait for them.
      const scans = countScans(cluster);
      const release = cluster.network.hold(({ name }) => name === "Repair");
      await absent.start();
      await sleep(3 * SECOND_MS);
      release();

      const hasCaughtUp = () => absent.replicator.status.hasCaughtUp;
      await waitUntil(hasCaughtUp, { timeoutMs: MINUTE_MS, intervalMs: 10 });
      expected.forEach((entry) => assertStored([absent], entry));
      await sleep(10 * SECOND_MS);
      invariant(scans.count === 0, `Anti-entropy scanned ${scans.count} pages`);
    },
  },
  {
    // The reports have little time to tell the replicas which coordinator to wait for.
    id: "hints-after-short-outage",
    title: "repairs a replica of a large cluster without a scan, although it is back in seconds",
    size: 12,
    replicationFactor: REPLICATION_FACTOR,
    async run(cluster) {
      await fillAllPartitions(cluster);
      await sleep(DETECTION_MS);
      const [absent, ...others] = rankNodes(cluster, KEY);
      const outsider = others.at(-1) as SimulatedNode;
      await absent.stop();
      await put(outsider, { key: KEY, w: "quorum" });
      const hasHint = () => outsider.replicator.status.pendingHints > 0;
      await waitUntil(hasHint, { timeoutMs: DETECTION_MS, intervalMs: 10 });
      await sleep(2 * SECOND_MS);

      const scans = countScans(cluster);
      const release = cluster.network.hold(({ name }) => name === "Repair");
      await absent.start();
      await sleep(3 * SECOND_MS);
      release();

      await sleep(10 * SECOND_MS);
      assertStored([absent], { key: KEY, value: VALUE });
      invariant(scans.count === 0, `Anti-entropy scanned ${scans.count} pages`);
    },
  },
  {
    id: "hints-after-failed-rpcs",
    title: "repairs a replica whose RPCs were blocked from hints, without a scan",
    size: 3,
    async run(cluster, [blocked, coordinator]) {
      await fillAllPartitions(cluster);
      cluster.network.shouldDrop = ({ from, to }) => from === blocked.id || to === blocked.id;
      await put(coordinator, { key: KEY, w: "quorum" });
      await coordinator.replicator.coordinator.execute(
        { op: "increment", key: "counter", by: 1 },
        { w: "quorum" },
      );
      await sleep(20 * SECOND_MS);

      const scans = countScans(cluster);
      cluster.network.heal();
      await sleep(20 * SECOND_MS);
      assertStored([blocked], { key: KEY, value: VALUE });
      invariant(scans.count === 0, `Anti-entropy scanned ${scans.count} pages`);
    },
  },
  {
    id: "undeliverable-hints",
    title: "lets a replica catch up although a coordinator cannot deliver its hints",
    size: 3,
    async run(cluster, [absent, coordinator]) {
      await fillAllPartitions(cluster);
      await absent.stop();
      await sleep(DETECTION_MS);
      await put(coordinator, { key: KEY, w: "quorum" });
      // The third node must learn of the hint, or its session would not wait at all.
      await sleep(3 * SECOND_MS);

      cluster.network.shouldDrop = ({ from, to }) => from === coordinator.id && to === absent.id;
      await absent.start();
      await sleep(30 * SECOND_MS);
      assertStored([absent], { key: KEY, value: VALUE });

      cluster.network.heal();
      await absent.stop();
      await sleep(DETECTION_MS);
      await put(coordinator, { key: KEY, w: "quorum" });
      cluster.removeNode(absent);
      await sleep(10 * SECOND_MS);
      invariant(
        coordinator.replicator.status.pendingHints === 0,
        "A removed member still has hints",
      );
    },
  },
];

/** Anti-entropy fetches an empty partition whole, and does not wait for hints to do so. */
async function fillAllPartitions(cluster: SimulatedCluster): Promise<void> {
  const keyByPartition = new Map<number, string>();
  for (let index = 0; keyByPartition.size < PARTITION_COUNT; index++) {
    keyByPartition.set(partitionOf(`old/${index}`), `old/${index}`);
  }

  const [coordinator] = cluster.nodes as Nodes;
  await Promise.all([...keyByPartition.values()].map((key) => put(coordinator, { key, w: "all" })));
}

/** Makes each kind of write through each coordinator, to keys that `replica` should have. */
async function writeInEveryWay(
  cluster: SimulatedCluster,
  replica: SimulatedNode,
  coordinators: readonly SimulatedNode[],
): Promise<{ key: string; value: string | undefined }[]> {
  const expected: { key: string; value: string | undefined }[] = [];

  for (const coordinator of coordinators) {
    // The first coordinator is a replica of none of its keys, and the others of all.
    const isOutsider = coordinator === coordinators[0];
    const findKey = (key: string): string => {
      const replicas = rankNodes(cluster, key).slice(0, REPLICATION_FACTOR);
      const isSuitable =
        replicas.includes(replica) && replicas.includes(coordinator) !== isOutsider;
      return isSuitable ? key : findKey(key + KEY);
    };

    for (const w of ["one", "quorum"] as const) {
      const written = findKey(`${coordinator.id}/${w}/written`);
      await put(coordinator, { key: written, w });

      const deleted = findKey(`${coordinator.id}/${w}/deleted`);
      await put(coordinator, { key: deleted, w });
      await coordinator.replicator.coordinator.execute({ op: "delete", key: deleted }, { w });

      const created = findKey(`${coordinator.id}/${w}/created`);
      await put(coordinator, { key: created, w, ifNoneMatch: "*" });

      expected.push({ key: written, value: VALUE }, { key: created, value: VALUE });
      expected.push({ key: deleted, value: undefined });
    }
  }
  return expected;
}

/** Counts the pages of versions that anti-entropy reads from now on. */
function countScans({ network }: SimulatedCluster): { count: number } {
  const scans = { count: 0 };
  network.onResponse = ({ name }) => {
    scans.count += Number(name === "ListVersions");
  };
  return scans;
}
