// `/kv`: operations on all keys that share a prefix.
import { z } from "zod";
import { callerOf } from "../../services/audit.ts";
import { detachedClient } from "../../services/bulk_batch.ts";
import { RawJson, stringifyWithValue } from "../../services/embedded_json.ts";
import { toItem, toWireItem } from "../../services/item.ts";
import { deletePrefix, listPage } from "../../services/list.ts";
import { CURSOR_PATTERN } from "../../services/list_range.ts";
import type { ApiContext } from "../api_context.ts";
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
      "The `cursor` of the previous page, which must have had the same `prefix` and `reverse`",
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
  timeout: timeoutParam,
});

const deleteResultSchema = z.strictObject({ deleted: z.int().describe("Number of keys deleted") });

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

export function deletePrefixRoute({ core }: ApiContext): Route {
  return defineRoute({
    operationId: "deletePrefix",
    method: "delete",
    path: "/kv",
    summary: "Delete keys by prefix",
    description:
      "Deletes the keys in batches, with `timeout` applying to each batch. The operation is not " +
      "atomic: after an error, some of the keys may already be deleted.",
    op: "deletePrefix",
    role: "write",
    scope: { keysOf: ({ prefix }) => prefix },
    query: deleteQuerySchema,
    responses: { 200: jsonResponse("The keys were deleted", deleteResultSchema) },
    async handle(ctx, { query, request }) {
      const origin = {
        client: detachedClient(() => request.isAbandoned),
        receivedAt: request.receivedAt,
      };
      const options = { w: query.w, timeoutMs: query.timeout, signal: ctx.state.revocation.signal };
      const caller = callerOf(ctx.socket);
      const deleted = await deletePrefix(core, query.prefix, { ...options, ...origin, caller });
      ctx.body = { deleted } satisfies z.output<typeof deleteResultSchema>;
    },
  });
}
