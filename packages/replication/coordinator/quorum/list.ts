// Listing keys in order, at quorum. One replica cannot tell whether it has missed writes, but a
// write or a delete that a quorum has acknowledged is on at least one replica of every quorum.
//
// A page takes three steps, so that a value on which the replicas agree is sent at most once:
//
// 1. A quorum of every partition lists its versions, which determines where the page ends.
// 2. The values come from this node, or from one replica of each partition that it lacks.
// 3. The remaining keys are read from a quorum. If the replicas disagree on a key, their lists
//    cannot decide it, because they show neither tombstones nor the ballots that order updates.
//
// Unlike a quorum read, a list repairs no value. It may show a write that was never acknowledged.
import { DndError } from "@dnd/api";
import { resultWithin } from "@dnd/async";
import { type ListedEntry, PARTITION_COUNT, partitionOf } from "@dnd/protocol";
import { compareKeys } from "@dnd/store/replica";
import type { NodeContext } from "../../context.ts";
import type { CallOptions } from "../../link/link.ts";
import type { Peer } from "../../peer.ts";
import { inSyncPartitionsOf } from "../../peers/remote_replica.ts";
import { ALL_PARTITIONS, PartitionSet } from "../../placement/partition_set.ts";
import {
  listLocal,
  type ListRequest,
  type ListResult,
  lowerCursor,
  type PartialList,
} from "../../replica/list_page.ts";
import { toClientEntry, toEntry, valueSizeOf } from "../../replica/replica.ts";
import { MAX_MESSAGE_BYTES } from "../../rpc/transport.ts";
import { requiredResponses } from "../levels.ts";
import { awaitQuorum, isCoveredByQuorum, type PageResponse } from "./call.ts";
import { readDisputed } from "./read.ts";

/**
 * How many keys are read concurrently. The page's size is checked after each group, because a value
 * may have grown since it was listed.
 */
const KEYS_PER_READ_GROUP = 64;

/** How long the coordinator waits for one peer before it also queries the next. */
export const LIST_HEDGE_DELAY_MS = 1_000;

type MemberPage = PartialList & PageResponse & { memberId: string };

/** The pages of a quorum of every partition. All are complete up to `upTo`. */
interface Listings {
  pages: ReadonlySet<MemberPage>;
  upTo: string | undefined;
}

/** A key that at least one replica has listed. */
interface Candidate {
  key: string;
  partition: number;
  /** The listed entry, if all replicas have the same version. It has a value if it is local. */
  agreed: ListedEntry | undefined;
}

/**
 * Lists one page that reflects every write and delete that a quorum has acknowledged before.
 *
 * @throws {DndError} `quorum-unavailable`
 */
export async function listQuorum(
  context: NodeContext,
  request: ListRequest,
  signal: AbortSignal,
  partitions: PartitionSet = PartitionSet.of(ALL_PARTITIONS),
): Promise<ListResult> {
  const listings = await listVersions(context, request, signal, partitions);
  const { candidates, nextCursor } = compareListings(listings, request);
  const known = request.includeValues
    ? await fetchValues(context, request, listings, candidates)
    : candidates.flatMap(({ agreed }) => agreed ?? []);

  const entryByKey = new Map<string, ListedEntry | undefined>(
    known.map((entry) => [entry.key, entry]),
  );
  const unknown = candidates.filter(({ key }) => !entryByKey.has(key));
  let bytesRead = 0;
  while (unknown.length > 0 && bytesRead <= MAX_MESSAGE_BYTES) {
    const reads = unknown.splice(0, KEYS_PER_READ_GROUP).map(async ({ key }) => {
      const entry = await readNewest(context, key, request, signal);
      entryByKey.set(key, entry);
      bytesRead += entry?.size ?? 0;
    });
    await Promise.all(reads);
  }

  const [firstUnread] = unknown;
  const decided =
    firstUnread === undefined ? candidates : candidates.slice(0, candidates.indexOf(firstUnread));
  return {
    entries: decided.flatMap(({ key }) => entryByKey.get(key) ?? []),
    nextCursor: firstUnread === undefined ? nextCursor : decided.at(-1)?.key,
  };
}

/**
 * Collects pages until each partition has a quorum. Every member is asked for all the partitions,
 * because a member whose page omits one counts as out of sync for it. Asking for fewer would
 * wrongly shrink the quorums of the others.
 */
async function listVersions(
  context: NodeContext,
  request: ListRequest,
  signal: AbortSignal,
  partitions: PartitionSet,
): Promise<Listings> {
  const { placement } = context;
  const { r = "quorum" } = request;
  const pages = new Map<string, MemberPage>();
  const pending = new Map<string, Promise<PartialList>>();
  let upTo: string | undefined;

  const fetchPage = async (id: string) => {
    const peer = placement.findPeer(id);
    const askedAt = placement.routingTable.changeCount;
    const range = { ...request, upTo: upTo ?? request.upTo, allowLagging: true };
    // Scale the local limit to this node's share of the partitions. The local page sets the key
    // range for the peers, and with the full limit, most of their keys would not fit on the page.
    const limit = Math.ceil((request.limit * placement.states.inSync.size) / PARTITION_COUNT);
    const page =
      peer === undefined
        ? await listLocal(context, { ...range, limit }, partitions)
        : await listRemote(context, peer, { ...range, includeValues: false }, partitions);
    pages.set(id, { ...page, askedAt, memberId: id });
    upTo = lowerCursor(upTo, page.nextCursor);
    return page;
  };
  const requestPage = (id: string) => {
    const page = pending.get(id) ?? fetchPage(id).finally(() => pending.delete(id));
    pending.set(id, page);
    return page;
  };
  const requiredFor = (partition: number) => requiredResponses(placement, r, partition);
  const lacksQuorum = (partition: number) =>
    !isCoveredByQuorum(placement, pages, partition, requiredFor(partition));

  // List locally first. If large values end that page early, `upTo` keeps the peers from listing
  // keys beyond it.
  await resultWithin(requestPage(placement.self.id), LIST_HEDGE_DELAY_MS);

  // Once a partition has a quorum, keep its pages and do not check it again. During rebalancing,
  // each release could otherwise invalidate earlier pages, and the list might never finish.
  const deciding = new Set<MemberPage>();
  let undecided = partitions.toArray();

  while (true) {
    const remaining = undecided.filter(lacksQuorum);
    if (remaining.length < undecided.length) {
      pages.forEach((page) => deciding.add(page));
    }
    undecided = remaining;

    const [partition] = undecided;
    if (partition === undefined) {
      return { pages: deciding, upTo };
    }

    const { reachedQuorum, shortfall } = await awaitQuorum(context, {
      kind: "page",
      partition,
      required: requiredFor(partition),
      signal,
      hedgeDelayMs: LIST_HEDGE_DELAY_MS,
      async send(_replica, id) {
        const page = pages.get(id);
        const isListed =
          page?.covered.has(partition) === true &&
          !placement.routingTable.wasReleasedSince(partition, page.askedAt);
        return { isInSync: isListed || (await requestPage(id)).covered.has(partition) };
      },
    });
    if (!reachedQuorum) {
      const message = `No quorum for partition ${partition} (${shortfall})`;
      throw new DndError("quorum-unavailable", message);
    }
  }
}

/** Returns the keys that fit on the page, in order, and whether the replicas agree on each. */
function compareListings(
  { pages, upTo }: Listings,
  { limit, includeValues, maxBytes = MAX_MESSAGE_BYTES }: ListRequest,
): { candidates: Candidate[]; nextCursor: string | undefined } {
  const parts = [...pages];
  const copiesByKey = new Map<string, ListedEntry[]>();
  for (const entry of parts.flatMap(({ entries }) => entries)) {
    copiesByKey.set(entry.key, [...(copiesByKey.get(entry.key) ?? []), entry]);
  }

  const candidates: Candidate[] = [];
  let bytes = 0;
  for (const [key, copies] of [...copiesByKey].sort(([a], [b]) => compareKeys(a, b))) {
    if (upTo !== undefined && compareKeys(key, upTo) > 0) {
      break;
    }
    if (candidates.length >= limit || bytes > maxBytes) {
      return { candidates, nextCursor: candidates.at(-1)?.key };
    }

    const partition = partitionOf(key);
    const replicaCount = parts.filter(({ covered }) => covered.has(partition)).length;
    const entry = copies.find(({ value }) => value !== undefined) ?? copies[0];
    const isUnanimous =
      copies.length === replicaCount && copies.every(({ version }) => version === entry?.version);
    candidates.push({ key, partition, agreed: isUnanimous ? entry : undefined });
    // Count a disputed key's size even on a page without values, since reading it loads its value.
    if (includeValues || !isUnanimous) {
      bytes += Math.max(...copies.map(({ size }) => size));
    }
  }
  return { candidates, nextCursor: upTo };
}

/** Returns the agreed entries with their values, except those that have changed meanwhile. */
async function fetchValues(
  context: NodeContext,
  request: ListRequest,
  { pages }: Listings,
  candidates: readonly Candidate[],
): Promise<ListedEntry[]> {
  const local = candidates.flatMap(({ agreed }) => (agreed?.value === undefined ? [] : agreed));
  let missing = candidates.filter(
    ({ agreed }) => agreed !== undefined && agreed.value === undefined,
  );
  const versionByKey = new Map(missing.map(({ key, agreed }) => [key, agreed?.version]));

  const requests: Promise<PartialList>[] = [];
  for (const { memberId, covered } of pages) {
    const peer = context.placement.findPeer(memberId);
    const wanted = missing.filter(({ partition }) => covered.has(partition));
    if (peer !== undefined && wanted.length > 0) {
      missing = missing.filter(({ partition }) => !covered.has(partition));
      // Limit the request by its last key only. `compareListings` has already applied `maxBytes`.
      const range = {
        ...request,
        upTo: wanted.at(-1)?.key,
        maxBytes: undefined,
        allowLagging: true,
      };
      const partitions = PartitionSet.of(wanted.map(({ partition }) => partition));
      requests.push(listRemote(context, peer, range, partitions));
    }
  }

  // Ignoring a failure is safe: the caller reads the keys that are left without a value.
  const remote = (await Promise.allSettled(requests))
    .flatMap((result) => (result.status === "fulfilled" ? result.value.entries : []))
    .filter(({ key, version }) => versionByKey.get(key) === version);
  return [...local, ...remote];
}

/** Reads a key from a quorum. Resolves to undefined if it is absent, deleted or expired. */
async function readNewest(
  context: NodeContext,
  key: string,
  request: ListRequest,
  signal: AbortSignal,
): Promise<ListedEntry | undefined> {
  const { includeValues } = request;
  const newest = await readDisputed(
    context,
    key,
    includeValues ? "value" : "type",
    request,
    signal,
  );
  return (
    newest && {
      ...toClientEntry(newest),
      size: valueSizeOf(newest),
      value: includeValues ? toEntry(newest).value : undefined,
    }
  );
}

/** Asks a peer for a page, after the writes that this node has sent to it. */
export async function listRemote(
  { rpc, priority }: NodeContext,
  peer: Peer,
  request: ListRequest,
  partitions: PartitionSet,
  options?: CallOptions,
): Promise<PartialList> {
  const replica = rpc.to(peer);
  await replica.awaitPendingWrites();
  const response = await replica.call(
    "List",
    { ...request, priority, partitions: partitions.toBytes() },
    options,
  );

  const { entries, nextCursor } = response;
  return { entries, nextCursor, covered: inSyncPartitionsOf(response) };
}
