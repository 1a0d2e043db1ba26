// One anti-entropy session with one peer (Dynamo, section 4.7). It descends the hash tree of
// replica/digests.ts wherever the two replicas differ:
//
//     partition digests -> bucket digests -> pages of versions -> entries, in both directions
//
// It therefore scans only the buckets that differ, and only after pending hints were delivered.
// Each page is repaired before the next is requested, so a session that fails keeps its progress.
// The same session serves bootstrap and handoff, which are only larger differences.
// Only values are read by key. Tombstones come straight from the scans, in both directions.
import { hasCode } from "@dnd/api";
import { type Priority, sleep, SLICE_ENTRIES } from "@dnd/async";
import {
  bucketOf,
  BUCKETS_PER_PARTITION,
  type Entry,
  type EntryHeader,
  partitionOf,
  type RpcRequest,
  type RpcResponse,
} from "@dnd/protocol";
import {
  type CompleteDigests,
  diskFullError,
  hasValue,
  isCounted,
  tombstoneOf,
} from "@dnd/store/replica";
import type { LimitFunction } from "p-limit";
import { displayName, type Peer } from "../peer.ts";
import type { NodeContext } from "../peers/context.ts";
import type { HintDelivery } from "../peers/hint_delivery.ts";
import { inSyncPartitionsOf } from "../peers/peer_channel.ts";
import { ALL_PARTITIONS, type PartitionSet } from "../placement/partition_set.ts";
import { decodeDigests, EMPTY_DIGEST, requireDigests, waitForDigests } from "../replica/digests.ts";
import { readBatch, withHandoffGrace } from "../replica/read.ts";
import { isSweeping } from "../replica/registers.ts";
import { trackSuspects } from "../replica/suspect_values.ts";
import {
  bucketsIn,
  isAfter,
  MAX_BUCKETS_PER_PAGE,
  MIN_VERSIONS_PER_PAGE,
  scanBuckets,
  takePage,
} from "../replica/version_pages.ts";
import { mergeWhatFits } from "../replica/write.ts";
import { MAX_MESSAGE_ENTRIES } from "../rpc/transport.ts";
import { estimateSize, type SizeEstimate } from "./size_estimate.ts";

const CONCURRENCY = 2;

/** Long enough for most writes in flight to reach both replicas. */
const SETTLE_DELAY_MS = 20;

/**
 * The time limit for fetching whole partitions in one session. With large values, even a few
 * partitions could hold up the cycle for a long time.
 */
const FETCH_BUDGET_MS = 1_000;

/** Short cycles disturb clients less, and let transferred partitions go into service sooner. */
const MAX_PARTITIONS_PER_CYCLE = 128;

/** Towards that limit, a partition counts once more for each such number of missing keys. */
const MISSING_KEYS_PER_PARTITION = 40;

/** About how many tombstones are transferred in the time of one value. */
const TOMBSTONES_PER_KEY = 10;

/** What a session does if the two replicas of a partition differ. It is fixed for the session. */
export interface PartitionPlan {
  /** A handoff only has to `push`. To `merge` is to pull even from a peer that is not in sync. */
  mode: "push" | "exchange" | "merge";
  /** If false, the difference is only reported. */
  isRepairDue: boolean;
  /** Whether the repair waits while either side sweeps its registers, as their digests differ. */
  yieldsToSweep?: boolean;
  /** Whether its last repair has left out an unreadable key. */
  wasUnreadable?: boolean;
}

/** What the concurrent sessions of a cycle share. */
export interface SharedRepairs {
  /** The partitions that the cycle repairs, with any peer. */
  admitted: Set<number>;
  /** How much of `MAX_PARTITIONS_PER_CYCLE` they take. */
  cost: number;
  /** Sessions that repaired at the same time would each fetch the same missing entries. */
  lock: LimitFunction;
  hints: Pick<HintDelivery, "awaitClusterHints">;
}

export interface SessionPlan {
  /** The partitions to compare, in ascending order. */
  partitions: ReadonlyMap<number, PartitionPlan>;
  /** Without it, the session repairs everything at once, and does not wait for hints. */
  shared?: SharedRepairs;
  /** Applies to both sides. Default: `paced`. */
  readonly priority?: Priority;
  /** The timeout of each RPC. Default: `RPC_TIMEOUT_MS`. */
  timeoutMs?: number;
  /** Abandons the session. */
  signal: AbortSignal;
}

export interface PartitionOutcome {
  /**
   * - `skipped`: not in the plan, or different because of the peer's bootstrap
   * - `yielded`: different, but perhaps only because of a sweep
   * - `deferred`: different, and left to a later session
   * - `unreadable`: repaired, apart from keys that either side cannot read
   * - `identical`: the digests were equal
   * - `reconciled`: repaired, apart from concurrent writes
   * - `refused`: reconciled, but the peer still lacks values, because its disk is full
   */
  status:
    "skipped" | "yielded" | "deferred" | "unreadable" | "identical" | "reconciled" | "refused";
  /** Whether the repair has changed either store. */
  hasMovedEntries: boolean;
  /** Whether the peer was in sync when the session began. */
  isPeerInSync: boolean;
  /** Whether the peer was then about to release the partition. */
  isPeerDraining: boolean;
}

export interface SyncResult {
  /**
   * The epoch of the local store when the session began. The result is void once that has changed,
   * which a caller must check in the same synchronous step in which it acts on the result.
   */
  epoch: number;
  /** Indexed by partition. */
  outcomes: readonly PartitionOutcome[];
  size: SizeEstimate;
}

/** Whether a session has left no difference that it could have repaired. */
export function isSettled({ status }: PartitionOutcome): boolean {
  return status === "identical" || status === "reconciled" || status === "refused";
}

/** Updates the set of the partitions whose last repair a peer's full disk has refused. */
export function trackRefusals(refused: Set<number>, { outcomes }: SyncResult): void {
  outcomes.forEach((outcome, partition) => {
    if (outcome.status === "refused") {
      refused.add(partition);
    } else if (outcome.isPeerInSync && isSettled(outcome)) {
      refused.delete(partition);
    }
  });
}

/** The range of one page of versions. */
interface Page {
  buckets: number[];
  after?: string;
}

interface Session extends NodeContext, SessionPlan {
  peer: Peer;
  digests: CompleteDigests;
  peerDigests: BigUint64Array;
  /** The partitions for which the peer has been in sync in every response. */
  stillInSync: PartitionSet;
  /** The partitions with a key that was left out, because either side cannot read it. */
  unreadable: Set<number>;
  /** The partitions with a suspect value that the peer lacks. */
  suspected: Set<number>;
  isPeerFull: boolean;
  isEitherSweeping: boolean;
  size: SizeEstimate;
  outcomeOf: (partition: number) => PartitionOutcome;
}

type RepairRpc = "GetDigests" | "ListVersions" | "Read" | "Repair";

/**
 * Reconciles this node's replicas with a peer's. Partitions for which the peer is not in sync are
 * never pushed, because the peer is bootstrapping them itself.
 */
export async function syncWithPeer(
  context: NodeContext,
  peer: Peer,
  plan: SessionPlan,
): Promise<SyncResult> {
  const { map, placement, rpc } = context;
  const { shared, timeoutMs, signal } = plan;
  await waitForDigests(map);
  const digests = requireDigests(map);
  const { epoch } = map;

  // The routing table goes along, because during rebalancing it differs in almost every session.
  const request = { table: placement.routingTable.toMessage() };
  const response = await rpc.to(peer).call("GetDigests", request, signal, timeoutMs);
  const peerInSync = inSyncPartitionsOf(response);
  const peerDraining = new Set(response.drainingPartitions);
  const outcomes = ALL_PARTITIONS.map((partition): PartitionOutcome => ({
    status: "skipped",
    hasMovedEntries: false,
    isPeerInSync: peerInSync.has(partition),
    isPeerDraining: peerDraining.has(partition),
  }));

  const session: Session = {
    ...context,
    ...plan,
    priority: plan.priority ?? "paced",
    peer,
    digests,
    peerDigests: decodeDigests(response.digests),
    stillInSync: peerInSync,
    unreadable: new Set(),
    suspected: new Set(),
    isPeerFull: false,
    isEitherSweeping: response.isSweeping || isSweeping(context.tasks),
    size: estimateSize(context, response),
    outcomeOf: (partition) => outcomes[partition] as PartitionOutcome,
  };
  await (shared?.lock(compareAndRepair, session) ?? compareAndRepair(session));
  return { epoch, outcomes, size: session.size };
}

async function compareAndRepair(session: Session): Promise<void> {
  const { digests, placement, peer, peerDigests } = session;

  // The peer is probably repairing the same backlog. Starting from opposite ends divides the work.
  const compared = [...session.partitions];
  if (placement.self.id > peer.id) {
    compared.reverse();
  }
  // Partitions that keep failing would otherwise use up the limit each time, and starve the rest.
  compared.sort(
    ([, a], [, b]) => Number(a.wasUnreadable === true) - Number(b.wasUnreadable === true),
  );

  const toRepair: number[] = [];
  for (const [partition, { mode, isRepairDue, yieldsToSweep }] of compared) {
    const outcome = session.outcomeOf(partition);
    if (digests.partitions[partition] === peerDigests[partition]) {
      outcome.status = "identical";
    } else if (yieldsToSweep === true && session.isEitherSweeping && outcome.isPeerInSync) {
      outcome.status = "yielded";
    } else if (outcome.isPeerInSync || mode === "merge") {
      outcome.status = "deferred";
      if (isRepairDue && admit(session, partition)) {
        toRepair.push(partition);
      }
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
}

function admit({ shared, size, placement }: Session, partition: number): boolean {
  if (shared === undefined || shared.admitted.has(partition)) {
    return true;
  }
  if (shared.cost >= MAX_PARTITIONS_PER_CYCLE) {
    return false;
  }

  const isBootstrapping = placement.states.stateOf(partition) === "bootstrapping";
  const missingKeys = isBootstrapping ? size.missingKeysPerPartition + tombstonesAsKeys(size) : 0;
  shared.cost += 1 + Math.floor(missingKeys / MISSING_KEYS_PER_PARTITION);
  shared.admitted.add(partition);
  return true;
}

/** The work for the tombstones of one partition, as a number of keys. */
function tombstonesAsKeys({ tombstonesPerPartition }: SizeEstimate): number {
  return tombstonesPerPartition / TOMBSTONES_PER_KEY;
}

/** Runs a slice of this node's work. The peer paces its own. */
function paced<T>({ pacer, priority, signal }: Session, slice: () => Promise<T>): Promise<T> {
  return pacer.run(slice, { priority, signal });
}

function shouldPull({ partitions }: Session, partition: number): boolean {
  return (partitions.get(partition)?.mode ?? "push") !== "push";
}

async function repairPartitions(session: Session, partitions: number[]): Promise<void> {
  const { digests, peerDigests, peer, shared, signal } = session;
  const partitionDigests = digests.partitions;

  // An empty partition lacks every bucket, so there are no digests to compare.
  const empty = partitions.filter(
    (partition) => partitionDigests[partition] === EMPTY_DIGEST && shouldPull(session, partition),
  );
  const unfinished = await fetchWhole(session, empty);
  const finished = partitions.filter((partition) => !unfinished.includes(partition));

  const differing = finished.filter(
    (partition) => partitionDigests[partition] !== peerDigests[partition],
  );
  let buckets = await findDivergedBuckets(session, differing);
  if (buckets.length > 0 && shared !== undefined && session.priority === "paced") {
    const hasPendingHints = await shared.hints.awaitClusterHints(peer, signal);
    if (hasPendingHints) {
      return;
    }
    buckets = await stillDiffering(session, differing, buckets);
  }

  for (const chunk of chunksOf(buckets, MAX_BUCKETS_PER_PAGE)) {
    await repairBuckets(session, chunk);
  }

  for (const partition of finished) {
    const outcome = session.outcomeOf(partition);
    if (outcome.isPeerInSync && !session.stillInSync.has(partition)) {
      // The peer has released the partition meanwhile, and may have deleted what was to be copied.
      outcome.status = "deferred";
    } else if (session.suspected.has(partition)) {
      // Another replica may have a quarantined value after all, as an import keeps old versions. If
      // its session has already matched, a bootstrap that finished now would lack that value.
      outcome.status = "deferred";
    } else if (session.unreadable.has(partition)) {
      outcome.status = "unreadable";
    } else if (outcome.status !== "refused") {
      outcome.status = "reconciled";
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

/** Fetches partitions, about a slice at a time. Returns those left when time is up. */
async function fetchWhole(session: Session, partitions: number[]): Promise<number[]> {
  const { size } = session;
  const deadline = performance.now() + FETCH_BUDGET_MS;
  const step = Math.min(
    Math.ceil(SLICE_ENTRIES / (size.keysPerPartition + tombstonesAsKeys(size))),
    MAX_BUCKETS_PER_PAGE / BUCKETS_PER_PARTITION,
  );
  const remaining = [...partitions];

  while (remaining.length > 0 && performance.now() < deadline) {
    await repairBuckets(session, remaining.splice(0, step).flatMap(bucketsIn));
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
  const { digests } = session;
  if (partitions.length === 0) {
    return [];
  }

  const response = await callPeer(session, "GetDigests", { partitions });
  const peerDigests = decodeDigests(response.digests);
  const buckets: number[] = [];

  for (const [index, partition] of partitions.entries()) {
    const isPulling = shouldPull(session, partition);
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
  const { peer, priority } = session;
  let request: Page = { buckets };

  while (true) {
    const response = await callPeer(session, "ListVersions", { priority, ...request });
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
  const { map, outcomeOf } = session;
  const { versions, tombstones } = response;
  const newerOnPeer = new Map(
    [...versions, ...tombstones].map(({ key, version }) => [key, version]),
  );
  const scan = scanBuckets(map, request.buckets, {
    after: request.after,
    upTo: response.nextCursor,
  });

  // This node may have far more keys in the range than the peer, so they are pushed as they come.
  let headers: EntryHeader[];
  do {
    headers = await paced(session, () => takePage(scan));
    const newerHere: EntryHeader[] = [];
    for (const header of headers) {
      const { key, version } = header;
      const peerVersion = newerOnPeer.get(key) ?? "";
      if (version >= peerVersion) {
        newerOnPeer.delete(key);
      }
      if (version > peerVersion && outcomeOf(partitionOf(key)).isPeerInSync) {
        newerHere.push(header);
      }
    }
    await push(session, newerHere);
  } while (headers.length >= MIN_VERSIONS_PER_PAGE);

  const isWanted = ({ key }: { key: string }) =>
    newerOnPeer.has(key) && shouldPull(session, partitionOf(key));
  for (const slice of chunksOf(tombstones.filter(isWanted), MAX_MESSAGE_ENTRIES)) {
    await storePulled(session, slice);
  }
  const keysToPull = versions.filter(isWanted).map(({ key }) => key);
  for (const slice of chunksOf(keysToPull, SLICE_ENTRIES)) {
    await pullValues(session, slice);
  }
}

function* chunksOf<T>(items: T[], size: number): Generator<T[]> {
  for (let start = 0; start < items.length; start += size) {
    yield items.slice(start, start + size);
  }
}

async function pullValues(session: Session, keys: string[]): Promise<void> {
  const { peer, partitions } = session;
  const isMerged = (key: string) => partitions.get(partitionOf(key))?.mode === "merge";
  let remaining = keys;

  while (remaining.length > 0) {
    const { entries, remainingKeys, unreadableKeys } = await callPeer(session, "Read", {
      keys: remaining,
      priority: session.priority,
      allowUnreadable: true,
      salvagedPartitions: [...new Set(remaining.filter(isMerged).map(partitionOf))],
    });
    unreadableKeys.forEach((key) => leaveUnsettled(session, key));
    await storePulled(session, entries);
    if (remainingKeys.length >= remaining.length) {
      throw new Error(`${displayName(peer)} read none of ${remaining.length} requested keys`);
    }
    remaining = remainingKeys;
  }
}

async function storePulled(session: Session, entries: Entry[]): Promise<void> {
  const { stored, refused, unreadable } = await paced(session, () =>
    mergeWhatFits(session, entries),
  );
  if (refused.length > unreadable.length) {
    throw diskFullError();
  }
  unreadable.forEach(({ key }) => leaveUnsettled(session, key));
  recordRepair(session, "pulled", stored, stored.length);
}

async function push(session: Session, headers: EntryHeader[]): Promise<void> {
  const tombstones = headers
    .filter((header) => !hasValue(header))
    .map((header) => withHandoffGrace(session, tombstoneOf(header)));
  for (const slice of chunksOf(tombstones, MAX_MESSAGE_ENTRIES)) {
    await sendRepair(session, slice);
  }

  const isSuspect = trackSuspects(session);
  for (const slice of chunksOf(headers.filter(hasValue), SLICE_ENTRIES)) {
    const keys: string[] = [];
    for (const header of slice) {
      // Once the peer's full disk has refused a value, sending more values is pointless.
      if (session.isPeerFull && isCounted(header) && !isSuspect(header)) {
        session.outcomeOf(partitionOf(header.key)).status = "refused";
      } else {
        keys.push(header.key);
      }
    }
    await pushValues(session, keys);
  }
}

async function pushValues(session: Session, keys: string[]): Promise<void> {
  let remaining = keys;

  while (remaining.length > 0) {
    const { entries, suspects, remainingKeys, unreadableKeys } = await paced(session, () =>
      readBatch(session, remaining, { allowUnreadable: true }),
    );
    remaining = remainingKeys;
    unreadableKeys.forEach((key) => leaveUnsettled(session, key));
    await quarantineSuspects(session, suspects);
    await sendRepair(session, entries);
  }
}

async function sendRepair(session: Session, entries: Entry[]): Promise<void> {
  const { priority } = session;
  try {
    const { storedCount } = await callPeer(session, "Repair", { update: { entries }, priority });
    recordRepair(session, "pushed", entries, storedCount);
  } catch (error) {
    // The peer stores the keys that it can read. The next digests show which those were.
    if (hasCode(error, "storage-failed")) {
      entries.forEach(({ key }) => leaveUnsettled(session, key));
      return;
    }

    // A full disk on the peer does not fail the session. Otherwise a new node with a value that
    // the peer lacks could never finish its bootstrap from that peer.
    if (!hasCode(error, "storage-full")) {
      throw error;
    }
    session.isPeerFull = true;
    entries.forEach(({ key }) => (session.outcomeOf(partitionOf(key)).status = "refused"));
  }
}

/** Sets aside suspect values that the peer lacks, which shows that they were deleted. */
async function quarantineSuspects(session: Session, suspects: Entry[]): Promise<void> {
  suspects.forEach(({ key }) => session.suspected.add(partitionOf(key)));

  // A peer that has released the partition or lost data during the session may lack live values.
  const deleted = suspects.filter(({ key }) => session.stillInSync.has(partitionOf(key)));
  if (deleted.length > 0) {
    await paced(session, () => session.quarantine.moveSuspects(deleted));
  }
}

function leaveUnsettled({ unreadable }: Session, key: string): void {
  unreadable.add(partitionOf(key));
}

/** Records that `count` of the entries have changed a store. */
function recordRepair(
  { outcomeOf, events }: Session,
  direction: "pulled" | "pushed",
  entries: Entry[],
  count: number,
): void {
  if (count === 0) {
    return;
  }

  for (const { key } of entries) {
    outcomeOf(partitionOf(key)).hasMovedEntries = true;
  }
  events.emit("entriesRepaired", { direction, count });
}
