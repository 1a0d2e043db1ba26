// Schemas that several routes share. Their descriptions appear in the OpenAPI document.
//
// `z.toZod<T>()` makes the compiler check that a schema matches the client's type `T` exactly.
import {
  DEGRADED_HEADER,
  DURATION_PATTERN,
  LEVEL_NAMES,
  type DndErrorCode,
  type Issue,
  ISSUE_CODES,
  parseDuration,
  UUID_V7_PATTERN,
  type WireItem,
} from "@dnd/api";
import { MAX_TIMEOUT_MS } from "@dnd/async";
import { z } from "zod";

/** A decimal without leading zeros, and with no more digits than a safe integer can have. */
const INTEGER_PATTERN = /^(0|[1-9]\d{0,15})$/;

const DURATION_ERROR =
  "expected a positive duration up to 99999d, such as 90, 500ms, 15m, 1h30m or 7d";
const MAX_TTL_SECONDS = 9_999_999_999;

/** `*`, or a comma-separated list of entity tags that may have gaps (RFC 9110, section 5.6.1.2). */
const PRECONDITION_PATTERN = /^(\*|[\s,]*(W\/)?"[^",]*"(\s*,[\s,]*(W\/)?"[^",]*")*[\s,]*)$/;

/** Converts the text of a query parameter to the boolean or integer that it spells, if any. */
function coerceQueryValue(value: unknown): unknown {
  if (value === "true" || value === "false") {
    return value === "true";
  }
  if (typeof value === "string" && INTEGER_PATTERN.test(value)) {
    return Number(value);
  }
  return value;
}

export const booleanParam = z.preprocess(
  coerceQueryValue,
  z.boolean({ error: "expected true or false" }),
);

/** A query parameter with an integer from `min` to `max`, inclusive. */
export function integerParam(min: number, max: number) {
  const error = `expected an integer from ${min} to ${max}`;
  return z.preprocess(coerceQueryValue, z.int({ error }).min(min, { error }).max(max, { error }));
}

const durationMs = z
  .string()
  .regex(DURATION_PATTERN, { error: DURATION_ERROR })
  .meta({ examples: ["15m"] })
  // The pattern admits only text that parses.
  .transform((text) => parseDuration(text) as number);

const secondsAsMs = z
  .int()
  .min(1)
  .max(MAX_TTL_SECONDS)
  .transform((seconds) => seconds * 1000);

const consistencyName = z.enum(LEVEL_NAMES);

export const consistencyLevel = z.union([consistencyName, integerParam(1, 255)], {
  error: `expected ${LEVEL_NAMES.join(", ")} or an integer from 1 to 255`,
});

/** `ttl` in a query, parsed to milliseconds. */
export const ttlParam = durationMs
  .optional()
  .describe(
    "Time to live, in ms, s (the default unit), m, h or d, or several as in 1h30m. Default: no expiry",
  );

/** `ttl` in a JSON body, parsed to milliseconds. */
export const ttlField = z
  .union([durationMs, secondsAsMs], { error: DURATION_ERROR })
  .optional()
  .describe("Time to live, as a duration or a number of seconds. Default: no expiry");

const safeInteger = z.int({
  error: `expected an integer from ${Number.MIN_SAFE_INTEGER} to ${Number.MAX_SAFE_INTEGER}`,
});

function incrementShape<Integer extends z.ZodType>(integer: Integer) {
  return {
    by: integer.optional().describe("The amount to add, which may be negative. Default: 1"),
    min: integer.optional().describe("The least that the sum may be. Default: no bound"),
    max: integer.optional().describe("The most that the sum may be. Default: no bound"),
  };
}

/** The amount and the bounds of an increment in a JSON body. */
export const incrementFields = incrementShape(safeInteger);

/** The same in a query. */
export const incrementParams = incrementShape(
  z.preprocess(
    (text) => (typeof text === "string" && /^-?(0|[1-9]\d*)$/.test(text) ? Number(text) : text),
    safeInteger,
  ),
);

/** `timeout` in a query, parsed to milliseconds. */
export const timeoutParam = durationMs
  .transform((ms) => Math.min(ms, MAX_TIMEOUT_MS))
  .optional()
  .describe("Total time limit, including the upload of the body. Default: 10s");

export const writeConsistencyParam = consistencyLevel
  .optional()
  .describe(
    "Write consistency level: how many replicas must persist the write. An update, which " +
      "depends on the current value, needs a majority at every level. Default: the node's " +
      "`--consistency`, which is prefer-quorum",
  );

export const readConsistencyParam = consistencyLevel
  .optional()
  .describe(
    "Read consistency level: how many replicas must respond. Default: the node's " +
      "`--consistency`, which is prefer-quorum",
  );

const DEGRADED_DESCRIPTION = "`true` if prefer-quorum has settled for less than a majority";

export const degradedSchema = z.literal(true).optional().describe(DEGRADED_DESCRIPTION);

/** The documentation of the header that every response at `prefer-quorum` can have. */
export const DEGRADED_HEADERS = { [DEGRADED_HEADER]: DEGRADED_DESCRIPTION };

export const contendedSchema = z
  .literal(true)
  .optional()
  .describe(
    "`true` if another node coordinates atomic updates of the key too. They are faster if all " +
      "clients send them to the same node",
  );

const IDEMPOTENCY_KEY_ERROR = "expected a UUID of version 7. Generate a new one for each write";
const TIMESTAMP_ERROR = "expected whole microseconds since the Unix epoch";

export const idempotencyKeyField = z
  .string()
  .regex(UUID_V7_PATTERN, { error: IDEMPOTENCY_KEY_ERROR })
  .optional()
  .describe(
    "A new UUIDv7, which makes the write an atomic update that is applied at most once, through " +
      "whichever nodes it is sent. A repeat gets the first response. It results in 409 `outdated` " +
      "if the UUID's time is over 2 minutes behind `Dnd-Time` or 10 s ahead, or if the key has had " +
      "1,000 updates since",
  );

/** Also accepts the quotes of draft-ietf-httpapi-idempotency-key-header. */
export const idempotencyKeyHeader = z
  .preprocess(
    (text) => (typeof text === "string" ? text.replace(/^"(.*)"$/, "$1") : text),
    idempotencyKeyField.unwrap(),
  )
  .optional()
  .describe(idempotencyKeyField.description ?? "");

export const timestampField = z
  .int({ error: TIMESTAMP_ERROR })
  .min(0, { error: TIMESTAMP_ERROR })
  .optional()
  .describe(
    "The time of the write in microseconds since the Unix epoch, which decides its version and " +
      "starts its TTL, so that a repeat undoes nothing. It results in 409 `superseded` if the key " +
      "has a newer unconditional write, and in 409 `outdated` if it is over 2 minutes behind `Dnd-Time` or " +
      "10 s ahead. It cannot be combined with a precondition or an idempotency key",
  );

export const timestampParam = z
  .preprocess(coerceQueryValue, timestampField.unwrap())
  .optional()
  .describe(timestampField.description ?? "");

export const attemptParam = integerParam(1, Number.MAX_SAFE_INTEGER)
  .optional()
  .describe(
    "Which sending of the request this is, from 1. It is optional, and spares a first attempt the " +
      "cost of an idempotency key. Never send attempt 1 twice. Once you have sent another attempt, ignore the first one's " +
      "answer if that changed nothing, such as a 412",
  );

export const prefixParam = z.string().default("").describe("Include only keys with this prefix");

/**
 * `If-Match` or `If-None-Match`, parsed to `*` or a comma-separated list of unquoted versions. A
 * proxy that compresses a response marks its ETag as weak, but the tag still names one version.
 */
export const preconditionHeader = z
  .string()
  .regex(PRECONDITION_PATTERN, { error: "expected * or a list of ETags in double quotes" })
  .transform((text) =>
    text === "*" ? text : Array.from(text.matchAll(/"([^"]*)"/g), ([, tag]) => tag).join(),
  )
  .optional();

/** A string rather than an enum, because `DndErrorCode` is an open-ended union. */
export const errorCodeSchema = z.string() as z.ZodType<DndErrorCode, string>;

export const outcomeSchema = z
  .enum(["not-applied", "partial", "unknown"])
  .describe("What happened to the failed write. `partial` means that too few replicas applied it");

export const ackedSchema = z.int().describe("Replicas that acknowledged the write");

export const requiredSchema = z
  .int()
  .describe("Acknowledgements that the consistency level requires");

export const memberIdSchema = z.string().describe("Member id");

/** A key with its metadata, as it appears in a list, a watch event or a batch result. */
export const itemSchema = z.toZod<WireItem>()(
  z.strictObject({
    key: z.string(),
    etag: z.string().describe("The version in double quotes, as in the ETag header"),
    contentType: z.string().describe("Media type of the value"),
    size: z.int().describe("Size of the value in bytes"),
    modified: z.iso.datetime().describe("Time of the last write (RFC 3339)"),
    expires: z.iso.datetime().optional().describe("Expiry time (RFC 3339), if the key has a TTL"),
    encoding: z
      .enum(["json", "utf8", "base64"])
      .optional()
      .describe("How `value` is represented: as embedded JSON, as text or in base64"),
    value: z.unknown().optional(),
  }),
);

/** A problem that keeps a node from becoming ready, or a partition from being replicated. */
export const issueSchema = z.toZod<Issue>()(
  z.strictObject({
    code: z.enum(ISSUE_CODES).describe("A stable, machine-readable code"),
    message: z.string().describe("A human-readable explanation, whose wording may change"),
    member: z.string().optional().describe("Id of the peer that the issue concerns, if any"),
  }),
);

export const okSchema = z.strictObject({ ok: z.literal(true) });

/** Makes schemas components of the OpenAPI document. Generated clients name types after them. */
export function nameSchemas(schemasByName: Record<string, z.ZodType>): void {
  for (const [id, schema] of Object.entries(schemasByName)) {
    z.globalRegistry.add(schema, { ...schema.meta(), id });
  }
}

nameSchemas({
  Item: itemSchema,
  Issue: issueSchema,
  Ok: okSchema,
  Consistency: consistencyName,
  ConsistencyLevel: consistencyLevel,
});

export const cacheStatusSchema = z.strictObject({
  sizeBytes: z.int(),
  limitBytes: z.int(),
  full: z.boolean().describe("Whether more values would displace others"),
  hitRatio: z.number().optional().describe("Absent without recent reads"),
  largeMissRatio: z.number().optional().describe("Share of recent misses above 16 KiB"),
});

export const rawParam = booleanParam
  .default(false)
  .describe("Return the exact bytes of JSON values too, in `utf8` or `base64`. Default: false");
