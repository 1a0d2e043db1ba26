// Removing nodes: decommissioning one that is running, and forgetting one that is down.
import { decode, encode, type Entry, partitionOf } from "@dnd/protocol";
import { createEntry } from "@dnd/store/replica";
import { assertBecomesHealthy } from "../cluster/health.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { invariant } from "../invariant_violation.ts";
import { abortAfter, MINUTE_MS, SECOND_MS, sleep } from "../virtual_time.ts";
import { assertFails, assertReads } from "./assertions.ts";
import {
  awaitState,
  KEY,
  keysStoredOnlyOn,
  keyRankedFirstOn,
  put,
  rankNodes,
  rebalanceTo,
  textEntry,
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
      await leaving.replicator.membership.decommission();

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
      await leaving.replicator.membership.decommission(abortAfter(20 * SECOND_MS));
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
  // An extra cycle shifts the rhythm of one replica, so in one of these the two drain in turns.
  ...[0, 1].map((extraCycles): Scenario => ({
    id: `alternating-handoffs-${extraCycles}`,
    title: `finishes two handoffs that pass writes to each other, ${extraCycles} cycles apart`,
    size: 3,
    async run({ network }, [, first, second]) {
      network.maxLatencyMs = 0;
      await put(first, { key: KEY, w: "all" });

      // The worst case: a write reaches each replica in the middle of each of its cycles, unless
      // the other replica is draining. At first it does so regardless, until the rhythm is steady.
      const steadyAt = Date.now() + 6 * SECOND_MS;
      const disturb = async (target: SimulatedNode, source: SimulatedNode) => {
        const entry = createEntry(textEntry(KEY), source.map.clock.now());
        if (Date.now() < steadyAt || (await acceptsAsReplica(source, entry))) {
          await target.map.merge([entry]);
        }
      };
      network.shouldDrop = (rpc) => {
        const [target, source] = rpc.from === first.id ? [first, second] : [second, first];
        if (rpc.name === "GetDigests" && rpc.from === target.id && rpc.to === source.id) {
          // Holding the request makes the cycles of the two overlap.
          const release = network.hold((held) => held === rpc);
          void Promise.all([disturb(target, source), sleep(100)]).finally(release);
        }
        return false;
      };

      const handoffs = [first, second].map((node) => {
        node.isLeaving = true;
        return node.replicator.membership.decommission(abortAfter(MINUTE_MS));
      });
      await sleep(4 * SECOND_MS);
      if (extraCycles > 0) {
        second.replicator.membership.membersChanged();
      }
      await Promise.all(handoffs);
      network.heal();
    },
  })),
  {
    // Partitions stop draining when they are assigned to the node again.
    id: "cancelled-decommission",
    title: "accepts writes on a node whose decommission was cancelled",
    size: 3,
    async run({ network }, [staying, coordinator]) {
      staying.isLeaving = true;
      const controller = new AbortController();
      const decommission = staying.replicator.membership.decommission(controller.signal);
      await awaitState(staying, KEY, "draining");

      const release = network.hold(({ name }) => name === "GetDigests");
      controller.abort();
      await assertFails(decommission, "timeout");
      release();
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
        const atRisk = await survivor.replicator.membership.partitionsAtRisk(node.id);
        invariant(atRisk.includes(partitionOf(kept)), `Forgetting ${node.id} was reported as safe`);
        cluster.removeNode(node);
      }
      await sleep(20 * SECOND_MS);

      const newerEntry = await put(survivor, { key: overwritten, w: "quorum" });
      await survivor.replicator.coordinator.execute(
        { op: "delete", key: deleted },
        { w: "quorum" },
      );
      await cluster.rejoin(forgotten);
      await sleep(20 * SECOND_MS);

      for (const node of cluster.nodes) {
        await assertReads(node, keptEntry);
        await assertReads(node, newerEntry);
        for (const key of [deleted, expired]) {
          const entry = await node.replicator.coordinator.execute({ op: "get", key });
          invariant(entry === undefined, `${node.id} resurrected "${key}"`);
        }
      }
    },
  },
];

/** Sends a write to a node that still has a copy of its key, and returns whether it was stored. */
async function acceptsAsReplica(node: SimulatedNode, entry: Entry): Promise<boolean> {
  if (node.map.get(entry.key) === undefined) {
    return false;
  }

  const request = encode("ReplicateRequest", { update: { entries: [entry] } });
  const response = decode(
    "ReplicateResponse",
    await node.replicator.handleRpc("Replicate", request),
  );
  return !response.drainingPartitions.includes(partitionOf(entry.key));
}
