// What it costs to move tombstones, in RPCs and in point reads of the disks.
import { type Entry, partitionOf, type RpcName } from "@dnd/protocol";
import { createEntry } from "@dnd/store/replica";
import type { SimulatedCluster } from "../cluster/cluster.ts";
import { SimulatedDisk } from "../cluster/disk.ts";
import { countRpcs, describeRpcs, seedKeys } from "../cluster/growth.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { invariant } from "../invariant_violation.ts";
import { MINUTE_MS, SECOND_MS, sleep } from "../virtual_time.ts";
import { assertSettles, awaitThat, reportSize } from "./long_work.ts";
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
