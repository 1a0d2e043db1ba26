// What it costs to move tombstones, in RPCs and in point reads of the disks.
import { type Entry, partitionOf, type RpcName } from "@dnd/protocol";
import { createEntry } from "@dnd/store/replica";
import type { SimulatedCluster } from "../cluster/cluster.ts";
import { SimulatedDisk } from "../cluster/disk.ts";
import { countRpcs, describeRpcs, seedKeys } from "../cluster/growth.ts";
import { skipHours } from "../cluster/hours.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { invariant } from "../invariant_violation.ts";
import { MINUTE_MS, SECOND_MS, sleep } from "../virtual_time.ts";
import { assertStored } from "./assertions.ts";
import { KEY, keysStoredOnlyOn, put, rankNodes, textEntry, VALUE } from "./fixtures.ts";
import { assertSettles, awaitThat, reportSize, storeOnlyOn } from "./long_work.ts";
import type { Scenario } from "./scenario.ts";

/** They all lie in one partition, which is then as dense as in a store with millions. */
const TOMBSTONE_COUNT = 2_400;
const PARTITION = 0;
const PREFIX = "deleted/";

const TRANSFER_RPCS: readonly RpcName[] = ["Copy", "ListVersions", "Read", "Repair"];
const MAX_RPCS = 10;
const MAX_POINT_READS = TOMBSTONE_COUNT / 50;

export const TOMBSTONE_TRANSFER_SCENARIOS: readonly Scenario[] = [
  {
    id: "tombstones-on-join",
    title: "gives a new node its tombstones by scans",
    size: 2,
    replicationFactor: 3,
    async run(cluster) {
      await seedTombstones(cluster.nodes);
      const receiver = cluster.addNode();
      await assertMovesByScans(cluster, () => receiver.start());
    },
  },
  {
    id: "tombstones-to-replaced-disk",
    title: "refills a replaced disk with tombstones by scans",
    size: 3,
    replicationFactor: 3,
    async run(cluster, [receiver]) {
      await seedTombstones(cluster.nodes);
      receiver.crash();
      receiver.disk = new SimulatedDisk();
      await assertMovesByScans(cluster, () => receiver.start());
    },
  },
  {
    id: "tombstones-on-leave",
    title: "takes over the tombstones of a leaving member by scans",
    size: 4,
    replicationFactor: 3,
    cacheBytes: 0,
    async run(cluster) {
      const replicas = cluster.nodes.filter(isReplica);
      await seedTombstones(replicas);
      await assertMovesByScans(cluster, () => cluster.decommission(replicas[0] as SimulatedNode));
    },
  },
  {
    id: "tombstones-from-fallback",
    title: "hands off the tombstones of a fallback by scans",
    size: 2,
    replicationFactor: 1,
    async run(cluster) {
      cluster.network.shouldDrop = ({ name }) => name === "GetDigests";
      await seedTombstones(cluster.nodes.filter((node) => !isReplica(node)));
      await assertMovesByScans(cluster, async () => cluster.network.heal());
    },
  },
  {
    id: "tombstones-shorten-cycles",
    title: "puts partitions with many tombstones into service a few at a time",
    size: 1,
    replicationFactor: 3,
    async run(cluster, [source]) {
      await seedKeys(cluster, 200);
      reportSize(source, { tombstoneCount: 10_000_000 });
      const receiver = cluster.addNode();
      await receiver.start();

      const steps = new Set<number>();
      const hasFinished = () => steps.add(receiver.replicator.status.pendingPartitions).has(0);
      await awaitThat("the bootstrap ends", hasFinished, MINUTE_MS);
      invariant(steps.size > 20, `The bootstrap took only ${steps.size} steps`);
    },
  },
  {
    id: "restart-during-tombstone-purge",
    title:
      "catches up on writes and deletes without a scan for the tombstones that its peers purge",
    size: 4,
    replicationFactor: 3,
    async run(cluster) {
      const [node, ...peers] = cluster.nodes.filter(isReplica) as [SimulatedNode, SimulatedNode];
      const [written = "", deleted = ""] = keysStoredOnlyOn(cluster, [node, ...peers]);
      await put(node, { key: deleted, w: "all" });
      const purges = peers.map(({ tasks }) => tasks.start("expiry", 0));
      await seedTombstones([node]);
      node.crash();
      await sleep(10 * SECOND_MS);
      const missed = [textEntry(written), { key: deleted }].map((each) =>
        createEntry(each, Date.now()),
      );
      await Promise.all(peers.map(({ map }) => map.merge(missed)));

      await node.start();
      await awaitThat("the node has caught up", () => node.replicator.status.hasCaughtUp);
      assertStored([node], { key: written, value: VALUE });
      assertStored([node], { key: deleted, value: undefined });
      invariant(
        peers.every(({ map }) => map.tombstoneCount === 1),
        "The catch-up has moved tombstones",
      );

      // These tombstones were not due after all, so routine anti-entropy must still deliver them.
      purges.forEach((task) => task.end());
      const haveArrived = () => peers.every(({ map }) => map.tombstoneCount > TOMBSTONE_COUNT);
      await awaitThat("the tombstones arrive", haveArrived, 2 * MINUTE_MS);
    },
  },
  {
    id: "catch-up-with-replica-down",
    title: "catches up on a tombstone during a purge, if a replica that is down may have its value",
    size: 4,
    replicationFactor: 3,
    async run(cluster) {
      const [node, peer, down] = rankNodes(cluster, KEY);
      node.crash();
      cluster.network.isolate([down]);
      await storeOnlyOn(down, KEY);
      down.crash();
      await sleep(10 * SECOND_MS);
      await peer.map.delete(KEY);
      peer.tasks.start("expiry", 0);

      await node.start();
      await awaitThat("the node has caught up", () => node.replicator.status.hasCaughtUp);
      invariant(node.disk.has(KEY), `${node.id} has caught up without the tombstone`);
    },
  },
  {
    id: "handoff-during-tombstone-purge",
    title: "hands off tombstones during a purge, although the values are equal",
    size: 2,
    replicationFactor: 1,
    async run(cluster) {
      const replica = cluster.nodes.find(isReplica) as SimulatedNode;
      const fallback = cluster.nodes.find((node) => node !== replica) as SimulatedNode;
      cluster.network.shouldDrop = ({ name }) => name === "GetDigests";
      await seedTombstones([fallback]);
      await fallback.stop();
      replica.tasks.start("expiry", 0);
      cluster.network.heal();

      await fallback.start();
      await awaitThat(
        "the tombstones arrive",
        () => replica.map.tombstoneCount === TOMBSTONE_COUNT,
      );
    },
  },
  {
    id: "pass-after-catch-up",
    title: "makes no repair pass by a catch-up that has compared only the values",
    size: 2,
    async run({ network }, [node, peer]) {
      network.shouldDrop = ({ name }) => name === "GetDigests";
      await peer.map.delete(KEY);
      peer.tasks.start("expiry", 0);
      await node.stop();
      await node.start();
      await skipHours(1);
      const { repairedAt } = node.map;

      network.heal();
      await sleep(20 * SECOND_MS);
      const isJustified = node.map.repairedAt === repairedAt || node.disk.has(KEY);
      invariant(isJustified, `${node.id} has finished a repair pass without the tombstone`);
    },
  },
];

function isReplica({ id, replicator }: SimulatedNode): boolean {
  return replicator.membership.preferenceList(PARTITION).includes(id);
}

async function seedTombstones(nodes: readonly SimulatedNode[]): Promise<void> {
  const tombstones: Entry[] = [];
  for (let index = 0; tombstones.length < TOMBSTONE_COUNT; index++) {
    const key = PREFIX + index;
    if (partitionOf(key) === PARTITION) {
      tombstones.push(createEntry({ key }, Date.now()));
    }
  }
  await Promise.all(nodes.map(({ map }) => map.merge(tombstones)));
}

/** Checks that the tombstones end up on exactly their replicas, and what that has cost. */
async function assertMovesByScans(
  cluster: SimulatedCluster,
  cause: () => Promise<unknown>,
): Promise<void> {
  let pointReads = 0;
  for (const { disk } of cluster.nodes) {
    disk.shouldFailRead = (kind, rowName) => {
      pointReads += Number(kind === "get" && rowName.includes(PREFIX));
      return false;
    };
  }

  const traffic = await countRpcs(cluster, async () => {
    await cause();
    await sleep(SECOND_MS);
    await assertSettles(cluster, 0);
  });

  for (const node of cluster.nodes) {
    const { length } = node.disk.keys;
    invariant(
      length === (isReplica(node) ? TOMBSTONE_COUNT : 0),
      `${node.id} has ${length} tombstones`,
    );
  }
  const rpcCount = TRANSFER_RPCS.reduce((sum, name) => sum + (traffic.byName.get(name) ?? 0), 0);
  invariant(pointReads <= MAX_POINT_READS, `The transfer took ${pointReads} point reads`);
  invariant(rpcCount <= MAX_RPCS, `The transfer took ${describeRpcs(traffic)}`);
}
