// `POST /batch`: many independent operations in one request.
import { setImmediate } from "node:timers/promises";
import {
  BINARY_TYPE,
  decodeText,
  type DndErrorCode,
  encodeValue,
  invalidArgument,
  isJsonType,
  JSON_TYPE,
  kindOf,
  MAX_KEY_BYTES,
  type OperationName,
  MAX_VALUE_BYTES_HEADER,
  normalizePreconditions,
  PACED_PRIORITY,
  type Preconditions,
  type StoredValue,
  TEXT_TYPE,
  type WireResult,
  writeEtag,
} from "@dnd/api";
import { checkValueSize, LARGE_REQUEST_BYTES, type Operation, REJECTIONS } from "@dnd/replication";
import { z } from "zod";
import type { Core } from "../../core/core.ts";
import { isServerFailure } from "../../metrics/traffic_history.ts";
import { callerOf } from "../../services/audit.ts";
import { MAX_OPERATIONS, type OperationResult, runBatch } from "../../services/batch.ts";
import { runDeleteBatch } from "../../services/bulk_batch.ts";
import { stringifyWithValue } from "../../services/embedded_json.ts";
import { requireCluster } from "../../services/execute.ts";
import { asBuffer, decodeBytes, toItem, toWireItem, toWireValue } from "../../services/item.ts";
import type { ApiContext } from "../api_context.ts";
import { toProblem } from "../problem.ts";
import { defineRoute, jsonResponse, type Route } from "../route.ts";
import {
  ackedSchema,
  attemptParam,
  contendedSchema,
  degradedSchema,
  errorCodeSchema,
  idempotencyKeyField,
  incrementFields,
  itemSchema,
  nameSchemas,
  outcomeSchema,
  readConsistencyParam,
  requiredSchema,
  timeoutParam,
  timestampField,
  ttlField,
  writeConsistencyParam,
} from "../schemas.ts";
import { findSourceTexts } from "./source_texts.ts";

const MAX_BODY_BYTES = 16 * 1024 * 1024;

/** The approximate memory use of a batch that waits for its turn, apart from its values. */
const WAITING_KEY_BYTES = 3 * 1024;
const WAITING_OPERATION_BYTES = 512;

/** A response with more is streamed, because building it whole takes two further copies. */
const MAX_BUFFERED_VALUE_BYTES = 4 * 1024 * 1024;

const DEFAULT_CONTENT_TYPE = { json: JSON_TYPE, utf8: TEXT_TYPE, base64: BINARY_TYPE };

const safeguardFields = {
  ifMatch: z
    .string()
    .nullable()
    .optional()
    .describe(
      "Like If-Match, but without quotes: a version, `*`, or null if the key must be absent",
    ),
  ifNoneMatch: z.string().optional().describe("Like If-None-Match, but without quotes"),
  idempotencyKey: idempotencyKeyField,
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
  timestamp: timestampField,
  ...safeguardFields,
});

const patchSchema = putSchema.omit({ contentType: true, keepTtl: true, timestamp: true }).extend({
  op: z.literal("patch"),
  value: z.unknown().describe("The JSON Merge Patch"),
  ttl: ttlField.describe("A new time to live. Default: the key keeps its expiry time"),
});

const incrementSchema = z.strictObject({
  op: z.literal("increment"),
  key: z.string(),
  ...incrementFields,
  ttl: ttlField.describe("Time to live, if the increment creates the key. Default: no expiry"),
  ...safeguardFields,
});

const getSchema = z.strictObject({
  op: z.literal("get"),
  key: z.string(),
  raw: z.boolean().optional().describe("Return the stored bytes in base64, whatever their type"),
});

const deleteSchema = z.strictObject({
  op: z.literal("delete"),
  key: z.string(),
  timestamp: timestampField,
  ...safeguardFields,
});

const touchSchema = z.strictObject({
  op: z.literal("touch"),
  key: z.string(),
  ttl: ttlField,
  ...safeguardFields,
});

const operationSchema = z.discriminatedUnion("op", [
  putSchema,
  patchSchema,
  incrementSchema,
  getSchema,
  deleteSchema,
  touchSchema,
]);

type WireOperation = z.output<typeof operationSchema> & Preconditions;

// This fails to compile if an operation is missing from the schema.
true satisfies OperationName extends WireOperation["op"] ? true : false;

const batchSchema = z.strictObject({
  // Truncate the array first. zod checks its length only after it has validated every element,
  // which would be expensive for a huge array.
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
    degraded: degradedSchema,
    contended: contendedSchema,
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

export function batchRoute({ core, access, limits: resources }: ApiContext): Route {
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
      "If an operation fails with status 429 or 5xx, or as `outdated` or `superseded`, the later " +
      "ones on its key that have not started fail as `not-applied`, so that a retry keeps their order. Operations that have " +
      "not started when the client disconnects are skipped. With the header `Priority: u=7`, " +
      "a batch of unconditional deletes instead yields to other requests, like a prefix delete. " +
      "With the header `Dnd-Max-Value-Bytes`, a `get` of a larger value fails with `body-too-large`.",
    op: "batch",
    role: "read",
    scope: "operations",
    maxBodyBytes: MAX_BODY_BYTES,
    query: z.strictObject({
      w: writeConsistencyParam,
      r: readConsistencyParam,
      timeout: timeoutParam,
      attempt: attemptParam,
    }),
    body: batchSchema,
    responses: {
      200: jsonResponse(
        "One result per operation, in request order",
        z.strictObject({ results: z.array(resultSchema) }),
      ),
    },
    async handle(ctx, { query: { r, w }, body, bytes, tryReserve, ...input }) {
      const ops = body.ops.map(normalizePreconditions<z.output<typeof operationSchema>>);
      const isReadOnly = ops.every((operation) => kindOf(operation) === "read");
      const authorize = access.authorizeOperations(ctx, isReadOnly ? "read" : "write");

      const sourceTexts = ops.some(embedsJson)
        ? findSourceTexts(decodeText(bytes, "The request body"))
        : undefined;
      const parse = (operation: WireOperation, index: number) => {
        authorize(operation);
        return toOperation(core, operation, sourceTexts?.get(index));
      };
      const limits = {
        admission: resources.admission,
        tryReserve,
        maxResultBytes: Number(ctx.get(MAX_VALUE_BYTES_HEADER)) || Infinity,
        onFailure: (error: unknown) => resources.countIfRejection(error),
      };
      const request = input.request.part({ signal: ctx.state.revocation.signal });
      ctx.state.batch = { requests: ops.length };

      // The keys have not been validated, and very long ones would all collide in the set.
      const keyCount = new Set(ops.map(({ key }) => key.slice(0, MAX_KEY_BYTES))).size;
      if (!tryReserve(keyCount * WAITING_KEY_BYTES + ops.length * WAITING_OPERATION_BYTES)) {
        throw REJECTIONS.memory;
      }
      await requireCluster(core, request);

      const { remainingMs: timeoutMs, signal, client, receivedAt } = request;
      const results =
        ctx.get("Priority") === PACED_PRIORITY && ops.every(isUnconditionalDelete)
          ? await runDeleteBatch(core, ops, {
              w,
              timeoutMs,
              signal,
              client: client && { ...client, hasGivenUp: () => request.isAbandoned },
              receivedAt,
              limits,
              check: authorize,
              caller: callerOf(ctx.socket),
            })
          : await runBatch(core, ops, parse, { r, w, request, limits });

      // The status of a batch says nothing about its operations, so each is counted by itself.
      const errors = results.filter(({ status }) => isServerFailure(status)).length;
      ctx.state.batch = { requests: results.length, errors };
      for (const { error } of results) {
        // This only tells the client to fetch a large value with a request of its own.
        const isRedirection = error?.code === "body-too-large" && limits.maxResultBytes < Infinity;
        if (error !== undefined && !isRedirection) {
          core.failures.recordIfRefusal(error);
        }
      }
      ctx.type = "json";
      const chunks = serializeResults(results, ops);
      if (returnedBytes(results) > MAX_BUFFERED_VALUE_BYTES) {
        return inTurns(chunks);
      }
      ctx.body = Buffer.concat([...chunks]);
      return undefined;
    },
  });
}

function isUnconditionalDelete(
  operation: WireOperation,
): operation is WireOperation & { op: "delete" } {
  return (
    operation.op === "delete" && kindOf(operation) === "write" && operation.timestamp === undefined
  );
}

function embedsJson(operation: WireOperation): boolean {
  return "encoding" in operation && operation.encoding === "json";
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
      const { value } = encodePutValue(core, put, sourceText);
      return { ...operation, ttlMs: operation.ttl, value };
    }
    case "put": {
      const { key, ttl, keepTtl, ifMatch, ifNoneMatch, idempotencyKey, timestamp } = operation;
      const { value, contentType } = encodePutValue(core, operation, sourceText);
      return {
        op: "put",
        key,
        value,
        contentType,
        ttlMs: ttl,
        keepTtl,
        ifMatch,
        ifNoneMatch,
        idempotencyKey,
        timestamp,
      };
    }
  }
}

/** @param sourceText the original JSON of the value, if parsing it has changed a number */
function encodePutValue(
  core: Core,
  put: z.output<typeof putSchema>,
  sourceText?: string,
): StoredValue {
  const { encoding, value, contentType = DEFAULT_CONTENT_TYPE[encoding] } = put;

  if (encoding !== "json") {
    if (typeof value !== "string") {
      throw invalidArgument(`Invalid value: encoding ${encoding} requires a string`);
    }
    const bytes = decodeBytes({ encoding, value });
    // Check the size first, because `encodeValue` parses JSON to validate it, which would be
    // expensive for an oversized value.
    checkValueSize(bytes, core.settings.maxValueBytes);
    return encodeValue(bytes, contentType);
  }

  if (!isJsonType(contentType)) {
    const message = `Cannot store a JSON value as ${contentType}: set encoding to utf8 or base64`;
    throw invalidArgument(message);
  }

  // `encodeValue` would treat a bare string as JSON that is already serialized.
  const json = sourceText ?? (typeof value === "string" ? JSON.stringify(value) : value);
  return encodeValue(json, contentType);
}

/** Serializes one result at a time, because a parsed JSON value can take twenty times its size. */
function* serializeResults(
  results: OperationResult[],
  operations: WireOperation[],
): Generator<Buffer, void> {
  yield Buffer.from('{"results":[');
  for (const [index, result] of results.entries()) {
    const json = stringifyWithValue(toWireResult(result, operations[index]));
    yield Buffer.from(index === 0 ? json : `,${json}`);
  }
  yield Buffer.from("]}");
}

function returnedBytes(results: OperationResult[]): number {
  return results.reduce(
    (sum, { entry, write }) => sum + ((entry ?? write?.entry)?.value?.length ?? 0),
    0,
  );
}

/** Lets other requests run after each large chunk, even if the client takes it at once. */
async function* inTurns(chunks: Iterable<Buffer>): AsyncGenerator<Buffer, void> {
  for (const chunk of chunks) {
    yield chunk;
    if (chunk.length > LARGE_REQUEST_BYTES) {
      await setImmediate();
    }
  }
}

function toWireResult(result: OperationResult, operation?: WireOperation): WireResult {
  const wireResult = describeResult(result, operation);
  if (result.isDegraded === true) {
    wireResult.degraded = true;
  }
  if (result.isContended === true) {
    wireResult.contended = true;
  }
  return wireResult;
}

function describeResult(result: OperationResult, operation?: WireOperation): WireResult {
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
    const newValue = value && toWireValue(value, "application/json");
    const etag = writeEtag(version);
    return { status, etag, existed, acked, required, replicas, expires, ...newValue };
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
