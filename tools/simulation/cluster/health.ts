import { decode, encode } from "@dnd/protocol";
import { invariant } from "../invariant_violation.ts";
import { MINUTE_MS, SECOND_MS, sleep } from "../virtual_time.ts";
import type { SimulatedNode } from "./node.ts";

/**
 * Waits until these nodes are the only members, have finished rebalancing, agree on the routing
 * table, and all report the cluster as healthy.
 *
 * @throws {InvariantViolation} at the timeout, which defaults to one minute
 */
export async function assertBecomesHealthy(
  nodes: readonly SimulatedNode[],
  { timeoutMs = MINUTE_MS }: { timeoutMs?: number } = {},
): Promise<void> {
  const deadline = Date.now() + timeoutMs;

  for (let problem = await findProblem(nodes); problem; problem = await findProblem(nodes)) {
    invariant(Date.now() < deadline, `The cluster did not become healthy: ${problem}`);
    await sleep(SECOND_MS);
  }
}

async function findProblem(nodes: readonly SimulatedNode[]): Promise<string | undefined> {
  const expectedIds = String(nodes.map(({ id }) => id).sort());

  for (const { id, members, replicator } of nodes) {
    const memberIds = String(members.memberIds.sort());
    if (memberIds !== expectedIds) {
      return `${id} has the members ${memberIds} instead of ${expectedIds}`;
    }
    if (replicator.status.pendingPartitions > 0) {
      const issues = JSON.stringify(await replicator.status.issues());
      return `${id} has ${replicator.status.pendingPartitions} pending partitions: ${issues}`;
    }
  }

  const routingTables = await Promise.all(nodes.map(describeRoutes));
  if (new Set(routingTables).size > 1) {
    return "the routing tables differ";
  }

  const statuses = await Promise.all(
    nodes.map(({ replicator }) => replicator.status.clusterStatus()),
  );
  const unhealthy = statuses.find(({ health }) => health !== "healthy");
  return unhealthy && `${unhealthy.underReplicatedPartitions} partitions are under-replicated`;
}

async function describeRoutes({ replicator }: SimulatedNode): Promise<string> {
  const request = encode("SyncRoutingTableRequest", {});
  const response = await replicator.handleRpc("SyncRoutingTable", request);
  const registrations = decode("SyncRoutingTableResponse", response).table?.registrations ?? [];

  // Each node keeps its own selection of empty registrations.
  return registrations
    .filter(({ partitions }) => partitions.some((byte) => byte !== 0))
    .map(({ memberId, partitions }) => `${memberId} ${Buffer.from(partitions).toString("hex")}`)
    .sort()
    .join("\n");
}
