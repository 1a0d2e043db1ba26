// The read path (Dynamo, section 4.5). A plain read uses one replica, the local one if possible. A
// quorum read compares several, and returns the newest version.
import { DndError } from "@dnd/api";
import { withTimeout } from "@dnd/async";
import { type Entry, partitionOf } from "@dnd/protocol";
import { applyExpiry, type RecordOptions, supersedes } from "@dnd/store/replica";
import { gatherResponses, resultWithin } from "../_async.ts";
import type { NodeContext } from "../context.ts";
import type { Member } from "../member.ts";
import type { ReplicaResponse } from "../rpc/peer_channel.ts";
import {
  awaitQuorum,
  type ConsistencyLevel,
  countInSync,
  needsQuorum,
  type QuorumOptions,
  requiredResponses,
} from "./quorum.ts";
import { readRepair } from "./read_repair.ts";

/** How long the coordinator waits for its preferred replica before it also uses the others. */
export const HEDGE_DELAY_MS = 100;

/** Options of `Replicator.read`. */
export interface ReadOptions {
  /** How many replicas must respond. Default: `one`. */
  r?: ConsistencyLevel;
  /** Ends the wait for replicas. Default: a timeout of 10 s. */
  signal?: AbortSignal;
}

interface LookupOptions {
  signal: AbortSignal;
  /** Return an empty value. A write needs only the version that it replaces. Default: false. */
  omitValue?: boolean;
}

interface PlainLookupOptions extends LookupOptions {
  /** Stop waiting for peers that have gone silent, and return what is known. Default: false. */
  isBestEffort?: boolean;
}

/** Coordinates a client's read. Resolves to undefined if the key is absent, deleted or expired. */
export async function read(
  context: NodeContext,
  key: string,
  { r = "one", signal }: ReadOptions & { signal: AbortSignal },
): Promise<Entry | undefined> {
  const partition = partitionOf(key);

  if (needsQuorum(r)) {
    const required = await requiredResponses(context.placement, { level: r, partition, signal });
    const { newest, isUnanimous } = await queryQuorum(context, key, { required, signal });
    if (newest !== undefined && !isUnanimous) {
      await readRepair(context, newest, { signal });
    }
    return liveEntry(context, newest);
  }

  // Any replica's value can be returned, but only an in-sync one can confirm that there is none.
  const { entry, isInSync } = await queryOne(context, key, { signal });
  const live = liveEntry(context, entry);
  if (!isInSync && live === undefined) {
    const reason = `no in-sync replica of partition ${partition} is reachable`;
    throw new DndError("not-ready", `Cannot read ${JSON.stringify(key)}: ${reason}`);
  }
  return live;
}

/** The first phase of every quorum operation: finds the newest entry or tombstone in a quorum. */
export async function queryQuorum(
  context: NodeContext,
  key: string,
  { required, signal, omitValue = false }: QuorumOptions & LookupOptions,
): Promise<{ newest: Entry | undefined; isUnanimous: boolean }> {
  // The reads that are still queued for a slow replica are dropped once the quorum is decided.
  let isDecided = false;
  const readOptions = { omitValue, signal, isNeeded: () => !isDecided };
  const result = await awaitQuorum(context, {
    partition: partitionOf(key),
    required,
    signal,
    local: () => readLocal(context, key, readOptions),
    remote: (peer) => context.rpc.to(peer).read(key, readOptions),
    hedging: { delayMs: HEDGE_DELAY_MS, isResponsive: (peer) => context.rpc.to(peer).isResponsive },
  });
  isDecided = true;

  const { responses, reachedQuorum, shortfall } = result;
  if (!reachedQuorum) {
    const reason = `${countInSync(responses)} of ${required} required replicas responded`;
    const message = `No quorum for ${JSON.stringify(key)}: ${reason} (${shortfall})`;
    throw new DndError("quorum-unavailable", message);
  }

  const newest = newestEntry(responses);
  const isUnanimous =
    newest === undefined || !responses.some(({ entry }) => supersedes(newest, entry));
  return { newest, isUnanimous };
}

/**
 * Finds a key's entry or tombstone at the consistency level `one`. Peers are consulted only if the
 * local replica is missing, stale or slow.
 */
export async function queryOne(
  context: NodeContext,
  key: string,
  options: PlainLookupOptions,
): Promise<ReplicaResponse> {
  const { map, placement } = context;
  const { signal, omitValue } = options;
  const partition = partitionOf(key);
  const isReadable = () => placement.states.isReadable(partition);

  const wasReadable = isReadable();
  const cached = wasReadable ? map.replica.peekRecord(key, { omitValue }) : undefined;
  if (cached !== undefined) {
    return { entry: cached.entry, isInSync: true };
  }

  const localRead = readLocal(context, key, { omitValue, signal });
  const promptLocalRead = resultWithin(localRead, HEDGE_DELAY_MS);
  if (wasReadable) {
    const local = await promptLocalRead;
    // Check again, because the read may have detected corruption.
    if (local !== undefined && isReadable()) {
      return local;
    }
  }

  const responses = await queryPeers(context, key, options);

  // A slow local read is still needed if no peer could answer, or if this node may have accepted a
  // sloppy write that it has not handed off yet.
  const mayHaveSloppyWrite = !wasReadable && map.replica.partitionDigests[partition] !== 0n;
  const needsLocalRead =
    countInSync(responses) === 0 || (mayHaveSloppyWrite && !map.replica.isWriteStalled);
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
    // A stale replica cannot confirm that a key is absent.
    responses.push({ entry: local.entry, isInSync: isReadable() });
  }
  return { entry: newestEntry(responses), isInSync: countInSync(responses) > 0 };
}

/** Reads a key's entry or tombstone from the local store. */
export async function readLocal(
  { map, placement }: NodeContext,
  key: string,
  options: RecordOptions = {},
): Promise<ReplicaResponse> {
  // A bootstrap may finish during the read, and the read itself may detect corruption.
  const partition = partitionOf(key);
  const wasInSync = placement.states.isInSync(partition);
  const entry = await map.replica.getRecord(key, options);
  return { entry, isInSync: wasInSync && placement.states.isInSync(partition) };
}

/** Queries the preferred replica. If it is slow or not in sync, queries the others as well. */
async function queryPeers(
  { placement, rpc }: NodeContext,
  key: string,
  { signal, omitValue, isBestEffort = false }: PlainLookupOptions,
): Promise<ReplicaResponse[]> {
  const partition = partitionOf(key);
  let isDecided = false;
  const isNeeded = () => !isDecided;
  const readFrom = (peer: Member) =>
    rpc.to(peer).read(key, { omitValue, requireCaughtUp: true, signal, isNeeded });
  const replicas = placement.liveReplicas(partition);
  const requests = new Map<string, Promise<ReplicaResponse>>();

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
export function newestEntry(
  responses: readonly Pick<ReplicaResponse, "entry">[],
): Entry | undefined {
  let newest: Entry | undefined;
  for (const { entry } of responses) {
    if (entry !== undefined && supersedes(entry, newest)) {
      newest = entry;
    }
  }
  return newest;
}

/** Returns an entry unless it is a tombstone, or has expired by the coordinator's clock. */
export function liveEntry({ map }: NodeContext, entry: Entry | undefined): Entry | undefined {
  const current = entry && applyExpiry(entry, map.replica.clock.now());
  return current?.value === undefined ? undefined : current;
}
