// The write path (Dynamo, section 4.5). Any node coordinates any write, in three steps: it finds
// the version to supersede, assigns a greater one, and replicates the entry.
//
// The version is fixed before the entry is sent to any replica. A request that is delayed in the
// network is therefore still the same, old write when it arrives.
import { DndError } from "@dnd/api";
import { type Entry, partitionOf } from "@dnd/protocol";
import { createEntry, isLive } from "@dnd/store/replica";
import type { NodeContext } from "../context.ts";
import type { KeyRecord } from "../replica/replica.ts";
import { awaitSecondClock, firstVersion } from "./absent_key.ts";
import { needsQuorum, requiredResponses } from "./levels.ts";
import { queryOne } from "./one/read.ts";
import { sloppyWrite } from "./one/write.ts";
import type { ExecuteOptions, WriteAck, WriteOperation } from "./operation.ts";
import { queryQuorum } from "./quorum/read.ts";
import { commitToQuorum, countAcks } from "./quorum/write.ts";

type UnconditionalWrite = WriteOperation & { op: "put" | "delete" };

/**
 * Coordinates a run of unconditional writes of one key. They share both phases, and their outcome.
 */
export async function write(
  context: NodeContext,
  key: string,
  run: readonly UnconditionalWrite[],
  { w = "one", signal }: ExecuteOptions & { signal: AbortSignal },
): Promise<PromiseFulfilledResult<WriteAck>[]> {
  const { map, placement } = context;
  const requestedAt = map.clock.now();
  const partition = partitionOf(key);
  const required = requiredResponses(placement, w, partition);

  const stored = needsQuorum(w)
    ? await queryQuorum(context, key, required, signal)
    : (await queryOne(context, key, signal)).record;
  const isFirstQuorumWrite = needsQuorum(w) && stored === undefined;
  if (isFirstQuorumWrite) {
    await awaitSecondClock(context, signal);
  }
  if (signal.aborted) {
    // Stop, because the client has given up and may have made another write since. If `stored` is
    // that later write, continuing would give this one a greater version, and overwrite it.
    const message = `Cannot write ${JSON.stringify(key)}: timed out reading its current version`;
    throw new DndError("timeout", message, { outcome: "not-applied" });
  }

  const entries: Entry[] = [];
  for (const operation of run) {
    const replaces = entries.at(-1) ?? stored;
    const entry = entryFor(operation, requestedAt, replaces);
    if (isFirstQuorumWrite && replaces === undefined) {
      entry.version = firstVersion(map.clock, requestedAt);
    }
    entries.push(entry);
  }

  // Send every entry, although the last one supersedes the others, so that watchers see them all.
  const writes = entries.map((entry) =>
    needsQuorum(w)
      ? commitToQuorum(context, entry, required, signal).then((acks) =>
          countAcks(key, acks, required),
        )
      : sloppyWrite(context, entry, signal).then(() => 1),
  );
  const acked = await (writes.length === 1 ? (writes[0] as Promise<number>) : lastOf(writes));

  const replicas = placement.preferenceList(partition).length;
  return entries.map((entry, position) => {
    const existed = isLive(position === 0 ? stored : entries[position - 1], map.clock.now());
    return { status: "fulfilled", value: { entry, existed, acked, required, replicas } };
  });
}

function entryFor(
  operation: UnconditionalWrite,
  requestedAt: number,
  replaces: KeyRecord | undefined,
): Entry {
  // Store a value that has already expired as a delete. The grace period of its tombstone would
  // otherwise start at the expiry time, and could end before the other replicas have received it.
  if (operation.op === "delete" || (operation.absoluteExpiry ?? Infinity) <= requestedAt) {
    return createEntry({ key: operation.key }, requestedAt, { replaces });
  }
  const { ttlMs, absoluteExpiry: expiresAt } = operation;
  return createEntry(operation, requestedAt, { ttlMs, expiresAt, replaces });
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
