// Listing keys in hash order. Every key has a fixed *position*, which starts with its partition,
// and a page has the keys in a range of positions. A number is therefore enough to resume a scan,
// on any node and whatever has been written or moved since, and no key is on two pages.
//
// The coordinator asks the nodes for pages, and needs a quorum for each partition in the range.
// A write or a delete that a quorum has acknowledged is on at least one of those replicas. If all
// of them list a key, or none does, then so does the one with the newest version. Only the keys on
// which they disagree are read again, so pages need neither versions nor tombstones.
import { checkLevel, type ConsistencyLevel, DndError, isWellFormed, MAX_KEY_BYTES } from "@dnd/api";
import { resultWithin } from "@dnd/async";
import { BUCKETS_PER_PARTITION, partitionOf, POSITIONS_PER_BUCKET } from "@dnd/protocol";
import type { NodeContext } from "../../context.ts";
import type { Peer } from "../../peer.ts";
import { gatherResponses } from "../../peers/gather_responses.ts";
import { inSyncPartitionsOf } from "../../peers/remote_replica.ts";
import { MAX_PAGE_ENTRIES } from "../../replica/list_page.ts";
import {
  END_POSITION,
  PageBuilder,
  pageLimit,
  type ReplicaPage,
  scanLocal,
  type ScanRequest,
} from "../../replica/scan_page.ts";
import { needsQuorum, requiredResponses } from "../levels.ts";
import { mayAnswer } from "../one/lagging.ts";
import {
  awaitQuorum,
  countCovering,
  isCoveredByQuorum,
  type PageResponse,
} from "../quorum/call.ts";
import { LIST_HEDGE_DELAY_MS } from "../quorum/list.ts";
import { readDisputed } from "../quorum/read.ts";

const POSITIONS_PER_PARTITION = BUCKETS_PER_PARTITION * POSITIONS_PER_BUCKET;

/**
 * A store is *sparse* if it has more index rows per value than this, as after many deletes. A small
 * store never counts as sparse.
 */
const SPARSE_ROWS_PER_VALUE = 10;

/** One page of `RequestCoordinator.scan`. It may be short or empty even if more keys follow. */
export interface ScanResult {
  keys: string[];
  /** The `position` of the next page: a positive safe integer. Absent on the last page. */
  next?: number | undefined;
}

interface Query {
  request: ScanRequest & { requireCaughtUp: boolean };
  r: ConsistencyLevel;
  required: number;
  signal: AbortSignal;
}

/** The pages that decide a range of positions. */
interface Coverage {
  /** For each partition in the range, the pages of its replicas. */
  pagesByPartition: Map<number, ReplicaPage[]>;
  end: number;
  /** Whether the range ends at a partition for which too few replicas have responded. */
  isCutShort: boolean;
}

/** Coordinates one page of a scan. */
export async function scan(
  context: NodeContext,
  { prefix, position, count, substring, priority, repairsDeletes }: ScanRequest,
  { r = "one", signal }: { r?: ConsistencyLevel | undefined; signal: AbortSignal },
): Promise<ScanResult> {
  if (!isWellFormed(prefix) || !Number.isSafeInteger(position) || Number.isNaN(count)) {
    const expected = "a well-formed prefix, a safe integer as the position, and a count";
    throw new DndError("invalid-argument", `Cannot scan: expected ${expected}`);
  }
  if (position >= END_POSITION || Buffer.byteLength(prefix) > MAX_KEY_BYTES) {
    return { keys: [] };
  }

  const start = Math.max(0, position);
  // Use the largest page size in a sparse store. To avoid walking the tombstones, a replica reads
  // all values of the prefix for every page, which would be too slow with many small pages.
  const { recordCount, size } = context.map;
  const isSparse = recordCount > SPARSE_ROWS_PER_VALUE * Math.max(size, MAX_PAGE_ENTRIES);
  const limit = isSparse ? MAX_PAGE_ENTRIES : pageLimit(count);
  const request = {
    prefix,
    substring,
    priority,
    repairsDeletes: repairsDeletes === true && needsQuorum(r),
    position: start,
    count: limit,
    requireCaughtUp: !needsQuorum(r),
  };
  checkLevel(r);
  const required = requiredResponses(context.placement, r, partitionAt(start));
  let query: Query = { request, r, required, signal };

  let coverage = await queryAllNodes(context, query);
  if (coverage.end <= start && !needsQuorum(r)) {
    // No caught-up replica has covered the first partition, so ask a quorum of lagging ones.
    query = { ...query, request: { ...request, requireCaughtUp: false } };
    coverage = await queryAllNodes(context, query);
  }
  if (coverage.end <= start) {
    if (!needsQuorum(r)) {
      const reason = `no in-sync replica of partition ${partitionAt(start)} is reachable`;
      throw new DndError("not-ready", `Cannot scan: ${reason}`);
    }
    coverage = await awaitFirstPartition(context, query);
  }

  const { keys, end } = await merge(context, query, coverage);
  return end < END_POSITION ? { keys, next: end } : { keys };
}

/** Asks the nodes for pages, until these decide a range or no more of them can be expected. */
async function queryAllNodes(context: NodeContext, query: Query): Promise<Coverage> {
  const { placement, rpc } = context;
  const { request, signal } = query;
  const askedAt = placement.routingTable.changeCount;
  const pages = new Map<string, ReplicaPage & PageResponse>();
  const addPage = (id: string, page: ReplicaPage) => pages.set(id, { ...page, askedAt });
  const coverage = () => coverageOf(context, query, pages);
  // Stop waiting if a replica has released the first partition. Pages that were requested before
  // the release no longer count towards its quorum.
  const isObsolete = () =>
    !request.requireCaughtUp &&
    placement.routingTable.wasReleasedSince(partitionAt(request.position), askedAt);
  const isSufficient = () => !coverage().isCutShort;

  const local = scanLocal(context, request).then((page) => addPage(placement.self.id, page));
  if (request.requireCaughtUp && placement.states.isCaughtUp(partitionAt(request.position))) {
    await gatherResponses([local], { isSufficient, signal });
    if (isSufficient()) {
      return coverage();
    }
  }

  const pending = new Set<Peer>();
  const remote = new Map<string, Promise<unknown>>();
  const isUnasked = ({ id }: Peer) => !remote.has(id);
  const ask = async (peer: Peer) => {
    pending.add(peer);
    try {
      return addPage(peer.id, await scanRemote(context, peer, query));
    } finally {
      pending.delete(peer);
    }
  };

  // A paced (background) scan asks one replica at a time. Each unneeded page would cost its replica
  // a slice of the pacer, and unawaited requests would pile up on a busy peer.
  while (request.priority === "paced" && !signal.aborted) {
    const { end, isCutShort } = coverage();
    if (!isCutShort) {
      return coverage();
    }
    const peer = rpc.preferredOf(placement.liveReplicas(partitionAt(end)).filter(isUnasked));
    if (peer === undefined || !rpc.to(peer).isResponsive) {
      break;
    }
    remote.set(peer.id, ask(peer));
    await resultWithin(Promise.allSettled([local, remote.get(peer.id)]), LIST_HEDGE_DELAY_MS);
  }

  placement.livePeers.filter(isUnasked).forEach((peer) => void remote.set(peer.id, ask(peer)));
  // If only silent peers are pending and part of the range is covered, return a short page.
  const shouldGiveUp = () =>
    isObsolete() || (rpc.areAllUnresponsive([...pending]) && coverage().end > request.position);
  await gatherResponses([local, ...remote.values()], { isSufficient, shouldGiveUp, signal });
  return coverage();
}

/** Finds the range, from the requested position on, for which enough replicas have sent pages. */
function coverageOf(
  { placement }: NodeContext,
  { request, r, required }: Query,
  pages: ReadonlyMap<string, ReplicaPage & PageResponse>,
): Coverage {
  const pagesByPartition = new Map<number, ReplicaPage[]>();
  let end = END_POSITION;

  for (let partition = partitionAt(request.position); startOf(partition) < end; partition++) {
    const covering = [...pages.values()].filter(({ covered }) => covered.has(partition));
    const isDecided = needsQuorum(r)
      ? isCoveredByQuorum(placement, pages, partition, required)
      : mayAnswer(
          request.requireCaughtUp
            ? { caughtUp: covering.length }
            : countCovering(placement, pages, partition),
        );
    if (!isDecided) {
      return { pagesByPartition, end: startOf(partition), isCutShort: true };
    }

    const deciding = request.requireCaughtUp ? covering.slice(0, 1) : covering;
    pagesByPartition.set(partition, deciding);
    end = Math.min(end, ...deciding.map((page) => page.end));
  }
  return { pagesByPartition, end, isCutShort: false };
}

/** Waits for a quorum of one partition as a read does, for example while it is being moved. */
async function awaitFirstPartition(context: NodeContext, query: Query): Promise<Coverage> {
  const { request, required, signal } = query;
  const partition = partitionAt(request.position);

  const toResponse = (page: ReplicaPage) => ({ ...page, isInSync: page.covered.has(partition) });
  const { responses, reachedQuorum, shortfall } = await awaitQuorum(context, {
    kind: "page",
    partition,
    required,
    signal,
    send(_replica, id) {
      const peer = context.placement.findPeer(id);
      const page =
        peer === undefined ? scanLocal(context, request) : scanRemote(context, peer, query);
      return page.then(toResponse);
    },
  });
  if (!reachedQuorum) {
    const message = `Cannot scan: no quorum for partition ${partition} (${shortfall})`;
    throw new DndError("quorum-unavailable", message);
  }

  const pages = responses.filter(({ isInSync }) => isInSync);
  const end = Math.min(startOf(partition + 1), ...pages.map((page) => page.end));
  return { pagesByPartition: new Map([[partition, pages]]), end, isCutShort: true };
}

/** Combines the pages of the replicas, and reads the keys that only some of them list. */
async function merge(
  context: NodeContext,
  { request, r, signal }: Query,
  { pagesByPartition, end }: Coverage,
): Promise<{ keys: string[]; end: number }> {
  const pagesOf = (key: string) => pagesByPartition.get(partitionOf(key)) ?? [];
  const listings = new Map<string, number>();
  for (const page of new Set([...pagesByPartition.values()].flat())) {
    for (const key of page.keys.filter((listed) => pagesOf(listed).includes(page))) {
      listings.set(key, (listings.get(key) ?? 0) + 1);
    }
  }

  const builder = new PageBuilder(request, end);
  listings.forEach((_, key) => builder.add(key));
  const candidates = builder.finish();

  const absent = new Set<string>();
  const disputed = candidates.keys.filter((key) => listings.get(key) !== pagesOf(key).length);
  // At `r=one`, only lagging replicas can disagree, and a quorum decides between them.
  const options = { r: needsQuorum(r) ? r : "quorum", repairsDeletes: request.repairsDeletes };
  const reads = disputed.map(async (key) => {
    if ((await readDisputed(context, key, "header", options, signal)) === undefined) {
      absent.add(key);
    }
  });
  await Promise.all(reads);
  return { keys: candidates.keys.filter((key) => !absent.has(key)), end: candidates.end };
}

async function scanRemote(
  { rpc }: NodeContext,
  peer: Peer,
  { request, signal }: Query,
): Promise<ReplicaPage> {
  // At `r=one`, one replica's page decides a partition. Wait for the writes that this coordinator
  // has sent to the peer, or a client could miss a key that it has just written.
  if (request.requireCaughtUp) {
    await rpc.to(peer).awaitPendingWrites(undefined, signal);
  }
  const response = await rpc.to(peer).call("Scan", request);
  return { keys: response.keys, end: response.end, covered: inSyncPartitionsOf(response) };
}

/** Returns the partition of a scan's position, which shows how far the scan has come. */
export function partitionAt(position: number): number {
  return Math.floor(position / POSITIONS_PER_PARTITION);
}

function startOf(partition: number): number {
  return partition * POSITIONS_PER_PARTITION;
}
