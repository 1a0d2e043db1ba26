// The write path (Dynamo, section 4.5). Any node coordinates any write, in three steps: it finds
// the version to supersede, assigns a greater one, and replicates the entry.
//
// The version is fixed before the entry is sent to any replica. A request that is delayed in the
// network is therefore still the same, old write when it arrives.
//
// A client that wants to repeat a write fixes the version even earlier, with a timestamp. All its
// copies then create the same entry. A copy that finds a newer unconditional write is refused, and
// never gets a greater version: another copy may have been applied before that write, which this
// one would undo.
import { DndError } from "@dnd/api";
import { nextPoll, performance } from "@dnd/async";
import { type Entry, partitionOf } from "@dnd/protocol";
import { createEntry, firstStamp, isLive } from "@dnd/store/replica";
import type { ClientRequest } from "../gate/client_request.ts";
import type { NodeContext } from "../context.ts";
import { MIN_PAUSE_MS } from "../link/pause_detector.ts";
import { isWithinWindow } from "../paxos/receipts.ts";
import type { KeyRecord } from "../replica/replica.ts";
import { awaitSecondClock, firstVersion } from "./absent_key.ts";
import { withSafeGrace, writeToFallbacks } from "./fallbacks.ts";
import { type Consistency, needsQuorum, requiredResponses } from "./levels.ts";
import { writeToOne } from "./one/write.ts";
import type { WriteAck, WriteOperation } from "./operation.ts";
import { countAcks, replicateToQuorum } from "./quorum/write.ts";
import { findCurrent } from "./read.ts";
import { outdatedError, outOfWindowError } from "./tags.ts";

type UnconditionalWrite = WriteOperation & { op: "put" | "delete" };

/** On how many disks a degraded write is stored, if that many nodes are reachable. */
const DEGRADED_DISK_COUNT = 2;

/**
 * Coordinates a run of unconditional writes of one key. They share both phases, and their outcome.
 */
export async function write(
  context: NodeContext,
  key: string,
  run: readonly UnconditionalWrite[],
  consistency: Consistency,
  request: ClientRequest,
): Promise<PromiseFulfilledResult<WriteAck>[]> {
  const { map, placement, overdueWrites } = context;
  const { level, signal } = consistency;
  const requestedAt = map.clock.now();
  const partition = partitionOf(key);
  const required = requiredResponses(placement, level, partition);

  // A timestamp already keeps a late write from undoing a newer one.
  const hasTimestamps = run[0]?.timestamp !== undefined;
  const guard = hasTimestamps ? undefined : overdueWrites.guardFor(key, request, "write");

  const startedAt = performance.now();
  let stored = await findCurrent(context, key, consistency);
  const durationMs = performance.now() - startedAt;
  // An overdue write must see what was written meanwhile, so ask again if the responses may predate
  // a pause.
  if (durationMs >= MIN_PAUSE_MS && guard?.hasSatThroughPause() === true) {
    stored = await findCurrent(context, key, consistency);
  }
  guard?.recordFirstPhase({ durationMs, isDegraded: consistency.isDegraded });
  if (stored !== undefined && guard?.mayMissHangUp(stored.version) === true) {
    await nextPoll();
  }

  const hasAskedQuorum = needsQuorum(level) && !consistency.isDegraded;
  const isFirstQuorumWrite = hasAskedQuorum && stored === undefined;
  if (isFirstQuorumWrite) {
    await awaitSecondClock(context, signal);
  }
  if (signal.aborted || guard?.isCancelled() === true) {
    // Stop, because the client has given up and may have made another write since. If `stored` is
    // that later write, continuing would give this one a greater version, and overwrite it.
    const message = `Cannot write ${JSON.stringify(key)}: timed out reading its current version`;
    throw new DndError("timeout", message, { outcome: "not-applied" });
  }

  const refusal = stored && guard?.refusalOf(stored.version);
  if (refusal !== undefined) {
    context.events.emit("overdueWrite");
    throw refusal;
  }

  const entries: Entry[] = [];
  for (const operation of run) {
    checkTimestamp(context, operation);
    const replaces = entries.at(-1) ?? stored;
    const entry = entryFor(operation, requestedAt, replaces);
    if (isFirstQuorumWrite && replaces === undefined && operation.timestamp === undefined) {
      entry.version = firstVersion(map.clock, requestedAt);
    }
    if (consistency.isDegraded && entry.shortTombstone === true) {
      // The replicas that were not reached may have an older value, which would outlast it.
      entry.shortTombstone = false;
    }
    guard?.recordVersion(entry.version);
    entries.push(hasAskedQuorum ? entry : withSafeGrace(context, entry));
  }
  if (stored !== undefined && hasTimestamps) {
    checkNotSuperseded(context, entries, stored, request.attempt);
  }

  // Send every entry, although the last one supersedes the others, so that watchers see them all.
  const writes = entries.map((entry) =>
    needsQuorum(level)
      ? writeToQuorum(context, entry, consistency, required)
      : writeToOne(context, entry, signal),
  );
  const acked = await (writes.length === 1 ? (writes[0] as Promise<number>) : lastOf(writes));

  const replicas = placement.preferenceList(partition).length;
  return entries.map((entry, position) => {
    const existed = isLive(position === 0 ? stored : entries[position - 1], map.clock.now());
    return { status: "fulfilled", value: { entry, existed, acked, required, replicas } };
  });
}

/** The second phase above the level `one`. Returns how many replicas have stored the entry. */
async function writeToQuorum(
  context: NodeContext,
  entry: Entry,
  consistency: Consistency,
  required: number,
): Promise<number> {
  const result = await replicateToQuorum(context, entry, consistency);
  if (result.reachedQuorum || !result.isAccepted) {
    return countAcks(entry.key, result, required);
  }

  const { memberIds: holderIds, localError } = result;
  const { signal } = consistency;
  await writeToFallbacks(context, entry, {
    wantedCount: Math.min(required, DEGRADED_DISK_COUNT),
    holderIds,
    localError,
    signal,
  });
  return holderIds.length;
}

/** @throws {DndError} `outdated` unless this node can tell that the timestamp is recent */
function checkTimestamp({ map: { clock } }: NodeContext, operation: UnconditionalWrite): void {
  const { key, timestamp } = operation;
  if (timestamp === undefined) {
    return;
  }
  if (clock.isInDoubt) {
    const remedy = "Use another node, or send the write once without a timestamp";
    throw outdatedError(key, `this node cannot confirm its time. ${remedy}`);
  }
  const leadMs = timestamp / 1000 - clock.now();
  if (!isWithinWindow(leadMs)) {
    throw outOfWindowError(key, "timestamp", leadMs);
  }
}

/**
 * Judges a run with timestamps by its last entry, which overwrites the others anyway.
 *
 * @throws {DndError} `superseded` if the stored record derives from a newer write
 */
function checkNotSuperseded(
  { events }: NodeContext,
  entries: readonly Entry[],
  stored: KeyRecord,
  attempt: number | undefined,
): void {
  const { key, version } = entries.at(-1) as Entry;
  const storedStamp = firstStamp(stored.version);
  const isRepeat = storedStamp === version;

  // A repeat goes on, because the earlier copy may have reached too few replicas. A first attempt
  // has no earlier copy, so the same version may be another client's, and updated since.
  if (storedStamp > version || (isRepeat && attempt === 1)) {
    throw new DndError(
      "superseded",
      `Cannot write ${JSON.stringify(key)}: it has a newer version than the timestamp. If the ` +
        "write was sent before, it may have been applied then. Otherwise send it without one",
    );
  }
  if (isRepeat && attempt === undefined) {
    events.emit("repeat", entries.length);
  }
}

function entryFor(
  operation: UnconditionalWrite,
  requestedAt: number,
  replaces: KeyRecord | undefined,
): Entry {
  const { key, timestamp } = operation;
  // Store a value that has already expired as a delete. The grace period of its tombstone would
  // otherwise start at the expiry time, and could end before the other replicas have received it.
  if (operation.op === "delete" || (operation.absoluteExpiry ?? Infinity) <= requestedAt) {
    return createEntry({ key }, requestedAt, { replaces, timestamp });
  }
  const { ttlMs, absoluteExpiry: expiresAt } = operation;
  return createEntry(operation, requestedAt, { ttlMs, expiresAt, replaces, timestamp });
}

/**
 * Returns the result of the last write of a run, or throws its error. That error has the outcome
 * `not-applied` only if none of the writes had an effect.
 */
async function lastOf(writes: Promise<number>[]): Promise<number> {
  const results = await Promise.allSettled(writes);
  const last = results.at(-1) as PromiseSettledResult<number>;
  if (last.status === "fulfilled") {
    return last.value;
  }

  const error = last.reason as DndError;
  const hadNoEffect = (result: PromiseSettledResult<number>) =>
    result.status === "rejected" && (result.reason as DndError).outcome === "not-applied";
  if (hadNoEffect(last) && !results.every(hadNoEffect)) {
    // An earlier write of the run may have been applied, so report an unknown outcome. Also replace
    // `too-many-requests`, which promises that the request had no effect.
    const code = error.code === "too-many-requests" ? "not-ready" : error.code;
    throw new DndError(code, error.message, { outcome: "unknown" });
  }
  throw error;
}
