/**
 * The cluster id, which keeps clusters apart even if they have the same name and keys.
 *
 * Every packet carries its sender's cluster id, and is refused if the receiver has another. The
 * difficulty is to agree on an id without a leader: nodes that start together meet in any order,
 * and may form several groups before those find each other.
 *
 * A new node draws an id, and is the *founder* of the group that has that id. Only the founder can
 * give that id up, and its group then follows: a node that has left an id behind redirects every
 * sender that still uses it. Each id therefore leads to at most one other, so a node with seeds in
 * two clusters joins one of them and cannot connect them.
 *
 * A group moves when one of the nodes that formed it finds that it belongs in another cluster;
 * `Seeds` decides that. Those nodes are the founder, and the members that arrived together with the
 * founder's seeds. They lose this right when they restart, and an hour after their first peer.
 *
 * Founders that are each other's seeds may swap their ids. The lowest id of such a cycle wins.
 */
import type { Packet } from "@dnd/protocol";
import type { Environment } from "../environment.ts";
import type { MemberRecord } from "../membership/member_record.ts";
import type { MemberTable } from "../membership/member_table.ts";
import type { Random } from "../random.ts";
import type { MembershipSnapshot } from "../snapshot.ts";

export const CLUSTER_ID_PATTERN: RegExp = /^[0-9a-f]{16}$/;

/** Groups that have been apart for longer than this are separate clusters. */
const FORMATION_PERIOD_MS = 3_600_000;

/**
 * After adopting an id, a node without peers adopts no other for this long. The first cluster may
 * already list it as a member, and joining a second one would put it in both.
 */
const JOIN_TIMEOUT_MS = 10_000;

/**
 * Members that arrive within this time of the founder's seeds may propose to move the group. It is
 * shorter than replication's `DISCOVERY_PERIOD_MS`, so they arrived before the group began to serve
 * quorum requests.
 */
const FOUNDING_PERIOD_MS = 5_000;

/** Far above what a forming cluster needs. They bound the memory that a faulty sender can fill. */
const MAX_FORMER_IDS = 64;
const MAX_MEMBER_ADDRESSES = 4_096;

/** The part of a snapshot that says which cluster a node is in. */
export type SavedIdentity = Pick<MembershipSnapshot, "clusterId" | "formerClusterIds">;

interface IdentityDependencies {
  readonly environment: Environment;
  readonly table: MemberTable;
}

/** This node's cluster id, and the rules for changing it. */
export class ClusterIdentity {
  readonly #deps: IdentityDependencies;

  /** The id that this process has drawn. Absent if it started as a member of a cluster. */
  readonly #drawnId: string | undefined;
  readonly #memberAddresses = new Set<string>();
  #id: string;
  #formerIds: readonly string[];
  #adoptedAtMs = -Infinity;
  #firstPeerAtMs = Infinity;
  #seedArrivedAtMs = -Infinity;

  constructor(saved: SavedIdentity | undefined, deps: IdentityDependencies) {
    this.#deps = deps;
    this.#id = saved?.clusterId ?? randomClusterId(deps.environment.random);
    this.#drawnId = saved?.clusterId === undefined ? this.#id : undefined;
    this.#formerIds = saved?.formerClusterIds ?? [];
  }

  get id(): string {
    return this.#id;
  }

  /** Whether this node may join any cluster: it has never met a peer, and is not joining one. */
  get isUnattached(): boolean {
    const { environment, table } = this.#deps;
    const isJoining = environment.uptimeMs() - this.#adoptedAtMs < JOIN_TIMEOUT_MS;
    return this.#drawnId !== undefined && table.isEmpty && !isJoining;
  }

  /** Whether this process started without a cluster, and has not been in one for long. */
  get isNew(): boolean {
    const formingForMs = this.#deps.environment.uptimeMs() - this.#firstPeerAtMs;
    return this.#drawnId !== undefined && formingForMs < FORMATION_PERIOD_MS;
  }

  /** Whether this node may move, together with any group that it has, to another cluster. */
  get isFounder(): boolean {
    return this.isUnattached || (this.isNew && this.#id === this.#drawnId);
  }

  /** Whether this node is the founder, and the member joined before or shortly after its seeds. */
  isFoundingMember(memberId: string): boolean {
    const addedAtMs = this.#deps.table.get(memberId)?.addedAtMs ?? Infinity;
    return this.isFounder && addedAtMs < this.#seedArrivedAtMs + FOUNDING_PERIOD_MS;
  }

  /** Whether this node used to have that id, and must redirect the nodes that still use it. */
  isFormer(clusterId: string): boolean {
    return clusterId !== this.#id && this.#formerIds.includes(clusterId);
  }

  /** Whether a member has the address now, or has sent from it while this node was new. */
  hasHadMemberAt(address: string): boolean {
    return (
      this.#memberAddresses.has(address) ||
      this.#deps.table.current().some(({ update }) => update.address === address)
    );
  }

  /** Records that a member has sent a packet from this address. */
  observeMemberAt(address: string): void {
    this.#firstPeerAtMs = Math.min(this.#firstPeerAtMs, this.#deps.environment.uptimeMs());
    if (this.isNew && this.#memberAddresses.size < MAX_MEMBER_ADDRESSES) {
      this.#memberAddresses.add(address);
    }
  }

  /** Records the member that was the first to answer for one of this node's initial seeds. */
  observeSeed({ addedAtMs }: MemberRecord): void {
    this.#seedArrivedAtMs = Math.max(this.#seedArrivedAtMs, addedAtMs);
  }

  /** Joins another cluster. The caller has checked `isFounder`. */
  adopt(clusterId: string): void {
    // Redirect only the id that this node drew itself. Any other id belongs to a cluster that it
    // merely tried to join, and a redirect would drag that cluster's members along.
    this.#moveTo(clusterId, { redirectsOldId: this.#id === this.#drawnId });
  }

  /** Follows the packet if it redirects this node's id. */
  followRedirect({ clusterId, formerClusterId }: Packet): void {
    // Two groups that have adopted each other's ids would redirect each other forever. The node
    // with the lower id stays where it is.
    const winsCycle = this.isFormer(clusterId) && this.#id < clusterId;
    if (formerClusterId === this.#id && !winsCycle) {
      this.#moveTo(clusterId, { redirectsOldId: true });
    }
  }

  /** Reports the ids that belong in a snapshot. */
  notify(): void {
    this.#deps.environment.notify({
      type: "cluster-changed",
      clusterId: this.#id,
      formerClusterIds: this.#formerIds,
    });
  }

  #moveTo(clusterId: string, { redirectsOldId }: { redirectsOldId: boolean }): void {
    if (redirectsOldId) {
      this.#formerIds = [...new Set([...this.#formerIds, this.#id])].slice(-MAX_FORMER_IDS);
    }
    this.#id = clusterId;
    this.#adoptedAtMs = this.#deps.environment.uptimeMs();
    this.notify();
  }
}

function randomClusterId(random: Random): string {
  return Array.from({ length: 16 }, () => random.integerBelow(16).toString(16)).join("");
}
