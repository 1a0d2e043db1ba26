// Listing keys in order. One replica cannot tell whether it has missed writes, but a write or a
// delete that a quorum has acknowledged is on at least one replica of every quorum.
//
// A page takes three steps, so that a value on which the replicas agree is sent at most once:
//
// 1. The replicas list their versions (cover.ts), which determines where the page ends.
// 2. The values come from this node, or from one replica of each partition that it lacks.
// 3. The remaining keys are read one by one. If the replicas disagree on a key, their lists cannot
//    decide it, because they show neither tombstones nor the ballots that order updates.
//
// Unlike a read, a list repairs no value. It may show a write that was never acknowledged.
import { type ListedEntry, PARTITION_COUNT, partitionOf } from "@dnd/protocol";
import type { NodeContext } from "../../context.ts";
import type { Peer } from "../../peer.ts";
import { gatherResponses } from "../../peers/gather_responses.ts";
import { EVERY_PARTITION, PartitionSet } from "../../placement/partition_set.ts";
import {
  commonPrefixOf,
  listLocal,
  type ListRequest,
  type ListResult,
  orderOf,
  type PartialList,
} from "../../replica/list_page.ts";
import { toClientEntry, toEntry, valueSizeOf } from "../../replica/replica.ts";
import { MAX_MESSAGE_BYTES } from "../../rpc/transport.ts";
import type { Consistency } from "../exchange/levels.ts";
import { cover, type Coverage, withCoverage } from "./cover.ts";
import { readDisputed } from "./disputed.ts";

/**
 * How many keys are read concurrently. The page's size is checked after each group, because a value
 * may have grown since it was listed.
 */
const KEYS_PER_READ_GROUP = 64;

/** The local page exceeds this node's share of the limit by this much, since shares vary. */
const SHARE_MARGIN_KEYS = 16;

/** The pages of the replicas. All are complete up to `upTo`, or else to the end of the range. */
interface Listings {
  coverage: Coverage<PartialList>;
  upTo: string | undefined;
}

/** A key that at least one replica has listed. */
interface Candidate {
  key: string;
  /** Whether it stands for a common prefix, whose other keys the replicas have skipped. */
  isRolledUp: boolean;
  /** The listed entry, if all replicas have the same version. It may lack its value. */
  entry: ListedEntry | undefined;
}

/**
 * Lists one page. Unless it is degraded or at `one`, it reflects every write and delete that a
 * quorum has acknowledged before.
 *
 * @throws {DndError} as {@linkcode cover}
 */
export async function list(
  context: NodeContext,
  request: ListRequest,
  consistency: Consistency,
): Promise<ListResult & { isDegraded: boolean }> {
  const listings = await listVersions(context, request, consistency);
  const { candidates, nextCursor } = compareListings(listings, request);
  const needsValue = ({ isRolledUp }: Candidate) => request.includeValues && !isRolledUp;
  const isComplete = (candidate: Candidate) =>
    candidate.entry !== undefined &&
    (candidate.entry.value !== undefined || !needsValue(candidate));

  const lacking = candidates.filter((each) => each.entry !== undefined && !isComplete(each));
  if (lacking.length > 0) {
    await fetchValues(context, request, listings, lacking, consistency.signal);
  }

  const unread = candidates.filter((candidate) => !isComplete(candidate));
  let { isDegraded } = listings.coverage;
  let bytesRead = 0;
  while (unread.length > 0 && bytesRead <= MAX_MESSAGE_BYTES) {
    const reads = unread.splice(0, KEYS_PER_READ_GROUP).map(async (candidate) => {
      const options = { ...request, includeValues: needsValue(candidate) };
      const newest = await readNewest(context, candidate.key, options, consistency);
      candidate.entry = newest.entry;
      isDegraded ||= newest.isDegraded;
      bytesRead += newest.entry?.size ?? 0;
    });
    await Promise.all(reads);
  }

  const entries: ListedEntry[] = [];
  for (const [position, candidate] of candidates.entries()) {
    if (candidate === unread[0]) {
      return { entries, nextCursor: candidates[position - 1]?.key, isDegraded };
    }
    if (candidate.entry !== undefined) {
      entries.push(candidate.entry);
    } else if (candidate.isRolledUp) {
      // The key is gone, but its common prefix may have others, which the next page finds.
      return { entries, nextCursor: candidate.key, isDegraded };
    }
  }
  return { entries, nextCursor, isDegraded };
}

async function listVersions(
  context: NodeContext,
  request: ListRequest,
  consistency: Consistency,
): Promise<Listings> {
  const compare = orderOf(request);
  // Scale the local limit to this node's share of the partitions. The local page sets the key range
  // for the peers, and with the full limit, most of their keys would not fit on the page.
  const share = context.placement.states.inSync.size / PARTITION_COUNT;
  const localLimit = Math.min(Math.ceil(request.limit * share) + SHARE_MARGIN_KEYS, request.limit);
  let upTo: string | undefined;

  const coverage = await cover(context, consistency, {
    action: "list",
    // With all partitions and no values, the local page ends where those of the peers do.
    isConcurrent: share === 1 && !request.includeValues,
    async readPage(source) {
      const range = { ...request, upTo: upTo ?? request.upTo };
      const page =
        source.kind === "local"
          ? await listLocal(context, { ...range, limit: localLimit }, EVERY_PARTITION)
          : await listRemote(context, source.peer, { ...range, includeValues: false });

      const { nextCursor } = page;
      if (nextCursor !== undefined && (upTo === undefined || compare(nextCursor, upTo) < 0)) {
        upTo = nextCursor;
      }
      return page;
    },
  });

  return { coverage, upTo };
}

/** Merges the pages into the keys that fit on one, and finds those on which the replicas agree. */
function compareListings(
  { coverage, upTo }: Listings,
  request: ListRequest,
): { candidates: Candidate[]; nextCursor: string | undefined } {
  const { limit, includeValues, maxBytes = MAX_MESSAGE_BYTES } = request;
  const compare = orderOf(request);
  const readers = coverage.pages.map((page) => ({ page, position: 0 }));
  const candidates: Candidate[] = [];
  let lastCommonPrefix: string | undefined;
  let bytes = 0;

  while (true) {
    let key: string | undefined;
    for (const { page, position } of readers) {
      const next = page.entries[position]?.key;
      if (next !== undefined && next !== key && (key === undefined || compare(next, key) < 0)) {
        key = next;
      }
    }
    if (key === undefined || (upTo !== undefined && compare(key, upTo) > 0)) {
      return { candidates, nextCursor: upTo };
    }

    const listed = readers.map((reader) =>
      reader.page.entries[reader.position]?.key === key
        ? reader.page.entries[reader.position++]
        : undefined,
    );
    const commonPrefix = commonPrefixOf(key, request);
    if (commonPrefix !== undefined && commonPrefix === lastCommonPrefix) {
      continue;
    }
    lastCommonPrefix = commonPrefix;
    if (candidates.length >= Math.max(limit, 1) || bytes > maxBytes) {
      return { candidates, nextCursor: candidates.at(-1)?.key };
    }

    // Hash the key only if the pages differ. Usually all of them have the same version.
    const entry =
      agreedEntry(listed) ??
      agreedEntry(
        coverage.pagesOf(partitionOf(key)).map((page) => listed[coverage.pages.indexOf(page)]),
      );
    const isRolledUp = commonPrefix !== undefined;
    candidates.push({ key, isRolledUp, entry });
    // Count a disputed key's size even on a page without values, since reading it loads its value.
    if (entry === undefined) {
      bytes += Math.max(...listed.map((entry) => entry?.size ?? 0));
    } else if (includeValues && !isRolledUp) {
      bytes += entry.size;
    }
  }
}

/** Returns a key's entry, with its value if one replica has listed that, unless they differ. */
function agreedEntry(listed: readonly (ListedEntry | undefined)[]): ListedEntry | undefined {
  const [first] = listed;
  const isUnanimous = listed.every(
    (entry) => entry !== undefined && entry.version === first?.version,
  );
  return isUnanimous ? (listed.find((entry) => entry?.value !== undefined) ?? first) : undefined;
}

/** Adds the values to agreed entries, except to those that have changed meanwhile. */
async function fetchValues(
  context: NodeContext,
  request: ListRequest,
  { coverage }: Listings,
  candidates: readonly Candidate[],
  signal: AbortSignal,
): Promise<void> {
  const { placement, rpc } = context;
  const sourceOf = ({ key }: Candidate) =>
    placement.findPeer(coverage.pagesOf(partitionOf(key))[0]?.memberId ?? "");
  const wantedByPeer = new Map<Peer, Candidate[]>();
  for (const candidate of candidates) {
    const peer = sourceOf(candidate);
    if (peer !== undefined) {
      wantedByPeer.getOrInsert(peer, []).push(candidate);
    }
  }

  const requests = [...wantedByPeer].map(async ([peer, wanted]) => {
    // Limit the request by its last key only. `compareListings` has already applied `maxBytes`.
    const range = { ...request, upTo: wanted.at(-1)?.key, maxBytes: undefined };
    const partitions = PartitionSet.of(wanted.map(({ key }) => partitionOf(key)));
    try {
      return (await listRemote(context, peer, range, partitions)).entries;
    } finally {
      wantedByPeer.delete(peer);
    }
  });
  // Ignoring a failure is safe: the caller reads the keys that are left without a value.
  const pages = await gatherResponses(requests, {
    isSufficient: () => false,
    shouldGiveUp: () => rpc.areAllUnresponsive([...wantedByPeer.keys()]),
    signal,
  });

  const fetched = new Map(pages.flat().map((entry) => [entry.key, entry]));
  for (const candidate of candidates) {
    const entry = fetched.get(candidate.key);
    if (entry?.version === candidate.entry?.version) {
      candidate.entry = entry;
    }
  }
}

/** Reads a key on its own. It has no entry if it is absent, deleted or expired. */
async function readNewest(
  context: NodeContext,
  key: string,
  { includeValues, repairsDeletes }: ListRequest,
  consistency: Consistency,
): Promise<{ entry: ListedEntry | undefined; isDegraded: boolean }> {
  const options = { detail: includeValues ? "value" : "type", repairsDeletes } as const;
  const { record, isDegraded } = await readDisputed(context, key, consistency, options);
  if (record !== undefined) {
    context.events.emit("disputedListing", record);
  }
  const entry = record && {
    ...toClientEntry(record),
    size: valueSizeOf(record),
    value: includeValues ? toEntry(record).value : undefined,
  };
  return { entry, isDegraded };
}

/** Asks a peer for a page, after the writes that this node has sent to it. */
async function listRemote(
  { rpc, priority }: NodeContext,
  peer: Peer,
  request: ListRequest,
  partitions = EVERY_PARTITION,
): Promise<PartialList> {
  const replica = rpc.to(peer);
  await replica.awaitPendingWrites();
  const message = { ...request, priority, partitions: partitions.toBytes() };
  return withCoverage(await replica.call("List", message));
}
