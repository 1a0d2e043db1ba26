// What the Redis Cluster port tells its clients about the cluster. A node gossips the address of
// that port for as long as it is fit to coordinate, and builds its slot map from the members that
// do so and that it reaches. It pings its peers, and treats a silent one like one that drains (see
// silent_peers.ts). All of this is advice, on which no quorum depends. A node that reaches no
// quorum refuses commands with CLUSTERDOWN, so that its clients move to another node.
import { isDeepStrictEqual } from "node:util";
import { invalidArgument } from "@dnd/api";
import { clearInterval, performance, setInterval, sleep } from "@dnd/async";
import { parseHostPort } from "@dnd/gossip";
import { OUTAGE_CONFIRMATION_MS, ownScoreOf, type PeerContact } from "@dnd/replication";
import {
  buildSlotMap,
  type ClusterNode,
  type ClusterState,
  hasLostMaster,
  type SlotMap,
} from "@dnd/resp";
import type { Core } from "../core/core.ts";
import { type NodeMetadata, readMetadata } from "../core/membership/metadata.ts";
import {
  areMostSilent,
  judgePeers,
  type Observation,
  POLL_INTERVAL_MS,
  type Standing,
} from "./silent_peers.ts";

/** Bounds the cost of pings. With more peers, each waits for its turn. */
const MAX_PINGS_PER_POLL = 5;

/**
 * A long pause of this node times out its calls to all peers, which is no evidence against them.
 * The node keeps its earlier view of them until it has had the time to repeat its heartbeats.
 */
const LONG_PAUSE_MS = 2_000;
const RECOVERY_MS = 2_500;

/** How long a stopping node stays in the map without partitions, and then serves outside of it. */
const DRAINING_MS = 1_500;
const WITHDRAWN_MS = 3_000;

const NO_QUORUM = "This node reaches no quorum; use another node";
const NO_CLUSTER = "This node is waiting to join a cluster; see `dnd status`";

type Member = NodeMetadata & { id: string };
type Replicas = ReturnType<Core["replicator"]["status"]["reachableReplicas"]>;

export class Topology {
  readonly #core: Core;
  readonly #address: string;
  readonly #onQuorumLoss: () => void;
  readonly #timer: NodeJS.Timeout;
  #phase: "serving" | "draining" | "withdrawn" = "serving";
  #withdrawal: Promise<void> | undefined;
  #map: SlotMap;
  /** What the map was built from. */
  #inputs: unknown;
  #masterLostAt: number | undefined;
  #hasQuorum = false;
  #replicas: Replicas = new Map();
  #standings = new Map<string, Standing>();
  #quorumSeenAt = -Infinity;
  #refreshedAt = performance.now();
  #resumedAt = -Infinity;

  /** @param address the `host:port` at which clients reach this node's port */
  constructor(core: Core, address: string, onQuorumLoss: () => void) {
    this.#core = core;
    this.#address = address;
    this.#onQuorumLoss = onQuorumLoss;
    this.#map = buildSlotMap(this.#toNode({ id: core.id }), []);
    this.#timer = setInterval(() => this.#poll(), POLL_INTERVAL_MS).unref();
    this.#refresh();
  }

  readonly state = (): ClusterState => {
    // A client that has waited for the node to be ready must not have to wait for the timer too.
    if (!this.#hasQuorum) {
      this.#refresh();
    }
    if (!this.#hasQuorum) {
      const reason = this.#core.replicator.membership.hasJoined ? NO_QUORUM : NO_CLUSTER;
      return { status: "down", map: this.#map, reason };
    }
    return { status: "up", map: this.#map, masterLostAt: this.#masterLostAt };
  };

  /** Leaves the map. If there are clients, resolves once they have had the time to move. */
  withdraw({ hasClients }: { hasClients: boolean }): Promise<void> {
    const { self, nodes } = this.#map;
    const canMove =
      this.#hasQuorum && !this.#core.isClosed() && nodes.some((node) => node !== self);
    this.#withdrawal ??= this.#leaveMap(hasClients && canMove);
    return this.#withdrawal;
  }

  /** Returns to the map, after {@linkcode withdraw} has resolved. */
  resume(): void {
    this.#withdrawal = undefined;
    this.#phase = "serving";
  }

  close(): void {
    clearInterval(this.#timer);
  }

  async #leaveMap(isGradual: boolean): Promise<void> {
    if (isGradual) {
      this.#phase = "draining";
      this.#refresh();
      await sleep(DRAINING_MS);
    }

    this.#phase = "withdrawn";
    this.#refresh();
    if (isGradual) {
      await sleep(WITHDRAWN_MS);
    }
  }

  #poll(): void {
    if (this.#core.isClosed()) {
      return;
    }

    const contacts = [...this.#core.replicator.status.contacts()];
    // Judge no peer before it has been reached. Connecting to a distant one takes long.
    const observations = new Map(
      contacts.map(([id, link]) => [
        id,
        link && this.#replicas.has(id) ? observe(link) : undefined,
      ]),
    );
    this.#standings = judgePeers(this.#standings, observations);
    pingInTurn(contacts.flatMap(([, link]) => link ?? []));
    this.#refresh();
  }

  #refresh(): void {
    const core = this.#core;
    const { status, quarantine } = core.replicator;
    if (core.isClosed()) {
      return;
    }

    const now = performance.now();
    if (now - this.#refreshedAt >= LONG_PAUSE_MS) {
      this.#resumedAt = now;
    }
    this.#refreshedAt = now;
    const keepsView = this.#hasQuorum && now - this.#resumedAt < RECOVERY_MS;

    // Gaining a quorum takes the reports of peers, but a new peer that has yet to report does not
    // end one. A single node would otherwise drop its clients when a slow peer joins it.
    const seesQuorum = keepsView || this.#seesQuorum();
    if (seesQuorum) {
      this.#hasQuorum = true;
      this.#quorumSeenAt = now;
    } else if (
      this.#hasQuorum &&
      now - this.#quorumSeenAt >= OUTAGE_CONFIRMATION_MS &&
      !this.#seesQuorum({ includesNewPeers: true })
    ) {
      this.#hasQuorum = false;
      this.#onQuorumLoss();
    }

    const isFit = this.#hasQuorum && status.hasCaughtUp && !quarantine.isOutdated;
    const own = {
      redisCluster: isFit && this.#phase !== "withdrawn" ? this.#address : undefined,
      draining: this.#phase === "draining" ? true : undefined,
    };
    core.advertise(own).catch((error: unknown) => {
      core.failures.report("advertising the Redis Cluster port", error);
    });

    // A node that is cut off would claim all slots, and draw the clients away from its peers.
    if (seesQuorum) {
      this.#replicas = keepsView ? this.#replicas : status.reachableReplicas();
      this.#updateMap({ id: core.id, weight: core.settings.weight, ...own });
    }
  }

  #seesQuorum(reach?: { includesNewPeers: boolean }): boolean {
    const core = this.#core;
    const needsQuorum = core.settings.redisConsistency === "quorum";
    return core.replicator.membership.hasJoined && !(needsQuorum && core.isCutOff(reach));
  }

  /** Whether most peers that the map was built from have fallen silent since. */
  #seemsCutOff(): boolean {
    const peers = [...this.#replicas.keys()].flatMap((id) => this.#standings.get(id) ?? []);
    return this.#core.settings.redisConsistency === "quorum" && areMostSilent(peers);
  }

  #updateMap(own: Member): void {
    const { gossip, replicator } = this.#core;
    const replicas = this.#replicas;
    const peers = gossip
      .members()
      .filter(({ self }) => !self)
      .map((member): Member => ({ id: member.id, ...readMetadata(member) }))
      .map((peer) =>
        this.#standings.get(peer.id)?.isDemoted ? { ...peer, draining: true } : peer,
      );

    const bitmaps = [...replicas].map(([id, partitions]) => [id, partitions.toBytes()]);
    const inputs = [own, peers, bitmaps, replicator.membership.replicationFactor];
    if (isDeepStrictEqual(inputs, this.#inputs)) {
      return;
    }

    const self = this.#toNode(own, replicas.get(own.id));
    const advertised = peers.filter(({ id, redisCluster }) => redisCluster && replicas.has(id));
    const available = this.#withUniqueAddress(advertised)
      .map((peer) => this.#toNode(peer, replicas.get(peer.id)))
      .concat(own.redisCluster === undefined ? [] : [self])
      .sort((a, b) => a.id.localeCompare(b.id));

    const map = buildSlotMap(self, available);
    if (this.#inputs !== undefined && hasLostMaster(this.#map, map)) {
      this.#masterLostAt = performance.now();
    }
    this.#map = map;
    this.#inputs = inputs;
  }

  /** A redirect to an address that several nodes share could lead back to the same node forever. */
  #withUniqueAddress(peers: Member[]): Member[] {
    const addresses = [this.#address, ...peers.map(({ redisCluster }) => redisCluster)];
    const shared = addresses.filter((address, index) => addresses.indexOf(address) < index);
    if (shared.length > 0) {
      const error = invalidArgument(
        `several nodes advertise ${shared[0]}. Give each its own --redis-cluster-advertise`,
      );
      this.#core.failures.report("routing Redis Cluster clients", error);
    }
    return peers.filter(({ redisCluster }) => !shared.includes(redisCluster));
  }

  #toNode(member: Member, inSync?: { has(partition: number): boolean }): ClusterNode {
    const { id, redisCluster = this.#address, draining = false } = member;
    const { membership } = this.#core.replicator;
    return {
      id,
      ...parseHostPort(redisCluster),
      isDraining: draining,
      isReplicaOf: (partition) =>
        inSync?.has(partition) === true && membership.preferenceList(partition).includes(id),
      seemsAlive: () => (id === this.#core.id ? !this.#seemsCutOff() : this.#core.seemsAlive(id)),
      scoreFor: (partition) => ownScoreOf(partition, member),
    };
  }
}

function observe({ hasUnansweredPing, expectedPingMs }: PeerContact): Observation {
  return { hasUnansweredPing, allowanceMs: expectedPingMs };
}

function pingInTurn(links: PeerContact[]): void {
  links
    .sort((a, b) => a.pingedAt - b.pingedAt)
    .slice(0, MAX_PINGS_PER_POLL)
    .forEach((link) => link.ping());
}
