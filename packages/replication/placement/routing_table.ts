// The routing table records which members accept writes for which partitions. It differs from the
// assignment that rendezvous hashing computes while partitions are being transferred, and quorums
// are formed from it so that they include both the old and the new replicas.
//
// A member's *registration* is its row in the table: the set of partitions that it accepts writes
// for. The table is a state-based CRDT. Each registration has a revision, the replication factor
// has a version, and the higher one wins a merge. Nodes therefore converge, in whatever order they
// exchange the table.
//
// The empty registration of a departed member is a tombstone: it clears the old registration from
// the table of a node that has missed the departure. So that the table does not grow with the
// cluster's history, only the latest tombstones are kept, and they are no part of the digest. A
// registration that outlives all its tombstones belongs to no member, and rebalance/replacement.ts
// clears it again.
import { hash } from "node:crypto";
import { DndError } from "@dnd/api";
import { performance } from "@dnd/async";
import type { Messages, RoutingTableMessage } from "@dnd/protocol";
import { nextVersion } from "@dnd/store/replica";
import { HorizonState } from "./horizon_state.ts";
import { ALL_PARTITIONS, PartitionSet } from "./partition_set.ts";
import type { ReplicationFactor } from "./consistent_hashing.ts";

/** How the protocol encodes the replication factor `all`. */
const ALL_ON_THE_WIRE = 0;

/** The most members that a table may list, which equals the most that gossip keeps track of. */
const MAX_REGISTRATIONS = 16_384;

const MAX_TOMBSTONES = 256;

/** The maximum length of a member id, and of the version of the replication factor. */
export const MAX_ID_LENGTH = 64;

const MAX_HOLD_LENGTH = 512;

interface Registration {
  revision: number;
  partitions: PartitionSet;
}

const NO_REGISTRATION: Registration = { revision: 0, partitions: PartitionSet.of([]) };

/** One node's copy of the routing table. */
export class RoutingTable {
  readonly #selfId: string;
  /** The registrations that have partitions. */
  readonly #registrations = new Map<string, Registration>();
  /** The empty registrations, oldest first. */
  readonly #tombstones = new Map<string, Registration>();
  readonly #horizon = new HorizonState();
  #replicationFactor: ReplicationFactor | undefined;
  #replicationFactorVersion = "";
  #changeCount = 0;
  #memberAddedAt = -Infinity;
  /** For each partition, the `changeCount` at which a replica was last seen to release it. */
  readonly #releasedAt = ALL_PARTITIONS.map(() => 0);
  // Cache these until the next change, because every request needs them.
  #digest: number | undefined;
  #replicasByPartition: (readonly string[])[] = [];
  readonly #replicaSets = new Map<string, readonly string[]>();

  constructor(selfId: string) {
    this.#selfId = selfId;
  }

  /** The ids of the members that accept writes for any partition. */
  get memberIds(): string[] {
    return [...this.#registrations.keys()];
  }

  /** Undefined until the cluster has chosen one and this node has learned it. */
  get replicationFactor(): ReplicationFactor | undefined {
    return this.#replicationFactor;
  }

  get horizon(): Pick<HorizonState, "generation" | "time" | "holds"> {
    return this.#horizon;
  }

  /** A 48-bit hash of the table. RPC responses carry it, so that nodes notice a difference. */
  get digest(): number {
    this.#digest ??= this.#computeDigest();
    return this.#digest;
  }

  /** A logical clock of this copy of the table, which advances with each new registration. */
  get changeCount(): number {
    return this.#changeCount;
  }

  /** When another node's table has last brought a new member, by the monotonic clock. */
  get memberAddedAt(): number {
    return this.#memberAddedAt;
  }

  /**
   * Whether a replica may have released a partition since an earlier {@linkcode changeCount}. What
   * was read before then must not count in a quorum: the released replica may have handed a write
   * to the others only after they had answered, and the smaller quorum would miss that write.
   */
  wasReleasedSince(partition: number, changeCount: number): boolean {
    return (this.#releasedAt[partition] ?? 0) > changeCount;
  }

  /**
   * Returns the ids of the members that accept writes for a partition, in ascending order.
   * Partitions with the same members share one array, so that a caller can handle them together.
   */
  replicasOf(partition: number): readonly string[] {
    this.#replicasByPartition[partition] ??= this.#findReplicas(partition);
    return this.#replicasByPartition[partition];
  }

  #findReplicas(partition: number): readonly string[] {
    const ids = this.memberIds.filter((id) => this.partitionsOf(id).has(partition)).sort();
    return this.#replicaSets.getOrInsert(JSON.stringify(ids), ids);
  }

  /** Returns the partitions for which a member accepts writes. */
  partitionsOf(memberId: string): PartitionSet {
    return this.#registrationOf(memberId).partitions;
  }

  /**
   * Replaces a member's registration. A member changes only its own registration, except that any
   * member clears the registration of one that was removed from the cluster.
   */
  setRegistration(memberId: string, partitions: PartitionSet): void {
    const current = this.#registrationOf(memberId);
    if (Buffer.compare(current.partitions.toBytes(), partitions.toBytes()) !== 0) {
      this.#store(memberId, { revision: current.revision + 1, partitions });
    }
  }

  setReplicationFactor(replicationFactor: ReplicationFactor, now: number): void {
    this.#replicationFactor = replicationFactor;
    this.#replicationFactorVersion = nextVersion(now, this.#replicationFactorVersion);
    this.#digest = undefined;
  }

  /** Returns whether this table changed. */
  mergeHorizon(horizon: Partial<Messages["PurgeHorizon"]>): boolean {
    const hasChanged = this.#horizon.merge(horizon);
    if (hasChanged) {
      this.#digest = undefined;
    }
    return hasChanged;
  }

  /**
   * Checks that a peer's table can be merged. It is refused as a whole, because a quorum that is
   * formed from a part of the registrations may miss replicas.
   *
   * @throws {DndError} `invalid-request` if the table exceeds a limit
   */
  checkLimits({ registrations, replicationFactorVersion, horizon }: RoutingTableMessage): void {
    const newIds = registrations
      .filter(
        ({ memberId, partitions }) => !this.#registrations.has(memberId) && !isEmpty(partitions),
      )
      .map(({ memberId }) => memberId);
    if (newIds.length > 0 && this.#registrations.size + newIds.length > MAX_REGISTRATIONS) {
      throw new DndError(
        "invalid-request",
        `A routing table is limited to ${MAX_REGISTRATIONS} registrations`,
      );
    }
    if ([...newIds, replicationFactorVersion].some(({ length }) => length > MAX_ID_LENGTH)) {
      const message = `A member id or a version exceeds ${MAX_ID_LENGTH} characters`;
      throw new DndError("invalid-request", message);
    }
    if (horizon?.holds.some(({ memberId, name }) => (memberId + name).length > MAX_HOLD_LENGTH)) {
      const message = `The id and the name of a replaced member exceed ${MAX_HOLD_LENGTH} characters`;
      throw new DndError("invalid-request", message);
    }
  }

  /** Adopts whatever is newer in another node's table. Returns whether this table changed. */
  merge(table: RoutingTableMessage): boolean {
    // Skip the tombstones of members that this table has no row for. This node may have evicted
    // them already, and would get them back with every merge.
    const isUnknown = ({ memberId }: { memberId: string }) =>
      this.#registrationOf(memberId) === NO_REGISTRATION && memberId !== this.#selfId;
    const registrations = table.registrations.filter(
      (registration) => !isUnknown(registration) || !isEmpty(registration.partitions),
    );
    if (registrations.some(isUnknown)) {
      this.#memberAddedAt = performance.now();
    }
    return this.restore({ ...table, registrations });
  }

  /** Like {@linkcode merge}, but for this node's own saved table, with all its tombstones. */
  restore(table: RoutingTableMessage): boolean {
    let hasChanged = this.mergeHorizon(table.horizon ?? {});

    if (table.replicationFactorVersion > this.#replicationFactorVersion) {
      this.#replicationFactor =
        table.replicationFactor === ALL_ON_THE_WIRE ? "all" : table.replicationFactor;
      this.#replicationFactorVersion = table.replicationFactorVersion;
      this.#digest = undefined;
      hasChanged = true;
    }

    for (const { memberId, revision, partitions } of table.registrations) {
      const registration = { revision, partitions: PartitionSet.fromBytes(partitions) };
      if (supersedes(registration, this.#registrationOf(memberId))) {
        this.#store(memberId, registration);
        hasChanged = true;
      }
    }
    return hasChanged;
  }

  toMessage(): RoutingTableMessage {
    const factor = this.#replicationFactor;
    return {
      registrations: [...this.#tombstones, ...this.#registrations].map(
        ([memberId, { revision, partitions }]) => ({
          memberId,
          revision,
          partitions: partitions.toBytes(),
        }),
      ),
      replicationFactor: typeof factor === "number" ? factor : ALL_ON_THE_WIRE,
      replicationFactorVersion: this.#replicationFactorVersion,
      horizon: this.#horizon.toMessage(),
    };
  }

  #registrationOf(memberId: string): Registration {
    return this.#registrations.get(memberId) ?? this.#tombstones.get(memberId) ?? NO_REGISTRATION;
  }

  #recordReleases(previous: Registration, next: Registration): void {
    // If this node has missed a revision, count all of the member's previous partitions as
    // released. The member may have released any of them in that revision, and registered for it
    // again since.
    const hasMissedRevision = next.revision > previous.revision + 1;
    this.#changeCount++;
    for (const partition of previous.partitions.toArray()) {
      if (hasMissedRevision || !next.partitions.has(partition)) {
        this.#releasedAt[partition] = this.#changeCount;
      }
    }
  }

  #store(memberId: string, registration: Registration): void {
    this.#recordReleases(this.#registrationOf(memberId), registration);
    this.#digest = undefined;
    this.#replicasByPartition = [];
    this.#replicaSets.clear();
    this.#tombstones.delete(memberId);
    if (!registration.partitions.isEmpty) {
      this.#registrations.set(memberId, registration);
      return;
    }

    this.#registrations.delete(memberId);
    this.#tombstones.set(memberId, registration);
    for (const oldestId of this.#tombstones.keys()) {
      if (this.#tombstones.size <= MAX_TOMBSTONES) {
        break;
      }
      // Never evict this node's own tombstone. Its next registration would otherwise start at
      // revision 1, and lose to the tombstone that its peers still have.
      if (oldestId !== this.#selfId) {
        this.#tombstones.delete(oldestId);
      }
    }
  }

  #computeDigest(): number {
    const lines = [...this.#registrations].map(([memberId, { revision, partitions }]) => {
      const bitmap = Buffer.from(partitions.toBytes()).toString("hex");
      return `${memberId} ${revision} ${bitmap}`;
    });
    const text = [
      this.#replicationFactorVersion,
      ...lines.sort(),
      ...this.#horizon.digestLines,
    ].join("\n");
    return Number.parseInt(hash("sha1", text).slice(0, 12), 16);
  }
}

function isEmpty(bitmap: Uint8Array): boolean {
  return bitmap.every((byte) => byte === 0);
}

/**
 * Whether a registration wins a merge: by its higher revision, or else by its smaller bitmap. A tie
 * arises if a member changes its registration while its peers remove it, and the removal then wins.
 */
function supersedes(registration: Registration, other: Registration): boolean {
  if (registration.revision !== other.revision) {
    return registration.revision > other.revision;
  }
  return Buffer.compare(registration.partitions.toBytes(), other.partitions.toBytes()) < 0;
}
