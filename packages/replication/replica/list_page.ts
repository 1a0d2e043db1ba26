// One replica's page of a list (see coordinator/ranges/list.ts).
import { compareKeys, type ConsistencyLevel } from "@dnd/api";
import { type Entry, type ListedEntry, PARTITION_COUNT, partitionOf } from "@dnd/protocol";
import { AFTER_ALL_KEYS, isLive, successorOf, withoutBallot } from "@dnd/store/replica";
import type { PartitionSet } from "../placement/partition_set.ts";
import { MAX_MESSAGE_BYTES } from "../rpc/transport.ts";
import { headerBytes } from "./message_size.ts";
import { inTurn, type ReplicaContext, trackCoverage } from "./replica.ts";

export const MAX_PAGE_ENTRIES = 1000;

/** Limits the bytes that a page reads from disk, including the values that it does not return. */
export const MAX_SCANNED_BYTES: number = 64 * 1024 * 1024;

/** Limits the keys that a page examines, because most may belong to unrequested partitions. */
export const MAX_SCANNED_ENTRIES = 50_000;

/**
 * With a delimiter, a page seeks past a common prefix once it has skipped this many of its keys.
 */
const SKIPPED_KEYS_BEFORE_SEEK = 24;

const EMPTY = new Uint8Array(0);

/** The range and size of one page of `RequestCoordinator.list`. */
export interface ListRequest {
  /** Only keys with this prefix. */
  prefix: string;
  /** Only keys that follow this one in the order of the list. Empty for the first page. */
  after: string;
  /** Lists the greatest key first, so that `after` is the upper bound. Default: false. */
  reverse?: boolean | undefined;
  /** Lists only the first key of each {@linkcode commonPrefixOf}, without its value. */
  delimiter?: string | undefined;
  /** The maximum number of entries. 0 is treated as 1. */
  limit: number;
  /** If false, each entry has only the `size` of its value. */
  includeValues: boolean;
  /** Only keys up to and including this one, in the order of the list. Default: no bound. */
  upTo?: string | undefined;
  /** The size limit of the page, which a single entry may exceed. Default and maximum: 4 MiB. */
  maxBytes?: number | undefined;
  /** How many replicas of each partition must respond. Default: the node's level. */
  r?: ConsistencyLevel | undefined;
  /**
   * Above `one`, omits a deleted key only once `r` replicas have the delete. A caller that deletes
   * the listed keys needs this. Default: false, with which a list writes nothing.
   */
  repairsDeletes?: boolean | undefined;
}

/** One page of live entries, sorted by the UTF-8 bytes of their keys. */
export interface ListResult {
  entries: ListedEntry[];
  /** The `after` of the next page. Absent on the last page. */
  nextCursor?: string | undefined;
}

/** One node's page, and the partitions for which it is complete. */
export interface PartialList extends ListResult {
  covered: PartitionSet;
}

/** Returns the comparison by which a list is sorted. */
export function orderOf({
  reverse,
}: Pick<ListRequest, "reverse">): (a: string, b: string) => number {
  return reverse === true ? (a, b) => compareKeys(b, a) : compareKeys;
}

/** Returns a key up to and including the first delimiter after the prefix, if it has one. */
export function commonPrefixOf(
  key: string,
  { prefix, delimiter = "" }: Pick<ListRequest, "prefix" | "delimiter">,
): string | undefined {
  const index = delimiter === "" ? -1 : key.indexOf(delimiter, prefix.length);
  return index === -1 ? undefined : key.slice(0, index + delimiter.length);
}

/** Returns the `after` with which a list skips the rest of a common prefix. */
export function afterCommonPrefix(
  commonPrefix: string,
  { reverse }: Pick<ListRequest, "reverse">,
): string {
  return reverse === true ? commonPrefix : commonPrefix + AFTER_ALL_KEYS;
}

/** Lists the local entries of those of the given partitions for which this node is in sync. */
export function listLocal(
  context: ReplicaContext,
  request: ListRequest,
  requested: PartitionSet,
): Promise<PartialList> {
  return inTurn(context, async () => {
    // Read again if a partition has fallen out of sync meanwhile. Dropping its keys would not do,
    // because one of them may stand for a common prefix.
    while (true) {
      const stillInSync = trackCoverage(context.placement);
      const covered = context.placement.states.inSync.intersection(requested);
      const page = covered.isEmpty ? { entries: [] } : await readPage(context, request, covered);
      if (covered.intersection(stillInSync()).size === covered.size) {
        return { ...page, covered };
      }
    }
  });
}

async function readPage(
  { map }: ReplicaContext,
  request: ListRequest,
  partitions: PartitionSet,
): Promise<ListResult> {
  const { prefix, upTo, reverse, includeValues } = request;
  // Allow at least one entry. The cursor of a full page is its last key, so with a limit of 0 the
  // page would have no cursor, and would look like the end of the list.
  const maxEntries = Math.min(Math.max(request.limit, 1), MAX_PAGE_ENTRIES);
  const maxBytes = Math.min(request.maxBytes ?? Infinity, MAX_MESSAGE_BYTES);
  const bound = reverse === true ? { start: upTo } : { end: upTo && successorOf(upTo) };
  const scanAfter = (after: string, expectedCount: number) =>
    map.reader.scanRange(
      { prefix, after: after === "" ? undefined : after, reverse, ...bound },
      { expectedCount },
    );

  const hasAllPartitions = partitions.size === PARTITION_COUNT;
  const entries: ListedEntry[] = [];
  const scanned = { entries: 0, bytes: 0, lastKey: request.after };
  let bytes = 0;
  /** The common prefix of the last entry, whose other keys are skipped. */
  let skipped: string | undefined;
  let skippedCount = 0;

  let pages = scanAfter(request.after, maxEntries + 1);
  for (let page = await pages.next(); page.done !== true; page = await pages.next()) {
    const now = map.clock.now();
    for (const entry of page.value) {
      const { key, value = EMPTY } = entry;
      if (scanned.entries >= MAX_SCANNED_ENTRIES || scanned.bytes > MAX_SCANNED_BYTES) {
        return { entries, nextCursor: scanned.lastKey };
      }
      scanned.entries++;
      scanned.bytes += value.length;
      scanned.lastKey = key;

      skippedCount = skipped !== undefined && key.startsWith(skipped) ? skippedCount + 1 : 0;
      if (
        skippedCount > 0 ||
        !isLive(entry, now) ||
        !(hasAllPartitions || partitions.has(partitionOf(key)))
      ) {
        continue;
      }

      skipped = commonPrefixOf(key, request);
      const listed = toListedEntry(entry, includeValues && skipped === undefined);
      bytes += headerBytes(entry) + (entry.contentType?.length ?? 0) + (listed.value?.length ?? 0);
      if (entries.length >= maxEntries || (entries.length > 0 && bytes > maxBytes)) {
        return { entries, nextCursor: entries.at(-1)?.key };
      }
      entries.push(listed);
    }

    if (skipped !== undefined && skippedCount >= SKIPPED_KEYS_BEFORE_SEEK) {
      pages = scanAfter(afterCommonPrefix(skipped, request), SKIPPED_KEYS_BEFORE_SEEK + 1);
    }
  }
  return { entries };
}

function toListedEntry(
  { key, version, contentType, expiresAt, value = EMPTY }: Entry,
  includesValue: boolean,
): ListedEntry {
  return {
    key,
    version: withoutBallot(version),
    contentType,
    expiresAt,
    size: value.length,
    value: includesValue ? value : undefined,
  };
}
