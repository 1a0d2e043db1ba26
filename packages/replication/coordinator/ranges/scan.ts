// Listing keys in hash order. Every key has a fixed *position*, which starts with its partition,
// and a page has the keys in a range of positions. A number is therefore enough to resume a scan,
// on any node and whatever has been written or moved since, and no key is on two pages.
//
// The coordinator covers the partitions in the range (cover.ts). A write or a delete that a quorum
// has acknowledged is on at least one replica of each quorum. If all of them list a key, or none
// does, then so does the one with the newest version. Only the keys on which they disagree are read
// again, so pages need neither versions nor tombstones.
import { DndError, MAX_KEY_BYTES } from "@dnd/api";
import { partitionOf } from "@dnd/protocol";
import type { NodeContext } from "../../context.ts";
import { MAX_PAGE_ENTRIES } from "../../replica/list_page.ts";
import {
  END_POSITION,
  PageBuilder,
  pageLimit,
  partitionAt,
  scanLocal,
  type ScanRequest,
} from "../../replica/scan_page.ts";
import type { Consistency } from "../exchange/levels.ts";
import { cover, withCoverage } from "./cover.ts";
import { readDisputed } from "./disputed.ts";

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

/** Coordinates one page of a scan. */
export async function scan(
  context: NodeContext,
  query: ScanRequest,
  consistency: Consistency,
): Promise<ScanResult & { isDegraded: boolean }> {
  const request = toPageRequest(context, query);
  if (request.position >= END_POSITION || Buffer.byteLength(request.prefix) > MAX_KEY_BYTES) {
    return { keys: [], isDegraded: false };
  }

  // The range ends with the shortest page.
  let end = END_POSITION;
  const firstPartition = partitionAt(request.position);
  const coverage = await cover({ ...context, priority: request.priority }, consistency, {
    action: "scan",
    isNeeded: (partition) => partition >= firstPartition && partition <= partitionAt(end - 1),
    async readPage(source) {
      const page = await (source.kind === "local"
        ? scanLocal(context, request)
        : context.rpc.to(source.peer).call("Scan", request).then(withCoverage));
      end = Math.min(end, page.end);
      return page;
    },
  });

  const listings = new Map<string, number>();
  for (const page of coverage.pages) {
    for (const key of page.keys.filter((each) =>
      coverage.pagesOf(partitionOf(each)).includes(page),
    )) {
      listings.set(key, (listings.get(key) ?? 0) + 1);
    }
  }
  const builder = new PageBuilder(request, end);
  listings.forEach((_, key) => builder.add(key));
  const candidates = builder.finish();

  let { isDegraded } = coverage;
  const absent = new Set<string>();
  const reads = candidates.keys
    .filter((key) => listings.get(key) !== coverage.pagesOf(partitionOf(key)).length)
    .map(async (key) => {
      const newest = await readDisputed(context, key, consistency, { detail: "header" });
      isDegraded ||= newest.isDegraded;
      if (newest.record === undefined) {
        absent.add(key);
      }
    });
  await Promise.all(reads);

  const keys = candidates.keys.filter((key) => !absent.has(key));
  return candidates.end < END_POSITION
    ? { keys, next: candidates.end, isDegraded }
    : { keys, isDegraded };
}

/** Validates a request, and chooses the size of its page. */
function toPageRequest({ map }: NodeContext, request: ScanRequest): ScanRequest {
  const { prefix, position, count } = request;
  if (!prefix.isWellFormed() || !Number.isSafeInteger(position) || Number.isNaN(count)) {
    const expected = "a well-formed prefix, a safe integer as the position, and a count";
    throw new DndError("invalid-argument", `Cannot scan: expected ${expected}`);
  }

  // Use the largest page size in a sparse store. For a small page, a replica would rather walk the
  // index than read the prefix, and the whole scan would then meet every tombstone.
  const isSparse = map.recordCount > SPARSE_ROWS_PER_VALUE * Math.max(map.size, MAX_PAGE_ENTRIES);
  const limit = isSparse ? MAX_PAGE_ENTRIES : pageLimit(count);
  return { ...request, position: Math.max(0, position), count: limit };
}
