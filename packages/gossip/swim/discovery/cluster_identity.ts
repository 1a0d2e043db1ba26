/**
 * The cluster id, which keeps clusters apart even if they have the same name and keys.
 *
 * Every packet carries its sender's cluster id, and is refused if the receiver has another. The
 * difficulty is to agree on an id without a leader: nodes that start together meet in any order,
 * and may form several groups before those find each other.
 *
 * A new node draws an id, and is the *founder* of the group that has that id. A founder may give up
 * its id for that of one of its seeds, and its group then follows: a node that has left an id
 * behind redirects every sender that still uses it. No other node can move a group.
 *
 * Each id therefore leads to at most one other, so a node with seeds in two clusters joins one of
 * them and cannot connect them. A seed address may later pass to another cluster, so a founder
 * moves only
 *
 * - through a seed that it had before it met its first peer,
 * - to a node at an address where it has never had a member, and
 * - within an hour of meeting that peer, and before it restarts.
 *
 * Founders that are each other's seeds may swap their ids. The lowest id of such a cycle wins.
 */
import type { Packet } from "@dnd/protocol";
import type { Environment } from "../environment.ts";
import type { MemberTable } from "../membership/member_table.ts";
import type { Random } from "../random.ts";
import type { MembershipSnapshot } from "../snapshot.ts";

export const CLUSTER_ID_PATTERN: RegExp = /^[0-9a-f]{16}$/;

/** Groups that have been apart for longer than this are separate clusters. */
const FORMATION_PERIOD_MS = 3_600_000;

/** A node that has adopted an id may already be listed by that cluster, so it waits for a reply. */
const JOIN_TIMEOUT_MS = 10_000;

/** Far above what a formation needs. They bound the memory that a faulty sender can fill. */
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

  constructor(saved: SavedIdentity | undefined, deps: IdentityDependencies) {
    this.#deps = deps;
    this.#id = saved?.clusterId ?? randomClusterId(deps.environment.random);
    this.#drawnId = saved?.clusterId === undefined ? this.#id : undefined;
    this.#formerIds = saved?.formerClusterIds ?? [];
  }

  get id(): string {
    return this.#id;
  }

  /** Whether this node has never met a peer, and is not about to. It may then join any cluster. */
  get isUnattached(): boolean {
    const { environment, table } = this.#deps;
    const isJoining = environment.uptimeMs() - this.#adoptedAtMs < JOIN_TIMEOUT_MS;
    return this.#drawnId !== undefined && table.isEmpty && !isJoining;
  }

  /** Whether this node may still move, together with its group, to the cluster of a seed. */
  get isFounder(): boolean {
    const formingForMs = this.#deps.environment.uptimeMs() - this.#firstPeerAtMs;
    return this.#id === this.#drawnId && formingForMs < FORMATION_PERIOD_MS;
  }

  /** Whether this node has left that id behind, so that its users must be redirected. */
  isFormer(clusterId: string): boolean {
    return clusterId !== this.#id && this.#formerIds.includes(clusterId);
  }

  /** Whether this node may adopt the id with which a seed has answered from this address. */
  mayJoinSeedAt(address: string): boolean {
    const isReusedAddress =
      this.#memberAddresses.has(address) ||
      this.#deps.table.current().some(({ update }) => update.address === address);
    return this.isUnattached || (this.isFounder && !isReusedAddress);
  }

  /** Records that a member has sent a packet from this address. */
  observeMemberAt(address: string): void {
    this.#firstPeerAtMs = Math.min(this.#firstPeerAtMs, this.#deps.environment.uptimeMs());
    if (this.isFounder && this.#memberAddresses.size < MAX_MEMBER_ADDRESSES) {
      this.#memberAddresses.add(address);
    }
  }

  /** Joins another cluster. The caller has checked `isUnattached` or `mayJoinSeedAt`. */
  adopt(clusterId: string): void {
    // An id that this node has merely tried to join belongs to others, which must not follow.
    this.#moveTo(clusterId, { redirectsOldId: this.#id === this.#drawnId });
  }

  /** Follows the packet if it redirects this node's id. */
  followRedirect({ clusterId, formerClusterId }: Packet): void {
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
