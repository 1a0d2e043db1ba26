// The checks that the scenarios share. Each throws an `InvariantViolation` if it fails.
import { type ConsistencyLevel, DndError, type DndErrorCode, type Health } from "@dnd/api";
import type { Entry } from "@dnd/protocol";
import { type ClientRequest } from "@dnd/replication";
import type { SimulatedCluster } from "../cluster/cluster.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { invariant } from "../invariant_violation.ts";
import { SECOND_MS, sleep } from "../virtual_time.ts";
import { KEY } from "./fixtures.ts";

/** Checks the local stores of some nodes. A value of undefined means that the key is absent. */
export function assertStored(
  nodes: readonly SimulatedNode[],
  { key, value }: { key: string; value: string | number | undefined },
): void {
  for (const { id, map } of nodes) {
    const actual = map.get(key);
    invariant(
      actual === value,
      `${id} stores ${JSON.stringify(actual)} for "${key}" instead of ${JSON.stringify(value)}`,
    );
  }
}

/** Checks that these nodes have neither a value nor a tombstone of {@linkcode KEY}. */
export function assertPurged(nodes: readonly SimulatedNode[]): void {
  for (const { id, disk } of nodes) {
    invariant(!disk.has(KEY), `${id} still has a record of "${KEY}"`);
  }
}

export function assertNoQuarantine(nodes: readonly SimulatedNode[]): void {
  for (const { id, quarantineDisk } of nodes) {
    invariant(quarantineDisk === undefined, `${id} has quarantined its data`);
  }
}

/** Checks that a read, by default at `one`, returns exactly this entry. */
export async function assertReads(
  node: SimulatedNode,
  { key, version }: Entry,
  r: ConsistencyLevel = "one",
): Promise<void> {
  const actual = await node.replicator.coordinator.execute({ op: "get", key }, { r });
  invariant(
    actual?.version === version,
    `${node.id} read ${actual?.version ?? "nothing"} for "${key}" instead of ${version}`,
  );
}

/** Checks that a read at `one` either finds the key or fails with `not-ready`. */
export async function assertNotReportedAbsent(
  node: SimulatedNode,
  { key, request }: { key: string; request?: ClientRequest },
): Promise<void> {
  try {
    const entry = await node.replicator.coordinator.execute(
      { op: "get", key },
      { r: "one", request },
    );
    invariant(entry !== undefined, `${node.id} reported "${key}" as absent`);
  } catch (error) {
    rethrowUnless("not-ready", error);
  }
}

/** Checks that a quorum read returns this entry or a newer one. */
export async function assertQuorumReads(
  node: SimulatedNode,
  { key, version }: Entry,
): Promise<void> {
  const actual = await node.replicator.coordinator.execute({ op: "get", key }, { r: "quorum" });
  invariant(
    actual !== undefined && actual.version >= version,
    `A quorum read of "${key}" returned ${actual?.version ?? "nothing"} instead of ${version}`,
  );
}

/** Like {@linkcode assertQuorumReads}, but the read may also fail for lack of a quorum. */
export async function assertNoStaleQuorumRead(node: SimulatedNode, entry: Entry): Promise<void> {
  try {
    await assertQuorumReads(node, entry);
  } catch (error) {
    rethrowUnless("quorum-unavailable", error);
  }
}

/** Heals the network, and checks that a quorum read through any node then returns this entry. */
export async function assertReadableAfterHealing(
  cluster: SimulatedCluster,
  entry: Entry,
): Promise<void> {
  cluster.network.heal();
  await sleep(10 * SECOND_MS);

  for (const node of cluster.nodes) {
    await assertQuorumReads(node, entry);
  }
}

/** Checks the health that a node reports for its cluster. */
export async function assertHealth(node: SimulatedNode, expected: Health): Promise<void> {
  const { health } = await node.replicator.status.clusterStatus();
  invariant(health === expected, `${node.id} reports the cluster as ${health}, not ${expected}`);
}

/** Checks that a request fails with this code. */
export async function assertFails(request: Promise<unknown>, code: DndErrorCode): Promise<void> {
  const [result] = await Promise.allSettled([request]);
  invariant(result.status === "rejected", `A request succeeded instead of failing with ${code}`);
  rethrowUnless(code, result.reason);
}

/** Checks that a request, which has just been started, succeeds within a virtual time. */
export async function assertWithin(limitMs: number, request: Promise<unknown>): Promise<void> {
  const startedAt = Date.now();
  await request;
  const durationMs = Date.now() - startedAt;
  invariant(durationMs <= limitMs, `A request took ${durationMs} ms instead of up to ${limitMs}`);
}

function rethrowUnless(allowedCode: DndErrorCode, error: unknown): void {
  const isAllowed = error instanceof DndError && error.code === allowedCode;
  if (!isAllowed) {
    throw error;
  }
}
