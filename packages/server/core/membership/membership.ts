// Adapts gossip's view of the cluster to what replication needs.
import { isIP } from "node:net";
import process from "node:process";
import { isDeepStrictEqual } from "node:util";
import { invalidArgument, type Issue } from "@dnd/api";
import { lacksNameServer } from "@dnd/async";
import {
  type DepartedMember,
  type GossipMember,
  type GossipNode,
  type SavedMembership,
  memberStates,
  parseHostPort,
} from "@dnd/gossip";
import { type Peer, type Replicator, supportsWebSockets } from "@dnd/replication";
import type { VersionedMap } from "@dnd/store";
import { needsLocalKey } from "../../access/local_key.ts";
import type { Logger, NodeSettings } from "../../options.ts";
import type { StartupContext } from "../startup/startup_context.ts";
import { foreignClusterIssue } from "./cluster_id.ts";
import type { Founding } from "./founding.ts";
import { checkGroups } from "./groups.ts";
import { readMetadata } from "./metadata.ts";
import { checkSharedHost } from "./shared_host.ts";

/**
 * The members with which this node replicates. The replicator and the RPC server start before
 * gossip does, so until {@linkcode NodeMembership.connect} is called, no peers are known.
 */
export class NodeMembership {
  readonly #logger: Logger;
  readonly #ephemeral: boolean;
  readonly #machine: string | undefined;
  #gossip: GossipNode | undefined;
  #founding: Founding | undefined;
  #replicator: Replicator | undefined;
  #self: Peer | undefined;
  #peers: Peer[] = [];

  /** What the previous run knew. It applies until gossip is connected. */
  #saved: { clusterId: string | undefined; departedIds: Set<string> } | undefined;

  /** @param saved the membership that the previous run of this node saved, if any */
  constructor(
    saved: SavedMembership | undefined,
    { logger, settings }: Pick<StartupContext, "logger" | "settings">,
  ) {
    this.#logger = logger;
    this.#ephemeral = settings.ephemeral;
    this.#machine = settings.machine;
    this.#saved = saved && {
      clusterId: saved.clusterId,
      departedIds: departedIdsOf(saved),
    };
  }

  /** Undefined while this node is waiting for a cluster. */
  get clusterId(): string | undefined {
    return this.#gossip?.clusterId ?? this.#saved?.clusterId;
  }

  /** What this node is waiting for, failing joins and lookups, and poor placement. */
  get issues(): Issue[] {
    if (this.#gossip === undefined || this.#replicator === undefined || this.#self === undefined) {
      return [];
    }

    const self = { clusterId: this.clusterId, ephemeral: this.#ephemeral };
    return [
      ...(this.#founding?.issues ?? []),
      ...this.#gossip.foreignNodes().map((node) => foreignClusterIssue(node, self)),
      ...this.#peers.flatMap(checkLookup),
      ...checkSharedHost(
        { ...this.#self, machine: this.#machine },
        this.#peers,
        this.#replicator.membership,
      ),
      ...checkGroups(this.#self, this.#peers, this.#replicator.membership.replicationFactor),
    ];
  }

  /** The other members that are assigned partitions, whether they are alive or not. */
  get peers(): Peer[] {
    return this.#peers;
  }

  /** This node's host, as its peers see it. Undefined until gossip is connected. */
  get host(): string | undefined {
    return this.#self?.host;
  }

  /** All members, including this node and dead ephemeral ones. Empty until gossip is connected. */
  get members(): GossipMember[] {
    return this.#gossip?.members() ?? [];
  }

  get isConnected(): boolean {
    return this.#gossip !== undefined;
  }

  /** Undefined until gossip is connected. */
  get founding(): Founding | undefined {
    return this.#founding;
  }

  /** Whether a member has left or was forgotten. */
  hasDeparted(id: string): boolean {
    return this.#gossip?.hasDeparted(id) ?? this.#saved?.departedIds.has(id) ?? false;
  }

  /** Removes a member that has been down for too long, which re-replicates its partitions. */
  async replace({ id, name }: Peer): Promise<void> {
    await this.#gossip?.forget(id);
    this.#logger.warn(
      { id, name },
      `replaced ${name}, which was down for too long: re-replicating its partitions`,
    );
  }

  /** Starts to follow gossip, and notifies the replicator of every change. */
  connect(gossip: GossipNode, replicator: Replicator, founding: Founding): void {
    const currentPeers = () => gossip.members().filter(isPeer).map(toPeer);
    const refresh = (peers: Peer[]) => {
      const self = gossip.members().find((member) => member.self);
      this.#self = self && toPeer(self);
      this.#peers = peers;
      replicator.membership.membersChanged();
    };

    this.#gossip = gossip;
    this.#founding = founding;
    this.#replicator = replicator;
    this.#saved = undefined;
    replicator.membership.discoveryStarted();
    refresh(currentPeers());

    gossip.on("change", (member) => {
      // A suspicion changes nothing for the replicator. Suspicions are frequent under
      // overload, when a cycle of maintenance for each would make things worse.
      const peers = currentPeers();
      if (member.self || !isDeepStrictEqual(peers, this.#peers)) {
        refresh(peers);
      }

      const wasRemoved = !member.self && !isPeer(member);
      if (wasRemoved) {
        replicator.membership.memberRemoved(member.id).catch((error: unknown) => {
          this.#logger.warn({ err: error, id: member.id }, "cannot save the removal of a member");
        });
      }
    });
  }
}

/**
 * Returns gossip's `mayForget` callback. Gossip forgets a dead member after six days, or when this
 * node has taken its name. Both cases need the same last-replica check as `dnd forget`. No member
 * is forgotten while the clock is unconfirmed, since a wrong clock could cut the six days short.
 *
 * Cloned machines share their names, so a member with this node's name but another address may
 * still return with its data. Like one that is replaced automatically, it is forgotten only if that
 * loses no quorum write, and then holds the purge horizon.
 */
export function createLastReplicaGuard(
  {
    map,
    replicator,
    membership,
  }: { map: VersionedMap; replicator: Replicator; membership: NodeMembership },
  logger: Logger,
): (member: GossipMember) => Promise<boolean> {
  let warnedIds: string[] = [];

  return async (member) => {
    const { id, name, address, ephemeral } = member;
    if (!map.clock.isConfirmed) {
      return false;
    }
    if (ephemeral) {
      return true;
    }

    const atRisk = await replicator.membership.partitionsAtRisk(id);
    if (atRisk.length > 0 && !warnedIds.includes(id)) {
      const peerIds = membership.peers.map((peer) => peer.id);
      warnedIds = [id, ...warnedIds.filter((warnedId) => peerIds.includes(warnedId))];
      logger.warn(
        { member: id, partitions: atRisk.length },
        `not forgetting ${name}, which is down, while it may be a last replica: ` +
          `restart it on its data directory, or run \`dnd forget --force ${id}\``,
      );
    }
    if (atRisk.length > 0) {
      return false;
    }

    const self = membership.members.find((each) => each.self);
    if (name === self?.name && address !== self.address) {
      if (!(await replicator.membership.isCoveredByOthers(id))) {
        return false;
      }
      await replicator.membership.holdHorizon(toPeer(member));
    }
    return true;
  };
}

/**
 * @throws {DndError} `invalid-argument` if a node has seeds or peers, given or saved, and runs on
 *   Bun, or on Deno with the local key
 */
export function checkRuntimeSupportsPeers(
  settings: NodeSettings,
  saved: SavedMembership | undefined,
): void {
  const departedIds = saved && departedIdsOf(saved);
  const peer = saved?.members.find(({ update }) => departedIds?.has(update.id) !== true);
  const address = settings.seeds[0] ?? saved?.seeds[0] ?? peer?.update.address;

  if (address !== undefined && !supportsWebSockets()) {
    throw invalidArgument(
      `Cannot form a cluster with ${address} on Bun, which supports only a single node without ` +
        "seeds. Run this node on Node.js",
    );
  }
  if (address !== undefined && "deno" in process.versions && needsLocalKey(settings)) {
    throw invalidArgument(
      `Cannot form a cluster with ${address} on Deno, which cannot keep other users away from ` +
        "the peer port. Run this node on Node.js, or accept the risk with --insecure",
    );
  }
}

function checkLookup({ id, name, address }: Peer): Issue[] {
  const { host } = parseHostPort(address);
  if (isIP(host) !== 0 || !lacksNameServer(host)) {
    return [];
  }

  const message = `Cannot resolve ${host}, the address of ${name}: no DNS server answers`;
  return [{ code: "dns-failing", message, member: id }];
}

function isPeer({ self, state, ephemeral }: GossipMember | DepartedMember): boolean {
  // A persistent member keeps its partitions while it is dead, since it can return with its data.
  const hasLostData = ephemeral && state === "dead";
  return !self && !hasDeparted(state) && !hasLostData;
}

function toPeer(member: GossipMember): Peer {
  const { zone, group, weight, host, leaving } = readMetadata(member);

  return {
    id: member.id,
    name: member.name,
    address: member.address,
    zone,
    group,
    weight,
    // Advertised addresses are canonical and always have a port, so hosts compare as text.
    host: host ?? member.address.slice(0, member.address.lastIndexOf(":")),
    isAlive: member.state === "alive" || member.state === "suspect",
    isStopped: member.state === "stopped",
    isStalled: member.stalled,
    isLeaving: leaving,
  };
}

function departedIdsOf(saved: SavedMembership): Set<string> {
  const departed = [...memberStates(saved)].filter(([, state]) => hasDeparted(state));
  return new Set(departed.map(([id]) => id));
}

function hasDeparted(state: (GossipMember | DepartedMember)["state"]): boolean {
  return state === "left" || state === "forgotten";
}
