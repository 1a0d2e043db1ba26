// `POST /increment/{key}` and `PATCH /kv/{key}`: updates that depend on the key's current value.
import { DndError, encodePatch, invalidArgument, isJsonType } from "@dnd/api";
import type { WriteAck } from "@dnd/replication";
import { z } from "zod";
import type { Core } from "../../core/core.ts";
import { execute } from "../../services/execute.ts";
import { asBuffer } from "../../services/item.ts";
import { withoutCopy } from "../limits/request_body.ts";
import type { RequestContext } from "../request_context.ts";
import {
  bodyContentType,
  defineRoute,
  jsonResponse,
  keyFromPath,
  keyRoute,
  type Route,
} from "../route.ts";
import { incrementParams, ttlParam } from "../schemas.ts";
import {
  writeHeadersSchema,
  setWriteResultHeaders,
  toSafeguards,
  WRITE_PARAMS,
  WRITE_RESULT_HEADERS,
} from "./kv.ts";

const MERGE_PATCH_TYPE = "application/merge-patch+json";

/** A JSON Patch (RFC 6902) is an array, so as a merge patch it would replace the whole document. */
const JSON_PATCH_TYPE = /^application\/json-patch\+json/i;

const UPDATE_HEADERS = {
  ...WRITE_RESULT_HEADERS,
  "Dnd-Expires": "Expiry time (RFC 3339), if the key has a TTL",
};

export function incrementRoute(core: Core): Route {
  return defineRoute({
    ...keyRoute("increment"),
    operationId: "incrementValue",
    summary: "Increment a counter",
    description:
      "Atomically adds to a JSON integer, or to a counter of Redis clients. An absent key starts at " +
      "0. Any other value results in " +
      "409 `wrong-type`, a sum outside `min` and `max` in 409 `out-of-range`, and one beyond the " +
      "safe integers in 409 `overflow`. Send an `Idempotency-Key` if you may have to repeat the " +
      "request.",
    maxValueBytes: core.settings.maxValueBytes,
    query: z.strictObject({
      ...incrementParams,
      ttl: ttlParam.describe("Time to live, if the increment creates the key. Default: no expiry"),
      ...WRITE_PARAMS,
    }),
    headers: writeHeadersSchema,
    responses: { 200: { ...jsonResponse("The new number", z.int()), headers: UPDATE_HEADERS } },
    async handle(ctx, { query, headers, bytes, request }) {
      const key = keyFromPath(ctx);
      // Ignoring a body such as {"by": 5} would silently add the wrong amount.
      if (bytes.length > 0) {
        throw invalidArgument("An increment has no body: pass the amount as ?by=");
      }

      const { by, min, max, ttl: ttlMs, w } = query;
      const result = await execute(
        core,
        { op: "increment", key, by, min, max, ttlMs, ...toSafeguards(headers) },
        { w, request },
      );
      respondWithValue(ctx, result);
    },
  });
}

export function patchRoute(core: Core): Route {
  return defineRoute({
    ...keyRoute("patch"),
    operationId: "patchValue",
    summary: "Patch a JSON value",
    description:
      "Atomically applies a JSON Merge Patch (RFC 7396), and keeps all numbers exactly. Creates " +
      "an absent key, unless `If-Match` is given. A stored value that is not JSON results in 409 " +
      "`wrong-type`, and a result above the size limit in 413.",
    maxValueBytes: core.settings.maxValueBytes,
    query: z.strictObject({
      ttl: ttlParam.describe("A new time to live. Default: the key keeps its expiry time"),
      ...WRITE_PARAMS,
    }),
    headers: writeHeadersSchema,
    rawBody: {
      description: "The merge patch, which may also be sent as `application/json`",
      required: true,
      contentType: MERGE_PATCH_TYPE,
    },
    responses: {
      200: { ...jsonResponse("The new document", z.unknown()), headers: UPDATE_HEADERS },
      204: {
        description:
          "An earlier request with this `Idempotency-Key` has applied the patch. Its document " +
          "has more than 64 bytes, and has changed since",
        headers: UPDATE_HEADERS,
      },
    },
    async handle(ctx, { query, headers, bytes, request }) {
      const key = keyFromPath(ctx);
      checkPatchType(ctx);
      const value = withoutCopy(bytes, encodePatch(bytes));

      const result = await execute(
        core,
        { op: "patch", key, value, ttlMs: query.ttl, ...toSafeguards(headers) },
        { w: query.w, request },
      );
      respondWithValue(ctx, result);
    },
  });
}

function checkPatchType(ctx: RequestContext): void {
  const contentType = bodyContentType(ctx);
  if (!isJsonType(contentType) || JSON_PATCH_TYPE.test(contentType)) {
    ctx.set("Accept-Patch", MERGE_PATCH_TYPE);
    const message = `Unsupported Content-Type ${contentType}: expected ${MERGE_PATCH_TYPE}`;
    throw new DndError("unsupported-media-type", message);
  }
}

function respondWithValue(ctx: RequestContext, result: WriteAck): void {
  const { value, expiresAt } = result.entry;

  setWriteResultHeaders(ctx, result);
  if (expiresAt !== undefined) {
    ctx.set("Dnd-Expires", new Date(expiresAt).toISOString());
  }
  if (value === undefined || value.length === 0) {
    ctx.status = 204;
    return;
  }
  ctx.set("Content-Type", "application/json");
  ctx.body = asBuffer(value);
}
