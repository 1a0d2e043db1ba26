// Listing keys by prefix, with S3's semantics for delimiters: keys that contain the delimiter after
// the prefix are rolled up into one "common prefix", like the files of a directory.
//
// Replicas know nothing about delimiters. The coordinator therefore reads keys in order, and when a
// fetch ends inside a common prefix, the next fetch starts after all keys that share that prefix.
import {
  BulkWrite,
  type CallOptions,
  checkLevel,
  checkPrefix,
  type ConsistencyLevel,
  type DeletePrefixOptions,
  DndError,
  invalidArgument,
  type ListOptions,
  MAX_KEY_BYTES,
  PACED_TIMEOUT_MS,
} from "@dnd/api";
import { performance, type Priority } from "@dnd/async";
import {
  ClientRequest,
  type ListedEntry,
  type NetworkClient,
  type Operation,
} from "@dnd/replication";
import { versionTime } from "@dnd/store/replica";
import type { Core } from "../core/core.ts";
import { startBulkDelete } from "./audit.ts";
import { runBulkBatch } from "./bulk_batch.ts";
import { withTimeoutAdvice } from "./errors.ts";
import { withClientErrors } from "./execute.ts";
import { valueSize } from "./item.ts";
import type { ChangeLog } from "./watch/change_log.ts";

const DEFAULT_PAGE_SIZE = 100;
const MAX_PAGE_SIZE = 1000;

/**
 * A page with values ends once they exceed this size, and no replica sends more for one fetch. The
 * page has to cross a slow link twice within its timeout: to the coordinator, and to the client.
 */
const MAX_RETURNED_BYTES = 1024 * 1024;

/** A page without values is limited too, because the replicas still read the values from disk. */
const MAX_SCANNED_BYTES = 64 * 1024 * 1024;

/** After this share of its timeout, a page ends with what it has, to leave time to send it. */
const FILLING_SHARE_OF_TIMEOUT = 0.2;

/** Fetches with a delimiter start small, since only one key per common prefix is needed. */
const MIN_FETCH_SIZE = 32;

/** Sorts after the rest of any key: the greatest code point, repeated beyond the size limit. */
const MAX_KEY_SUFFIX = "\u{10ffff}".repeat(MAX_KEY_BYTES / 4 + 1);

/** A task gives up once it has seen this multiple of the keys that it expected, and the margin. */
const MAX_GROWTH_FACTOR = 2;
const GROWTH_MARGIN_KEYS = 10_000;

const REMEDIES_FOR_GROWTH = {
  export: "Read the export faster, export the other prefixes separately, or pause the writer",
  delete: "Stop the writer, and delete again",
};

type PageQuery = Omit<ListOptions, keyof CallOptions> & { request: ClientRequest };

export interface EntryPage {
  entries: ListedEntry[];
  /** The common prefixes, each ending with the delimiter. */
  prefixes: string[];
  /** Continues the listing. Absent on the last page. */
  cursor?: string;
  watchCursor?: string;
}

/**
 * Lists one page of keys and common prefixes, in UTF-8 byte order.
 *
 * @throws {DndError} `invalid-argument` if the limit is out of range, `quorum-unavailable`,
 *   `timeout`
 */
export async function listPage(
  core: Core,
  changes: ChangeLog,
  query: PageQuery,
): Promise<EntryPage> {
  const { request } = query;
  try {
    const filling = request.withinDeadline((signal) => fillPage(core, changes, query, signal));
    const page = await withClientErrors(request, filling);
    if (query.values === true) {
      request.trace?.recordValue?.(page.entries.reduce((sum, { size }) => sum + size, 0));
    }
    return page;
  } catch (error) {
    request.signal?.throwIfAborted();
    throw error instanceof DndError ? withTimeoutAdvice(error) : error;
  }
}

async function fillPage(
  { replicator }: Core,
  changes: ChangeLog,
  query: PageQuery,
  signal: AbortSignal,
): Promise<EntryPage> {
  const { prefix = "", delimiter = "", limit = DEFAULT_PAGE_SIZE, values = false, request } = query;
  checkPrefix(prefix);
  if (!Number.isInteger(limit) || limit < 1 || limit > MAX_PAGE_SIZE) {
    throw invalidArgument(`Invalid limit ${limit}: expected an integer from 1 to ${MAX_PAGE_SIZE}`);
  }

  const commonPrefixOf = (key: string): string | undefined => {
    const index = delimiter === "" ? -1 : key.indexOf(delimiter, prefix.length);
    return index === -1 ? undefined : key.slice(0, index + delimiter.length);
  };
  const maxBytes = values ? MAX_RETURNED_BYTES : MAX_SCANNED_BYTES;
  const page: EntryPage = { entries: [], prefixes: [] };
  if (query.watch === true) {
    // The cursor is taken first, so that a watch also replays the writes that race with the
    // listing.
    page.watchCursor = await changes.cursor();
  }
  const fillsUntil = performance.now() + request.remainingMs * FILLING_SHARE_OF_TIMEOUT;
  let pageBytes = 0;
  /** The last key or common prefix that the listing has covered. */
  let position = decodeCursor(query.cursor ?? "", prefix);
  // Without a delimiter, one extra key reveals whether another page follows.
  let fetchSize = delimiter === "" ? limit + 1 : MIN_FETCH_SIZE;

  while (true) {
    signal.throwIfAborted();
    checkConnected(request.client);
    const isAtCommonPrefix = commonPrefixOf(position) === position;
    const after = isAtCommonPrefix ? position + MAX_KEY_SUFFIX : position;
    const range = { prefix, after, limit: fetchSize, maxBytes: MAX_RETURNED_BYTES };
    // The client library builds its prefix delete on these pages.
    const fetch = { ...range, includeValues: values, r: query.r, repairsDeletes: true };
    const { entries, nextCursor } = await replicator.coordinator.list(fetch, request);

    const sizeBeforeFetch = pageSize(page);
    for (const entry of entries) {
      const commonPrefix = commonPrefixOf(entry.key);
      if (commonPrefix === position) {
        continue;
      }
      if (pageSize(page) === limit || pageBytes > maxBytes) {
        return { ...page, cursor: encodeCursor(position, prefix) };
      }

      if (commonPrefix === undefined) {
        page.entries.push(entry);
        pageBytes += valueSize(entry);
      } else {
        page.prefixes.push(commonPrefix);
      }
      position = commonPrefix ?? entry.key;
    }

    if (nextCursor === undefined) {
      return page;
    }
    // If the fetch ended inside the last common prefix, stay there to skip the rest of its keys.
    if (commonPrefixOf(nextCursor) !== position) {
      position = nextCursor;
    }
    if (pageBytes > maxBytes || (pageSize(page) > 0 && performance.now() > fillsUntil)) {
      return { ...page, cursor: encodeCursor(position, prefix) };
    }

    if (delimiter === "") {
      fetchSize = limit - pageSize(page) + 1;
    } else {
      // Grow while fetches yield several results, and shrink inside a large common prefix.
      const added = pageSize(page) - sizeBeforeFetch;
      fetchSize = added > 1 ? Math.min(2 * fetchSize, MAX_PAGE_SIZE) : MIN_FETCH_SIZE;
    }
  }
}

/**
 * Ends a read of several pages between two of them, if its client has gone. A signal would also end
 * the running page, whose memory admission could then no longer count.
 */
function checkConnected(client: NetworkClient | undefined): void {
  if (client?.hasLeft() === true) {
    throw invalidArgument("The client has disconnected");
  }
}

function pageSize({ entries, prefixes }: EntryPage): number {
  return entries.length + prefixes.length;
}

/**
 * A cursor omits the prefix, because a URL with both could exceed the 8 KiB that proxies allow. Its
 * first character keeps it from being empty, which would mean the first page.
 */
function encodeCursor(position: string, prefix: string): string {
  return `_${Buffer.from(position.slice(prefix.length)).toString("base64url")}`;
}

function decodeCursor(cursor: string, prefix: string): string {
  const suffix = Buffer.from(cursor.slice(1), "base64url");
  if (suffix.length > MAX_KEY_BYTES) {
    const message = `Invalid cursor of ${cursor.length} characters: use that of the previous page`;
    throw invalidArgument(message);
  }
  return cursor === "" ? "" : prefix + suffix.toString();
}

interface ScanOptions extends CallOptions {
  client?: NetworkClient | undefined;
  values?: boolean;
  r?: ConsistencyLevel;
  repairsDeletes?: boolean;
  priority?: Priority;
}

/**
 * Yields all entries with a key prefix, in key order and in chunks of up to 1,000. Values are
 * omitted unless `values` is set. `timeoutMs` applies to each chunk.
 */
export async function* scanEntries(
  { replicator }: Core,
  prefix: string,
  { values = false, r, repairsDeletes, priority, client, timeoutMs, signal }: ScanOptions = {},
): AsyncGenerator<ListedEntry[], void> {
  checkPrefix(prefix);
  let after = "";

  while (true) {
    checkConnected(client);
    const range = { prefix, after, limit: MAX_PAGE_SIZE, maxBytes: MAX_RETURNED_BYTES };
    const request = new ClientRequest({ timeoutMs, signal, priority });
    const query = { ...range, includeValues: values, r, repairsDeletes };
    const page = replicator.coordinator.list(query, request);
    const { entries, nextCursor } = await withClientErrors(request, page);

    if (entries.length > 0) {
      yield entries;
    }
    if (nextCursor === undefined) {
      return;
    }
    after = nextCursor;
  }
}

/**
 * Like {@linkcode scanEntries}, as paced work with a task. `timeoutMs` defaults to 30 s.
 *
 * @throws {DndError} `timeout` if keys are added ahead of the scan so fast that it may never end
 */
export async function* scanAsTask(
  core: Core,
  prefix: string,
  { kind, timeoutMs = PACED_TIMEOUT_MS, ...options }: ScanOptions & { kind: "export" | "delete" },
): AsyncGenerator<ListedEntry[], void> {
  const task = core.tasks.start(kind, 0);
  const startedAt = core.map.clock.now();
  let chunkCount = 0;
  let estimatedCount = 0;
  let olderCount = 0;
  try {
    for await (const entries of scanEntries(core, prefix, {
      ...options,
      timeoutMs,
      priority: "paced",
    })) {
      // An estimate costs more than a small prefix does. If it fails, the older keys replace it.
      if (++chunkCount === 2) {
        core.replicator.coordinator.estimateCount(prefix).then(
          (count) => (estimatedCount = count),
          () => undefined,
        );
      }

      // The estimate comes from a local sample, which can miss a prefix entirely. Also expect every
      // key from before the start, so that only new writes can make the scan fail.
      olderCount += entries.filter(({ version }) => versionTime(version) <= startedAt).length;
      const expectedCount = Math.max(estimatedCount, olderCount);
      if (task.done > MAX_GROWTH_FACTOR * expectedCount + GROWTH_MARGIN_KEYS) {
        throw new DndError(
          "timeout",
          `Cannot finish the ${kind}: keys are written faster than it advances. It expected about ` +
            `${expectedCount} keys, and has not ended after ${task.done}. ${REMEDIES_FOR_GROWTH[kind]}`,
        );
      }

      task.total = Math.max(estimatedCount, task.done + entries.length);
      yield entries;
      task.advance(entries.length);
    }
  } finally {
    task.end();
  }
}

/**
 * Deletes all keys with a prefix, one batch at a time. `timeoutMs` applies to each batch.
 *
 * @returns the number of deleted keys
 * @throws {DndError} `invalid-argument` if the prefix is empty, or the error of a failed delete
 */
export async function deletePrefix(
  core: Core,
  prefix: string,
  { caller, ...options }: DeletePrefixOptions & { caller: string },
): Promise<number> {
  // A JavaScript caller may pass undefined by mistake, which must not delete every key.
  if (typeof prefix !== "string" || prefix === "") {
    throw invalidArgument("Cannot delete by prefix: the prefix must not be empty");
  }
  checkLevel(options.w);

  // A weaker list could miss keys that were written at this level, and they would survive.
  const listOptions = { ...options, r: options.w, repairsDeletes: true };
  const bulkWrite = new BulkWrite();
  const record = startBulkDelete(core, {
    operation: "A prefix delete",
    prefixes: [prefix],
    caller,
  });
  let deletedCount = 0;
  const onDeleted = (count: number) => {
    deletedCount += count;
    record.onDeleted(count);
  };

  try {
    for await (const entries of scanAsTask(core, prefix, { ...listOptions, kind: "delete" })) {
      const deletes = entries.map(({ key }): Operation => ({ op: "delete", key }));
      const results = await runBulkBatch(core, deletes, { ...options, onDeleted });
      bulkWrite.record(results.map(({ error }) => error));

      for (const { error } of results) {
        if (error !== undefined) {
          throw error;
        }
      }
      options.onProgress?.(deletedCount);
    }
  } catch (error) {
    record.end("failed");
    throw bulkWrite.wrapError(error);
  }
  record.end("completed");
  return deletedCount;
}
