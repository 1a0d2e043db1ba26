// What all responses of a replica have in common, whether the coordinator is this node or a peer.
import type { Priority, WorkContext } from "@dnd/async";
import {
  type Entry,
  type EntryHeader,
  type Intent,
  partitionOf,
  type ReplicaStatus,
  type Vote,
} from "@dnd/protocol";
import type { VersionedMap } from "@dnd/store";
import { assertInvariant, HOUR_MS, tombstoneOf, withoutBallot } from "@dnd/store/replica";
import type { PartitionSet } from "../placement/partition_set.ts";
import type { Placement } from "../placement/placement.ts";
import type { IntentTable } from "./intent_table.ts";
import type { VoteTimes, WriteDeadline } from "./late_writes.ts";

export interface ReplicaContext extends WorkContext {
  /** The local store. */
  readonly map: VersionedMap;
  readonly placement: Placement;
  readonly intents: IntentTable;
  readonly voteTimes: VoteTimes;
  /** The priority of the operation that this node is coordinating. Default: `client`. */
  readonly priority?: Priority;
  /** Tells watchers of the entries that have changed the local store. */
  readonly publish: (entries: readonly Entry[], origin: "write" | "repair") => void;
  /** Passes a stored entry on to the live replicas of its partition, without waiting. */
  readonly forward: (entry: Entry) => void;
}

/** One replica's response to a read or a write of a key. */
export interface ReplicaResponse {
  /** Only an in-sync replica counts in a majority. It may still be lagging. */
  isInSync: boolean;
  /** The intent that makes the key pending there. Its transaction must end before the answer. */
  pending?: Intent | undefined;
}

/** How a replica is to store an entry. */
export interface WriteTerms {
  /** Default: `client`. */
  priority?: Priority | undefined;
  /** For a write that may yet be demoted. Default: it is stored however late it arrives. */
  deadline?: WriteDeadline | undefined;
  /** Whether the entry is marked as degraded, and replaces its unmarked copy. Default: false. */
  isDemoted?: boolean | undefined;
}

/** What a read needs: the header, the header with the content type, or also the value. */
export type ReadDetail = "header" | "type" | "value";

export type KeyRecord = Entry | EntryHeader;

/** Whether a record is the header of a value. A tombstone is complete in either form. */
export function omitsValue(record: KeyRecord): record is EntryHeader & { size: number } {
  return record.size !== undefined;
}

export function valueSizeOf(record: KeyRecord): number {
  return ("value" in record ? record.value?.length : record.size) ?? 0;
}

/** Returns the entry or tombstone of a record that omits no value. */
export function toEntry(record: KeyRecord): Entry {
  assertInvariant(!omitsValue(record), "the header of a value is not taken for a tombstone");
  return "value" in record ? record : tombstoneOf(record);
}

export interface FoundRecord {
  /** The replica's record of the key, if it has one. */
  record: KeyRecord | undefined;
  /** The replica that has the record. */
  memberId: string;
}

export type ReadResponse = FoundRecord & ReplicaResponse;

export interface VoteResponse extends ReplicaResponse {
  vote: Vote;
}

/**
 * Finds the partitions that a response *covers*: those in sync both at this call, before a read or
 * vote, and when the returned function is called afterwards. Both checks are needed: a bootstrap
 * that finishes meanwhile may bring a write that the read missed, and the read may detect
 * corruption.
 */
export function trackCoverage({ states }: Placement): () => PartitionSet {
  const before = states.inSync;
  return () => before.intersection(states.inSync);
}

/** Reads a local page: through the pacer if the priority is `paced`, and otherwise at once. */
export function inTurn<T>({ pacer, priority }: ReplicaContext, read: () => Promise<T>): Promise<T> {
  return priority === "paced" ? pacer.run(read) : read();
}

/** Whether a key takes writes and votes. While its partition drains, a handoff could miss them. */
export function isWritable({ states }: Placement, key: string): boolean {
  return !states.isAnyDraining || !states.isDraining(partitionOf(key));
}

/**
 * Returns the cluster's purge horizon, or 0 if there is none. A true horizon is at least an hour
 * old. One that is much later was set while most clocks were wrong, and would make every store seem
 * outdated, so it is ignored until its time has come.
 */
export function purgeHorizonOf({
  map,
  placement,
}: Pick<ReplicaContext, "map" | "placement">): number {
  const { time } = placement.routingTable.horizon;
  return time + HOUR_MS / 2 <= map.clock.now() ? time : 0;
}

/** Returns the status for a response. The RPC handler adds the store's `repairedAt` to it. */
export function replicaStatus(
  { states, routingTable }: Placement,
  inSync: PartitionSet = states.inSync,
): ReplicaStatus {
  return { inSyncPartitions: inSync.toBytes(), routingDigest: routingTable.digest };
}

/**
 * Returns a record as clients see it, without the ballot in its version. Peers get the whole
 * version. Lists, receipts and the input of a change function call `withoutBallot` themselves.
 */
export function toClientEntry<T extends { version: string }>(record: T): T {
  const version = withoutBallot(record.version);
  return version === record.version ? record : { ...record, version };
}
