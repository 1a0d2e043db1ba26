// The routing table records which members accept writes for which partitions. It differs from the
// assignment that rendezvous hashing computes while partitions are being transferred, and quorums
// are formed from it so that they include both the old and the new replicas.
//
// A member's *route* is its row in the table: the set of partitions that it accepts writes for. The
// table is a state-based CRDT. Each route has a revision, the replication factor has a version, and
// the higher one wins a merge. Nodes therefore converge, in whatever order they exchange the table.
//
// The empty route of a departed member is a tombstone: it clears the old route from the table of a
// node that has missed the departure. So that the table does not grow with the cluster's history,
// only the latest tombstones are kept, and they are no part of the digest. A route that outlives
// all its tombstones belongs to no member, and rebalance/replacement.ts clears it again.
import { hash } from "node:crypto";
import { DndError } from "@dnd/api";
import type { RoutingTable as RoutingTableMessage } from "@dnd/protocol";
import { nextVersion } from "@dnd/store/replica";
import { PartitionSet } from "./partition_set.ts";
import type { ReplicationFactor } from "./consistent_hashing.ts";

/** How the protocol encodes the replication factor `all`. */
const ALL_ON_THE_WIRE = 0;

/** As many as the members that gossip keeps track of. */
const MAX_ROUTES = 16_384;

const MAX_TOMBSTONES = 256;

/** Applies to member ids and to the version of the replication factor. */
const MAX_ID_LENGTH = 64;

interface Route {
  revision: number;
  partitions: PartitionSet;
}

const NO_ROUTE: Route = { revision: 0, partitions: PartitionSet.of([]) };

/** One node's copy of the routing table. */
export class RoutingTable {
  readonly #selfId: string;
  /** The routes that have partitions. */
  readonly #routes = new Map<string, Route>();
  /** The empty routes, oldest first. */
  readonly #tombstones = new Map<string, Route>();
  #replicationFactor: ReplicationFactor | undefined;
  #replicationFactorVersion = "";
  #digest: number | undefined;

  constructor(selfId: string) {
    this.#selfId = selfId;
  }

  /** The ids of the members that accept writes for any partition. */
  get memberIds(): string[] {
    return [...this.#routes.keys()];
  }

  /** Whether any other member has ever had a route. */
  get hasEverHadPeers(): boolean {
    return [...this.#routes.keys(), ...this.#tombstones.keys()].some((id) => id !== this.#selfId);
  }

  /** Undefined until the cluster has chosen one and this node has learned it. */
  get replicationFactor(): ReplicationFactor | undefined {
    return this.#replicationFactor;
  }

  /** A 48-bit hash of the table. RPC responses carry it, so that nodes notice a difference. */
  get digest(): number {
    this.#digest ??= this.#computeDigest();
    return this.#digest;
  }

  /** Returns the ids of the members that accept writes for a partition. */
  replicasOf(partition: number): string[] {
    const memberIds: string[] = [];
    for (const [memberId, { partitions }] of this.#routes) {
      if (partitions.has(partition)) {
        memberIds.push(memberId);
      }
    }
    return memberIds;
  }

  /** Returns the partitions for which a member accepts writes. */
  partitionsOf(memberId: string): PartitionSet {
    return this.#routeOf(memberId).partitions;
  }

  /**
   * Replaces a member's route. A member changes only its own route, except that any member clears
   * the route of one that was removed from the cluster.
   */
  setRoute(memberId: string, partitions: PartitionSet): void {
    const current = this.#routeOf(memberId);
    if (Buffer.compare(current.partitions.toBytes(), partitions.toBytes()) !== 0) {
      this.#store(memberId, { revision: current.revision + 1, partitions });
    }
  }

  setReplicationFactor(replicationFactor: ReplicationFactor, now: number): void {
    this.#replicationFactor = replicationFactor;
    this.#replicationFactorVersion = nextVersion(now, this.#replicationFactorVersion);
    this.#digest = undefined;
  }

  /**
   * Checks that a peer's table can be merged. It is refused as a whole, because a quorum that is
   * formed from a part of the routes may miss replicas.
   *
   * @throws {DndError} `invalid-request` if the table exceeds a limit
   */
  checkLimits({ routes, replicationFactorVersion }: RoutingTableMessage): void {
    const newIds = routes
      .filter(({ memberId, partitions }) => !this.#routes.has(memberId) && !isEmpty(partitions))
      .map(({ memberId }) => memberId);
    if (newIds.length > 0 && this.#routes.size + newIds.length > MAX_ROUTES) {
      throw new DndError("invalid-request", `A routing table is limited to ${MAX_ROUTES} routes`);
    }
    if ([...newIds, replicationFactorVersion].some(({ length }) => length > MAX_ID_LENGTH)) {
      const message = `A member id or a version exceeds ${MAX_ID_LENGTH} characters`;
      throw new DndError("invalid-request", message);
    }
  }

  /** Adopts whatever is newer in another node's table. Returns whether this table changed. */
  merge(table: RoutingTableMessage): boolean {
    // Adopting the tombstones of unknown members would bring back those that were dropped here.
    const routes = table.routes.filter(
      ({ memberId, partitions }) =>
        this.#routeOf(memberId) !== NO_ROUTE || memberId === this.#selfId || !isEmpty(partitions),
    );
    return this.restore({ ...table, routes });
  }

  /** Like {@linkcode merge}, but for this node's own saved table, with all its tombstones. */
  restore(table: RoutingTableMessage): boolean {
    let hasChanged = false;

    if (table.replicationFactorVersion > this.#replicationFactorVersion) {
      this.#replicationFactor =
        table.replicationFactor === ALL_ON_THE_WIRE ? "all" : table.replicationFactor;
      this.#replicationFactorVersion = table.replicationFactorVersion;
      this.#digest = undefined;
      hasChanged = true;
    }

    for (const { memberId, revision, partitions } of table.routes) {
      const route = { revision, partitions: PartitionSet.fromBytes(partitions) };
      if (supersedes(route, this.#routeOf(memberId))) {
        this.#store(memberId, route);
        hasChanged = true;
      }
    }
    return hasChanged;
  }

  toMessage(): RoutingTableMessage {
    const factor = this.#replicationFactor;
    return {
      routes: [...this.#tombstones, ...this.#routes].map(
        ([memberId, { revision, partitions }]) => ({
          memberId,
          revision,
          partitions: partitions.toBytes(),
        }),
      ),
      replicationFactor: typeof factor === "number" ? factor : ALL_ON_THE_WIRE,
      replicationFactorVersion: this.#replicationFactorVersion,
    };
  }

  #routeOf(memberId: string): Route {
    return this.#routes.get(memberId) ?? this.#tombstones.get(memberId) ?? NO_ROUTE;
  }

  #store(memberId: string, route: Route): void {
    this.#digest = undefined;
    this.#tombstones.delete(memberId);
    if (!isEmpty(route.partitions.toBytes())) {
      this.#routes.set(memberId, route);
      return;
    }

    this.#routes.delete(memberId);
    this.#tombstones.set(memberId, route);
    for (const oldestId of this.#tombstones.keys()) {
      if (this.#tombstones.size <= MAX_TOMBSTONES) {
        break;
      }
      // This node's next route has to continue from its last revision.
      if (oldestId !== this.#selfId) {
        this.#tombstones.delete(oldestId);
      }
    }
  }

  #computeDigest(): number {
    const lines = [...this.#routes].map(([memberId, { revision, partitions }]) => {
      const bitmap = Buffer.from(partitions.toBytes()).toString("hex");
      return `${memberId} ${revision} ${bitmap}`;
    });
    const text = [this.#replicationFactorVersion, ...lines.sort()].join("\n");
    return Number.parseInt(hash("sha1", text).slice(0, 12), 16);
  }
}

function isEmpty(bitmap: Uint8Array): boolean {
  return bitmap.every((byte) => byte === 0);
}

/**
 * Two routes can have the same revision if a member changes its route while its peers remove it.
 * The smaller bitmap then wins, which is the empty one of the removal.
 */
function supersedes(route: Route, other: Route): boolean {
  if (route.revision !== other.revision) {
    return route.revision > other.revision;
  }
  return Buffer.compare(route.partitions.toBytes(), other.partitions.toBytes()) < 0;
}
