import type { ReplicationFactor } from "@dnd/replication";
import { SimulatedCluster } from "../cluster/cluster.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import type { CopyMethod } from "../cluster/snapshots.ts";
import { invariant } from "../invariant_violation.ts";
import { inVirtualTime, SECOND_MS, sleep } from "../virtual_time.ts";

/** Gossip runs on the full second, so the extra half starts a scenario between two ticks. */
const FORMATION_MS = 15.5 * SECOND_MS;

/** A list of nodes, typed for destructuring. A scenario must not take more than it has. */
export type Nodes = readonly [
  SimulatedNode,
  SimulatedNode,
  SimulatedNode,
  SimulatedNode,
  SimulatedNode,
];

/** A scripted sequence of faults that random runs would rarely produce. */
export interface Scenario {
  /** A short name, by which reports and mutants refer to the scenario. */
  id: string;
  /** What the cluster guarantees, worded to follow "A cluster". */
  title: string;
  /** The number of initial nodes. */
  size: number;
  /** The initial replication factor. Default: `all`. */
  replicationFactor?: ReplicationFactor;
  /** The zone of each initial node. Default: none. */
  zones?: readonly string[];
  /** The machine of each initial node. Default: one of its own. */
  hosts?: readonly string[];
  /** The replica group of each initial node. Default: none. */
  groups?: readonly string[];
  /** How long a member may be down before it is replaced. Default: it is never replaced. */
  replaceAfterMs?: number;
  /** How far each node's clock is ahead of the virtual time. Default: 0. */
  clockOffsetsMs?: readonly number[];
  /** Whether the nodes behave as if they had no data directory. Default: false. */
  isEphemeral?: boolean;
  /** 0 makes every read meet the faults of the disk. Default: random, from tiny to ample. */
  cacheBytes?: number;
  /** How many receipts a key keeps. Default: as in production. */
  maxReceipts?: number;
  /** How an empty node gets its data. Default: `keys`. */
  copyMethod?: CopyMethod;
  /** If true, the script starts the nodes itself. By default, the cluster has already formed. */
  isColdStart?: boolean;
  /** The script. It receives the cluster and its initial nodes. */
  run(cluster: SimulatedCluster, nodes: Nodes): Promise<void>;
}

/** Returns a variant of a scenario in which empty nodes fetch files. At least one must try. */
export function withFiles(scenario: Scenario): Scenario {
  return {
    ...scenario,
    id: `${scenario.id}-with-files`,
    title: `${scenario.title} (with files)`,
    copyMethod: "files",
    async run(cluster, nodes) {
      await scenario.run(cluster, nodes);
      const hasTried = cluster.nodes.some(({ snapshotResults }) => snapshotResults.length > 0);
      invariant(hasTried, "No node has tried a file copy");
    },
  };
}

/**
 * Runs a scenario on a new cluster.
 *
 * @param seed determines the latencies of the network and the disks
 * @throws {InvariantViolation} if the cluster returns or stores a wrong result
 * @throws {DndError} if a request fails that should have succeeded
 */
export function runScenario(scenario: Scenario, seed: number): Promise<void> {
  const { replicationFactor = "all", isColdStart = false } = scenario;

  return inVirtualTime(seed, async () => {
    const cluster = new SimulatedCluster({ ...scenario, replicationFactor });
    if (!isColdStart) {
      await cluster.startAll();
      await sleep(FORMATION_MS);
    }

    await scenario.run(cluster, cluster.nodes as Nodes);
    await cluster.close();
  });
}
