// A stand-in for the gossip protocol, which has its own simulator in @dnd/gossip.
//
// It keeps the properties that matter to replication: each node has its own member list, changes
// spread only between nodes that can reach each other, and failures are detected with a delay.
// A new node knows only its seeds, and is invisible until one of them has let it join.
import type { SimulatedNetwork } from "./network.ts";
import type { SimulatedNode } from "./node.ts";

const GOSSIP_INTERVAL_MS = 1_000;

/** How long a peer must be unreachable before a node considers it down. */
const FAILURE_DETECTION_MS = 3_000;

const TICKS_PER_PRESENCE_RECORD = 10;

export class SimulatedMembership {
  readonly #network: SimulatedNetwork;
  readonly #nodes: () => readonly SimulatedNode[];
  /** When each broken link was first noticed, by {@linkcode linkKey}. */
  readonly #unreachableSince = new Map<string, number>();
  /** The links whose observer has heard the peer announce its shutdown, and nothing since. */
  readonly #stoppedLinks = new Set<string>();
  /** The zone and the host of every node that has ever been a member. */
  readonly #locations = new Map<string, Pick<SimulatedNode, "zone" | "host">>();
  readonly #timer = setInterval(() => this.#tick(), GOSSIP_INTERVAL_MS);
  #tickCount = 0;

  constructor(network: SimulatedNetwork, nodes: () => readonly SimulatedNode[]) {
    this.#network = network;
    this.#nodes = nodes;
  }

  /** Lets a starting node join, and learn the members. If no seed responds, each tick retries. */
  async contactSeeds(node: SimulatedNode): Promise<void> {
    this.#locations.set(node.id, { zone: node.zone, host: node.host });
    if (node.hasClusterId) {
      return;
    }

    await this.#tryToJoin(node);
    if (node.isUp && node.hasClusterId) {
      this.#gossip(node);
    }
  }

  /** Tells the nodes that can reach a node that it is about to stop. */
  announceStop(node: SimulatedNode): void {
    for (const { id, isUp } of this.#nodes()) {
      if (isUp && this.#network.canReach(id, node.id)) {
        this.#stoppedLinks.add(linkKey(id, node.id));
      }
    }
  }

  close(): void {
    clearInterval(this.#timer);
  }

  #tick(): void {
    this.#tickCount++;

    for (const node of this.#nodes().filter(({ isUp }) => isUp)) {
      if (!node.hasClusterId) {
        // The node announces itself in the next tick, so a fault can come in between.
        void this.#tryToJoin(node);
        continue;
      }

      this.#gossip(node);
      node.rejoinIfRemoved();
      if (this.#tickCount % TICKS_PER_PRESENCE_RECORD === 0) {
        node.recordPresence();
      }
    }
  }

  async #tryToJoin(node: SimulatedNode): Promise<void> {
    const seed = this.#seedsOf(node).find(
      (candidate) =>
        candidate.hasClusterId &&
        this.#network.canReach(node.id, candidate.id) &&
        candidate.replicator.membership.hasJoined,
    );
    if (seed !== undefined) {
      await node.joinThrough(seed);
    }
  }

  #seedsOf({ seeds }: SimulatedNode): readonly SimulatedNode[] {
    return seeds ?? this.#nodes();
  }

  #gossip(node: SimulatedNode): void {
    for (const peer of this.#nodes().filter(({ hasClusterId }) => hasClusterId)) {
      this.#probe(node, peer);
    }
    this.#updatePeers(node);
    node.replicator.membership.membersChanged();
  }

  /** Records whether a node can reach a peer. If it can, it learns what the peer knows. */
  #probe(node: SimulatedNode, peer: SimulatedNode): void {
    const link = linkKey(node.id, peer.id);
    if (!this.#network.canReach(node.id, peer.id)) {
      this.#unreachableSince.set(link, this.#unreachableSince.get(link) ?? Date.now());
      return;
    }
    this.#unreachableSince.delete(link);
    this.#stoppedLinks.delete(link);

    const areInContact = node.members.has(peer.id) || peer.members.has(node.id);
    if (areInContact || this.#seedsOf(node).includes(peer)) {
      node.members.merge(peer.members);
    }
  }

  #updatePeers(node: SimulatedNode): void {
    const peerIds = node.members.memberIds.filter((id) => id !== node.id);

    node.peers = peerIds.map((id) => ({
      id,
      address: id,
      name: this.#nodes().find((peer) => peer.id === id)?.name ?? id,
      ...this.#locations.get(id),
      group: node.members.groupOf(id),
      isAlive: this.#appearsAlive(node.id, id),
      isStopped: this.#stoppedLinks.has(linkKey(node.id, id)),
      isLeaving: this.#nodes().some((peer) => peer.id === id && peer.isLeaving),
    }));
  }

  #appearsAlive(observerId: string, peerId: string): boolean {
    const link = linkKey(observerId, peerId);
    const since = this.#unreachableSince.get(link);
    const hasFailed = since !== undefined && Date.now() - since >= FAILURE_DETECTION_MS;
    return !hasFailed && !this.#stoppedLinks.has(link);
  }
}

function linkKey(observerId: string, peerId: string): string {
  return `${observerId} ${peerId}`;
}
