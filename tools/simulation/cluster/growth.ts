// Growing a cluster, and counting the RPCs that this takes.
import { type Entry, partitionOf, type RpcName } from "@dnd/protocol";
import { createEntry } from "@dnd/store/replica";
import { invariant } from "../invariant_violation.ts";
import { MINUTE_MS, SECOND_MS, sleep, waitUntil } from "../virtual_time.ts";
import type { SimulatedCluster } from "./cluster.ts";
import type { SimulatedNode } from "./node.ts";

/** The RPCs that were answered while an operation ran. */
export interface Traffic {
  durationMs: number;
  total: number;
  byName: Map<RpcName, number>;
}

export async function countRpcs(
  { network }: SimulatedCluster,
  operation: () => Promise<unknown>,
): Promise<Traffic> {
  const { onResponse } = network;
  const startedAt = Date.now();
  const byName = new Map<RpcName, number>();
  let total = 0;

  network.onResponse = (rpc, response) => {
    byName.set(rpc.name, (byName.get(rpc.name) ?? 0) + 1);
    total++;
    onResponse(rpc, response);
  };
  await operation();
  network.onResponse = onResponse;
  return { durationMs: Date.now() - startedAt, total, byName };
}

/** Lists the counts of the RPCs, the largest first. */
export function describeRpcs({ byName }: Traffic): string {
  const counts = [...byName].sort(([, a], [, b]) => b - a);
  return counts.map(([name, count]) => `${count} ${name}`).join(", ");
}

/** Stores keys directly on their replicas, which is far cheaper than writing them as a client. */
export async function seedKeys({ nodes }: SimulatedCluster, keyCount: number): Promise<void> {
  const { map, replicator } = nodes[0] as SimulatedNode;
  const entries = Array.from({ length: keyCount }, (_, index) =>
    createEntry({ key: `seeded/${index}`, value: Buffer.from("value") }, map.clock.now()),
  );

  for (const node of nodes) {
    const isReplica = ({ key }: Entry) =>
      replicator.membership.preferenceList(partitionOf(key)).includes(node.id);
    await node.map.merge(entries.filter(isReplica));
  }
}

/**
 * Starts new nodes at once, and waits until rebalancing has finished. The wait sends no RPCs.
 *
 * @throws {InvariantViolation} at the timeout
 */
export async function growTo(
  cluster: SimulatedCluster,
  size: number,
  { timeoutMs = MINUTE_MS }: { timeoutMs?: number } = {},
): Promise<void> {
  while (cluster.nodes.length < size) {
    cluster.addNode();
  }
  await cluster.startAll();
  // Until the next gossip interval, the previous members see nothing to hand off.
  await sleep(SECOND_MS);

  const busyNodes = () =>
    cluster.nodes.filter(({ replicator }) => replicator.status.pendingPartitions > 0);
  const hasSettled = await waitUntil(() => busyNodes().length === 0, {
    timeoutMs,
    intervalMs: SECOND_MS,
  });
  invariant(hasSettled, `${busyNodes().length} of ${size} nodes are still rebalancing`);
}
