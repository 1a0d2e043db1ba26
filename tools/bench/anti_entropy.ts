// Both replicas run in this process over an in-memory transport, so that their traffic can be
// counted.
import { cpSync } from "node:fs";
import { join } from "node:path";
import { storePath } from "@dnd/harness";
import { type Member, Replicator, type Transport } from "@dnd/replication";
import { VersionedMap } from "@dnd/store";
import { pollUntil } from "./measure.ts";
import { generateKeys, preload } from "./workload.ts";

const KEY_COUNT = 1_000_000;
const DIVERGENT_KEY_COUNT = 100;

interface Replica {
  map: VersionedMap;
  replicator: Replicator;
}

/** Delivers RPCs between replicators, and records the traffic. */
class MeteredNetwork {
  readonly replicators = new Map<string, Replicator>();
  bytes = 0;
  /** When a replica first noticed a difference and asked for bucket digests. */
  repairStartedAt: number | undefined;

  readonly transport: Transport = async (peer, { name, body }) => {
    // A request for the digests of whole partitions, the routine comparison, has an empty body.
    if (name === "GetDigests" && body.length > 0) {
      this.repairStartedAt ??= performance.now();
    }

    const recipient = this.replicators.get(peer.id);
    if (recipient === undefined) {
      throw new Error(`Replica ${peer.id} has not started`);
    }

    const response = await recipient.handleRpc(name, body);
    this.bytes += body.length + response.length;
    return response;
  };

  resetCounters(): void {
    this.bytes = 0;
    this.repairStartedAt = undefined;
  }
}

/** Measures the time and traffic that anti-entropy needs to repair a few keys in a large store. */
export async function measureAntiEntropy(directory: string): Promise<void> {
  await preload(join(directory, "a"), KEY_COUNT);
  cpSync(join(directory, "a"), join(directory, "b"), { recursive: true });

  const network = new MeteredNetwork();
  const a = await startReplica("a", { peerId: "b", directory, network });
  const b = await startReplica("b", { peerId: "a", directory, network });
  await pollUntil(() => [a, b].every(({ replicator }) => replicator.pendingPartitions === 0));

  // Writing to the store bypasses the replicator, so only anti-entropy can deliver these keys.
  await Promise.all(generateKeys(DIVERGENT_KEY_COUNT).map((key) => a.map.set(key, "new")));
  network.resetCounters();
  await pollUntil(() => haveEqualDigests(a.map, b.map));

  const elapsedMs = performance.now() - (network.repairStartedAt ?? NaN);
  console.log(
    `anti-entropy: repairing ${DIVERGENT_KEY_COUNT} of ${KEY_COUNT} keys takes ` +
      `${Math.round(elapsedMs)} ms and ${(network.bytes / 1e6).toFixed(2)} MB`,
  );

  await Promise.all([a.replicator.close(), b.replicator.close()]);
  await Promise.all([a.map.close(), b.map.close()]);
}

async function startReplica(
  id: string,
  { peerId, directory, network }: { peerId: string; directory: string; network: MeteredNetwork },
): Promise<Replica> {
  const map = await VersionedMap.open(storePath(join(directory, id)));
  await map.digestsReady;

  const peer: Member = { id: peerId, address: peerId, isAlive: true };
  const replicator = new Replicator({
    map,
    self: { id },
    replicationFactor: "all",
    peers: () => [peer],
    hasSeeds: () => true,
    saveSnapshot: () => Promise.resolve(),
    transport: network.transport,
  });
  network.replicators.set(id, replicator);
  replicator.membersChanged();

  return { map, replicator };
}

function haveEqualDigests(a: VersionedMap, b: VersionedMap): boolean {
  const otherDigests = b.digests.partitions;
  return a.digests.partitions.every((digest, index) => digest === otherDigests[index]);
}
