// The write path (Dynamo, section 4.5). Any node coordinates any write, in three steps: it finds
// the version to supersede, assigns a greater one, and replicates the entry.
//
// The version is fixed before the entry is sent to any replica. A request that is delayed in the
// network is therefore still the same, old write when it arrives.
import { type ConsistencyLevel, DndError } from "@dnd/api";
import { type Entry, partitionOf } from "@dnd/protocol";
import { createEntry, isLive } from "@dnd/store/replica";
import type { NodeContext } from "../context.ts";
import { awaitSecondClock, firstVersion } from "./absent_key.ts";
import { countInSync, needsQuorum, type QuorumResult, requiredResponses } from "./quorum.ts";
import { queryOne, queryQuorum } from "./read.ts";
import { replicateToQuorum } from "./replicate.ts";
import { sloppyWrite } from "./sloppy_write.ts";

/** Options of `Replicator.write` and `Replicator.touch`. */
export interface CoordinatorWriteOptions {
  /** Time to live in milliseconds. Default: no expiry. */
  ttlMs?: number;
  /** For a conditional write without `ttlMs`: keeps the key's expiry time. Default: false. */
  keepTtl?: boolean;
  /**
   * How many replicas must have stored the write before it is acknowledged. Default: `one`, or a
   * majority for an update.
   */
  w?: ConsistencyLevel;
  /** Write only if the current version is one of these (comma-separated), or `*` for any. */
  ifMatch?: string;
  /** Write only if the current version is none of these. `*` requires the key to be absent. */
  ifNoneMatch?: string;
  /** Ends the wait for replicas, but does not undo the write. Default: a timeout of 10 s. */
  signal?: AbortSignal;
  /** Orders an unconditional write after others of its key that are still in progress. */
  pipeline?: WritePipeline;
  /** Awaited just before a read-modify-write is submitted, so that a caller can order several. */
  awaitTurn?: () => Promise<void>;
}

/**
 * Lets writes of one key overlap in a fixed order. All of them must have been requested before the
 * first one starts, because only that one looks up the stored version.
 */
export interface WritePipeline {
  /** The entry of the previous write, which this one supersedes. Absent for the first write. */
  previous: Entry | undefined;
  /** Receives the entry once it has its version. The next write may start then. */
  onVersioned(entry: Entry): void;
}

/** An acknowledged write. */
export interface WriteResult {
  /** The stored entry or tombstone, with its new version. */
  entry: Entry;
  /** Whether the key had a value before. */
  existed: boolean;
  /** How many replicas had stored the write when it was acknowledged. */
  acked: number;
  /** How many the consistency level required. */
  required: number;
  /** How many replicas the key has. */
  replicas: number;
}

/** A key and its new value. Without a value, the key is deleted. */
export type NewEntry = Pick<Entry, "key" | "value" | "contentType">;

/** Coordinates a client's unconditional write or delete. */
export async function write(
  context: NodeContext,
  newEntry: NewEntry,
  options: Pick<CoordinatorWriteOptions, "w" | "ttlMs" | "pipeline"> & { signal: AbortSignal },
): Promise<WriteResult> {
  const { key } = newEntry;
  const { map, placement } = context;
  const { w = "one", ttlMs, signal, pipeline } = options;
  const requestedAt = map.clock.now();
  const partition = partitionOf(key);
  const required = await requiredResponses(placement, w, partition, signal);

  const replaces =
    pipeline?.previous ??
    (needsQuorum(w)
      ? (await queryQuorum(context, key, "header", required, signal)).newest
      : (await queryOne(context, key, "header", { signal, isBestEffort: true })).record);
  const isFirstQuorumWrite = needsQuorum(w) && replaces === undefined;
  if (isFirstQuorumWrite) {
    await awaitSecondClock(context, signal);
  }
  if (signal.aborted) {
    // `replaces` may be a write that the client made after it gave up on this one.
    const message = `Cannot write ${JSON.stringify(key)}: timed out reading its current version`;
    throw new DndError("timeout", message, { outcome: "not-applied" });
  }
  const entry = createEntry(newEntry, requestedAt, { ttlMs, replaces });
  if (isFirstQuorumWrite) {
    entry.version = firstVersion(map.clock, requestedAt);
  }
  pipeline?.onVersioned(entry);

  let acked = 1;
  if (needsQuorum(w)) {
    const result = await replicateToQuorum(context, entry, required, signal);
    acked = countAcks(key, result, required);
  } else {
    await sloppyWrite(context, entry, signal);
  }

  const existed = isLive(replaces, map.clock.now());
  return { entry, existed, acked, required, replicas: placement.preferenceList(partition).length };
}

/**
 * Returns the number of replicas that have acknowledged a write.
 *
 * @throws {DndError} `quorum-unavailable` or `storage-full` unless they are a quorum
 */
export function countAcks(key: string, result: QuorumResult, required: number): number {
  const { responses, reachedQuorum, shortfall, errorCode } = result;
  const acked = countInSync(responses);
  if (reachedQuorum) {
    return acked;
  }

  const outcome = acked > 0 ? "partial" : "unknown";
  const message =
    `No quorum for ${JSON.stringify(key)}: ${acked} of ${required} required replicas ` +
    `acknowledged the write (${shortfall}). It is not rolled back`;
  throw new DndError(errorCode, message, { outcome, acked, required });
}
