// The check of liveness. A cluster that never loses a write may still never deliver it: a message
// that is too large for its timeout starts over for ever, and keeps the link busy meanwhile.
import { type Entry, partitionOf } from "@dnd/protocol";
import { preferenceList } from "@dnd/replication";
import type { SimulatedCluster } from "../cluster/cluster.ts";
import { bytesPerSecondOf, type LinkShape } from "../cluster/links.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { invariant } from "../invariant_violation.ts";
import { MINUTE_MS, SECOND_MS, sleep } from "../virtual_time.ts";

export const REPLICATION_FACTOR = 3;

/** How many bytes a link may carry for each missing one. */
const MAX_AMPLIFICATION = 2;
/** The allowance for comparing an entry's versions, whether it is missing or not. */
const OVERHEAD_BYTES_PER_ENTRY = 500;
/** The allowance for heartbeats, digests, routing tables and the clients' writes. */
const OVERHEAD_BYTES_PER_SECOND = 8_000;
/** The allowance for backoffs, round trips and the waits of a handoff. */
const OVERHEAD_MS = 1.5 * MINUTE_MS;

interface Backlog {
  cause: string;
  /** The node behind the bad link. */
  node: SimulatedNode;
  shape: LinkShape;
  /** What each replica must end up with. */
  entries: readonly Entry[];
}

/** What it took to clear a backlog. */
export interface Progress {
  missingBytes: number;
  carriedBytes: number;
  durationMs: number;
}

/**
 * Waits until no replica lacks an entry, and no node has a hint or a pending partition.
 *
 * @throws {InvariantViolation} if that takes far more bytes or time than the missing entries need
 */
export async function assertClears(
  cluster: SimulatedCluster,
  { cause, node, shape, entries }: Backlog,
): Promise<Progress> {
  const traffic = () => {
    const { sentBytes, receivedBytes } = cluster.network.links.traffic(node);
    return Math.round(sentBytes + receivedBytes);
  };
  const start = { time: Date.now(), traffic: traffic() };

  let missing = entries.flatMap((entry) =>
    replicasOf(cluster, entry).map((replica) => ({ entry, replica })),
  );
  const remainingBytes = () => {
    missing = missing.filter(({ entry, replica }) => !replica.disk.has(entry.key, entry.version));
    return sum(missing.map(({ entry }) => entry.key.length + (entry.value?.length ?? 0)));
  };
  const missingBytes = remainingBytes();
  const budgetBytes = MAX_AMPLIFICATION * missingBytes + OVERHEAD_BYTES_PER_ENTRY * entries.length;
  const budgetMs = OVERHEAD_MS + (budgetBytes / bytesPerSecondOf(shape)) * SECOND_MS;

  for (;;) {
    await sleep(SECOND_MS);
    const durationMs = Date.now() - start.time;
    const carriedBytes = traffic() - start.traffic;
    const bytes = remainingBytes();
    const hints = sum(cluster.nodes.map(({ replicator }) => replicator.status.pendingHints));
    const partitions = sum(
      cluster.nodes.map(({ replicator }) => replicator.status.pendingPartitions),
    );

    const state =
      `after ${durationMs} ms, the link of ${node.id} has carried ${carriedBytes} bytes for ` +
      `${missingBytes} missing ones. ${bytes} bytes, ${hints} hints and ${partitions} ` +
      `partitions remain (${cause}, ${cluster.nodes.length} nodes, ${JSON.stringify(shape)})`;
    const overheadBytes = (OVERHEAD_BYTES_PER_SECOND * durationMs) / SECOND_MS;
    invariant(carriedBytes <= budgetBytes + overheadBytes, `Bandwidth is wasted: ${state}`);
    invariant(durationMs <= budgetMs, `A backlog shrinks too slowly: ${state}`);

    if (bytes + hints + partitions === 0) {
      return { missingBytes, carriedBytes, durationMs };
    }
  }
}

/** Returns the nodes that store an entry once all joins and leaves have ended. */
export function replicasOf({ nodes }: SimulatedCluster, { key }: Entry): SimulatedNode[] {
  const members = nodes.filter(({ isLeaving }) => !isLeaving);
  return preferenceList(partitionOf(key), { members, replicationFactor: REPLICATION_FACTOR });
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0);
}
