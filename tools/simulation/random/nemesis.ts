// The fault injector of a random run. The name is Jepsen's.
//
// It avoids only those faults that no replicated store could survive, such as destroying the last
// copy of a key. Any violation that the checker finds is therefore a bug.
import type { RpcName } from "@dnd/protocol";
import type { ReplicationFactor } from "@dnd/replication";
import type { SimulatedCluster } from "../cluster/cluster.ts";
import { SimulatedDisk } from "../cluster/disk.ts";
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
  waitUntil,
  YEAR_MS,
} from "../virtual_time.ts";

const MAX_FAULT_INTERVAL_MS = 5 * SECOND_MS;
const MAX_STALL_MS = 20 * SECOND_MS;
const MAX_EXECUTION_DELAY_MS = 15 * SECOND_MS;
const MAX_LOSS_RATE = 0.3;
const ROTTING_ROWS = 4;
const JOIN_TIMEOUT_MS = 8 * SECOND_MS;
const MAX_SHORT_LIFETIME_MS = 3 * SECOND_MS;

/** Nodes are removed only from a cluster larger than this. */
const MIN_NODES = 3;

/** Nodes join only a cluster smaller than this. */
const JOIN_THRESHOLD = 6;

const REPLICATION_FACTORS: readonly ReplicationFactor[] = ["all", 1, 2, 3, 4];

const CLOCK_STEPS_MS = [800, 5 * SECOND_MS, 5 * MINUTE_MS, 3 * HOUR_MS, 8 * DAY_MS, 20 * YEAR_MS];

/** Returns the drift of a clock that counts as right: up to 20 s, and mostly below a second. */
export function randomClockOffsetMs(): number {
  return (randomInt(41) - 20) * pick([20, 45, SECOND_MS]);
}

export class Nemesis {
  readonly #cluster: SimulatedCluster;
  readonly #onDiskLoss: () => void;
  /** The one node whose clock may be wrong in this run. */
  #clockVictim: SimulatedNode | undefined;

  constructor(cluster: SimulatedCluster, { onDiskLoss }: { onDiskLoss: () => void }) {
    this.#cluster = cluster;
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

  /** Repairs the network, waits for the messages that were held back, and starts all nodes. */
  async recover(): Promise<void> {
    const { network } = this.#cluster;
    network.executionDelayMs = () => undefined;
    network.heal();
    if (this.#clockVictim !== undefined) {
      this.#clockVictim.clockOffsetMs = 0;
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
      () => network.cutLink(node, pick(nodes)),
      () => network.stall(node, randomInt(MAX_STALL_MS)),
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
    if (node.isUp && (await this.#cluster.shutDown(node))) {
      // The node takes its disk with it, and the faults may have kept it from pushing its writes.
      this.#onDiskLoss();
    }
  }

  async #addNodes(): Promise<void> {
    if (this.#canAddNodes()) {
      const count = 1 + randomInt(3);
      await Promise.all(Array.from({ length: count }, () => this.#join()));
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

  #canAddNodes(): boolean {
    const { nodes } = this.#cluster;
    // New nodes that reach only each other found a cluster of their own, as guarantees.md says. A
    // founder that went down before it learned the replication factor is still a new node.
    const running = nodes.filter(({ isUp }) => isUp);
    const canFindCluster =
      running.length === nodes.length ||
      running.some(({ replicator }) => replicator.replicationFactor !== undefined);
    return nodes.length < JOIN_THRESHOLD && canFindCluster;
  }

  /** Adds a node on a healthy network, so that it can learn the cluster's replication factor. */
  async #join(): Promise<SimulatedNode> {
    this.#cluster.network.heal();
    const node = this.#cluster.addNode({ clockOffsetMs: randomClockOffsetMs() });
    await node.start();

    await waitUntil(() => node.replicator.replicationFactor !== undefined, {
      timeoutMs: JOIN_TIMEOUT_MS,
      intervalMs: 100,
    });
    return node;
  }

  async #decommission(node: SimulatedNode): Promise<void> {
    if (node.isUp && this.#cluster.nodes.length > MIN_NODES) {
      // Earlier faults may block the handoff.
      await Promise.allSettled([this.#cluster.decommission(node)]);
    }
  }

  /** Destroys a node with its disk, provided that its partitions have other in-sync replicas. */
  async #destroyAndReplace(node: SimulatedNode): Promise<void> {
    if (this.#cluster.nodes.length > MIN_NODES && (await this.#waitUntilRedundant())) {
      this.#onDiskLoss();
      node.crash();
      this.#cluster.removeNode(node);
      await this.#join();
    }
  }

  /** Restarts a node without its store, without its last commits, or without some earlier ones. */
  async #loseDataSilently(node: SimulatedNode): Promise<void> {
    if (await this.#waitUntilRedundant()) {
      this.#onDiskLoss();
      node.crash();
      const start = randomInt(node.disk.witnessedBatchCount);
      const lost = { start, count: pick([1, 100, Infinity]) };
      node.disk = chance(1 / 4) ? new SimulatedDisk() : node.disk.copy(lost);
      this.#cluster.network.isolate([pick(this.#cluster.nodes)]);
      await node.start();
    }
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
    if (!(await this.#waitUntilRedundant())) {
      return;
    }
    if (this.#canAddNodes() && chance(1 / 2)) {
      await this.#join();
    }

    for (let count = 0; count < ROTTING_ROWS; count++) {
      await sleep(randomInt(SECOND_MS));
      const { nodes } = this.#cluster;
      const victim = pick([node, ...nodes.slice(-1)]);
      const { disk } = victim;
      const copiesOf = (key: string) =>
        nodes.filter((member) => member.disk.versionOf(key) === disk.versionOf(key)).length;
      const hasRotted = (key: string) => nodes.some((member) => member.disk.rottedKeys.has(key));
      const keys = disk.keys.filter((key) => copiesOf(key) > 2 && !hasRotted(key));
      if (keys.length > 0) {
        disk.corrupt(pick(keys), pick(["value", "index"]));
      }

      // Corruption that stays unnoticed would add up with the next fault, which may destroy a disk.
      disk.shouldFailRead = () => false;
      await victim.findCorruption();
    }
  }

  /** Heals the network, and returns whether every partition then has several in-sync replicas. */
  async #waitUntilRedundant(): Promise<boolean> {
    const { network, nodes } = this.#cluster;
    if (!nodes.every((member) => member.isUp && member.replicator.replicationFactor !== 1)) {
      return false;
    }

    network.heal();
    return waitUntil(() => nodes.every(({ replicator }) => replicator.pendingPartitions === 0), {
      timeoutMs: MINUTE_MS,
      intervalMs: 500,
    });
  }

  async #changeReplicationFactor(node: SimulatedNode): Promise<void> {
    if (node.isUp) {
      await node.replicator.setReplicationFactor(pick(REPLICATION_FACTORS));
    }
  }
}

function delaySomeWrites(name: RpcName): number | undefined {
  const isWrite = name === "Replicate" || name === "Paxos";
  return isWrite && chance(1 / 100) ? randomInt(MAX_EXECUTION_DELAY_MS) : undefined;
}
