// `POST /batch`: many independent operations in one request.
import { setImmediate } from "node:timers/promises";
import {
  DndError,
  type DndErrorCode,
  type EncodedValue,
  encodeValue,
  isJsonType,
  type StreamedResult,
  type WireResult,
  writeEtag,
} from "@dnd/api";
import { z } from "zod";
import { isServerFailure } from "../../metrics/traffic_history.ts";
import type { Core } from "../../node/core.ts";
import {
  type BatchOptions,
  batchWorkingBytes,
  isReadModifyWrite,
  MAX_OPERATIONS,
  type Operation,
  type OperationResult,
  runBatch,
  toFailedResult,
} from "../../services/batch.ts";
import { type ResultListener, streamBatch } from "../../services/stream_batch.ts";
import { withDeadline } from "../../services/deadline.ts";
import { toDndError } from "../../services/errors.ts";
import { asBuffer, decodeBytes, toItem, toWireItem, toWireValue } from "../../services/item.ts";
import { checkValueSize } from "../../services/validation.ts";
import type { ApiContext } from "../api_context.ts";
import { toProblem } from "../problem.ts";
import type { RequestContext } from "../request_context.ts";
import { defineRoute, jsonResponse, type Route } from "../route.ts";
import {
  ackedSchema,
  amountField,
  errorCodeSchema,
  itemSchema,
  nameSchemas,
  outcomeSchema,
  readConsistencyParam,
  requiredSchema,
  timeoutParam,
  ttlField,
  writeConsistencyParam,
} from "../schemas.ts";
import { findInexactValues } from "./inexact_values.ts";

const NDJSON = "application/x-ndjson";

const MAX_BODY_BYTES = 16 * 1024 * 1024;

/** All batches that are not streamed share this much for loading more than one value each. */
const READ_AHEAD_BYTES = 64 * 1024 * 1024;

/** Streamed batches stand in for single requests, of which this many may each load a value. */
const STREAMED_READ_AHEAD = 128;

/** A streamed response is serialized in chunks of about this many characters. */
const CHUNK_LENGTH = 64 * 1024;

const DECLINED = { declined: true } as const;

const DEFAULT_CONTENT_TYPE = {
  json: "application/json",
  utf8: "text/plain; charset=utf-8",
  base64: "application/octet-stream",
};

const preconditionFields = {
  ifMatch: z.string().optional().describe("Like If-Match, but without quotes: a version or `*`"),
  ifNoneMatch: z.string().optional().describe("Like If-None-Match, but without quotes"),
};

const putSchema = z.strictObject({
  op: z.literal("put"),
  key: z.string(),
  value: z.unknown(),
  encoding: z
    .enum(["json", "utf8", "base64"])
    .default("json")
    .describe("How `value` is represented. Default: json"),
  contentType: z.string().optional().describe("Media type. The default depends on `encoding`"),
  ttl: ttlField,
  keepTtl: z
    .boolean()
    .optional()
    .describe("Keep the key's expiry time if there is no `ttl`. Requires a precondition"),
  ...preconditionFields,
});

const patchSchema = putSchema.omit({ contentType: true, keepTtl: true }).extend({
  op: z.literal("patch"),
  value: z.unknown().describe("The JSON Merge Patch"),
  ttl: ttlField.describe("A new time to live. Default: the key keeps its expiry time"),
});

const incrementSchema = z.strictObject({
  op: z.literal("increment"),
  key: z.string(),
  by: amountField.optional().describe("The amount to add, which may be negative. Default: 1"),
  ttl: ttlField.describe("Time to live, if the increment creates the key. Default: no expiry"),
  ...preconditionFields,
});

const getSchema = z.strictObject({
  op: z.literal("get"),
  key: z.string(),
  raw: z.boolean().optional().describe("Return the stored bytes in base64, whatever their type"),
});

const deleteSchema = z.strictObject({
  op: z.literal("delete"),
  key: z.string(),
  ...preconditionFields,
});

const touchSchema = z.strictObject({
  op: z.literal("touch"),
  key: z.string(),
  ttl: ttlField,
  ...preconditionFields,
});

const operationSchema = z.discriminatedUnion("op", [
  putSchema,
  patchSchema,
  incrementSchema,
  getSchema,
  deleteSchema,
  touchSchema,
]);

type WireOperation = z.output<typeof operationSchema>;

const batchSchema = z.strictObject({
  // zod checks the length of an array only after it has validated every element.
  ops: z.preprocess(
    (ops) => (Array.isArray(ops) ? ops.slice(0, MAX_OPERATIONS + 1) : ops),
    z
      .array(operationSchema)
      .max(MAX_OPERATIONS, { error: `expected at most ${MAX_OPERATIONS} operations` }),
  ),
});

const resultSchema = z.toZod<WireResult>()(
  z.strictObject({
    status: z.int().describe("The HTTP status that the operation would have as a single request"),
    ...itemSchema.partial().shape,
    existed: z.boolean().optional().describe("Whether the key had a value before the write"),
    acked: ackedSchema.optional(),
    required: requiredSchema.optional(),
    replicas: z.int().optional().describe("Number of replicas of the key"),
    code: errorCodeSchema.optional().describe("Error code, if the operation failed"),
    detail: z.string().optional().describe("Error message, if the operation failed"),
    outcome: outcomeSchema.optional(),
    retryAfterMs: z.number().optional().describe("Like Retry-After, but in milliseconds"),
  }),
);

nameSchemas({
  Batch: batchSchema,
  Operation: operationSchema,
  PutOperation: putSchema,
  PatchOperation: patchSchema,
  IncrementOperation: incrementSchema,
  GetOperation: getSchema,
  DeleteOperation: deleteSchema,
  TouchOperation: touchSchema,
  OperationResult: resultSchema,
});

export function batchRoute({ core, access }: ApiContext): Route {
  const bufferedReadAhead = {
    spareReads: Math.floor(READ_AHEAD_BYTES / core.settings.maxValueBytes),
  };
  const streamedReadAhead = { spareReads: STREAMED_READ_AHEAD };

  return defineRoute({
    operationId: "runBatch",
    method: "post",
    path: "/batch",
    summary: "Run a batch of operations",
    description:
      "Runs up to 1,000 operations. A batch is not atomic: each operation succeeds or fails on " +
      "its own. Operations on the same key run in order, and all others run concurrently. " +
      "`touch` replaces a key's TTL and keeps its value. `increment` and `patch` return the new " +
      "`value`, but a patched document is left out if the response would exceed 16 MiB or the " +
      "node is short of memory. A batch " +
      "with any operation other than `get` also needs the `write` role. " +
      "With `Accept: application/x-ndjson`, each result is sent as soon as it is ready, as a " +
      "line with the `index` of its operation. An operation that would delay others or be " +
      "delayed by them, such as a `get` of more than 64 KiB, then gets `declined: true` and " +
      "should be sent separately. After an operation that is declined or may be retried (status " +
      "429 or 5xx, unless a write may have been applied), later operations on its key do not " +
      "start: they are declined, or share the error of a write. Operations that have not started " +
      "when the client disconnects are skipped.",
    role: "read",
    scope: "operations",
    cost: {
      bytes: ({ body }) => batchWorkingBytes(body.ops),
      hasUpdates: ({ body }) => body.ops.some(isReadModifyWrite),
    },
    maxBodyBytes: MAX_BODY_BYTES,
    query: z.strictObject({
      w: writeConsistencyParam,
      r: readConsistencyParam,
      timeout: timeoutParam,
    }),
    body: batchSchema,
    responses: {
      200: jsonResponse(
        "One result per operation, in request order",
        z.strictObject({ results: z.array(resultSchema) }),
      ),
    },
    handle(ctx, { query, body: { ops }, bytes, tryReserve }) {
      const isReadOnly = ops.every(({ op }) => op === "get");
      const authorize = access.authorizeOperations(ctx, isReadOnly ? "read" : "write");

      const sourceTexts = ops.some(embedsJson) ? findInexactValues(bytes.toString()) : undefined;
      const operations = ops.map((op, index) => toOperation(core, op, sourceTexts?.get(index)));
      const isStreamed = ctx.get("accept") === NDJSON;

      const readAhead = isStreamed ? streamedReadAhead : bufferedReadAhead;
      const isAbandoned = () => !ctx.response.writable;
      const limits = { readAhead, tryReserve, isAbandoned, authorize };
      const withinLimits = <T>(run: (options: BatchOptions) => Promise<T>): Promise<T> =>
        withDeadline((signal) => run({ w: query.w, r: query.r, ...limits, signal }), {
          timeoutMs: query.timeout,
          signal: ctx.state.revocation.signal,
        });

      if (isStreamed) {
        ctx.set("Content-Type", NDJSON);
        return streamResults(ops, (onResult) =>
          withinLimits((options) =>
            streamBatch(core, operations, {
              ...options,
              onResult(index, result) {
                countResult(ctx, result);
                onResult(index, result);
              },
            }),
          ),
        );
      }

      return withinLimits((options) => runBatch(core, operations, options)).then((results) => {
        results.forEach((result) => countResult(ctx, result));
        ctx.type = "json";
        ctx.body = serializeResults(results, ops);
      });
    },
  });
}

/** The status of a batch says nothing about its operations, so each is counted by itself. */
function countResult({ state }: RequestContext, result: Parameters<ResultListener>[1]): void {
  state.batch ??= { requests: 0, errors: 0 };
  if (result !== "declined") {
    state.batch.requests++;
    state.batch.errors += Number(isServerFailure(result.status));
  }
}

function embedsJson(operation: WireOperation): boolean {
  return "encoding" in operation && operation.encoding === "json";
}

/** Yields the results as lines. Those of one event-loop iteration share a chunk. */
async function* streamResults(
  operations: WireOperation[],
  run: (onResult: ResultListener) => Promise<void>,
): AsyncGenerator<string, void> {
  const unfinished = new Map(operations.entries());
  let ready: Parameters<ResultListener>[] = [];
  let wake = () => {};

  const onResult: ResultListener = (index, result) => {
    if (unfinished.delete(index)) {
      ready.push([index, result]);
      wake();
    }
  };
  const running = run(onResult).catch((error: unknown) => {
    for (const [index, operation] of unfinished) {
      onResult(index, toFailedResult(operation, toDndError(error)));
    }
  });

  try {
    while (unfinished.size > 0 || ready.length > 0) {
      if (ready.length === 0) {
        await new Promise<void>((resolve) => (wake = resolve));
        await setImmediate();
      }

      const results = ready;
      ready = [];
      let chunk = "";
      for (const [index, result] of results) {
        const fields = result === "declined" ? DECLINED : toWireResult(result, operations[index]);
        chunk += `${JSON.stringify({ index, ...fields } satisfies StreamedResult)}\n`;
        if (chunk.length >= CHUNK_LENGTH) {
          yield chunk;
          chunk = "";
        }
      }
      if (chunk !== "") {
        yield chunk;
      }
    }
  } finally {
    // The operations count against the node's limits until they end, even if the client has left.
    await running;
  }
}

function toOperation(core: Core, operation: WireOperation, sourceText?: string): Operation {
  switch (operation.op) {
    case "get":
    case "delete":
      return operation;
    case "touch":
    case "increment":
      return { ...operation, ttlMs: operation.ttl };
    case "patch": {
      const put = { ...operation, op: "put", contentType: "application/json" } as const;
      const patch = () => encodePutValue(core, put, sourceText).bytes;
      return { ...operation, ttlMs: operation.ttl, patch };
    }
    case "put":
      // Encode lazily, so that an invalid value fails its own operation and not the whole batch.
      return {
        ...operation,
        ttlMs: operation.ttl,
        value: () => encodePutValue(core, operation, sourceText),
      };
  }
}

/** @param sourceText the original JSON of the value, if parsing it has rounded a number */
function encodePutValue(
  core: Core,
  put: z.output<typeof putSchema>,
  sourceText?: string,
): EncodedValue {
  const { encoding, value, contentType = DEFAULT_CONTENT_TYPE[encoding] } = put;

  if (put.keepTtl === true && put.ifMatch === undefined && put.ifNoneMatch === undefined) {
    throw new DndError("invalid-argument", "Invalid keepTtl: it requires ifMatch or ifNoneMatch");
  }

  if (encoding !== "json") {
    if (typeof value !== "string") {
      throw new DndError(
        "invalid-argument",
        `Invalid value: encoding ${encoding} requires a string`,
      );
    }
    const bytes = decodeBytes({ encoding, value });
    checkValueSize(bytes, core.settings.maxValueBytes);
    return encodeValue(bytes, contentType);
  }

  if (!isJsonType(contentType)) {
    const message = `Cannot store a JSON value as ${contentType}: set encoding to utf8 or base64`;
    throw new DndError("invalid-argument", message);
  }

  // `encodeValue` would treat a bare string as JSON that is already serialized.
  const json = sourceText ?? (typeof value === "string" ? JSON.stringify(value) : value);
  return encodeValue(json, contentType);
}

/** Serializes one result at a time, because a parsed JSON value can take twenty times its size. */
function serializeResults(results: OperationResult[], operations: WireOperation[]): Buffer {
  const elements = results.map((result, index) => {
    const json = JSON.stringify(toWireResult(result, operations[index]));
    return Buffer.from(index === 0 ? json : `,${json}`);
  });
  return Buffer.concat([Buffer.from('{"results":['), ...elements, Buffer.from("]}")]);
}

function toWireResult(result: OperationResult, operation?: WireOperation): WireResult {
  const { status, entry, write, error } = result;

  if (entry?.value !== undefined) {
    const item = toItem(entry);
    if (operation?.op === "get" && operation.raw === true) {
      const value = asBuffer(entry.value).toString("base64");
      return { status, ...toWireItem(item), encoding: "base64", value };
    }
    return { status, ...toWireItem(item, entry.value) };
  }

  if (write !== undefined) {
    const { existed, acked, required, replicas } = write;
    const { version, value, expiresAt } = write.entry;
    const expires = expiresAt === undefined ? undefined : new Date(expiresAt).toISOString();
    const counts = { acked, required, replicas };
    const newValue = value && toWireValue(value, "application/json");
    return { status, etag: writeEtag(version), existed, ...counts, expires, ...newValue };
  }

  if (error === undefined) {
    return { status };
  }
  const { code, detail, outcome, acked, required } = toProblem(error, { isWrite: true });
  return {
    status,
    code: code as DndErrorCode,
    detail,
    outcome,
    acked,
    required,
    retryAfterMs: error.retryAfterMs,
  };
}
