// Automatic re-replication. These scenarios test the guards in rebalance/replacement.ts of
// @dnd/replication, and what happens when a replaced member returns.
import { encode } from "@dnd/protocol";
import type { SimulatedCluster } from "../cluster/cluster.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { invariant } from "../invariant_violation.ts";
import { SECOND_MS, sleep } from "../virtual_time.ts";
import { assertHealth, assertReads } from "./assertions.ts";
import { Dataset } from "./dataset.ts";
import { keyRankedFirstOn, put } from "./fixtures.ts";
import type { Scenario } from "./scenario.ts";

const REPLACE_AFTER_MS = 5 * SECOND_MS;

/** Enough for the failure detector, the replacement delay and the check of the guards. */
const OVERDUE_MS = REPLACE_AFTER_MS + 7 * SECOND_MS;

/** The failure detector notices an outage late, so a delay of the same length does not expire. */
const FLAPPING_OUTAGE_MS = 15 * SECOND_MS;

const SELF_HEALING = { replicationFactor: 3, replaceAfterMs: REPLACE_AFTER_MS };

export const REPLACEMENT_SCENARIOS: readonly Scenario[] = [
  {
    // The delay starts over whenever the member is seen alive.
    id: "flapping-node",
    title: "does not replace a node whose outages are each shorter than the delay",
    size: 4,
    replicationFactor: 3,
    replaceAfterMs: FLAPPING_OUTAGE_MS,
    async run(cluster, [coordinator, flapping]) {
      const dataset = new Dataset();

      for (let outage = 0; outage < 2; outage++) {
        flapping.crash();
        await dataset.assertUpdates(coordinator);
        await sleep(FLAPPING_OUTAGE_MS);
        await flapping.start();
        await sleep(2 * SECOND_MS);
      }

      assertReplaced(cluster, []);
      await dataset.assertRecovers(cluster.nodes);
    },
  },
  {
    id: "return-during-transfer",
    title: "takes back a replaced node that returns while its partitions are being transferred",
    size: 4,
    ...SELF_HEALING,
    async run(cluster, [coordinator, returning]) {
      const dataset = new Dataset();
      await dataset.assertUpdates(coordinator);
      returning.crash();
      await dataset.assertUpdates(coordinator);

      // Without the versions of their peers, the new replicas cannot finish bootstrapping.
      cluster.network.shouldDrop = ({ name }) => name === "ListVersions";
      await sleep(OVERDUE_MS);
      assertReplaced(cluster, [returning]);
      await assertHealth(coordinator, "degraded");

      await returning.start();
      await Promise.all([dataset.update(returning), sleep(SECOND_MS)]);
      cluster.network.heal();
      await dataset.update(coordinator);
      await dataset.assertRecovers(cluster.nodes);
    },
  },
  {
    // Replacement stops when it could no longer restore the replication factor.
    id: "successive-deaths",
    title: "replaces nodes that die one after another, until too few remain",
    size: 5,
    ...SELF_HEALING,
    async run(cluster, [coordinator, , third, fourth, fifth]) {
      const dataset = new Dataset();
      await dataset.assertUpdates(coordinator);

      for (const node of [fifth, fourth]) {
        node.crash();
        await dataset.assertUpdates(coordinator);
        await dataset.assertRecovers(runningNodes(cluster));
      }

      third.crash();
      await dataset.assertUpdates(coordinator);
      await sleep(OVERDUE_MS);
      await assertBlocked(coordinator, /too few/);
      await assertHealth(coordinator, "degraded");

      await coordinator.replicator.membership.setReplicationFactor("all");
      await sleep(4 * SECOND_MS);
      await assertBlocked(coordinator, /every member/);
      assertReplaced(cluster, [fourth, fifth]);

      await cluster.startAll();
      await dataset.assertRecovers(cluster.nodes);
    },
  },
  {
    // The two nodes may have the only copies of a quorum write.
    id: "simultaneous-deaths",
    title: "does not replace nodes that are a majority of some partition's replicas",
    size: 5,
    ...SELF_HEALING,
    async run(cluster, [coordinator, outdated, , first, second]) {
      const dataset = new Dataset();
      cluster.network.isolate([outdated]);
      await dataset.assertUpdates(coordinator);

      first.crash();
      second.crash();
      cluster.network.heal();
      await sleep(OVERDUE_MS);
      await assertBlocked(coordinator, /majority of in-sync replicas/);
      assertReplaced(cluster, []);

      await first.start();
      await dataset.assertRecovers(runningNodes(cluster));
    },
  },
  {
    id: "lost-zone",
    title: "restores all replicas in the remaining zones after it loses one",
    size: 6,
    zones: ["a", "b", "c", "a", "b", "c"],
    ...SELF_HEALING,
    async run(cluster, [coordinator]) {
      const dataset = new Dataset();
      await dataset.assertUpdates(coordinator);

      for (const node of cluster.nodes.filter(({ zone }) => zone === "c")) {
        node.crash();
      }
      await dataset.assertUpdates(coordinator);
      await dataset.assertRecovers(runningNodes(cluster));
    },
  },
  {
    id: "lost-host",
    title: "keeps a quorum of every key when one of three machines fails, without zones",
    size: 6,
    hosts: ["a", "b", "c", "a", "b", "c"],
    ...SELF_HEALING,
    async run(cluster, [coordinator]) {
      const dataset = new Dataset();
      await dataset.assertUpdates(coordinator);

      for (const node of cluster.nodes.filter(({ host }) => host === "c")) {
        node.crash();
      }
      await dataset.assertUpdates(coordinator);
    },
  },
  {
    // The side with two zones has a majority of every partition, but not of the members.
    id: "even-split",
    title: "replaces no node while neither side of a network partition has a majority",
    size: 6,
    zones: ["a", "a", "b", "c", "c", "c"],
    ...SELF_HEALING,
    async run(cluster, [coordinator, , , first, second]) {
      const dataset = new Dataset();
      await dataset.assertUpdates(coordinator);

      cluster.network.isolate(cluster.nodes.filter(({ zone }) => zone === "c"));
      await dataset.assertUpdates(coordinator);
      await sleep(OVERDUE_MS);
      await assertBlocked(coordinator, /not a majority/);
      await assertBlocked(first, /not a majority/);

      // The delay starts over when the majority is back, so the last node has time to follow.
      cluster.network.isolate([second]);
      await sleep(REPLACE_AFTER_MS - SECOND_MS);
      cluster.network.heal();

      await dataset.assertRecovers(cluster.nodes);
      assertReplaced(cluster, []);
    },
  },
  {
    // The isolated node keeps running, and believes that it is in sync until it rejoins.
    id: "long-partition",
    title: "merges a node that was replaced during a long network partition",
    size: 5,
    ...SELF_HEALING,
    async run(cluster, [isolated, ...majority]) {
      const [coordinator] = majority;
      const dataset = new Dataset();
      await dataset.assertUpdates(coordinator);

      cluster.network.isolate([isolated]);
      await dataset.assertRecovers(majority);
      await dataset.assertUpdates(coordinator);
      await dataset.update(isolated);
      await assertBlocked(isolated, /not a majority/);
      await assertHealth(isolated, "unavailable");

      // The node now changes its registration too, to the revision that the majority used to clear
      // it.
      await isolated.replicator.membership.setReplicationFactor(4);
      await sleep(2 * SECOND_MS);
      await dataset.assertUpdates(coordinator);

      cluster.network.heal();
      await dataset.assertRecovers(cluster.nodes);
      assertReplaced(cluster, [isolated]);
    },
  },
  {
    // Its registration then has a higher revision than its removal, so only the node itself can
    // clear it.
    id: "return-with-newer-registration",
    title:
      "does not take a replaced node as in sync, whatever it did to its registration while absent",
    size: 5,
    ...SELF_HEALING,
    async run(cluster, [isolated, ...majority]) {
      cluster.network.isolate([isolated]);
      await new Dataset().assertRecovers(majority);
      const key = keyRankedFirstOn(cluster, isolated);
      const entry = await put(majority[0], { key, w: "all" });

      for (const replicationFactor of [4, 5, 3]) {
        await isolated.replicator.membership.setReplicationFactor(replicationFactor);
        await sleep(2 * SECOND_MS);
      }

      cluster.network.heal();
      cluster.network.shouldDrop = ({ name }) => name === "GetDigests";
      await sleep(10 * SECOND_MS);
      await assertReads(isolated, entry);
    },
  },
  {
    // A node that was away for long brings back registrations whose tombstones are gone.
    id: "orphaned-registrations",
    title: "clears the registrations of members that no node knows",
    size: 3,
    replicationFactor: 3,
    async run(_cluster, [coordinator, crashed]) {
      const partitions = new Uint8Array(128).fill(0xff);
      const registrations = ["a", "b", "c"].map((memberId) => ({
        memberId,
        revision: 1,
        partitions,
      }));
      const request = encode("SyncRoutingTableRequest", { table: { registrations } });
      await coordinator.replicator.handleRpc("SyncRoutingTable", request);
      await sleep(70 * SECOND_MS);

      crashed.crash();
      await new Dataset().assertUpdates(coordinator);
    },
  },
];

function runningNodes({ nodes }: SimulatedCluster): SimulatedNode[] {
  return nodes.filter(({ isUp }) => isUp);
}

function assertReplaced({ replacedIds }: SimulatedCluster, nodes: readonly SimulatedNode[]): void {
  const actual = String([...replacedIds].sort());
  const expected = String(nodes.map(({ id }) => id).sort());
  invariant(actual === expected, `The cluster replaced [${actual}] instead of [${expected}]`);
}

async function assertBlocked({ id, replicator }: SimulatedNode, reason: RegExp): Promise<void> {
  const issues = await replicator.status.issues();
  invariant(
    issues.some(({ code, message }) => code === "replacement-blocked" && reason.test(message)),
    `${id} reports no replacement that is blocked by ${reason}: ${JSON.stringify(issues)}`,
  );
}
