// The read path (Dynamo, section 4.5). A plain read uses one replica, the local one if possible. A
// quorum read compares several, and returns the newest version.
import { type ConsistencyLevel, DndError } from "@dnd/api";
import { resultWithin, withTimeout } from "@dnd/async";
import { type Entry, type EntryHeader, partitionOf } from "@dnd/protocol";
import { checkKey, isLive, type RecordForm, type Records, supersedes } from "@dnd/store/replica";
import type { NodeContext } from "../context.ts";
import { gatherResponses } from "../gather_responses.ts";
import type { Peer } from "../peer.ts";
import type { ReadResponse } from "../rpc/peer_channel.ts";
import { toClientEntry } from "./client_entry.ts";
import { awaitQuorum, countInSync, needsQuorum, requiredResponses } from "./quorum.ts";
import { readRepair } from "./read_repair.ts";

/** How long the coordinator waits for its preferred replica before it also uses the others. */
export const HEDGE_DELAY_MS = 100;

/** Options of `Replicator.read`. */
export interface CoordinatorReadOptions {
  /** How many replicas must respond. Default: `one`. */
  r?: ConsistencyLevel;
  /** Ends the wait for replicas. Default: a timeout of 10 s. */
  signal?: AbortSignal;
}

interface PlainLookupOptions {
  signal: AbortSignal;
  /** Stop waiting for peers that have gone silent, and return what is known. Default: false. */
  isBestEffort?: boolean;
}

/** Coordinates a client's read. Resolves to undefined if the key is absent, deleted or expired. */
export async function read(
  context: NodeContext,
  key: string,
  { r = "one", signal }: CoordinatorReadOptions & { signal: AbortSignal },
): Promise<Entry | undefined> {
  checkKey(key);
  const { clock } = context.map;
  const partition = partitionOf(key);

  if (needsQuorum(r)) {
    const required = await requiredResponses(context.placement, r, partition, signal);
    const { newest, isUnanimous } = await queryQuorum(context, key, "entry", required, signal);
    if (newest !== undefined && !isUnanimous) {
      await readRepair(context, newest, signal);
    }
    return isLive(newest, clock.now()) ? newest && toClientEntry(newest) : undefined;
  }

  // Any replica's value can be returned, but only an in-sync one can confirm that there is none.
  const { record, isInSync } = await queryOne(context, key, "entry", { signal });
  const live = isLive(record, clock.now()) ? record : undefined;
  if (!isInSync && live === undefined) {
    const reason = `no in-sync replica of partition ${partition} is reachable`;
    throw new DndError("not-ready", `Cannot read ${JSON.stringify(key)}: ${reason}`);
  }
  return live && toClientEntry(live);
}

/** The first phase of every quorum operation: finds the newest record in a quorum. */
export async function queryQuorum<F extends RecordForm>(
  context: NodeContext,
  key: string,
  form: F,
  required: number,
  signal: AbortSignal,
): Promise<{ newest: Records[F] | undefined; isUnanimous: boolean }> {
  // The reads that are still queued for a slow replica are dropped once the quorum is decided.
  let isDecided = false;
  const readOptions = { signal, isNeeded: () => !isDecided };
  const result = await awaitQuorum(context, {
    partition: partitionOf(key),
    required,
    signal,
    local: () => readLocal(context, key, form, signal),
    remote: (peer) => context.rpc.to(peer).read(key, form, readOptions),
    hedging: { delayMs: HEDGE_DELAY_MS, isResponsive: (peer) => context.rpc.to(peer).isResponsive },
  });
  isDecided = true;

  const { responses, reachedQuorum, shortfall } = result;
  if (!reachedQuorum) {
    const reason = `${countInSync(responses)} of ${required} required replicas responded`;
    const message = `No quorum for ${JSON.stringify(key)}: ${reason} (${shortfall})`;
    throw new DndError("quorum-unavailable", message);
  }

  const newest = newestRecord(responses);
  const isUnanimous =
    newest === undefined || !responses.some(({ record }) => supersedes(newest, record));
  return { newest, isUnanimous };
}

/**
 * Finds a key's record at the consistency level `one`. Peers are consulted only if the
 * local replica is missing, stale or slow.
 */
export async function queryOne<F extends RecordForm>(
  context: NodeContext,
  key: string,
  form: F,
  options: PlainLookupOptions,
): Promise<ReadResponse<Records[F]>> {
  const { map, placement } = context;
  const { signal } = options;
  const partition = partitionOf(key);
  const isCaughtUp = () => placement.states.isCaughtUp(partition);

  const wasCaughtUp = isCaughtUp();
  const cached = wasCaughtUp ? map.reader.peek(key, form) : undefined;
  if (cached !== undefined) {
    return { record: cached.record, isInSync: true };
  }

  const localRead = readLocal(context, key, form, signal);
  const promptLocalRead = resultWithin(localRead, HEDGE_DELAY_MS);
  if (wasCaughtUp) {
    const local = await promptLocalRead;
    // Check again, because the read may have detected corruption.
    if (local !== undefined && isCaughtUp()) {
      return local;
    }
  }

  const responses = await queryPeers(context, key, form, options);

  // A slow local read is still needed if no peer could answer, or if this node may have accepted a
  // sloppy write that it has not handed off yet.
  const mayHaveSloppyWrite = !wasCaughtUp && map.digests.partitions[partition] !== 0n;
  const needsLocalRead =
    countInSync(responses) === 0 || (mayHaveSloppyWrite && !map.writer.isStalled);
  let local = await promptLocalRead;
  if (local === undefined && needsLocalRead) {
    local = await awaitDisk(localRead, signal);
  }

  // A damaged replica may have gone back to older values, which only another replica can reveal.
  const isUnverified =
    responses.length === 0 &&
    placement.states.isDamaged(partition) &&
    placement.routingTable.replicasOf(partition).length > 1;

  if (local !== undefined && (!isUnverified || options.isBestEffort === true)) {
    // A replica that was stale when it was read cannot confirm that a key is absent.
    responses.push({ record: local.record, isInSync: wasCaughtUp && isCaughtUp() });
  }
  return { record: newestRecord(responses), isInSync: countInSync(responses) > 0 };
}

/** Reads a key's record from the local store. */
export async function readLocal<F extends RecordForm>(
  { map, placement }: NodeContext,
  key: string,
  form: F,
  signal?: AbortSignal,
): Promise<ReadResponse<Records[F]>> {
  // A bootstrap may finish during the read, and the read itself may detect corruption.
  const partition = partitionOf(key);
  const wasInSync = placement.states.isInSync(partition);
  const record = await map.reader.read(key, form, signal);
  return { record, isInSync: wasInSync && placement.states.isInSync(partition) };
}

/** Queries the preferred replica. If it is slow or not in sync, queries the others as well. */
async function queryPeers<F extends RecordForm>(
  { placement, rpc }: NodeContext,
  key: string,
  form: F,
  { signal, isBestEffort = false }: PlainLookupOptions,
): Promise<ReadResponse<Records[F]>[]> {
  const partition = partitionOf(key);
  let isDecided = false;
  const isNeeded = () => !isDecided;
  const readFrom = (peer: Peer) =>
    rpc.to(peer).read(key, form, { requireCaughtUp: true, signal, isNeeded });
  const replicas = placement.liveReplicas(partition);
  const requests = new Map<string, Promise<ReadResponse<Records[F]>>>();

  const preferred = rpc.preferredOf(replicas);
  if (preferred !== undefined) {
    const request = readFrom(preferred);
    const response = await resultWithin(request, HEDGE_DELAY_MS);
    if (response?.isInSync === true) {
      return [response];
    }
    requests.set(preferred.id, request);
  }

  // While the replicas were down, the highest-ranked live peer may have accepted a sloppy write.
  const fallback = placement.rankLiveMembers(partition).find((member) => placement.isPeer(member));
  const peers = fallback === undefined ? replicas : [...replicas, fallback];
  for (const peer of peers) {
    if (!requests.has(peer.id)) {
      requests.set(peer.id, readFrom(peer));
    }
  }

  const awaitedPeers = replicas.length > 0 ? replicas : peers;
  const responses = await gatherResponses([...requests.values()], {
    isSufficient: ({ isInSync }) => isInSync,
    shouldGiveUp: isBestEffort ? () => rpc.areAllUnresponsive(awaitedPeers) : undefined,
    signal,
  });
  isDecided = true;
  return responses;
}

/** Waits for a read from the local disk, which may be stalled. */
async function awaitDisk<T>(localRead: Promise<T>, signal: AbortSignal): Promise<T> {
  try {
    return await withTimeout(localRead, { signal });
  } catch (error) {
    if (signal.aborted && error === signal.reason) {
      throw new DndError("timeout", "Cannot read: timed out waiting for the local disk", {
        outcome: "not-applied",
      });
    }
    throw error;
  }
}

/** Resolves the conflict between the responses of several replicas: the last write wins. */
export function newestRecord<T extends Entry | EntryHeader>(
  responses: readonly { record: T | undefined }[],
): T | undefined {
  let newest: T | undefined;
  for (const { record } of responses) {
    if (record !== undefined && supersedes(record, newest)) {
      newest = record;
    }
  }
  return newest;
}
