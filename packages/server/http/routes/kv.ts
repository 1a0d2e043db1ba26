// `/kv/{key}`: reads, writes and deletes of a single key. A handler receives validated input, and
// executes an operation, as the embedded node does.
import {
  CONTENDED_HEADER,
  DndError,
  encodeValue,
  type Item,
  type Preconditions,
  type RepeatTag,
  writeEtag,
} from "@dnd/api";
import type { WriteAck } from "@dnd/replication";
import { z } from "zod";
import type { Core } from "../../core/core.ts";
import { keyNotFoundError } from "../../services/errors.ts";
import { execute, withClientErrors } from "../../services/execute.ts";
import { asBuffer, toItem, valueSize } from "../../services/item.ts";
import { evaluateReadPreconditions } from "../read_preconditions.ts";
import type { RequestContext } from "../request_context.ts";
import { withoutCopy } from "../limits/request_body.ts";
import { bodyContentType, defineRoute, keyFromPath, keyRoute, type Route } from "../route.ts";
import {
  attemptParam,
  contendedSchema,
  DEGRADED_HEADERS,
  idempotencyKeyHeader,
  preconditionHeader,
  readConsistencyParam,
  timeoutParam,
  timestampParam,
  ttlParam,
  writeConsistencyParam,
} from "../schemas.ts";

export const writeHeadersSchema = z.object({
  "if-match": preconditionHeader.describe(
    "Write only if the key has one of these ETags, even weak ones, or, with `*`, if it exists",
  ),
  "if-none-match": preconditionHeader.describe(
    "Write only if the key has none of these ETags or, with `*`, if it does not exist",
  ),
  "idempotency-key": idempotencyKeyHeader,
});

/** The query parameters of every write of a key. */
export const WRITE_PARAMS = {
  w: writeConsistencyParam,
  timeout: timeoutParam,
  attempt: attemptParam,
};

export const WRITE_RESULT_HEADERS = {
  ETag: "The version that was written",
  "Dnd-Replicas":
    "`acked=A, required=R, replicas=N`: how many replicas acknowledged the write, how many the " +
    "consistency level requires, and how many the key has",
  [CONTENDED_HEADER]: contendedSchema.description ?? "",
};

/**
 * Both methods accept any media type. Each declares a different one, which gives generated clients
 * one method for JSON and one for bytes: not all of them can choose between types at run time.
 */
const PUT_VARIANTS = {
  put: { operationId: "putValue", contentType: "application/json" },
  post: { operationId: "putBytes", contentType: "application/octet-stream" },
};

export function putRoute(core: Core, method: keyof typeof PUT_VARIANTS): Route {
  const { operationId, contentType } = PUT_VARIANTS[method];

  return defineRoute({
    ...keyRoute("put"),
    operationId,
    method,
    summary: "Write a value",
    description:
      "Stores the request body byte for byte, with its `Content-Type`, and replaces any previous " +
      "value and TTL. PUT and POST are equivalent, and both accept any media type. A failed " +
      "precondition results in 412.",
    maxValueBytes: core.settings.maxValueBytes,
    query: z.strictObject({ ttl: ttlParam, timestamp: timestampParam, ...WRITE_PARAMS }),
    headers: writeHeadersSchema,
    rawBody: {
      description: "The value. Without a `Content-Type`, or with a form type, it must be JSON",
      required: true,
      contentType,
    },
    responses: {
      200: {
        description: "The required replicas have persisted the value",
        contentType: "text/plain",
        headers: { ...WRITE_RESULT_HEADERS, ...DEGRADED_HEADERS },
      },
    },
    async handle(ctx, { query, headers, bytes, request }) {
      const key = keyFromPath(ctx);
      const { value: copy, contentType } = encodeValue(bytes, bodyContentType(ctx));
      const value = withoutCopy(bytes, copy);

      const { ttl: ttlMs, timestamp, w } = query;
      const result = await execute(
        core,
        { op: "put", key, value, contentType, ttlMs, timestamp, ...toSafeguards(headers) },
        { w, request },
      );

      setWriteResultHeaders(ctx, result);
      ctx.res.setHeader("Content-Type", "text/plain; charset=utf-8");
      ctx.response.body = "OK";
    },
  });
}

export function getRoute(core: Core): Route {
  return defineRoute({
    ...keyRoute("get"),
    operationId: "getValue",
    summary: "Read a value",
    description:
      "Returns the newest version among the replicas that respond, or 404 if the key is absent, " +
      "deleted or expired. Supports `HEAD`, `If-None-Match`, `If-Match` and `If-Unmodified-Since`. " +
      "A failed precondition results in 412.",
    query: z.strictObject({
      r: readConsistencyParam,
      timeout: timeoutParam,
      attempt: attemptParam,
    }),
    responses: {
      200: {
        description: "The stored bytes, with their original Content-Type",
        contentType: "*/*",
        headers: {
          ETag: "The version of the value",
          "Last-Modified": "Time of the last write",
          "Dnd-Expires": "Expiry time (RFC 3339), if the key has a TTL",
          ...DEGRADED_HEADERS,
        },
      },
      304: {
        description: "The current version matches If-None-Match",
        headers: { ETag: "The version of the value", ...DEGRADED_HEADERS },
      },
    },
    async handle(ctx, { query, request }) {
      const key = keyFromPath(ctx);

      const { r } = query;
      const { coordinator } = core.replicator;
      const readHeader = () => coordinator.readHeader(key, { r, includeType: true, request });
      const entry =
        ctx.method === "HEAD"
          ? await withClientErrors(request, readHeader())
          : await execute(core, { op: "get", key }, { r, request });
      if (entry === undefined) {
        throw keyNotFoundError(key);
      }

      const item = toItem(entry);
      const verdict = evaluateReadPreconditions(ctx.req.headers, item);
      if (verdict === "failed") {
        const message = `Cannot read ${JSON.stringify(key)}: the precondition failed`;
        throw new DndError("precondition-failed", message);
      }

      const { response } = ctx;
      response.status = 200;
      setEntryHeaders(ctx, item);
      if (verdict === "not-modified") {
        response.status = 304;
      } else if ("value" in entry && entry.value !== undefined) {
        response.body = asBuffer(entry.value);
      } else {
        response.length = valueSize(entry);
      }
    },
  });
}

export function deleteRoute(core: Core): Route {
  return defineRoute({
    ...keyRoute("delete"),
    operationId: "deleteValue",
    summary: "Delete a key",
    description:
      "Writes a tombstone, whether or not the key exists. A failed precondition results in 412.",
    query: z.strictObject({ timestamp: timestampParam, ...WRITE_PARAMS }),
    headers: writeHeadersSchema,
    responses: {
      204: {
        description: "The required replicas have persisted the tombstone",
        headers: {
          ...WRITE_RESULT_HEADERS,
          ...DEGRADED_HEADERS,
          "Dnd-Existed": "`true` if the key had a value",
        },
      },
    },
    async handle(ctx, { query, headers, request }) {
      const key = keyFromPath(ctx);
      const result = await execute(
        core,
        { op: "delete", key, timestamp: query.timestamp, ...toSafeguards(headers) },
        { w: query.w, request },
      );

      setWriteResultHeaders(ctx, result);
      ctx.set("Dnd-Existed", String(result.existed));
      ctx.status = 204;
    },
  });
}

export function toSafeguards(
  headers: z.output<typeof writeHeadersSchema>,
): Preconditions & RepeatTag {
  return {
    ifMatch: headers["if-match"],
    ifNoneMatch: headers["if-none-match"],
    idempotencyKey: headers["idempotency-key"],
  };
}

export function setWriteResultHeaders({ res }: RequestContext, result: WriteAck): void {
  const { entry, acked, required, replicas } = result;
  res.setHeader("ETag", writeEtag(entry.version));
  res.setHeader("Dnd-Replicas", `acked=${acked}, required=${required}, replicas=${replicas}`);
}

function setEntryHeaders({ res }: RequestContext, item: Item): void {
  const { version, contentType, modifiedAt, expiresAt } = item;
  res.setHeader("ETag", writeEtag(version));
  res.setHeader("Last-Modified", new Date(modifiedAt).toUTCString());
  res.setHeader("Cache-Control", "no-cache");
  res.setHeader("Content-Type", contentType);
  if (expiresAt !== undefined) {
    res.setHeader("Dnd-Expires", new Date(expiresAt).toISOString());
  }

  // The value may be untrusted HTML, which must not run scripts in this node's origin.
  res.setHeader("X-Content-Type-Options", "nosniff");
  res.setHeader("Content-Security-Policy", "sandbox; default-src 'none'");
}
