import {
  BulkWrite,
  checkLevel,
  checkPrefix,
  type DeletePrefixOptions,
  type EntriesOptions,
  invalidArgument,
  type ListOptions,
  PACED_PRIORITY,
  PACED_TIMEOUT_MS,
  type Page,
  type WireOperation,
} from "@dnd/api";
import { sendBatch, throwIfFailed } from "./batch.ts";
import { nodeTimeout } from "./consistency.ts";
import { decodePage } from "./decode.ts";
import { withQuery } from "./paths.ts";
import { type BulkOptions, bulkOptions } from "./request.ts";
import type { Transport } from "./transport.ts";

/** The largest page that a node returns, and also the largest batch that it accepts. */
const MAX_PAGE_SIZE = 1000;

/** Fetches one page from `GET /kv`. */
export async function listPage<T>(
  transport: Transport,
  options: ListOptions & BulkOptions,
): Promise<Page<T>> {
  const { prefix, limit, cursor, values, raw, delimiter, watch, signal, timeoutMs } = options;
  const { r = transport.defaultLevel } = options;
  checkPrefix(prefix);
  checkLevel(r);
  const timeout = nodeTimeout(timeoutMs ?? transport.defaultTimeoutMs);

  const response = await transport.send({
    action: "list keys",
    method: "GET",
    isWrite: false,
    isCheap: values !== true,
    path: withQuery("/kv", {
      prefix,
      ...rangeQuery(options),
      limit,
      cursor,
      values,
      raw,
      delimiter,
      watch,
      r,
      timeout,
    }),
    signal,
    timeoutMs,
    overloadTimeoutMs: options.overloadTimeoutMs,
  });

  return decodePage<T>(response, options);
}

function rangeQuery({ start, end, reverse }: ListOptions) {
  checkPrefix(start, "start");
  checkPrefix(end, "end");
  return { start, end, reverse };
}

/** Fetches every page of a listing, each one only when the consumer asks for it. */
export async function* listAllPages<T>(
  transport: Transport,
  options: EntriesOptions & BulkOptions,
): AsyncGenerator<Page<T>, void> {
  let cursor: string | undefined;

  do {
    const page: Page<T> = await listPage(transport, { ...options, limit: MAX_PAGE_SIZE, cursor });
    yield page;
    cursor = page.cursor;
  } while (cursor !== undefined);
}

/** Deletes the keys with a prefix one page at a time, so that no request outlasts its timeout. */
export async function deletePrefix(
  transport: Transport,
  prefix: string,
  options: DeletePrefixOptions = {},
): Promise<number> {
  // An undefined prefix from an untyped caller would otherwise delete every key.
  if (typeof prefix !== "string" || prefix === "") {
    throw invalidArgument("Cannot delete by prefix: the prefix must be a non-empty string");
  }
  // A degraded list could miss keys, which would survive a delete that has reported success.
  const { w: level = transport.defaultLevel } = options;
  const w = level === undefined || level === "prefer-quorum" ? "quorum" : level;
  checkLevel(w);

  const bulkWrite = new BulkWrite();
  const stepOptions = { ...options, ...bulkOptions(options), w };
  const { timeoutMs = Math.max(transport.defaultTimeoutMs, PACED_TIMEOUT_MS) } = options;
  const batchOptions = { ...stepOptions, timeoutMs, headers: { priority: PACED_PRIORITY } };
  let deletedCount = 0;

  try {
    for await (const page of listAllPages(transport, { ...stepOptions, prefix, r: w })) {
      const deletes = page.items.map(({ key }): WireOperation => ({ op: "delete", key }));
      const results = await sendBatch(transport, deletes, { ...batchOptions, isSentOnce: true });
      bulkWrite.record(results);
      results.forEach(throwIfFailed);

      deletedCount += results.filter(({ existed }) => existed === true).length;
      options.onProgress?.(deletedCount);
    }
  } catch (error) {
    throw bulkWrite.wrapError(error);
  }

  return deletedCount;
}
