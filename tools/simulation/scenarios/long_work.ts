// Observing and delaying the long work of a node, for the scenarios that interrupt it.
import { decode, encode, partitionOf } from "@dnd/protocol";
import { createEntry } from "@dnd/store/replica";
import type { SimulatedCluster } from "../cluster/cluster.ts";
import { assertBecomesHealthy } from "../cluster/health.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { invariant } from "../invariant_violation.ts";
import { MINUTE_MS, SECOND_MS, waitUntil } from "../virtual_time.ts";
import { put, textEntry, VALUE } from "./fixtures.ts";

/** Holds back whatever passes it, until it is opened. */
export class Latch {
  isReached = false;
  open: () => void = () => {};
  readonly #opened = new Promise<void>((resolve) => (this.open = resolve));

  pass(): Promise<void> {
    this.isReached = true;
    return this.#opened;
  }
}

export function isRunning({ tasks }: SimulatedNode, kind: string): boolean {
  return tasks.running.some((task) => task.kind === kind);
}

export async function awaitThat(
  description: string,
  condition: () => boolean,
  timeoutMs: number = 20 * SECOND_MS,
): Promise<void> {
  const isMet = await waitUntil(condition, { timeoutMs, intervalMs: 50 });
  invariant(isMet, `Waited ${timeoutMs} ms in vain until ${description}`);
}

/** Stores a key on one node, without a hint for the others. */
export async function storeOnlyOn({ map }: SimulatedNode, key: string): Promise<void> {
  await map.merge([createEntry(textEntry(key), map.clock.now())]);
}

/** Checks that a node delivers its hint for a write that a replica of the key has missed. */
export async function assertDeliversHint(
  { network }: SimulatedCluster,
  { from, to, key }: { from: SimulatedNode; to: SimulatedNode; key: string },
): Promise<void> {
  let isDelivered = false;
  from.replicator.events.on("hints", ({ result }) => (isDelivered ||= result === "delivered"));
  network.shouldDrop = (rpc) => rpc.name === "Replicate" && rpc.to === to.id;
  await put(from, { key, w: "one" });
  await awaitThat("the hint is delivered", () => isDelivered && to.map.get(key) === VALUE);
  network.heal();
}

/** Checks that all long work ends, with the keys of `seedKeys` on exactly their replicas. */
export async function assertSettles(
  { nodes }: SimulatedCluster,
  keyCount: number,
  deletedKeys: readonly string[] = [],
): Promise<void> {
  await assertBecomesHealthy(nodes, { timeoutMs: 2 * MINUTE_MS });
  await awaitThat("all tasks end", () => nodes.every(({ tasks }) => tasks.running.length === 0));

  for (let index = 0; index < keyCount; index++) {
    const key = `seeded/${index}`;
    for (const { id, map, replicator } of nodes) {
      const isReplica = replicator.membership.preferenceList(partitionOf(key)).includes(id);
      const isExpected = isReplica && !deletedKeys.includes(key);
      const isStored = map.entry(key)?.value !== undefined;
      invariant(isStored === isExpected, `${id} ${isStored ? "still has" : "lacks"} "${key}"`);
    }
  }
}

/** Makes a node appear larger than a simulation can afford. */
export function reportSize(
  { replicator }: SimulatedNode,
  size: { keyCount: number } | { tombstoneCount: number },
): void {
  const original = replicator.handleRpc;
  const handleRpc: typeof original = async (name, ...rest) => {
    const response = await original(name, ...rest);
    return name === "GetDigests"
      ? encode("GetDigestsResponse", { ...decode("GetDigestsResponse", response), ...size })
      : response;
  };
  Object.assign(replicator, { handleRpc });
}
