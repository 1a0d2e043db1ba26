// The read path (Dynamo, section 4.5). A plain read uses one replica, the local one if possible. A
// quorum read compares several, and returns the newest version.
import { type ConsistencyLevel, DndError, hasCode } from "@dnd/api";
import { resultWithin, withTimeout } from "@dnd/async";
import { type Entry, type EntryHeader, partitionOf } from "@dnd/protocol";
import { hasValue, isLive, type RecordForm, type Records, supersedes } from "@dnd/store/replica";
import type { Peer } from "../peer.ts";
import type { NodeContext } from "../peers/context.ts";
import { gatherResponses } from "../peers/gather_responses.ts";
import { mayHaveData } from "../replica/digests.ts";
import type { ListRequest } from "../replica/list_page.ts";
import { type ReadResponse, toClientEntry, trackCoverage } from "../replica/replica.ts";
import {
  awaitQuorum,
  countInSync,
  MIN_LAGGING_REPLICAS,
  needsQuorum,
  requiredResponses,
} from "./quorum.ts";
import { readRepair } from "./read_repair.ts";
import { isQuorum } from "./tally.ts";

/** How long the coordinator waits for its preferred replica before it also uses the others. */
export const HEDGE_DELAY_MS = 100;

/** Options of a read or a scan. */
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
  const record = needsQuorum(r)
    ? await readQuorum(context, key, r, signal)
    : await readOne(context, key, signal);
  return isLive(record, context.map.clock.now()) ? record && toClientEntry(record) : undefined;
}

/** Returns the newest record of a quorum, once a majority has it. */
async function readQuorum(
  context: NodeContext,
  key: string,
  r: ConsistencyLevel,
  signal: AbortSignal,
): Promise<Entry | undefined> {
  const required = requiredResponses(context.placement, r, partitionOf(key));
  let refusedVersion: string | undefined;

  while (true) {
    const { newest, isUnanimous } = await queryQuorum(
      context,
      key,
      "entry",
      required,
      signal,
      refusedVersion,
    );
    if (newest === undefined || isUnanimous) {
      return newest;
    }

    try {
      await readRepair(context, newest, signal);
      return newest;
    } catch (error) {
      if (!hasCode(error, "storage-full")) {
        throw error;
      }
      // Full disks keep this version from reaching a majority, so it must not be returned: the next
      // read could miss it. Any quorum may answer a read, so retry with the replicas that lack this
      // version. The loop ends, because each attempt can only find an older one.
      refusedVersion = newest.version;
    }
  }
}

/**
 * Decides a key on which the pages of a list or a scan disagree. Resolves to undefined if it is
 * absent, deleted or expired.
 *
 * A failed delete may have left its tombstone on one replica. If the retry of a prefix delete
 * skipped that key, it would succeed while a quorum of the others still returned the value.
 * `repairsDeletes` therefore writes such a tombstone back.
 */
export async function readDisputed(
  context: NodeContext,
  key: string,
  { r = "quorum", repairsDeletes }: Pick<ListRequest, "r" | "repairsDeletes">,
  signal: AbortSignal,
): Promise<Entry | undefined> {
  const required = requiredResponses(context.placement, r, partitionOf(key));
  const { newest, isUnanimous } = await queryQuorum(context, key, "entry", required, signal);
  if (newest === undefined || isLive(newest, context.map.clock.now())) {
    return newest;
  }

  if (repairsDeletes === true && !isUnanimous) {
    await readRepair(context, newest, signal, { level: r });
  }
  return undefined;
}

/**
 * Returns a key's record at the consistency level `one`.
 *
 * @throws {DndError} `not-ready` if no value is found, and its absence cannot be confirmed
 */
export async function readOne(
  context: NodeContext,
  key: string,
  signal: AbortSignal,
): Promise<Entry | undefined> {
  const { map, placement, rpc } = context;
  const { record, isInSync } = await queryOne(context, key, "entry", { signal });
  if (isInSync || isLive(record, map.clock.now())) {
    return record;
  }

  // No replica is caught up, so only a quorum of lagging ones can confirm that there is no value.
  const partition = partitionOf(key);
  const responses = new Map<string, ReadResponse<Entry>>();
  const hasQuorum = () =>
    isQuorum(responses, placement.routingTable.replicasOf(partition), MIN_LAGGING_REPLICAS);
  const peers = placement.liveReplicas(partition).filter((peer) => rpc.to(peer).isResponsive);
  const requests = [placement.self, ...peers].map(async (member) => {
    const replica = placement.isPeer(member) ? rpc.to(member) : context.localReplica;
    responses.set(member.id, await replica.read(key, "entry", { signal }));
  });
  await gatherResponses(requests, { isSufficient: hasQuorum, signal });

  if (!hasQuorum()) {
    const reason = `no in-sync replica of partition ${partition} is reachable`;
    throw new DndError("not-ready", `Cannot read ${JSON.stringify(key)}: ${reason}`);
  }
  return newestRecord([{ record }, ...responses.values()]);
}

/**
 * The first phase of every quorum operation: finds the newest record in a quorum.
 *
 * @param refusedVersion leaves out the replicas that have a value with at least this version
 */
export async function queryQuorum<F extends RecordForm>(
  context: NodeContext,
  key: string,
  form: F,
  required: number,
  signal: AbortSignal,
  refusedVersion?: string,
): Promise<{ newest: Records[F] | undefined; isUnanimous: boolean }> {
  // The reads that are still queued for a slow replica are dropped once the quorum is decided.
  let isDecided = false;
  const readOptions = { signal, isNeeded: () => !isDecided, priority: context.priority };
  const unlessRefused = (response: Promise<ReadResponse<Records[F]>>) =>
    refusedVersion === undefined ? response : requireOlder(response, refusedVersion);
  const result = await awaitQuorum(context, {
    partition: partitionOf(key),
    required,
    signal,
    send: (replica) => unlessRefused(replica.read(key, form, readOptions)),
    hedgeDelayMs: HEDGE_DELAY_MS,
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

async function requireOlder<T extends ReadResponse>(
  request: Promise<T>,
  version: string,
): Promise<T> {
  const response = await request;
  const { record } = response;
  if (record !== undefined && hasValue(record) && record.version >= version) {
    throw new DndError("storage-full", "has a value for which the other disks are too full");
  }
  return response;
}

/**
 * Finds a key's record at the consistency level `one`. Peers are consulted only if the local
 * replica is missing, lagging or slow. `isInSync` in the result means that a caught-up replica has
 * responded.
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
  const covered = trackCoverage(placement, { requireCaughtUp: true });
  const isCaughtUp = () => covered().has(partition);

  const wasCaughtUp = isCaughtUp();
  const cached = wasCaughtUp ? map.reader.peek(key, form) : undefined;
  if (cached !== undefined) {
    return { record: cached.record, isInSync: true };
  }

  const localRead = context.localReplica.read(key, form, { signal });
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
  const mayHaveSloppyWrite = !wasCaughtUp && mayHaveData(map, partition);
  const needsLocalRead =
    countInSync(responses) === 0 || (mayHaveSloppyWrite && !map.writer.isStalled);
  let local = await promptLocalRead;
  if (local === undefined && needsLocalRead) {
    local = await awaitDisk(localRead, signal);
  }

  // A damaged replica may have gone back to older values, which only another replica can reveal. If
  // there are other replicas and none has responded, a read must not return the local record.
  const isUnverified =
    responses.length === 0 &&
    placement.states.isDamaged(partition) &&
    placement.routingTable.replicasOf(partition).length > 1;

  if (local !== undefined && (!isUnverified || options.isBestEffort === true)) {
    // A replica that was lagging when it was read cannot confirm that a key is absent.
    responses.push({ record: local.record, isInSync: wasCaughtUp && isCaughtUp() });
  }
  return { record: newestRecord(responses), isInSync: countInSync(responses) > 0 };
}

/** Queries the preferred replica. If it is slow or not in sync, queries the others as well. */
async function queryPeers<F extends RecordForm>(
  { placement, rpc, priority }: NodeContext,
  key: string,
  form: F,
  { signal, isBestEffort = false }: PlainLookupOptions,
): Promise<ReadResponse<Records[F]>[]> {
  const partition = partitionOf(key);
  let isDecided = false;
  const isNeeded = () => !isDecided;
  const readFrom = (peer: Peer) =>
    rpc.to(peer).read(key, form, { requireCaughtUp: true, signal, isNeeded, priority });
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
