import type { ReplicationFactor } from "@dnd/replication";
import { abortAfter, SECOND_MS } from "../virtual_time.ts";
import { SimulatedMembership } from "./membership.ts";
import { SimulatedNetwork } from "./network.ts";
import { SimulatedNode } from "./node.ts";
import { assertSafeToPurge } from "./purge_check.ts";
import { type CopyMethod, LARGE_BYTES } from "./snapshots.ts";

const DECOMMISSION_TIMEOUT_MS = 30 * SECOND_MS;

/** Options of {@linkcode SimulatedCluster}. */
export interface ClusterOptions {
  /** The number of initial nodes. The first founds the cluster when it starts. */
  size: number;
  replicationFactor: ReplicationFactor;
  /** How far the clock of each initial node is ahead of the virtual time. Default: 0. */
  clockOffsetsMs?: readonly number[] | undefined;
  /** The zone of each initial node. Default: none. */
  zones?: readonly string[] | undefined;
  /** The machine of each initial node. Default: one of its own. */
  hosts?: readonly string[] | undefined;
  /** The replica group of each initial node. Default: none. */
  groups?: readonly (string | undefined)[] | undefined;
  /** How long a member may be down before it is replaced. Default: it is never replaced. */
  replaceAfterMs?: number | undefined;
  /** Whether the nodes behave as if they had no data directory. Default: false. */
  isEphemeral?: boolean | undefined;
  /** The size of every cache. Default: each process draws its own, from tiny to ample. */
  cacheBytes?: number | undefined;
  /** How many receipts a key keeps. Default: as in production. */
  maxReceipts?: number | undefined;
  /** Default: `keys`. */
  copyMethod?: CopyMethod | undefined;
}

interface AddNodeOptions {
  clockOffsetMs?: number | undefined;
  zone?: string | undefined;
  host?: string | undefined;
  group?: string | undefined;
}

/** A cluster in one process. Create it inside `inVirtualTime`, and then start its nodes. */
export class SimulatedCluster {
  readonly network: SimulatedNetwork;
  /** The members that automatic re-replication has ever removed. */
  readonly replacedIds: Set<string> = new Set();
  installedSnapshots = 0;
  readonly #membership: SimulatedMembership;
  readonly #options: ClusterOptions;
  #nodes: readonly SimulatedNode[] = [];
  #nextNodeNumber = 0;

  constructor(options: ClusterOptions) {
    const { size, clockOffsetsMs = [], zones = [], hosts = [], groups = [] } = options;
    this.#options = options;
    this.network = new SimulatedNetwork((id) => this.#nodes.find((node) => node.id === id));
    this.#membership = new SimulatedMembership(this.network, () => this.#nodes);

    for (let index = 0; index < size; index++) {
      this.addNode({
        clockOffsetMs: clockOffsetsMs[index],
        zone: zones[index],
        host: hosts[index],
        group: groups[index],
      });
    }
  }

  /**
   * The current members, whether up or down, and the replaced ones, which rejoin when they return.
   * It includes the nodes that have yet to join. Later changes do not modify the returned array.
   */
  get nodes(): readonly SimulatedNode[] {
    return this.#nodes;
  }

  /** Adds an empty node. It joins once it is running, and reaches a member among its seeds. */
  addNode({ clockOffsetMs = 0, zone, host, group }: AddNodeOptions = {}): SimulatedNode {
    const isFounder = this.#nextNodeNumber === 0;
    const node: SimulatedNode = new SimulatedNode(`node${this.#nextNodeNumber++}`, {
      network: this.network,
      replicationFactor: this.#options.replicationFactor,
      replaceAfterMs: this.#options.replaceAfterMs,
      isEphemeral: this.#options.isEphemeral,
      cacheBytes: this.#options.cacheBytes,
      maxReceipts: this.#options.maxReceipts,
      clockOffsetMs,
      zone,
      host,
      group,
      onReplace: (id) => this.replacedIds.add(id),
      onPurge: (header) => assertSafeToPurge(node, header, this.#nodes),
      onSnapshotInstall: () => this.installedSnapshots++,
      onStart: async () => {
        if (isFounder && !node.hasClusterId) {
          await node.found();
        }
        await this.#membership.contactSeeds(node);
      },
    });

    node.snapshotBytes = this.#options.copyMethod === "files" ? LARGE_BYTES : undefined;
    this.#nodes = [...this.#nodes, node];
    return node;
  }

  /** Removes a node that has been decommissioned, or that is down and is being forgotten. */
  removeNode(node: SimulatedNode): void {
    this.#nodes = this.#nodes.filter((member) => member !== node);

    // One member is told and spreads the news, including removals that only this node knew of.
    const informed = this.#nodes.find(({ hasClusterId }) => hasClusterId);
    informed?.members.merge(node.members);
    informed?.members.remove(node.id);
  }

  /**
   * Stops a node as the server does on SIGTERM.
   *
   * @returns whether the node withdrew from all its partitions and has therefore left the cluster
   */
  async shutDown(node: SimulatedNode): Promise<boolean> {
    const shouldLeave = await node.replicator.membership.withdraw();
    this.#membership.announceStop(node);
    await node.stop();
    if (shouldLeave) {
      this.removeNode(node);
    }
    return shouldLeave;
  }

  /**
   * Hands off the partitions of a node, stops it and removes it.
   *
   * @throws {DndError} `timeout` if faults block the handoff. The node then stays in the cluster.
   */
  async decommission(node: SimulatedNode): Promise<void> {
    node.isLeaving = true;
    try {
      await node.replicator.membership.decommission(abortAfter(DECOMMISSION_TIMEOUT_MS));
    } catch (error) {
      node.isLeaving = false;
      throw error;
    }

    await node.stop();
    this.removeNode(node);
  }

  /** Steps all clocks forwards, which is far cheaper than simulating that much idle time. */
  advanceClocks(durationMs: number): void {
    for (const node of this.#nodes) {
      node.clockOffsetMs += durationMs;
    }
  }

  /** Restarts forgotten nodes on their old disks. */
  async rejoin(forgottenNodes: readonly SimulatedNode[]): Promise<void> {
    this.#nodes = [...this.#nodes, ...forgottenNodes];
    for (const node of forgottenNodes) {
      await node.start();
    }
  }

  /** Starts every node that is down. */
  async startAll(): Promise<void> {
    for (const node of this.#nodes.filter(({ isUp }) => !isUp)) {
      await node.start();
    }
  }

  async close(): Promise<void> {
    this.#membership.close();
    for (const node of this.#nodes.filter(({ isUp }) => isUp)) {
      await node.stop();
    }
  }
}
