// Changes of the cluster whose bootstraps outlast many requests, as they do with much data.
import { BUCKETS_PER_PARTITION, PARTITION_COUNT, POSITIONS_PER_BUCKET } from "@dnd/protocol";
import type { SimulatedCluster } from "../cluster/cluster.ts";
import { assertBecomesHealthy } from "../cluster/health.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { Race } from "../history/race.ts";
import { invariant } from "../invariant_violation.ts";
import { pick, randomInt } from "../prng.ts";
import { abortAfter, MINUTE_MS, SECOND_MS, sleep } from "../virtual_time.ts";
import { assertFails, assertNoStaleQuorumRead, assertQuorumReads } from "./assertions.ts";
import { KEY, put, rankNodes } from "./fixtures.ts";
import { awaitThat } from "./long_work.ts";
import type { Nodes, Scenario } from "./scenario.ts";

/** More than twice the timeout of a request. */
const STALL_MS = 25 * SECOND_MS;

/** Long enough for all members to learn of the new replicas. */
const REGISTRATION_MS = 8 * SECOND_MS;

const CLIENT_COUNT = 3;

interface Procedure extends Omit<Scenario, "run"> {
  /** Changes the cluster. It may resolve only after the bootstraps. */
  apply: (cluster: SimulatedCluster, nodes: Nodes) => Promise<unknown>;
}

/** Keeps every bootstrap from finishing, until the returned function is called. */
function stallBootstraps({ network }: SimulatedCluster): () => void {
  return network.hold(({ name }) => name === "GetDigests");
}

async function addNodes(cluster: SimulatedCluster, count: number, group?: string): Promise<void> {
  for (let added = 0; added < count; added++) {
    await cluster.addNode({ group }).start();
  }
}

/** Lets clients compete through the running members, for as long as a script takes. */
async function raceDuring(cluster: SimulatedCluster, script: () => Promise<void>): Promise<Race> {
  const race = new Race();
  let isRunning = true;

  const runClient = async () => {
    while (isRunning) {
      const members = cluster.nodes.filter(
        ({ isUp, hasClusterId, isLeaving }) => isUp && hasClusterId && !isLeaving,
      );
      // A call through a node that crashes may never settle.
      await Promise.race([race.call(pick(members)), sleep(11 * SECOND_MS)]);
      await sleep(randomInt(400));
    }
  };
  await Promise.all([
    script().finally(() => (isRunning = false)),
    ...Array.from({ length: CLIENT_COUNT }, runClient),
  ]);
  return race;
}

function withoutFailures({ id, title, apply, ...options }: Procedure): Scenario {
  return {
    ...options,
    id: `slow-${id}`,
    title: `fails no operation on a key during slow bootstraps, when ${title}`,
    async run(cluster, nodes) {
      const [first] = nodes;
      const entry = await put(first, { key: KEY, w: "quorum" });
      const resume = stallBootstraps(cluster);

      const race = await raceDuring(cluster, async () => {
        const applied = apply(cluster, nodes);
        await sleep(STALL_MS);
        invariant(
          cluster.nodes.some(({ replicator }) => replicator.status.partitionsBehind > 0),
          "No bootstrap was stalled",
        );
        for (const node of cluster.nodes) {
          await assertQuorumReads(node, entry);
          const { partitionsWithoutQuorum } = node.replicator.status.reportedHealth();
          invariant(partitionsWithoutQuorum === 0, `${node.id} reports missing quorums`);
        }

        resume();
        await applied;
        await assertBecomesHealthy(cluster.nodes);
      });

      const failedCount = race.count("unknown") + race.count("not-applied");
      invariant(failedCount === 0, `${failedCount} operations have failed`);
      await race.verify(first);
    },
  };
}

function withFaults({ id, title, apply, ...options }: Procedure): Scenario {
  return {
    ...options,
    id: `slow-${id}-with-faults`,
    title: `stays linearizable under slow bootstraps, cut links and crashes, when ${title}`,
    async run(cluster, nodes) {
      const resume = stallBootstraps(cluster);

      const injectFaults = async () => {
        const victim = pick(cluster.nodes);
        cluster.network.cutLink(victim, pick(cluster.nodes.filter((node) => node !== victim)));
        await sleep(randomInt(3 * SECOND_MS));
        cluster.network.heal();
        await sleep(3 * SECOND_MS);

        pick(cluster.nodes).crash();
        await sleep(randomInt(2 * SECOND_MS));
        await cluster.startAll();
        await sleep(5 * SECOND_MS);
      };
      const race = await raceDuring(cluster, async () => {
        await apply(cluster, nodes);
        await sleep(REGISTRATION_MS);
        await injectFaults();
        await injectFaults();
        resume();
        await injectFaults();
        await assertBecomesHealthy(cluster.nodes);
      });
      await race.verify(nodes[0]);
    },
  };
}

function factorChange(size: number, from: number, to: number): Procedure {
  return {
    id: `factor-${from}-to-${to}`,
    title: `the replication factor rises from ${from} to ${to}`,
    size,
    replicationFactor: from,
    apply: (_, [first]) => first.replicator.membership.setReplicationFactor(to),
  };
}

function growthFromOne(size: number): Procedure {
  return {
    id: `growth-to-${size}`,
    title: `one node becomes ${size}`,
    size: 1,
    replicationFactor: 3,
    apply: (cluster) => addNodes(cluster, size - 1),
  };
}

function forget(cluster: SimulatedCluster, node: SimulatedNode): void {
  node.crash();
  cluster.removeNode(node);
}

/** These leave fewer replicas in sync than a quorum requires. */
const GROWTHS = [growthFromOne(2), growthFromOne(3), factorChange(3, 1, 3), factorChange(5, 2, 5)];

const OTHER_PROCEDURES: readonly Procedure[] = [
  {
    id: "leave",
    title: "a member leaves",
    size: 4,
    replicationFactor: 3,
    async apply(cluster, [, leaving]) {
      leaving.isLeaving = true;
      await leaving.replicator.membership.decommission(abortAfter(2 * MINUTE_MS));
      await leaving.stop();
      cluster.removeNode(leaving);
    },
  },
  {
    id: "forget",
    title: "a member is forgotten",
    size: 4,
    replicationFactor: 3,
    apply: async (cluster, [, lost]) => forget(cluster, lost),
  },
  {
    id: "replacement",
    title: "an empty node replaces a member",
    size: 3,
    replicationFactor: 3,
    async apply(cluster, [, lost]) {
      forget(cluster, lost);
      await addNodes(cluster, 1);
    },
  },
  {
    id: "lower-factor",
    title: "the replication factor falls while a node joins",
    size: 3,
    replicationFactor: 3,
    async apply(cluster, [first]) {
      await addNodes(cluster, 1);
      await first.replicator.membership.setReplicationFactor(2);
    },
  },
  {
    id: "new-group",
    title: "a group joins",
    size: 3,
    replicationFactor: 3,
    groups: ["1", "1", "1"],
    apply: (cluster) => addNodes(cluster, 3, "2"),
  },
];

export const SLOW_BOOTSTRAP_SCENARIOS: readonly Scenario[] = [
  ...[...GROWTHS, ...OTHER_PROCEDURES].map(withoutFailures),
  ...GROWTHS.map(withFaults),
  {
    id: "new-replicas-beside-silent-ones",
    title: "does not count new replicas in a quorum while another replica is silent",
    size: 5,
    replicationFactor: 3,
    async run(cluster) {
      const [stale, second, third] = rankNodes(cluster, KEY);
      const { network } = cluster;
      stallBootstraps(cluster);
      network.hold(
        ({ name, to }) => to === stale.id && ["Replicate", "Repair", "Offer"].includes(name),
      );
      const entry = await put(second, { key: KEY, w: "quorum" });
      await stale.replicator.membership.setReplicationFactor(5);
      await sleep(REGISTRATION_MS);

      network.isolate([second, third]);
      await assertNoStaleQuorumRead(stale, entry);
    },
  },
  {
    id: "only-new-replicas",
    title: "has no quorum while none of the replicas is in sync",
    size: 1,
    async run(cluster, [first]) {
      const entry = await put(first, { key: KEY, w: "quorum" });
      stallBootstraps(cluster);
      await addNodes(cluster, 2);
      await sleep(REGISTRATION_MS);

      forget(cluster, first);
      await sleep(REGISTRATION_MS);
      await assertNoStaleQuorumRead(pick(cluster.nodes), entry);
    },
  },
  {
    id: "write-before-registration",
    title: "stores a write on the required number of disks, even if new replicas register late",
    size: 3,
    replicationFactor: 1,
    async run(cluster) {
      const [first] = rankNodes(cluster, KEY);
      stallBootstraps(cluster);
      cluster.network.stall(first, SECOND_MS);
      const raised = first.replicator.membership.setReplicationFactor(3);
      await sleep(100);

      const { coordinator } = first.replicator;
      const { acked } = await coordinator.execute({ op: "delete", key: KEY }, { w: "quorum" });
      const copies = cluster.nodes.filter(({ disk }) => disk.has(KEY)).length;
      invariant(acked >= 2 && copies >= acked, `${acked} acknowledgements, and ${copies} copies`);
      await raised;
    },
  },
  {
    id: "updates-with-new-replicas",
    title: "decides updates while most replicas are new",
    size: 1,
    async run(cluster, [first]) {
      stallBootstraps(cluster);
      await addNodes(cluster, 2);
      await sleep(REGISTRATION_MS);

      const increment = ({ replicator }: SimulatedNode) =>
        replicator.coordinator.execute({ op: "increment", key: KEY }, { w: "one" });
      await Promise.all(cluster.nodes.map(increment));
      invariant(first.map.get(KEY) === cluster.nodes.length, "An increment was lost");
    },
  },
  {
    id: "restart-with-new-replicas",
    title:
      "becomes ready again if its only complete replica restarts during the others' bootstraps",
    size: 1,
    async run(cluster, [first]) {
      cluster.network.hold(({ name, to }) => name === "GetDigests" && to === first.id);
      await addNodes(cluster, 2);
      await sleep(REGISTRATION_MS);

      first.crash();
      await first.start();
      await awaitThat("the first node is ready", () => first.replicator.status.hasCaughtUp);
    },
  },
  {
    id: "listing-with-new-replicas",
    title: "counts only in-sync replicas in the quorum of a scan or a list",
    size: 1,
    async run(cluster, [first]) {
      stallBootstraps(cluster);
      await addNodes(cluster, 2);
      await sleep(REGISTRATION_MS);

      const { coordinator } = first.replicator;
      // The last partition alone: a scan of all might also fail by running out of time.
      const position = (PARTITION_COUNT - 1) * BUCKETS_PER_PARTITION * POSITIONS_PER_BUCKET;
      const scan = coordinator.scan({ prefix: "", position, count: 10 }, { r: "quorum" });
      await assertFails(scan, "quorum-unavailable");
      const list = coordinator.list({
        prefix: "",
        after: "",
        limit: 10,
        includeValues: false,
        r: "quorum",
      });
      await assertFails(list, "quorum-unavailable");
    },
  },
];
