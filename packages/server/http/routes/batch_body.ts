// The body of `POST /batch` and `POST /transaction`: a list of operations.
import {
  BINARY_TYPE,
  decodeText,
  encodeValue,
  invalidArgument,
  isJsonType,
  JSON_TYPE,
  MAX_KEY_BYTES,
  normalizePreconditions,
  type OperationName,
  type Preconditions,
  type StoredValue,
  TEXT_TYPE,
} from "@dnd/api";
import { checkValueSize, type Operation } from "@dnd/replication";
import { z } from "zod";
import type { Core } from "../../core/core.ts";
import { MAX_OPERATIONS } from "../../services/batch.ts";
import { decodeBytes } from "../../services/item.ts";
import {
  idempotencyKeyField,
  incrementFields,
  nameSchemas,
  timestampField,
  ttlField,
} from "../schemas.ts";
import { findSourceTexts } from "./source_texts.ts";

export const MAX_BODY_BYTES = 16 * 1024 * 1024;

/** The approximate memory use of a batch that waits for its turn, apart from its values. */
const WAITING_KEY_BYTES = 3 * 1024;
const WAITING_OPERATION_BYTES = 512;

const DEFAULT_CONTENT_TYPE = { json: JSON_TYPE, utf8: TEXT_TYPE, base64: BINARY_TYPE };

const preconditionFields = {
  ifMatch: z
    .string()
    .nullable()
    .optional()
    .describe(
      "Like If-Match, but without quotes: a version, `*`, or null if the key must be absent",
    ),
  ifNoneMatch: z.string().optional().describe("Like If-None-Match, but without quotes"),
};

const safeguardFields = { ...preconditionFields, idempotencyKey: idempotencyKeyField };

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

const checkSchema = z
  .strictObject({ op: z.literal("check"), key: z.string(), ...preconditionFields })
  .describe("Changes nothing, and fails the transaction unless its precondition holds");

const operationSchema = z.discriminatedUnion("op", [
  putSchema,
  patchSchema,
  incrementSchema,
  getSchema,
  deleteSchema,
  touchSchema,
]);

/** An operation of a batch, after validation. */
export type WireOperation = z.output<typeof operationSchema> & Preconditions;

// This fails to compile if an operation is missing from the schema.
true satisfies OperationName extends WireOperation["op"] ? true : false;

export const batchSchema = bodySchema(operationSchema);

export const transactionSchema = bodySchema(
  z.discriminatedUnion("op", [...operationSchema.options, checkSchema]),
);

nameSchemas({
  Batch: batchSchema,
  Transaction: transactionSchema,
  Operation: operationSchema,
  PutOperation: putSchema,
  PatchOperation: patchSchema,
  IncrementOperation: incrementSchema,
  GetOperation: getSchema,
  DeleteOperation: deleteSchema,
  TouchOperation: touchSchema,
  CheckOperation: checkSchema,
});

function bodySchema<Element extends z.ZodType>(element: Element) {
  return z.strictObject({
    // Truncate the array first. zod checks its length only after it has validated every element,
    // which would be expensive for a huge array.
    ops: z.preprocess(
      (ops) => (Array.isArray(ops) ? ops.slice(0, MAX_OPERATIONS + 1) : ops),
      z
        .array(element)
        .max(MAX_OPERATIONS, { error: `expected at most ${MAX_OPERATIONS} operations` }),
    ),
  });
}

/** Returns `ops` of a body, without any `ifMatch: null`. */
export function operationsOf<T extends { op: string }>(body: { ops: T[] }): (T & Preconditions)[] {
  return body.ops.map(normalizePreconditions<T>);
}

/** Returns about how much memory operations use while they wait, apart from their values. */
export function waitingBytesOf(operations: readonly { key: string }[]): number {
  // The keys have not been validated, and very long ones would all collide in the set.
  const keyCount = new Set(operations.map(({ key }) => key.slice(0, MAX_KEY_BYTES))).size;
  return keyCount * WAITING_KEY_BYTES + operations.length * WAITING_OPERATION_BYTES;
}

/** Returns the function that converts each of the operations of a body, which has these bytes. */
export function operationDecoder(
  core: Core,
  operations: readonly object[],
  bytes: Buffer,
): (operation: WireOperation, index: number) => Operation {
  const sourceTexts = operations.some(embedsJson)
    ? findSourceTexts(decodeText(bytes, "The request body"))
    : undefined;
  return (operation, index) => toOperation(core, operation, sourceTexts?.get(index));
}

function embedsJson(operation: object): boolean {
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
