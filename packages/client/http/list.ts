import {
  checkLevel,
  checkLimit,
  checkPrefix,
  type EntriesOptions,
  type ListOptions,
  type Page,
} from "@dnd/api";
import { nodeTimeout } from "./consistency.ts";
import { decodePage } from "./decode.ts";
import { withQuery } from "./paths.ts";
import type { BulkOptions } from "./request.ts";
import type { Transport } from "./transport.ts";

/** The largest page that a node returns. */
const MAX_PAGE_SIZE = 1000;

/** Fetches one page from `GET /kv`. */
export async function listPage<T>(
  transport: Transport,
  options: ListOptions & BulkOptions,
): Promise<Page<T>> {
  const { prefix, limit, cursor, values, raw, delimiter, watch, signal, timeoutMs } = options;
  const { start, end, reverse, r = transport.defaultLevel } = options;
  checkPrefix(prefix);
  checkPrefix(start, "start");
  checkPrefix(end, "end");
  checkLevel(r);
  const timeout = nodeTimeout(timeoutMs ?? transport.defaultTimeoutMs);

  const response = await transport.send({
    action: "list keys",
    method: "GET",
    isWrite: false,
    isCheap: values !== true,
    path: withQuery("/kv", {
      prefix,
      start,
      end,
      reverse,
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

/** Fetches the pages of a listing up to its limit, each one only when the consumer asks for it. */
export async function* listAllPages<T>(
  transport: Transport,
  options: EntriesOptions,
): AsyncGenerator<Page<T>, void> {
  let { limit: remaining = Infinity } = options;
  checkLimit(remaining);
  let cursor: string | undefined;

  while (remaining > 0) {
    const limit = Math.min(remaining, MAX_PAGE_SIZE);
    const page: Page<T> = await listPage(transport, { ...options, limit, cursor });
    remaining -= page.items.length;
    yield page;

    cursor = page.cursor;
    if (cursor === undefined) {
      return;
    }
  }
}
