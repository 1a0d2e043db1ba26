// Removing nodes: decommissioning one that is running, and forgetting one that is down.
import { partitionOf } from "@dnd/protocol";
import { assertBecomesHealthy } from "../cluster/health.ts";
import { invariant } from "../invariant_violation.ts";
import { abortAfter, SECOND_MS, sleep } from "../virtual_time.ts";
import { assertReads } from "./assertions.ts";
import {
  KEY,
  keysStoredOnlyOn,
  keyRankedFirstOn,
  put,
  rankNodes,
  rebalanceTo,
} from "./fixtures.ts";
import type { Scenario } from "./scenario.ts";

export const NODE_REMOVAL_SCENARIOS: readonly Scenario[] = [
  {
    // A handoff waits for every live assigned member, not only for a majority of them.
    id: "decommission-keeps-replicas",
    title: "has the full number of replicas as soon as a decommission completes",
    size: 4,
    async run(cluster, [leaving, coordinator]) {
      const key = keyRankedFirstOn(cluster, leaving);
      const [, , , successor] = rankNodes(cluster, key);
      await rebalanceTo(coordinator, 3);
      const { version } = await put(coordinator, { key, w: "all" });

      // The peers learn of the decommission late, so the successor is slow to bootstrap.
      setTimeout(() => {
        leaving.isLeaving = true;
      }, 3 * SECOND_MS);
      await leaving.replicator.decommission();

      const stored = await successor.map.reader.read(key, "entry");
      invariant(
        stored?.version === version,
        `${leaving.id} left before ${successor.id} had its key`,
      );
    },
  },
  {
    // A draining replica does not vote. If it did, its data would never stop changing.
    id: "decommission-under-load",
    title: "completes a decommission during continuous conditional writes to the leaving node",
    size: 3,
    async run(cluster, [leaving, coordinator]) {
      const key = keyRankedFirstOn(cluster, leaving);
      await put(coordinator, { key, w: "all" });

      // The writes only provide load, so their results do not matter.
      const loadTimer = setInterval(() => {
        void Promise.allSettled([put(coordinator, { key, ifMatch: "*" })]);
      }, 10);

      leaving.isLeaving = true;
      await leaving.replicator.decommission(abortAfter(20 * SECOND_MS));
      clearInterval(loadTimer);
    },
  },
  {
    id: "handoffs-under-load",
    title: "finishes several handoffs of one partition during continuous writes to it",
    size: 7,
    async run({ nodes }, [coordinator]) {
      let writeCount = 0;
      const loadTimer = setInterval(() => {
        void Promise.allSettled([
          put(nodes[writeCount++ % nodes.length] ?? coordinator, { key: KEY }),
        ]);
      }, 10);

      await rebalanceTo(coordinator, 2);
      await assertBecomesHealthy(nodes);
      clearInterval(loadTimer);
    },
  },
  {
    // Partitions stop draining when they are assigned to the node again.
    id: "cancelled-decommission",
    title: "accepts writes on a node whose decommission was cancelled",
    size: 3,
    async run(_cluster, [staying, coordinator]) {
      staying.isLeaving = true;
      await Promise.allSettled([staying.replicator.decommission(abortAfter(SECOND_MS / 2))]);
      staying.isLeaving = false;

      await sleep(5 * SECOND_MS);
      await put(coordinator, { key: KEY, w: "all" });
    },
  },
  {
    id: "forgotten-replicas-return",
    title: "merges the data of forgotten last replicas without undoing deletes or expiry",
    size: 6,
    async run(cluster, [survivor]) {
      const forgotten = cluster.nodes.slice(3);
      await rebalanceTo(survivor, forgotten.length);

      const keys = keysStoredOnlyOn(cluster, forgotten);
      const [kept, overwritten, deleted, expired] = keys as [string, string, string, string];
      const keptEntry = await put(survivor, { key: kept, w: "all" });
      await put(survivor, { key: overwritten, w: "all" });
      await put(survivor, { key: deleted, w: "all" });
      await put(survivor, { key: expired, w: "all", ttlMs: 10 * SECOND_MS });

      for (const node of forgotten) {
        node.crash();
      }
      for (const node of forgotten) {
        const atRisk = await survivor.replicator.partitionsAtRisk(node.id);
        invariant(atRisk.includes(partitionOf(kept)), `Forgetting ${node.id} was reported as safe`);
        cluster.removeNode(node);
      }
      await sleep(20 * SECOND_MS);

      const newerEntry = await put(survivor, { key: overwritten, w: "quorum" });
      await survivor.replicator.execute({ op: "delete", key: deleted }, { w: "quorum" });
      await cluster.rejoin(forgotten);
      await sleep(20 * SECOND_MS);

      for (const node of cluster.nodes) {
        await assertReads(node, keptEntry);
        await assertReads(node, newerEntry);
        for (const key of [deleted, expired]) {
          const entry = await node.replicator.execute({ op: "get", key });
          invariant(entry === undefined, `${node.id} resurrected "${key}"`);
        }
      }
    },
  },
];
