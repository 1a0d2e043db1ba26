// The fault injector of a random run. The name is Jepsen's.
//
// The README lists the faults that it avoids, each with its reason. Any violation that the checker
// finds is a bug, and never a reason to extend that list.
import type { RpcName } from "@dnd/protocol";
import type { ReplicationFactor } from "@dnd/replication";
import type { SimulatedCluster } from "../cluster/cluster.ts";
import { SimulatedDisk } from "../cluster/disk.ts";
import { tolerateFault } from "../cluster/errors.ts";
import { groupFaults, randomGroup } from "../cluster/groups.ts";
import { randomLinkShape, randomSupportedShape } from "../cluster/links.ts";
import type { Rpc } from "../cluster/network.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { REGISTER_EXPIRY_MS } from "../cluster/registers.ts";
import { chance, pick, randomInt } from "../prng.ts";
import {
  DAY_MS,
  HOUR_MS,
  MINUTE_MS,
  SECOND_MS,
  skipTime,
  sleep,
  YEAR_MS,
} from "../virtual_time.ts";
import { isRedundant } from "./redundancy.ts";

const MAX_FAULT_INTERVAL_MS = 5 * SECOND_MS;
const MAX_STALL_MS = 20 * SECOND_MS;
const MAX_EXECUTION_DELAY_MS = 15 * SECOND_MS;
const MAX_LOSS_RATE = 0.3;
const MESSAGE_SIZE_LIMITS = [1_450, 9_000];
const ROTTING_ROWS = 4;
const MAX_SHORT_LIFETIME_MS = 3 * SECOND_MS;

/** Nodes are decommissioned only from a cluster larger than this. */
const MIN_NODES = 3;

/** Nodes join only a cluster smaller than this. */
const JOIN_THRESHOLD = 6;

const REPLICATION_FACTORS: readonly ReplicationFactor[] = ["all", 1, 2, 3, 4];

const CLOCK_STEPS_MS = [800, 5 * SECOND_MS, 5 * MINUTE_MS, 3 * HOUR_MS, 8 * DAY_MS, 20 * YEAR_MS];

/** Returns the drift of a clock that counts as right: up to 20 s, and mostly below a second. */
export function randomClockOffsetMs(): number {
  return (randomInt(41) - 20) * pick([20, 45, SECOND_MS]);
}

interface NemesisOptions {
  /** Whether nodes get replica groups, change them, and crash with them. */
  hasGroups: boolean;
  onDiskLoss: (disk: SimulatedDisk) => void;
}

export class Nemesis {
  readonly #cluster: SimulatedCluster;
  readonly #hasGroups: boolean;
  readonly #onDiskLoss: (disk: SimulatedDisk) => void;
  /** The one node whose clock may be wrong in this run. */
  #clockVictim: SimulatedNode | undefined;

  constructor(cluster: SimulatedCluster, { hasGroups, onDiskLoss }: NemesisOptions) {
    this.#cluster = cluster;
    this.#hasGroups = hasGroups;
    this.#onDiskLoss = onDiskLoss;
  }

  /** Injects a random fault every few seconds. Faults remain until {@linkcode recover}. */
  async run(durationMs: number): Promise<void> {
    const endsAt = Date.now() + durationMs;
    this.#cluster.network.executionDelayMs = delaySomeWrites;

    while (Date.now() < endsAt) {
      await sleep(randomInt(MAX_FAULT_INTERVAL_MS));
      await this.#injectFault();
    }

    // The nodes that can confirm the time remove their registers, while the others keep theirs.
    if (chance(1 / 2)) {
      skipTime(REGISTER_EXPIRY_MS);
      await sleep(MAX_FAULT_INTERVAL_MS);
    }
  }

  /**
   * Repairs the network, waits for the messages that were held back, and starts all nodes. One link
   * may stay narrow: it is within the supported network, so the cluster must recover over it.
   */
  async recover(): Promise<void> {
    const { network } = this.#cluster;
    network.executionDelayMs = () => undefined;
    network.heal();
    if (chance(1 / 3)) {
      network.links.shape(pick(this.#cluster.nodes), randomSupportedShape());
    }
    if (this.#clockVictim !== undefined) {
      this.#clockVictim.clockOffsetMs = 0;
    }

    // All seeds of a node may have left the cluster, which takes an operator to correct.
    for (const node of this.#cluster.nodes) {
      node.seeds = undefined;
    }

    await sleep(Math.max(MAX_STALL_MS, MAX_EXECUTION_DELAY_MS));
    await this.#cluster.startAll();
  }

  async #injectFault(): Promise<void> {
    const { network, nodes } = this.#cluster;
    const node = pick(nodes);

    const faults: (() => void | Promise<void>)[] = [
      // A fault that is listed twice is twice as likely as the others.
      () => this.#crashOrRestart(node),
      () => this.#crashOrRestart(node),
      () => this.#cutPower(),
      () => network.isolate(nodes.filter(() => chance(1 / 2))),
      () => network.isolate([]),
      () => network.heal(),
      () => network.heal(),
      () => network.cutLink(node, pick(nodes)),
      () => network.stall(node, randomInt(MAX_STALL_MS)),
      () => network.links.shape(node, randomLinkShape()),
      () => network.links.shape(node, { maxMessageBytes: pick(MESSAGE_SIZE_LIMITS) }),
      () => network.dropConnections(node),
      () => this.#changeLossRate(),
      () => this.#dropRpcs(node),
      () => this.#stepClock(node),
      () => this.#stepClock(node),
      () => this.#shutDown(node),
      () => this.#addNodes(),
      () => this.#addShortLivedNode(),
      () => this.#decommission(node),
      () => this.#destroyAndReplace(node),
      () => this.#loseDataSilently(node),
      () => this.#failReads(node),
      () => this.#rotRows(node),
      () => this.#changeReplicationFactor(node),
      ...(this.#hasGroups ? groupFaults(node, nodes) : []),
    ];
    await pick(faults)();
  }

  async #crashOrRestart(node: SimulatedNode): Promise<void> {
    if (node.isUp) {
      node.crash();
    } else {
      await node.start();
    }
  }

  /** Crashes all nodes at the same instant, and restarts most of them. */
  async #cutPower(): Promise<void> {
    const { nodes } = this.#cluster;
    for (const node of nodes.filter(({ isUp }) => isUp)) {
      node.crash();
    }
    for (const node of nodes.filter(() => chance(3 / 4))) {
      await node.start();
    }
  }

  /** Steps one clock forwards or backwards. Half of the time, its node restarts as well. */
  async #stepClock(candidate: SimulatedNode): Promise<void> {
    const node = (this.#clockVictim ??= candidate);
    node.clockOffsetMs = pick([-1, 1]) * pick(CLOCK_STEPS_MS);

    if (node.isUp && chance(1 / 2)) {
      node.crash();
      await node.start();
    }
  }

  #changeLossRate(): void {
    this.#cluster.network.lossRate = chance(1 / 2) ? 0 : Math.random() * MAX_LOSS_RATE;
  }

  /** Blocks a node's incoming RPCs, its outgoing ones, or both. Gossip still reports it alive. */
  #dropRpcs({ id }: SimulatedNode): void {
    this.#cluster.network.shouldDrop = pick<(rpc: Rpc) => boolean>([
      ({ to }) => to === id,
      ({ from }) => from === id,
      ({ from, to }) => from === id || to === id,
    ]);
  }

  async #shutDown(node: SimulatedNode): Promise<void> {
    if (node.isUp) {
      await this.#cluster.shutDown(node);
    }
  }

  async #addNodes(): Promise<void> {
    if (this.#canAddNodes()) {
      const count = 1 + randomInt(3);
      const group = this.#chooseGroup();
      await Promise.all(Array.from({ length: count }, () => this.#join({ group })));
    }
  }

  /** Adds a node that shuts down again, before, during or after its bootstrap. */
  async #addShortLivedNode(): Promise<void> {
    if (this.#canAddNodes()) {
      const node = await this.#join();
      await sleep(randomInt(MAX_SHORT_LIFETIME_MS));
      await this.#shutDown(node);
    }
  }

  #chooseGroup(): string | undefined {
    return this.#hasGroups ? randomGroup() : undefined;
  }

  #canAddNodes(): boolean {
    return this.#cluster.nodes.length < JOIN_THRESHOLD;
  }

  /** Starts a node on either side of a network partition. Its seeds may be down, or new as well. */
  async #join({ group } = { group: this.#chooseGroup() }): Promise<SimulatedNode> {
    const { network, nodes } = this.#cluster;
    const node = this.#cluster.addNode({ clockOffsetMs: randomClockOffsetMs(), group });
    if (chance(1 / 2)) {
      node.seeds = [pick(nodes), pick(nodes)];
    }

    network.placeBeside(node, pick(nodes));
    await node.start();
    return node;
  }

  async #decommission(node: SimulatedNode): Promise<void> {
    const members = this.#cluster.nodes.filter(({ hasClusterId }) => hasClusterId);
    if (node.isUp && members.length > MIN_NODES) {
      // Earlier faults may block the handoff.
      await this.#cluster.decommission(node).catch(tolerateFault);
    }
  }

  /** Destroys a node with its disk, forgets it, and starts an empty one. */
  async #destroyAndReplace(node: SimulatedNode): Promise<void> {
    if (!isRedundant(node, this.#cluster.nodes)) {
      return;
    }
    if (node.isUp) {
      node.crash();
    }

    this.#cluster.removeNode(node);
    this.#onDiskLoss(node.disk);
    await this.#join();
  }

  /** Restarts a node without its store, without its last commits, or without some earlier ones. */
  async #loseDataSilently(node: SimulatedNode): Promise<void> {
    const { network, nodes } = this.#cluster;
    if (!isRedundant(node, nodes)) {
      return;
    }
    if (node.isUp) {
      node.crash();
    }

    const { disk } = node;
    const lost = { start: randomInt(disk.witnessedBatchCount), count: pick([1, 100, Infinity]) };
    const losesStore = disk.witnessedBatchCount === 0 || chance(1 / 4);
    node.disk = losesStore ? new SimulatedDisk() : disk.copy(lost);
    this.#onDiskLoss(disk);

    if (chance(1 / 2)) {
      network.isolate([pick(nodes)]);
    }
    await node.start();
  }

  /** Makes some reads of a disk fail for a while. After a crash, that hits the digests' rebuild. */
  async #failReads(node: SimulatedNode): Promise<void> {
    if (node.isUp && chance(1 / 2)) {
      node.crash();
    }

    const endsAt = Date.now() + randomInt(MAX_STALL_MS);
    const rates = { get: pick([0, 0.02]), scan: pick([0.1, 1]) };
    // A store that cannot read its commit number does not open at all.
    node.disk.shouldFailRead = (kind, rowName) =>
      Date.now() < endsAt && !rowName.startsWith("c/") && chance(rates[kind]);

    if (!node.isUp) {
      await node.start();
    }
  }

  /** Corrupts rows of which other nodes have a copy. Half of the time, a node is joining. */
  async #rotRows(node: SimulatedNode): Promise<void> {
    if (this.#canAddNodes() && chance(1 / 2)) {
      await this.#join();
    }

    for (let count = 0; count < ROTTING_ROWS; count++) {
      await sleep(randomInt(SECOND_MS));
      const { nodes } = this.#cluster;
      const victim = pick([node, ...nodes.slice(-1)]);
      if (!victim.isUp || !isRedundant(victim, nodes)) {
        continue;
      }

      const { disk } = victim;
      const hasCopy = (key: string) =>
        nodes.some((other) => other !== victim && other.disk.has(key, disk.versionOf(key)));
      const hasRotted = (key: string) => nodes.some((member) => member.disk.rottedKeys.has(key));
      const keys = disk.keys.filter((key) => hasCopy(key) && !hasRotted(key));
      if (keys.length > 0) {
        disk.corrupt(pick(keys), pick(["value", "index"]));
      }
      // A compaction hides the rot from the checksums of a snapshot's files.
      if (count % 2 === 1) {
        disk.compact();
      }

      // Corruption that stays unnoticed would add up with the next fault, which may destroy a disk.
      disk.shouldFailRead = () => false;
      await victim.findCorruption();
    }
  }

  async #changeReplicationFactor(node: SimulatedNode): Promise<void> {
    if (node.isUp) {
      await node.replicator.membership
        .setReplicationFactor(pick(REPLICATION_FACTORS))
        .catch(tolerateFault);
    }
  }
}

function delaySomeWrites(name: RpcName): number | undefined {
  const isWrite = name === "Replicate" || name === "Paxos";
  return isWrite && chance(1 / 100) ? randomInt(MAX_EXECUTION_DELAY_MS) : undefined;
}
