// Listing keys in order. Keys are partitioned by hash, so every page needs every partition. The
// coordinator starts with its own replicas and then queries as few peers as cover the rest.
import { DndError } from "@dnd/api";
import { resultWithin } from "@dnd/async";
import { type ListedEntry, PARTITION_COUNT, partitionOf } from "@dnd/protocol";
import { isLive } from "@dnd/store/replica";
import type { Peer } from "../peer.ts";
import type { NodeContext } from "../peers/context.ts";
import { inSyncPartitionsOf } from "../peers/peer_channel.ts";
import { ALL_PARTITIONS, PartitionSet } from "../placement/partition_set.ts";
import {
  compareKeys,
  listLocal,
  type ListRequest,
  type ListResult,
  type PartialList,
} from "../replica/list_page.ts";
import { toClientEntry } from "../replica/replica.ts";
import { isCoveredByQuorum, MIN_STALE_REPLICAS } from "./quorum.ts";
import { queryQuorum } from "./read.ts";

/** How long the coordinator waits for one peer before it also queries the next. */
export const LIST_HEDGE_DELAY_MS = 1_000;

/**
 * Lists one page of the cluster's keys.
 *
 * @throws {DndError} `not-ready` if some partition has no reachable in-sync replica
 */
export async function list(
  context: NodeContext,
  request: ListRequest,
  signal: AbortSignal,
): Promise<ListResult> {
  const { placement } = context;
  const entries: ListedEntry[] = [];
  let uncovered = ALL_PARTITIONS;
  // The merged page is complete only up to the lowest cursor of its parts.
  let upTo: string | undefined;

  const merge = (part: PartialList) => {
    // Hedged requests may return the same partition twice.
    const needed = PartitionSet.of(uncovered);
    entries.push(...part.entries.filter(({ key }) => needed.has(partitionOf(key))));
    uncovered = uncovered.filter((partition) => !part.covered.has(partition));
    upTo = lowerCursor(upTo, part.nextCursor);
  };

  merge(await listLocal(context, request, PartitionSet.of(uncovered)));

  const candidates = new Set(placement.livePeers);
  const requests: Promise<void>[] = [];
  while (uncovered.length > 0) {
    const peer = bestPeerFor(context, uncovered, candidates);
    if (peer === undefined) {
      break;
    }
    candidates.delete(peer);

    const partitions = PartitionSet.of(uncovered);
    const merged = listRemote(context, peer, { ...request, upTo }, partitions).then(merge);
    requests.push(merged);
    await resultWithin(merged, LIST_HEDGE_DELAY_MS);
  }

  if (uncovered.length > 0) {
    await Promise.allSettled(requests);
  }
  if (uncovered.length > 0) {
    merge(await listStale(context, { ...request, upTo }, uncovered, signal));
  }
  if (uncovered.length > 0) {
    const count = `${uncovered.length} of ${PARTITION_COUNT} partitions`;
    throw new DndError("not-ready", `Cannot list: ${count} have no reachable replica`);
  }
  return toPage(entries, upTo, request.limit);
}

/** Lists partitions that have no caught-up replica, by merging a quorum of stale ones. */
async function listStale(
  context: NodeContext,
  request: ListRequest,
  partitions: readonly number[],
  signal: AbortSignal,
): Promise<PartialList> {
  const { map, placement, rpc } = context;
  const staleRequest = { ...request, allowStale: true };
  const requested = PartitionSet.of(partitions);
  const pages = new Map<string, PartialList>();

  // Ignoring a failure is safe: that member has no page, and does not count in the quorums below.
  const peers = placement.livePeers.filter((peer) => rpc.to(peer).isResponsive);
  await Promise.allSettled(
    [placement.self, ...peers].map(async (member) => {
      const page = placement.isPeer(member)
        ? await listRemote(context, member, staleRequest, requested)
        : await listLocal(context, staleRequest, requested);
      pages.set(member.id, page);
    }),
  );
  if (
    !partitions.every((partition) =>
      isCoveredByQuorum(placement, pages, partition, MIN_STALE_REPLICAS),
    )
  ) {
    return { entries: [], covered: PartitionSet.of([]) };
  }

  const parts = [...pages.values()];
  const oldestFirst = parts
    .flatMap(({ entries }) => entries)
    .sort((a, b) => (a.version < b.version ? -1 : 1));
  const newestByKey = new Map(oldestFirst.map((entry) => [entry.key, entry]));
  const [upTo] = parts.flatMap(({ nextCursor }) => nextCursor ?? []).sort(compareKeys);
  const page = toPage([...newestByKey.values()], upTo, request.limit);

  // Pages have no tombstones, so a replica that has missed a delete still lists the key. Read each
  // key from a quorum to find such deletes.
  const unlessDeleted = async (entry: ListedEntry) => {
    const { newest } = await queryQuorum(context, entry.key, "header", MIN_STALE_REPLICAS, signal);
    const isNewer = newest !== undefined && toClientEntry(newest).version > entry.version;
    return isNewer && !isLive(newest, map.clock.now()) ? [] : [entry];
  };
  const entries = (await Promise.all(page.entries.map(unlessDeleted))).flat();
  return { entries, nextCursor: page.nextCursor, covered: requested };
}

export async function listRemote(
  { rpc }: NodeContext,
  peer: Peer,
  request: ListRequest,
  partitions: PartitionSet,
): Promise<PartialList> {
  await rpc.to(peer).awaitPendingWrites();
  const response = await rpc
    .to(peer)
    .call("List", { ...request, partitions: partitions.toBytes() });

  const { entries, nextCursor } = response;
  return { entries, nextCursor, covered: inSyncPartitionsOf(response) };
}

/** Chooses the peer that has most of the partitions. Slow and then silent peers come last. */
function bestPeerFor(
  context: NodeContext,
  partitions: readonly number[],
  candidates: ReadonlySet<Peer>,
): Peer | undefined {
  let best: { peer: Peer; score: number } | undefined;
  for (const peer of candidates) {
    const registered = context.placement.routingTable.partitionsOf(peer.id);
    const coverage = partitions.filter((partition) => registered.has(partition)).length;
    const { isResponsive, isSlow } = context.rpc.to(peer);
    const scoreIfResponsive = isSlow ? -1 : coverage;
    const score = isResponsive && peer.isStalled !== true ? scoreIfResponsive : -2;
    if (best === undefined || score > best.score) {
      best = { peer, score };
    }
  }
  return best?.peer;
}

function toPage(
  entries: readonly ListedEntry[],
  upTo: string | undefined,
  limit: number,
): ListResult {
  const sorted = entries
    .filter(({ key }) => upTo === undefined || compareKeys(key, upTo) <= 0)
    .sort((a, b) => compareKeys(a.key, b.key));
  if (sorted.length <= limit) {
    return { entries: sorted, nextCursor: upTo };
  }

  const page = sorted.slice(0, limit);
  return { entries: page, nextCursor: page.at(-1)?.key };
}

/** Returns the cursor of the page that ends first. The last page has none. */
export function lowerCursor(a: string | undefined, b: string | undefined): string | undefined {
  return a === undefined || (b !== undefined && compareKeys(b, a) < 0) ? b : a;
}
