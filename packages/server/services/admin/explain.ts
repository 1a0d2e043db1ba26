import { DndError, type KeyDiagnostics, type ReplicaVersion, writeEtag } from "@dnd/api";
import { type EntryHeader, partitionOf } from "@dnd/protocol";
import type { ReplicaReport } from "@dnd/replication";
import type { Core } from "../../core/core.ts";
import { requireCluster } from "../execute.ts";

/**
 * Reports which version of a key each replica has, and which one wins under last-write-wins.
 *
 * @throws {DndError} `invalid-key` if the key is empty; `not-ready` without a cluster
 */
export async function explainKey(core: Core, key: string): Promise<KeyDiagnostics> {
  if (key === "") {
    throw new DndError("invalid-key", "A key must not be empty");
  }

  await requireCluster(core);

  const { replicator, gossip, keyCheck } = core;
  const nameById = new Map(gossip.members().map(({ id, name }) => [id, name]));
  const partition = partitionOf(key);
  const reports = await replicator.status.inspectKey(key);
  const winner = reports.find(({ isNewest }) => isNewest)?.header;

  const diagnostics: KeyDiagnostics = {
    key,
    partition,
    preferenceList: [...replicator.membership.preferenceList(partition)],
    replicas: reports.filter(({ isInSync }) => isInSync).map(({ id }) => id),
    versions: reports.map((report) => {
      const replica = describeReplica(report, nameById.get(report.id));
      const hasOtherKey = replica.error !== undefined && keyCheck.differs(report.id);
      return hasOtherKey ? { ...replica, error: "The member has a key mismatch" } : replica;
    }),
    reason: summarize(winner, reports) + describeIntent(reports),
  };
  if (winner !== undefined) {
    diagnostics.etag = writeEtag(winner.version);
  }
  return diagnostics;
}

function describeReplica(report: ReplicaReport, name = report.id): ReplicaVersion {
  const { id, header, lockedAt, error } = report;
  const replica: ReplicaVersion = { node: id, name };

  if (header !== undefined) {
    replica.etag = writeEtag(header.version);
    if (header.size === undefined) {
      replica.deleted = true;
    }
    if (header.expiresAt !== undefined) {
      replica.expires = new Date(header.expiresAt).toISOString();
    }
  }
  if (lockedAt !== undefined) {
    replica.transactionLockedAt = new Date(lockedAt).toISOString();
  }
  if (error !== undefined) {
    replica.error = error.message;
  }
  return replica;
}

/** Says nothing about the transaction's other keys, which the caller may not be allowed to read. */
function describeIntent(reports: readonly ReplicaReport[]): string {
  return reports.some(({ lockedAt }) => lockedAt !== undefined)
    ? ". A transaction has locked the key, and may still change it. If that lasts, " +
        "`dnd status` shows the members that it lacks"
    : "";
}

function summarize(winner: EntryHeader | undefined, reports: readonly ReplicaReport[]): string {
  if (winner === undefined) {
    return "no responding replica has the key: it was never written, or its tombstone was purged";
  }

  const state = winner.size === undefined ? "the key is deleted" : "the key has a value";
  const responding = reports.filter(({ error }) => error === undefined);
  const silentCount = reports.length - responding.length;

  if (responding.some(({ header }) => header?.version !== winner.version)) {
    return `${state}: the newest version wins, and anti-entropy will copy it to the other replicas`;
  }
  if (silentCount > 0) {
    const silent = `${silentCount} of ${reports.length} did not respond`;
    return `${state}: the responding replicas have the same version, and ${silent}`;
  }
  return `${state}: all replicas have the same version`;
}
