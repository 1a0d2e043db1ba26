// One anti-entropy session with one peer (Dynamo, section 4.7). It descends the hash tree of
// replica/digests.ts wherever the two replicas differ:
//
//     partition digests -> bucket digests -> pages of versions -> entries, in both directions
//
// It therefore scans only the buckets that differ, and only after pending hints were delivered.
// The same session serves bootstrap and handoff, which are only larger differences.
// This file compares the digests, and repair.ts takes the last two steps.
import { performance, sleep, SLICE_ENTRIES } from "@dnd/async";
import { BUCKETS_PER_PARTITION } from "@dnd/protocol";
import type { NodeContext } from "../context.ts";
import { CONCURRENT_TRANSFERS } from "../hints/value_transfer.ts";
import type { Peer } from "../peer.ts";
import { inSyncPartitionsOf } from "../peers/remote_replica.ts";
import { ALL_PARTITIONS } from "../placement/partition_set.ts";
import { decodeDigests, EMPTY_DIGEST, requireDigests, waitForDigests } from "../replica/digests.ts";
import { isSweeping } from "../replica/register_expiry.ts";
import { bucketsIn } from "../replica/version_pages.ts";
import { MAX_BUCKETS_PER_PAGE } from "../rpc/transport.ts";
import { chunksOf, repairBuckets } from "./repair.ts";
import {
  callPeer,
  type PartitionOutcome,
  type Session,
  type SessionPlan,
  shouldPull,
} from "./session.ts";
import { estimateSize, type SizeEstimate } from "./size_estimate.ts";

/**
 * How many times a session waits a second for pending hints before it leaves its repairs to the
 * next cycle. Giving up sooner would mean more sessions, whose digests compete with the hints for
 * the link.
 */
const MAX_HINT_POLLS = 3;

/** The pause between two comparisons, in which most writes in flight reach both replicas. */
const SETTLE_DELAY_MS = 20;

/**
 * The time limit for fetching whole partitions in one session. With large values, even a few
 * partitions could hold up the cycle for a long time.
 */
const FETCH_BUDGET_MS = 1_000;

/** Limits a cycle's repairs, so that it disturbs clients less and finishes transfers sooner. */
const MAX_PARTITIONS_PER_CYCLE = 128;

/** A partition counts once more towards that limit for every this many keys that it lacks. */
const MISSING_KEYS_PER_PARTITION = 40;

/** About how many tombstones are transferred in the time of one value. */
const TOMBSTONES_PER_KEY = 10;

/** About how many keys lie in the partitions whose bucket digests are compared at one time. */
const KEYS_PER_COMPARISON = 40_000;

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

/** Whether a partition counts as refused by the peer's full disk after a session. */
export function isRefusedAfter(outcome: PartitionOutcome, wasRefused: boolean): boolean {
  const isResolved = outcome.isPeerInSync && isSettled(outcome);
  return outcome.status === "refused" || (wasRefused && !isResolved);
}

/** Updates the set of the partitions whose last repair a peer's full disk has refused. */
export function trackRefusals(refused: Set<number>, { outcomes }: SyncResult): void {
  outcomes.forEach((outcome, partition) => {
    if (isRefusedAfter(outcome, refused.has(partition))) {
      refused.add(partition);
    } else {
      refused.delete(partition);
    }
  });
}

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

  // Send the routing table with the request. During rebalancing, the peer's table differs in almost
  // every session.
  const request = { table: placement.routingTable.toMessage() };
  const response = await rpc.to(peer).call("GetDigests", request, { signal, timeoutMs });
  const peerInSync = inSyncPartitionsOf(response);
  const peerDraining = new Set(response.drainingPartitions);
  const outcomes = ALL_PARTITIONS.map((partition): PartitionOutcome => ({
    status: "skipped",
    valuesOnly: false,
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
    unfinished: new Set(),
    isPeerFull: false,
    isEitherSweeping: response.isSweeping || isSweeping(context.tasks),
    size: estimateSize(context, response),
    outcomeOf: (partition) => outcomes[partition] as PartitionOutcome,
  };
  await (shared?.mutex.run(() => compareAndRepair(session)) ?? compareAndRepair(session));
  return { epoch, outcomes, size: session.size };
}

async function compareAndRepair(session: Session): Promise<void> {
  const { digests, placement, peer, peerDigests } = session;

  // Start from the opposite end to the peer. The peer is probably repairing the same backlog, and
  // both would otherwise pick the same partitions.
  const compared = [...session.partitions];
  if (placement.self.id > peer.id) {
    compared.reverse();
  }
  // Put partitions with unreadable keys last. They differ in every session, so they would otherwise
  // use up the cycle's limit and starve the rest.
  compared.sort(
    ([, a], [, b]) => Number(a.wasUnreadable === true) - Number(b.wasUnreadable === true),
  );

  const toRepair: number[] = [];
  for (const [partition, { mode, isRepairDue, yieldsToSweep }] of compared) {
    const outcome = session.outcomeOf(partition);
    if (digests.partitions[partition] === peerDigests[partition]) {
      outcome.status = "identical";
    } else if (outcome.isPeerInSync || mode === "merge") {
      outcome.status = "deferred";
      outcome.valuesOnly = yieldsToSweep === true && session.isEitherSweeping;
      if (isRepairDue && admit(session, partition)) {
        toRepair.push(partition);
      }
    }
  }

  // Restore the ascending order, which `ListVersions` needs to page through the buckets.
  toRepair.sort((a, b) => a - b);

  const shares = Array.from({ length: CONCURRENT_TRANSFERS }, (_, worker) =>
    toRepair.filter((_, index) => index % CONCURRENT_TRANSFERS === worker),
  );

  // Wait for every worker even if one fails, so that none is still running in the next session.
  const workers = shares.map((partitions) => repairPartitions(session, partitions));
  await Promise.allSettled(workers);
  const repaired = await Promise.all(workers);
  recordOutcomes(session, repaired.flat());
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

/** Returns how many values take as long to transfer as the tombstones of one partition. */
function tombstonesAsKeys({ tombstonesPerPartition }: SizeEstimate): number {
  return tombstonesPerPartition / TOMBSTONES_PER_KEY;
}

/** Repairs partitions, and returns those that were not left to a later session. */
async function repairPartitions(session: Session, partitions: number[]): Promise<number[]> {
  const { digests, peerDigests } = session;
  const partitionDigests = digests.partitions;
  const inScope = (valuesOnly: boolean) => (partition: number) =>
    session.outcomeOf(partition).valuesOnly === valuesOnly;

  // Fetch empty partitions whole. They lack every bucket, so comparing digests would save nothing.
  const empty = partitions
    .filter(inScope(false))
    .filter(
      (partition) => partitionDigests[partition] === EMPTY_DIGEST && shouldPull(session, partition),
    );
  const unfinished = await fetchWhole(session, empty);
  const finished = partitions.filter((partition) => !unfinished.includes(partition));

  const differing = finished.filter(
    (partition) => partitionDigests[partition] !== peerDigests[partition],
  );
  if (differing.length > 0 && (await hasPendingHints(session))) {
    return [];
  }

  for (const valuesOnly of [true, false]) {
    for (const group of comparisonGroups(session, differing.filter(inScope(valuesOnly)))) {
      await repairBuckets(session, await findDivergedBuckets(session, group, { valuesOnly }));
    }
  }
  return finished;
}

/**
 * Yields the partitions of a large store in small groups, in random order. A replica that has
 * missed writes is repaired by its own sessions and by those of every peer. If each compared all
 * digests at its start, or took the same order, they would all scan the same buckets.
 */
function* comparisonGroups({ size }: Session, partitions: number[]): Generator<number[]> {
  const groupSize = Math.ceil(KEYS_PER_COMPARISON / Math.max(size.keysPerPartition, 1));
  const groups = [...chunksOf(partitions, groupSize)];
  while (groups.length > 1) {
    yield* groups.splice(Math.floor(Math.random() * groups.length), 1);
  }
  yield* groups;
}

async function hasPendingHints({ shared, priority, peer, signal }: Session): Promise<boolean> {
  if (shared === undefined || priority !== "paced") {
    return false;
  }
  for (let polls = 0; polls < MAX_HINT_POLLS; polls++) {
    signal.throwIfAborted();
    if (!(await shared.hints.awaitClusterHints(peer, signal))) {
      return false;
    }
  }
  return true;
}

function recordOutcomes(session: Session, repaired: number[]): void {
  for (const partition of repaired) {
    const outcome = session.outcomeOf(partition);
    if (outcome.isPeerInSync && !session.stillInSync.has(partition)) {
      // Do not count the repair. The peer has released the partition during the session, and may
      // have deleted entries before they were copied.
      outcome.status = "deferred";
    } else if (session.suspected.has(partition)) {
      // Compare the partition again after a quarantine. Another replica may have the value that
      // this peer lacks. If the session with that replica matched before the quarantine, a
      // bootstrap that finished now would be missing the value.
      outcome.status = "deferred";
    } else if (session.unreadable.has(partition)) {
      outcome.status = "unreadable";
    } else if (session.unfinished.has(partition)) {
      outcome.status = "deferred";
    } else if (outcome.status !== "refused") {
      outcome.status = "reconciled";
    }
  }
}

/**
 * Fetches whole partitions, about a slice at a time, and returns those left when time is up. The
 * other limits of a cycle only count keys. Without a time limit, a few hundred large values could
 * make a cycle take many minutes, and no partition goes into service until the cycle ends.
 */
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
 *
 * @param scope applies to the second comparison. The first includes tombstones, so that a value
 *   which only one side has expired yet makes no difference.
 */
async function findDivergedBuckets(
  session: Session,
  partitions: number[],
  scope: { valuesOnly: boolean },
): Promise<number[]> {
  const first = await findDifferingBuckets(session, partitions);
  if (first.length === 0) {
    return [];
  }

  await sleep(SETTLE_DELAY_MS);
  const second = new Set(await findDifferingBuckets(session, partitions, scope));
  return first.filter((bucket) => second.has(bucket));
}

async function findDifferingBuckets(
  session: Session,
  partitions: number[],
  { valuesOnly }: { valuesOnly?: boolean } = {},
): Promise<number[]> {
  const { digests } = session;
  const response = await callPeer(session, "GetDigests", { partitions, valuesOnly });
  const peerDigests = decodeDigests(response.digests);
  const buckets: number[] = [];

  for (const [index, partition] of partitions.entries()) {
    const isPulling = shouldPull(session, partition);
    for (const [offset, digest] of digests.bucketsOf(partition, { valuesOnly }).entries()) {
      const differs = digest !== peerDigests[index * BUCKETS_PER_PARTITION + offset];
      // When only pushing, skip the buckets that are empty on this node. A digest of values alone
      // cannot show that, because the bucket may still have a tombstone.
      if (differs && (isPulling || valuesOnly === true || digest !== EMPTY_DIGEST)) {
        buckets.push(partition * BUCKETS_PER_PARTITION + offset);
      }
    }
  }
  return buckets;
}
