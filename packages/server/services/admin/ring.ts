// Administrative operations on placement. The API calls it the "ring", as Dynamo does, although
// dnd assigns partitions by rendezvous hashing.
import type { CredentialStatus, Ring, RingMember } from "@dnd/api";
import type { GossipMember } from "@dnd/gossip";
import { type Messages, PARTITION_COUNT } from "@dnd/protocol";
import type { ClusterStatus, MemberStatus } from "@dnd/replication";
import { z } from "zod";
import type { Core } from "../../core/core.ts";
import { readMetadata } from "../../core/membership/metadata.ts";
import { replicationFactorSchema } from "../../options_schema.ts";
import { recordChange } from "../audit.ts";
import { validate } from "../validation.ts";

/** The placement settings that can be changed while the cluster runs. */
export const ringUpdateSchema = z.strictObject({ replicas: replicationFactorSchema });

/**
 * Changes the replication factor. Rebalancing follows in the background.
 *
 * @throws {DndError} `invalid-argument` if the update does not match {@linkcode ringUpdateSchema}
 */
export async function updateRing(core: Core, update: unknown, caller: string): Promise<void> {
  const { replicas } = validate(ringUpdateSchema, update);
  const { membership } = core.replicator;
  const previous = membership.replicationFactor ?? "all";
  await membership.setReplicationFactor(replicas);
  if (replicas !== previous) {
    recordChange(core, `The replication factor was set from ${previous} to ${replicas}`, caller);
  }
}

/** Describes the cluster's health, the assignment of partitions, and the state of each member. */
export async function describeRing(core: Core): Promise<Ring> {
  const { gossip, replicator } = core;
  const { members: statuses, ...health } = await collectStatus(core);
  const members = gossip.members();

  // Preference lists refer to members by index, which keeps the response small.
  const indexById = new Map(members.map(({ id }, index) => [id, index]));
  const preferenceLists = Array.from({ length: PARTITION_COUNT }, (_, partition) =>
    replicator.membership.preferenceList(partition).flatMap((id) => indexById.get(id) ?? []),
  );

  let pendingPartitions = 0;
  for (const status of statuses.values()) {
    pendingPartitions += status.pendingPartitions;
  }

  return {
    ...health,
    replicas: replicator.membership.replicationFactor ?? "all",
    partitions: PARTITION_COUNT,
    pendingPartitions,
    purgeHorizon: replicator.status.purgeHorizon ?? null,
    members: members.map((member, index) => {
      const assigned = preferenceLists.filter((list) => list.includes(index)).length;
      return describeMember(member, { assigned, status: statuses.get(member.id) });
    }),
    owners: preferenceLists,
  };
}

/**
 * Collects the status again if a member has joined or returned meanwhile. It was not asked, and
 * would look as if it did not respond.
 */
async function collectStatus({ gossip, replicator }: Core): Promise<ClusterStatus> {
  const liveIds = () =>
    gossip
      .members()
      .filter(({ state }) => state === "alive")
      .map(({ id }) => id);
  const askedIds = new Set(liveIds());
  const status = await replicator.status.clusterStatus();
  return liveIds().every((id) => askedIds.has(id)) ? status : replicator.status.clusterStatus();
}

/** If the member did not respond, `status` is undefined and the fields it supplies are null. */
function describeMember(
  member: GossipMember,
  { assigned, status }: { assigned: number; status: MemberStatus | undefined },
): RingMember {
  const { zone, group, weight } = readMetadata(member);

  return {
    id: member.id,
    name: member.name,
    zone: zone ?? null,
    group: group ?? null,
    weight: weight ?? 1,
    assigned,
    inSync: status?.inSyncPartitions ?? null,
    purging: status?.purgingPartitions ?? null,
    keys: status?.keyCount ?? null,
    tombstones: status?.tombstoneCount ?? null,
    diskUsedBytes: status?.diskUsedBytes ?? null,
    diskReserveBytes: status?.diskReserveBytes ?? null,
    diskAvailableBytes: status?.diskAvailableBytes ?? null,
    readsPerSecond: status === undefined ? null : roundToTenths(status.readsPerSecond),
    writesPerSecond: status === undefined ? null : roundToTenths(status.writesPerSecond),
    ...(status?.degraded && { degraded: status.degraded }),
    cache: status?.cache ?? null,
    credentials: status?.credentials === undefined ? null : describeCredentials(status.credentials),
    issues: status?.issues ?? [],
    tasks: status?.tasks ?? [],
  };
}

function describeCredentials(status: Messages["CredentialStatus"]): CredentialStatus {
  const { keyFingerprints, certificateExpiresAtMs, lastReloadFailed } = status;

  return {
    clusterKeys: keyFingerprints.map((fingerprint, index) => ({
      fingerprint,
      primary: index === 0,
    })),
    certificateExpires:
      certificateExpiresAtMs === undefined ? null : new Date(certificateExpiresAtMs).toISOString(),
    lastReloadFailed,
  };
}

export function roundToTenths(value: number): number {
  return Math.round(value * 10) / 10;
}
