// Keys, entries and setup steps that the scenarios share.
import { decode, encode, type Entry, partitionOf } from "@dnd/protocol";
import {
  type ExecuteOptions,
  type StoredValue,
  type WriteOperation,
  preferenceList,
} from "@dnd/replication";
import type { SimulatedCluster } from "../cluster/cluster.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { invariant } from "../invariant_violation.ts";
import { SECOND_MS, sleep } from "../virtual_time.ts";
import type { Nodes } from "./scenario.ts";

type WriteOptions = ExecuteOptions & { ttlMs?: number; ifMatch?: string; ifNoneMatch?: string };

/** The key of the scenarios that do not depend on where it is placed. */
export const KEY = "k";

/** The value that {@linkcode put} writes. */
export const VALUE = "value";

export function textEntry(key: string, text: string = VALUE): StoredValue & { key: string } {
  return { key, value: Buffer.from(text), contentType: "text/plain" };
}

export function putOrDelete(
  key: string,
  value: Uint8Array | undefined,
): WriteOperation & { op: "put" | "delete" } {
  return value === undefined ? { op: "delete", key } : { op: "put", key, value };
}

/** Writes {@linkcode VALUE}, at `one` unless `w` is given, and returns the stored entry. */
export async function put(
  coordinator: SimulatedNode,
  { key, ...options }: WriteOptions & { key: string },
): Promise<Entry> {
  const { entry } = await coordinator.replicator.coordinator.execute(
    { ...options, op: "put", ...textEntry(key) },
    { w: "one", ...options },
  );
  return entry;
}

/** Deletes {@linkcode KEY} at `quorum`. */
export async function deleteKey({ replicator }: SimulatedNode): Promise<void> {
  await replicator.coordinator.execute({ op: "delete", key: KEY }, { w: "quorum" });
}

/** Adds 1 to {@linkcode KEY} through a coordinator, and checks the result. */
export async function assertCounts(
  { id, replicator }: SimulatedNode,
  expected: number,
  options?: WriteOptions,
): Promise<void> {
  const { entry } = await replicator.coordinator.execute(
    { ...options, op: "increment", key: KEY, by: 1 },
    options,
  );
  const count = Number(Buffer.from(entry.value ?? []));
  invariant(count === expected, `${id} counted ${count} instead of ${expected}`);
}

/** Returns all nodes in the order in which a rising replication factor assigns them a key. */
export function rankNodes({ nodes }: SimulatedCluster, key: string): Nodes {
  const lists = nodes.map((_, index) =>
    preferenceList(partitionOf(key), { members: nodes, replicationFactor: index + 1 }),
  );
  const ranking: readonly SimulatedNode[] = [...new Set(lists.flat())];
  return ranking as Nodes;
}

/** Finds a key whose preference list starts with a node. */
export function keyRankedFirstOn(
  cluster: SimulatedCluster,
  first: SimulatedNode,
  prefix: string = KEY,
): string {
  let key = prefix;
  while (rankNodes(cluster, key)[0] !== first) {
    key += KEY;
  }
  return key;
}

/** Finds keys whose preference list consists of exactly these nodes. */
export function keysStoredOnlyOn(
  cluster: SimulatedCluster,
  nodes: readonly SimulatedNode[],
): string[] {
  const candidates = Array.from({ length: 1_000 }, (_, index) => `key${index}`);

  return candidates.filter((key) => {
    const replicas = rankNodes(cluster, key).slice(0, nodes.length);
    return replicas.every((replica) => nodes.includes(replica));
  });
}

/** Changes the replication factor, and gives the cluster time to rebalance. */
export async function rebalanceTo(node: SimulatedNode, replicationFactor: number): Promise<void> {
  await node.replicator.membership.setReplicationFactor(replicationFactor);
  await sleep(15 * SECOND_MS);
}

/** Waits for a step of the handoff of a key's partition, and returns within a millisecond of it. */
export async function awaitState(
  node: SimulatedNode,
  key: string,
  state: "draining" | "released",
): Promise<void> {
  const deadline = Date.now() + 20 * SECOND_MS;
  while (Date.now() < deadline) {
    const response = await node.replicator.handleRpc("GetDigests", new Uint8Array());
    const { drainingPartitions, status } = decode("GetDigestsResponse", response);
    const isDraining = drainingPartitions.includes(partitionOf(key));
    if (state === "draining" ? isDraining : !isInSync(status?.inSyncPartitions, key)) {
      return;
    }
    await sleep(1);
  }
  invariant(false, `The partition of "${key}" is not ${state} on ${node.id}`);
}

/** Whether the in-sync partitions of a response include a key's. */
export function isInSync(partitions: Uint8Array | undefined, key: string): boolean {
  const partition = partitionOf(key);
  return ((partitions?.[partition >> 3] ?? 0) & (1 << (partition & 7))) !== 0;
}

/** Calls the Replicate RPC as a coordinator would. Returns the partitions that were refused. */
export async function sendReplicate(node: SimulatedNode, entries: Entry[]): Promise<number[]> {
  const request = encode("ReplicateRequest", { update: { entries } });
  const response = await node.replicator.handleRpc("Replicate", request);
  return decode("ReplicateResponse", response).drainingPartitions;
}
