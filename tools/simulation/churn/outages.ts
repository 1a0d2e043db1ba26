// The faults of a churn run. Each lasts for hours, until a later one or `recover` ends it.
import type { SimulatedCluster } from "../cluster/cluster.ts";
import { SimulatedDisk } from "../cluster/disk.ts";
import { groupFaults, randomGroup } from "../cluster/groups.ts";
import { randomLinkShape } from "../cluster/links.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { chance, pick, randomInt } from "../prng.ts";
import { isRedundant } from "../random/redundancy.ts";
import { DAY_MS, HOUR_MS, MINUTE_MS, SECOND_MS, sleep, YEAR_MS } from "../virtual_time.ts";

const MAX_NODES = 5;
const CLOCK_STEPS_MS = [20 * MINUTE_MS, 5 * HOUR_MS, 8 * DAY_MS, YEAR_MS];

interface Backup {
  node: SimulatedNode;
  repairedAt: number;
  restore: ReturnType<SimulatedNode["backUp"]>;
}

interface OutageOptions {
  /** Whether nodes get replica groups, change them, and crash with them. */
  hasGroups: boolean;
  beforeLoss: (disk: SimulatedDisk) => void;
}

export class Outages {
  /** The nodes that were forgotten, restored or damaged. No other may quarantine anything. */
  readonly victims: Set<SimulatedNode> = new Set();
  readonly #cluster: SimulatedCluster;
  readonly #hasGroups: boolean;
  readonly #beforeLoss: (disk: SimulatedDisk) => void;
  readonly #clockVictim: SimulatedNode;
  readonly #backups: Backup[] = [];
  /** Every key that a disk has had, including those that are purged by now. */
  readonly #keys = new Set<string>();
  #hasLostStore = false;

  constructor(cluster: SimulatedCluster, { hasGroups, beforeLoss }: OutageOptions) {
    this.#cluster = cluster;
    this.#hasGroups = hasGroups;
    this.#beforeLoss = beforeLoss;
    this.#clockVictim = pick(cluster.nodes);
  }

  async injectFault(): Promise<void> {
    const { network, nodes } = this.#cluster;
    const node = pick(nodes);
    node.disk.keys.forEach((key) => this.#keys.add(key));
    if (node.isUp && node.hasClusterId) {
      this.#backups.push({ node, repairedAt: node.map.repairedAt, restore: node.backUp() });
    }

    const faults: (() => void | Promise<void>)[] = [
      () => (node.isUp ? node.crash() : node.start()),
      () => network.isolate([node]),
      () => network.isolate([node, pick(nodes)]),
      () => network.cutLink(node, pick(nodes)),
      () => network.links.shape(node, pick([randomLinkShape(), { maxMessageBytes: 1_450 }])),
      () => this.#stepClock(),
      () => this.#addNode(),
      () => this.#forget(node),
      () => this.#restore(pick(this.#backups)),
      () => this.#damage(node),
      ...(this.#hasGroups ? groupFaults(node, nodes) : []),
    ];
    // The next fault often strikes just as the previous ones end.
    if (chance(1 / 3)) {
      await this.#reconnect();
    }
    await pick(faults)();
  }

  /** Empties a store, unless that would lose data. Its file copy is slow enough to meet faults. */
  async replaceDisk(): Promise<void> {
    const node = pick(this.#cluster.nodes);
    if (node.isUp && this.#tryToSacrifice(node)) {
      node.crash();
      this.#beforeLoss(node.disk);
      node.disk = new SimulatedDisk();
      node.onSnapshotStep = () => sleep(randomInt(SECOND_MS));
      await node.start();
      await sleep(randomInt(8 * SECOND_MS));
    }
  }

  /** Ends all faults. The cluster must become healthy before the next. */
  async recover(): Promise<void> {
    this.#clockVictim.clockOffsetMs = 0;
    this.#hasLostStore = false;
    await this.#reconnect();
  }

  async #reconnect(): Promise<void> {
    this.#cluster.network.heal();
    await this.#cluster.startAll();
  }

  /** Half of the time, the node restarts with no peer that could correct it. */
  async #stepClock(): Promise<void> {
    const node = this.#clockVictim;
    node.clockOffsetMs = pick([-1, 1]) * pick(CLOCK_STEPS_MS);
    if (node.isUp && chance(1 / 2)) {
      node.crash();
      this.#cluster.network.isolate([node]);
      await node.start();
    }
  }

  async #addNode(): Promise<void> {
    if (this.#cluster.nodes.length < MAX_NODES) {
      await this.#cluster.addNode({ group: this.#hasGroups ? randomGroup() : undefined }).start();
    }
  }

  /** The node keeps its disk, and may keep running. */
  async #forget(node: SimulatedNode): Promise<void> {
    const { network, nodes } = this.#cluster;
    const informed = nodes.find((other) => other !== node && other.isUp && other.hasClusterId);
    if (informed !== undefined && this.#tryToSacrifice(node)) {
      network.isolate([node]);
      informed.members.remove(node.id);
      await informed.replicator.membership.releaseHorizon(node.id);
    }
  }

  /** The operator deletes the placement as documented, unless the horizon has passed the copy. */
  async #restore({ node, repairedAt, restore }: Backup): Promise<void> {
    const keepsPlacement = this.#cluster.nodes.every(
      (other) => other.isUp && (other.replicator.status.purgeHorizon ?? -1) >= repairedAt,
    );
    if (this.#tryToSacrifice(node)) {
      this.#beforeLoss(node.disk);
      await restore({ keepsPlacement });
    }
  }

  /** The node loses its store, or a table, which reveals the values that its rows had replaced. */
  async #damage(node: SimulatedNode): Promise<void> {
    if (node.isUp && this.#tryToSacrifice(node)) {
      node.crash();
      this.#beforeLoss(node.disk);
      if (chance(1 / 4)) {
        node.disk = new SimulatedDisk();
      } else {
        [...this.#keys].filter(() => chance(1 / 2)).forEach((key) => node.disk.revealValue(key));
        node.disk.loseCommitRecord();
      }
      await node.start();
    }
  }

  /** Quorums survive the loss of one store, but not that of their last copy. */
  #tryToSacrifice(node: SimulatedNode): boolean {
    if (this.#hasLostStore || !node.hasClusterId || !isRedundant(node, this.#cluster.nodes)) {
      return false;
    }
    this.#hasLostStore = true;
    this.victims.add(node);
    return true;
  }
}
