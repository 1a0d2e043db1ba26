// One replica's page of a list (see coordinator/one/list.ts).
import type { ConsistencyLevel } from "@dnd/api";
import { type ListedEntry, partitionOf } from "@dnd/protocol";
import { compareKeys } from "@dnd/store/replica";
import type { PartitionSet } from "../placement/partition_set.ts";
import { MAX_MESSAGE_BYTES } from "../rpc/transport.ts";
import { headerBytes } from "./message_size.ts";
import { inTurn, type ReplicaContext, toClientEntry, trackCoverage } from "./replica.ts";

export const MAX_PAGE_ENTRIES = 1000;

/** Limits the bytes that a page reads from disk, including the values that it does not return. */
export const MAX_SCANNED_BYTES: number = 64 * 1024 * 1024;

/** Limits the keys that a page examines, because most may belong to unrequested partitions. */
export const MAX_SCANNED_ENTRIES = 50_000;

/** The range and size of one page of `RequestCoordinator.list`. */
export interface ListRequest {
  /** Only keys with this prefix. */
  prefix: string;
  /** Only keys after this one. Empty for the first page. */
  after: string;
  /** The maximum number of entries. 0 is treated as 1. */
  limit: number;
  /** If false, each entry has only the `size` of its value. */
  includeValues: boolean;
  /** Only keys up to and including this one. Default: no upper bound. */
  upTo?: string | undefined;
  /** The size limit of the page, which a single entry may exceed. Default and maximum: 4 MiB. */
  maxBytes?: number | undefined;
  /** How many replicas of each partition must respond. Default: `one`. */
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

/** Lists the local entries of those of the given partitions that this node can serve. */
export function listLocal(
  context: ReplicaContext,
  request: ListRequest & { allowLagging?: boolean | undefined },
  requested: PartitionSet,
): Promise<PartialList> {
  return inTurn(context, () => readPage(context, request, requested));
}

async function readPage(
  { map, placement }: ReplicaContext,
  request: ListRequest & { allowLagging?: boolean | undefined },
  requested: PartitionSet,
): Promise<PartialList> {
  const { prefix, after, includeValues, upTo } = request;
  const { inSync, caughtUp } = placement.states;
  const partitions = requested.intersection(request.allowLagging === true ? inSync : caughtUp);
  // Allow at least one entry. The cursor of a full page is its last key, so with a limit of 0 the
  // page would have no cursor, and would look like the end of the list.
  const maxEntries = Math.min(Math.max(request.limit, 1), MAX_PAGE_ENTRIES);
  const maxBytes = Math.min(request.maxBytes ?? Infinity, MAX_MESSAGE_BYTES);
  if (partitions.size === 0) {
    return { entries: [], covered: partitions };
  }

  const stillInSync = trackCoverage(placement);
  const entries: ListedEntry[] = [];
  const scanned = { entries: 0, bytes: 0, lastKey: after };
  let bytes = 0;
  let nextCursor: string | undefined;

  for await (const entry of map.entries({ prefix, after, snapshot: false })) {
    if (upTo !== undefined && compareKeys(entry.key, upTo) > 0) {
      break;
    }
    if (scanned.entries >= MAX_SCANNED_ENTRIES || scanned.bytes > MAX_SCANNED_BYTES) {
      nextCursor = scanned.lastKey;
      break;
    }
    scanned.entries++;
    scanned.bytes += entry.value.length;
    scanned.lastKey = entry.key;

    if (!partitions.has(partitionOf(entry.key))) {
      continue;
    }

    const size = entry.value.length;
    bytes += headerBytes(entry) + (entry.contentType?.length ?? 0) + (includeValues ? size : 0);
    if (entries.length >= maxEntries || (entries.length > 0 && bytes > maxBytes)) {
      nextCursor = entries.at(-1)?.key;
      break;
    }

    entries.push({ ...toClientEntry(entry), size, value: includeValues ? entry.value : undefined });
  }

  const covered = partitions.intersection(stillInSync());
  const coveredEntries = entries.filter(({ key }) => covered.has(partitionOf(key)));
  return { entries: coveredEntries, nextCursor, covered };
}

/** Returns the cursor of the page that ends first. The last page has none. */
export function lowerCursor(a: string | undefined, b: string | undefined): string | undefined {
  return a === undefined || (b !== undefined && compareKeys(b, a) < 0) ? b : a;
}
