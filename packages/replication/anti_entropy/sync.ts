// One anti-entropy session with one peer (Dynamo, section 4.7). It descends the hash tree of
// digests.ts wherever the two replicas differ:
//
//     partition digests -> bucket digests -> pages of versions -> entries, in both directions
//
// It therefore scans only the buckets that differ, and only after pending hints were delivered.
// Each page is repaired before the next is requested, so a session that fails keeps its progress.
// The same session serves bootstrap and handoff, which are only larger differences.
import { hasCode } from "@dnd/api";
import { sleep } from "@dnd/async";
import {
  bucketOf,
  BUCKETS_PER_PARTITION,
  type Entry,
  partitionOf,
  type RpcRequest,
  type RpcResponse,
} from "@dnd/protocol";
import { type CompleteDigests, isCounted } from "@dnd/store/replica";
import { mergeReplicated, type NodeContext } from "../context.ts";
import { displayName, type Peer } from "../peer.ts";
import { ALL_PARTITIONS, type PartitionSet } from "../placement/partition_set.ts";
import { inSyncPartitionsOf } from "../rpc/peer_channel.ts";
import { readBatch } from "../rpc/read_batch.ts";
import { MAX_MESSAGE_ENTRIES } from "../rpc/transport.ts";
import { decodeDigests, EMPTY_DIGEST, requireDigests, waitForDigests } from "./digests.ts";
import { isAfter, MAX_BUCKETS_PER_PAGE, scanBuckets } from "./version_pages.ts";

const CONCURRENCY = 2;

/** Long enough for most writes in flight to reach both replicas. */
const SETTLE_DELAY_MS = 20;

/**
 * The time limit for fetching whole partitions in one session. With large values, even a few
 * partitions could hold up the round for a long time.
 */
const FETCH_BUDGET_MS = 1_000;

/** Selects the partitions of a session. */
export interface SyncOptions {
  /** Whether to compare the partition's digest. */
  shouldCompare: (partition: number) => boolean;
  /** Whether to repair a partition that differs in this session, or defer it to a later one. */
  shouldRepair: (partition: number) => boolean;
  /** Whether to pull the peer's newer entries. During a handoff, entries are only pushed. */
  shouldPull: (partition: number) => boolean;
  /** Whether to pull a partition although the peer is not in sync for it. Default: never. */
  shouldMerge?: (partition: number) => boolean;
  /**
   * Waits for hints before buckets are scanned. Resolves to true if more are on their way, which
   * defers the repair. Default: hints are not waited for.
   */
  awaitHints?: () => Promise<boolean>;
  /** Delays the repairs until those of concurrent sessions have ended. Default: no delay. */
  runExclusively?: (repair: () => Promise<SyncResult>) => Promise<SyncResult>;
  /** The timeout of each RPC. Default: `RPC_TIMEOUT_MS`. */
  timeoutMs?: number;
  /** Abandons the session. */
  signal?: AbortSignal | undefined;
}

export interface SyncResult {
  /**
   * The epoch of the local store when the session began. The result is void once that has changed,
   * which a caller must check in the same synchronous step in which it acts on the result.
   */
  epoch: number;
  /** Partitions whose digests were equal. */
  identical: number[];
  /** Partitions that differed and are now reconciled, apart from concurrent writes. */
  reconciled: number[];
  /** Partitions for which the peer is not in sync, but has no entry that this node lacks now. */
  merged: number[];
  /** The reconciled partitions in which either store was changed. */
  repaired: Set<number>;
  /** The reconciled partitions in which the peer still lacks values, because its disk is full. */
  refused: Set<number>;
  /** Partitions that differ and are left to a later session. */
  deferred: number[];
  /** The partitions for which the peer was in sync when the session began. */
  peerInSync: PartitionSet;
  /** The partitions that the peer was about to release when the session began. */
  peerDraining: number[];
}

/** The range of one page of versions. */
interface Page {
  buckets: number[];
  after?: string;
}

interface Session extends NodeContext, SyncOptions {
  peer: Peer;
  digests: CompleteDigests;
  peerDigests: BigUint64Array;
  /** The partitions for which the peer has been in sync in every response. */
  stillInSync: PartitionSet;
  result: SyncResult;
}

type RepairRpc = "FetchPartitions" | "GetDigests" | "ListVersions" | "Read" | "Repair";

/**
 * Reconciles this node's replicas with a peer's. Partitions for which the peer is not in sync are
 * never pushed, because the peer is bootstrapping them itself.
 */
export async function syncWithPeer(
  context: NodeContext,
  peer: Peer,
  options: SyncOptions,
): Promise<SyncResult> {
  const { map, placement, rpc } = context;
  const { runExclusively = (repair) => repair(), timeoutMs, signal } = options;
  await waitForDigests(map);
  const digests = requireDigests(map);
  const { epoch } = map;

  // The routing table goes along, because during rebalancing it differs in almost every session.
  const request = { table: placement.routingTable.toMessage() };
  const response = await rpc.to(peer).call("GetDigests", request, signal, timeoutMs);
  const peerDigests = decodeDigests(response.digests);
  const peerInSync = inSyncPartitionsOf(response);
  const result: SyncResult = {
    epoch,
    identical: [],
    reconciled: [],
    merged: [],
    repaired: new Set(),
    refused: new Set(),
    deferred: [],
    peerInSync,
    peerDraining: response.drainingPartitions,
  };

  const session = {
    ...context,
    ...options,
    peer,
    digests,
    peerDigests,
    stillInSync: peerInSync,
    result,
  };
  return runExclusively(() => compareAndRepair(session));
}

async function compareAndRepair(session: Session): Promise<SyncResult> {
  const { digests, placement, peer, peerDigests, result } = session;
  const { shouldCompare, shouldRepair, shouldMerge } = session;

  // The peer is probably repairing the same backlog. Starting from opposite ends divides the work.
  const compared = ALL_PARTITIONS.filter(shouldCompare);
  if (placement.self.id > peer.id) {
    compared.reverse();
  }

  const toRepair: number[] = [];
  for (const partition of compared) {
    const isInSync = result.peerInSync.has(partition);
    if (digests.partitions[partition] === peerDigests[partition]) {
      (isInSync ? result.identical : result.merged).push(partition);
    } else if (!isInSync && shouldMerge?.(partition) !== true) {
      continue;
    } else if (shouldRepair(partition)) {
      toRepair.push(partition);
    } else {
      result.deferred.push(partition);
    }
  }

  // `ListVersions` pages through buckets in ascending order, so undo the reversal.
  toRepair.sort((a, b) => a - b);

  const shares = Array.from({ length: CONCURRENCY }, (_, worker) =>
    toRepair.filter((_, index) => index % CONCURRENCY === worker),
  );

  // Wait for every worker even if one fails, so that none is still running in the next session.
  const workers = shares.map((partitions) => repairPartitions(session, partitions));
  await Promise.allSettled(workers);
  await Promise.all(workers);
  return result;
}

async function repairPartitions(session: Session, partitions: number[]): Promise<void> {
  const { digests, peerDigests, shouldPull, awaitHints, result } = session;
  const partitionDigests = digests.partitions;

  // An empty partition has no versions to compare, so it is fetched whole.
  const empty = partitions.filter(
    (partition) => partitionDigests[partition] === EMPTY_DIGEST && shouldPull(partition),
  );
  const unfinished = await fetchPartitions(session, empty);
  const finished = partitions.filter((partition) => !unfinished.includes(partition));

  const differing = finished.filter(
    (partition) => partitionDigests[partition] !== peerDigests[partition],
  );
  let buckets = await findDivergedBuckets(session, differing);
  if (buckets.length > 0 && awaitHints !== undefined) {
    if (await awaitHints()) {
      result.deferred.push(...partitions);
      return;
    }
    buckets = await stillDiffering(session, differing, buckets);
  }

  for (let start = 0; start < buckets.length; start += MAX_BUCKETS_PER_PAGE) {
    await repairBuckets(session, buckets.slice(start, start + MAX_BUCKETS_PER_PAGE));
  }

  result.deferred.push(...unfinished);
  for (const partition of finished) {
    if (!result.peerInSync.has(partition)) {
      result.merged.push(partition);
    } else if (session.stillInSync.has(partition)) {
      result.reconciled.push(partition);
    } else {
      // The peer has released the partition meanwhile, and may have deleted what was to be copied.
      result.deferred.push(partition);
    }
  }
}

async function callPeer<Name extends RepairRpc>(
  session: Session,
  name: Name,
  request: RpcRequest<Name>,
): Promise<RpcResponse<Name>> {
  const { rpc, peer, signal, timeoutMs } = session;
  const response = await rpc.to(peer).call(name, request, signal, timeoutMs);
  session.stillInSync = session.stillInSync.intersection(inSyncPartitionsOf(response));
  return response;
}

/** Fetches whole partitions page by page. Returns those that are unfinished when time is up. */
async function fetchPartitions(session: Session, partitions: number[]): Promise<number[]> {
  const deadline = performance.now() + FETCH_BUDGET_MS;
  let remaining = partitions;
  let after: string | undefined;

  while (remaining.length > 0 && performance.now() < deadline) {
    const request = { partitions: remaining, after };
    const page: RpcResponse<"FetchPartitions"> = await callPeer(
      session,
      "FetchPartitions",
      request,
    );
    await storePulled(session, page.entries);

    after = page.nextCursor;
    remaining = after === undefined ? [] : remaining.slice(remaining.indexOf(partitionOf(after)));
  }
  return remaining;
}

/**
 * Returns the buckets that differ in two comparisons, a moment apart. A write in flight makes its
 * bucket differ only briefly, so busy partitions are not scanned for that. It is safe to skip a
 * bucket that matched even once, since it then had every write from before the session.
 */
async function findDivergedBuckets(session: Session, partitions: number[]): Promise<number[]> {
  const first = await findDifferingBuckets(session, partitions);
  if (first.length === 0) {
    return [];
  }

  await sleep(SETTLE_DELAY_MS);
  return stillDiffering(session, partitions, first);
}

/** Compares the partitions again, and returns those of the buckets that differ now as well. */
async function stillDiffering(
  session: Session,
  partitions: number[],
  buckets: number[],
): Promise<number[]> {
  const differing = new Set(await findDifferingBuckets(session, partitions));
  return buckets.filter((bucket) => differing.has(bucket));
}

async function findDifferingBuckets(session: Session, partitions: number[]): Promise<number[]> {
  const { digests, shouldPull } = session;
  if (partitions.length === 0) {
    return [];
  }

  const response = await callPeer(session, "GetDigests", { partitions });
  const peerDigests = decodeDigests(response.digests);
  const buckets: number[] = [];

  for (const [index, partition] of partitions.entries()) {
    const isPulling = shouldPull(partition);
    for (const [offset, digest] of digests.bucketsOf(partition).entries()) {
      const differs = digest !== peerDigests[index * BUCKETS_PER_PARTITION + offset];
      // An empty bucket has nothing to push.
      if (differs && (isPulling || digest !== EMPTY_DIGEST)) {
        buckets.push(partition * BUCKETS_PER_PARTITION + offset);
      }
    }
  }
  return buckets;
}

/** Pages through the peer's versions in ascending buckets, and repairs each page. */
async function repairBuckets(session: Session, buckets: number[]): Promise<void> {
  const { peer } = session;
  let request: Page = { buckets };

  while (true) {
    const response = await callPeer(session, "ListVersions", request);
    const { nextCursor } = response;
    await repairPage(session, request, response);
    if (nextCursor === undefined) {
      return;
    }

    if (request.after !== undefined && !isAfter(nextCursor, request.after)) {
      throw new Error(`${displayName(peer)} returned a page of versions that makes no progress`);
    }
    const cursorBucket = bucketOf(nextCursor);
    request = { buckets: buckets.filter((bucket) => bucket >= cursorBucket), after: nextCursor };
  }
}

/** Compares a page of the peer's versions with the same range of the local ones. */
async function repairPage(
  session: Session,
  request: Page,
  response: RpcResponse<"ListVersions">,
): Promise<void> {
  const { map, shouldPull, result } = session;
  const newerOnPeer = new Map(response.versions.map(({ key, version }) => [key, version]));
  const range = { after: request.after, upTo: response.nextCursor };
  const keysToPush: string[] = [];

  // This node may have far more keys in the range than the peer, so they are pushed as they come.
  for await (const header of scanBuckets(map, request.buckets, range)) {
    const { key, version } = header;
    const peerVersion = newerOnPeer.get(key) ?? "";
    if (version >= peerVersion) {
      newerOnPeer.delete(key);
    }
    if (version > peerVersion && result.peerInSync.has(partitionOf(key))) {
      // Once the peer's full disk has refused a value, sending more values is pointless. Tombstones
      // are still sent, because they free space there.
      if (result.refused.size > 0 && isCounted(header)) {
        result.refused.add(partitionOf(key));
      } else {
        keysToPush.push(key);
      }
    }
    if (keysToPush.length === MAX_MESSAGE_ENTRIES) {
      await pushEntries(session, keysToPush.splice(0));
    }
  }
  await pushEntries(session, keysToPush);

  const keysToPull = [...newerOnPeer.keys()].filter((key) => shouldPull(partitionOf(key)));
  for (let start = 0; start < keysToPull.length; start += MAX_MESSAGE_ENTRIES) {
    await pullEntries(session, keysToPull.slice(start, start + MAX_MESSAGE_ENTRIES));
  }
}

async function pullEntries(session: Session, keys: string[]): Promise<void> {
  const { peer } = session;
  let remaining = keys;

  while (remaining.length > 0) {
    const { entries, remainingKeys } = await callPeer(session, "Read", { keys: remaining });
    await storePulled(session, entries);
    if (remainingKeys.length >= remaining.length) {
      throw new Error(`${displayName(peer)} read none of ${remaining.length} requested keys`);
    }
    remaining = remainingKeys;
  }
}

async function storePulled(session: Session, entries: Entry[]): Promise<void> {
  const stored = await mergeReplicated(session, entries);
  recordRepair(session, "pulled", stored, stored.length);
}

async function pushEntries(session: Session, keys: string[]): Promise<void> {
  const { map } = session;
  let remaining = keys;

  while (remaining.length > 0) {
    const { entries, remainingKeys } = await readBatch(map, remaining);
    try {
      const { storedCount } = await callPeer(session, "Repair", { update: { entries } });
      recordRepair(session, "pushed", entries, storedCount);
    } catch (error) {
      // A full disk on the peer does not fail the session. Otherwise a new node with a value that
      // the peer lacks could never finish its bootstrap from that peer.
      if (!hasCode(error, "storage-full")) {
        throw error;
      }
      entries.forEach(({ key }) => session.result.refused.add(partitionOf(key)));
    }
    remaining = remainingKeys;
  }
}

/** Records that `count` of the entries have changed a store. */
function recordRepair(
  { result, events }: Session,
  direction: "pulled" | "pushed",
  entries: Entry[],
  count: number,
): void {
  if (count === 0) {
    return;
  }

  for (const { key } of entries) {
    result.repaired.add(partitionOf(key));
  }
  events.emit("entriesRepaired", { direction, count });
}
