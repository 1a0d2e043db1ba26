// `/kv`: operations on all keys that share a prefix.
import { DndError, hasCode, PACED_TIMEOUT_MS, type WireDeleteProgress } from "@dnd/api";
import { z } from "zod";
import { callerOf } from "../../services/audit.ts";
import { detachedClient } from "../../services/bulk_batch.ts";
import { RawJson, stringifyWithValue } from "../../services/embedded_json.ts";
import { toDndError } from "../../services/errors.ts";
import { toItem, toWireItem } from "../../services/item.ts";
import { listPage } from "../../services/list.ts";
import { CURSOR_PATTERN } from "../../services/list_range.ts";
import { deletePrefix, finishDelete } from "../../services/prefix_delete.ts";
import type { ApiContext } from "../api_context.ts";
import { problemSchema, toProblem } from "../problem.ts";
import type { RequestContext } from "../request_context.ts";
import { defineRoute, jsonResponse, type Route } from "../route.ts";
import {
  booleanParam,
  DEGRADED_HEADERS,
  degradedSchema,
  integerParam,
  itemSchema,
  nameSchemas,
  prefixParam,
  rawParam,
  readConsistencyParam,
  timeoutParam,
  writeConsistencyParam,
} from "../schemas.ts";
import { NDJSON, withHeartbeats } from "./ndjson.ts";

/** A prefix delete with `progress` is never silent for more than this share of its timeout. */
const HEARTBEAT_SHARE_OF_TIMEOUT = 1 / 3;

const listQuerySchema = z.strictObject({
  prefix: prefixParam,
  start: z.string().optional().describe("List only this key and greater ones, in either direction"),
  end: z
    .string()
    .optional()
    .describe("List only keys that are less than this one, in either direction"),
  reverse: booleanParam.default(false).describe("List the greatest key first. Default: false"),
  limit: integerParam(1, 1000)
    .default(100)
    .describe("Maximum number of keys and common prefixes per page. Default: 100"),
  cursor: z
    .string()
    .meta({ pattern: CURSOR_PATTERN })
    .default("")
    .describe(
      "The `cursor` of the previous page, which must have had the same `prefix`, `start`, " +
        "`end`, `reverse` and `delimiter`",
    ),
  values: booleanParam.default(false).describe("Include the values. Default: false"),
  raw: rawParam,
  delimiter: z
    .string()
    .default("")
    .describe("Group keys that contain this string after the prefix into `prefixes`, as S3 does"),
  watch: booleanParam.default(false).describe("Return `Dnd-Watch-Cursor`. Default: false"),
  r: readConsistencyParam.describe(
    "Read consistency level: how many replicas of every partition must respond. Default: prefer-quorum",
  ),
  timeout: timeoutParam,
});

const pageSchema = z.strictObject({
  items: z.array(itemSchema),
  prefixes: z.array(z.string()).optional().describe("Common prefixes, if `delimiter` is set"),
  cursor: z.string().optional().describe("Cursor for the next page; absent on the last page"),
  degraded: degradedSchema,
});

const deleteQuerySchema = z.strictObject({
  prefix: z
    .string({ error: "expected the prefix of the keys to delete" })
    .min(1, { error: "expected a non-empty prefix" })
    .describe("Delete the keys with this prefix, which must not be empty"),
  w: writeConsistencyParam.describe(
    "Consistency level: how many replicas must list the keys, and persist each delete. Default: quorum",
  ),
  progress: booleanParam
    .default(false)
    .describe("Stream the progress, and stop if the client disconnects. Default: false"),
  timeout: timeoutParam,
});

const deleteResultSchema = z.strictObject({
  deleted: z.int().describe("Number of keys deleted"),
  done: z.boolean().optional().describe("With `progress`: marks the last line of a success"),
  error: problemSchema.optional().describe("With `progress`: marks the last line of a failure"),
  resumable: z
    .boolean()
    .optional()
    .describe(
      "With `error`: the node is stopping, delayed or overloaded, and no delete is in doubt",
    ),
});

nameSchemas({ Page: pageSchema, DeletePrefixResult: deleteResultSchema });

export function listRoute({ core, changes }: ApiContext): Route {
  return defineRoute({
    operationId: "listKeys",
    method: "get",
    path: "/kv",
    summary: "List keys",
    description:
      "Returns one page of keys, in UTF-8 byte order. Pages are also limited in bytes, so only a " +
      "missing `cursor` marks the last page.",
    op: "list",
    role: "read",
    scope: { keysOf: ({ prefix }) => prefix },
    query: listQuerySchema,
    responses: {
      200: {
        ...jsonResponse("A page of keys", pageSchema),
        headers: {
          ...DEGRADED_HEADERS,
          "Dnd-Watch-Cursor":
            "With `watch=true`. Pass it as `after` to `GET /watch` to receive all later changes",
        },
      },
    },
    async handle(ctx, { query, request }) {
      const page = await listPage(core, changes, { ...query, request });
      if (page.watchCursor !== undefined) {
        ctx.set("Dnd-Watch-Cursor", page.watchCursor);
      }

      const items = page.entries.map((entry) =>
        toWireItem(toItem(entry), query.values ? entry.value : undefined, query),
      );
      ctx.type = "json";
      ctx.body = stringifyPage({
        items,
        prefixes: query.delimiter === "" ? undefined : page.prefixes,
        cursor: page.cursor,
        degraded: page.degraded,
      });
    },
  });
}

function stringifyPage(page: z.output<typeof pageSchema>): string {
  if (!page.items.some(({ value }) => value instanceof RawJson)) {
    return JSON.stringify(page);
  }
  const items = page.items.map(stringifyWithValue).join();
  return JSON.stringify({ ...page, items: [] }).replace('"items":[]', () => `"items":[${items}]`);
}

export function deletePrefixRoute({ core, calls }: ApiContext): Route {
  return defineRoute({
    operationId: "deletePrefix",
    method: "delete",
    path: "/kv",
    summary: "Delete keys by prefix",
    description:
      "Deletes the keys in batches, with `timeout` applying to each batch. The operation is not " +
      "atomic: after an error, some of the keys may already be deleted. With `progress`, the " +
      "response has one JSON object per line, after each batch, and blank lines while it waits.",
    op: "deletePrefix",
    role: "write",
    scope: { keysOf: ({ prefix }) => prefix },
    query: deleteQuerySchema,
    responses: {
      200: { ...jsonResponse("The keys were deleted", deleteResultSchema), streamType: NDJSON },
    },
    async handle(ctx, { query, request }) {
      const { prefix, w, timeout: timeoutMs = PACED_TIMEOUT_MS } = query;
      const client = detachedClient(() => request.isAbandoned);
      const options = {
        w,
        timeoutMs,
        signal: ctx.state.revocation.signal,
        client,
        receivedAt: request.receivedAt,
        caller: callerOf(ctx.socket),
      };

      if (query.progress) {
        const pages = deletePrefix(core, prefix, {
          ...options,
          client: { ...client, hasLeft: () => request.isAbandoned },
          // A node that is stopping would wait for the delete, which another node can finish.
          beforePage: () => calls.closing.throwIfAborted(),
        });
        ctx.type = NDJSON;
        return streamProgress(ctx, pages, timeoutMs * HEARTBEAT_SHARE_OF_TIMEOUT);
      }
      ctx.body = { deleted: await finishDelete(deletePrefix(core, prefix, options)) };
      return undefined;
    },
  });
}

/** Yields the lines of a prefix delete. */
async function* streamProgress(
  ctx: RequestContext,
  pages: AsyncGenerator<number, void>,
  heartbeatMs: number,
): AsyncGenerator<string, void> {
  let deleted = 0;
  const line = (end?: Partial<WireDeleteProgress>) => `${JSON.stringify({ deleted, ...end })}\n`;

  try {
    for await (const page of withHeartbeats(pages, "\n", heartbeatMs)) {
      if (typeof page === "string") {
        yield page;
      } else {
        deleted = page;
        yield line();
      }
    }
    yield line({ done: true });
  } catch (thrown) {
    if (!ctx.writable) {
      // The delete has ended because its client has left, which is no failure of the node.
      return;
    }
    if (ctx.headerSent) {
      const error = toDndError(thrown);
      const problem = toProblem(error, { isWrite: true }) as WireDeleteProgress["error"];
      yield line({ error: problem, resumable: isResumable(error) });
    }
    throw thrown;
  }
}

/** After a delay, only a new request shows that the client has not given up (overdue_writes.ts). */
function isResumable(error: DndError): boolean {
  // Once keys have been deleted, the error of the failed step is the cause.
  const step = error.outcome === "unknown" && error.cause instanceof DndError ? error.cause : error;
  return (
    hasCode(step, "closed", "not-ready", "too-many-requests") && step.outcome === "not-applied"
  );
}
