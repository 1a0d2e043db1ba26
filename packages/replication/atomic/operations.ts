// The updates of the key-value API, as change functions.
import {
  contentTypeOf,
  decodeUtf8,
  DndError,
  type DndErrorCode,
  hasInexactNumber,
  isJsonType,
  type LikelyEffect,
  type Preconditions,
  type StoredValue,
} from "@dnd/api";
import { type Operation, valueBytesOf, type WriteOperation } from "../coordinator/operation.ts";
import type { UpdateRequest } from "./change.ts";
import type { JsonDraft } from "./merge_patch.ts";
import { errorPrefix } from "./recorded_response.ts";
import type { TransactionStep } from "./transaction/evaluate_steps.ts";

/** A JSON number (RFC 8259, section 6), with optional whitespace around it. */
const JSON_NUMBER = /^[ \t\r\n]*(-?)((?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?)[ \t\r\n]*$/;

/** The keys of the Redis ports, which begin with the number of their database. */
const REDIS_KEY = /^redis\/\d+\//;

/** The longest value that an increment decodes. It rejects a longer one cheaply, unread. */
const MAX_COUNTER_BYTES = 1024;

/** Returns the update for an operation. Except for `modify`, it reports whether the key existed. */
export function toUpdateRequest(operation: WriteOperation, maxValueBytes: number): UpdateRequest {
  const { op, key } = operation;

  const change: UpdateRequest["change"] = (current, now, draft) => {
    if (op === "modify") {
      return operation.change(current && { ...current, value: draft.encode(current.value) }, now);
    }
    if (op === "touch" && current === undefined) {
      throw refusal("not-found", key, "the key does not exist");
    }
    if (!meetsPreconditions(operation, current?.version)) {
      throw refusal("precondition-failed", key, "the precondition failed");
    }

    const { ttlMs } = operation;
    const expiresAt = ttlMs === undefined ? undefined : now + Math.ceil(ttlMs);
    const next = nextValue(operation, current, expiresAt, draft, maxValueBytes);
    return { next, result: current !== undefined };
  };

  return {
    key,
    change,
    likelyEffect: likelyEffectOf(operation),
    inputBytes: valueBytesOf(operation),
    returnsDocument: op === "patch",
    // An idempotency key must not change what an unconditional delete does.
    alwaysLeavesTombstone:
      op === "delete" && (operation.ifMatch ?? operation.ifNoneMatch) === undefined,
  };
}

/** Returns the step for an operation of a transaction. Its change reports like an update's. */
export function toStep(
  operation: Operation | ({ op: "check"; key: string } & Preconditions),
  maxValueBytes: number,
): TransactionStep {
  const { op, key } = operation;
  if (op !== "get" && op !== "check") {
    const returnsValue = op === "increment" || op === "patch" ? "optional" : "no";
    return { ...toUpdateRequest(operation, maxValueBytes), returnsValue };
  }

  const change = (current: StoredValue | undefined) => {
    if (op === "check" && !meetsPreconditions(operation, current?.version)) {
      throw new DndError("precondition-failed", `The check of ${JSON.stringify(key)} has failed`);
    }
    return { result: current !== undefined };
  };
  return { key, change, returnsValue: op === "get" ? "required" : "no" };
}

function likelyEffectOf(operation: WriteOperation): LikelyEffect | undefined {
  if (operation.op === "modify") {
    return operation.likelyEffect;
  }
  const isConditional = (operation.ifMatch ?? operation.ifNoneMatch) !== undefined;
  return isConditional || operation.op === "touch" ? undefined : "write";
}

/** Evaluates `If-Match` and `If-None-Match` (RFC 9110, section 13.1). */
function meetsPreconditions(
  { ifMatch, ifNoneMatch }: Preconditions,
  version: string | undefined,
): boolean {
  const matches = (versions: string) =>
    version !== undefined && (versions === "*" || versions.split(",").includes(version));

  if (ifMatch !== undefined && !matches(ifMatch)) {
    return false;
  }
  return ifNoneMatch === undefined || !matches(ifNoneMatch);
}

/** Returns the next value, or `null` for a delete. `expiresAt` ends the request's TTL, if any. */
function nextValue(
  operation: Exclude<WriteOperation, { op: "modify" }>,
  current: StoredValue | undefined,
  expiresAt: number | undefined,
  draft: JsonDraft,
  maxValueBytes: number,
): StoredValue | null | undefined {
  if (operation.op === "delete") {
    return null;
  }
  if (operation.op === "touch") {
    return current && { ...current, expiresAt };
  }
  if (operation.op === "increment") {
    const value = incremented(operation, current);
    return current === undefined ? { value, expiresAt } : { ...current, value };
  }
  if (operation.op === "patch") {
    const value = patched(operation, current, draft, maxValueBytes);
    return { ...current, value, expiresAt: expiresAt ?? current?.expiresAt };
  }

  const { value, contentType, keepTtl } = operation satisfies { op: "put" };
  const keptExpiry = keepTtl === true ? current?.expiresAt : undefined;
  return { value, contentType, expiresAt: expiresAt ?? operation.absoluteExpiry ?? keptExpiry };
}

function incremented(
  { key, by = 1, min = -Infinity, max = Infinity }: WriteOperation & { op: "increment" },
  current: StoredValue | undefined,
): Uint8Array {
  if (current !== undefined && !isRedisCounter(key, current)) {
    checkIsJson(key, current);
  }
  const count = current === undefined ? 0 : integerOf(current);
  if (count === undefined) {
    throw refusal("wrong-type", key, "its value is not an integer");
  }

  const sum = count + by;
  if (sum < min || sum > max) {
    const bound = sum < min ? `below the minimum of ${min}` : `above the maximum of ${max}`;
    throw refusal("out-of-range", key, `adding ${by} to ${count} would leave it ${bound}`);
  }
  if (![count, sum].every(Number.isSafeInteger)) {
    const limit = Number.MAX_SAFE_INTEGER;
    throw refusal("overflow", key, `its value and the sum must be between -${limit} and ${limit}`);
  }
  return Buffer.from(String(sum));
}

/** Reads a JSON integer in any notation, such as `1e3` or `1.0`. It may not be a safe integer. */
function integerOf(current: StoredValue): number | undefined {
  const text = shortTextOf(current);
  const [, sign, digits] = JSON_NUMBER.exec(text) ?? [];
  if (digits === undefined) {
    return undefined;
  }

  // Check the digits too, because `Number` rounds 1.00000000000000001 to an integer.
  const magnitude = Number(digits);
  const isInteger = Number.isInteger(magnitude) && !hasInexactNumber(digits);
  if (!isInteger && magnitude <= Number.MAX_SAFE_INTEGER) {
    return undefined;
  }
  return sign === "-" ? -magnitude : magnitude;
}

/** Redis has no type for numbers, so its clients store a counter as text. */
function isRedisCounter(key: string, current: StoredValue): boolean {
  return REDIS_KEY.test(key) && /^-?\d+$/.test(shortTextOf(current));
}

/** Returns an empty string for a value that is too long for a counter, or is not UTF-8. */
function shortTextOf({ value }: StoredValue): string {
  return value.length <= MAX_COUNTER_BYTES ? (decodeUtf8(value) ?? "") : "";
}

function checkIsJson(key: string, current: StoredValue): void {
  const contentType = contentTypeOf(current);
  if (!isJsonType(contentType)) {
    const reason = `its value is stored as ${contentType}. Store it as application/json first`;
    throw refusal("wrong-type", key, reason);
  }
}

function patched(
  { key, value: patch, selectDocument }: WriteOperation & { op: "patch" },
  current: StoredValue | undefined,
  draft: JsonDraft,
  maxBytes: number,
): Uint8Array {
  if (current !== undefined) {
    checkIsJson(key, current);
  }

  let value: Uint8Array | undefined;
  try {
    value = draft.patch(current?.value, patch, maxBytes);
  } catch {
    // Blame the stored value, because the front end has already validated the patch.
    throw refusal("wrong-type", key, "its value is not JSON");
  }
  if (value === undefined) {
    throw refusal("value-too-large", key, `the result exceeds the limit of ${maxBytes} bytes`);
  }
  const encode = () => draft.encode(value);
  return selectDocument === undefined ? encode() : (selectDocument(encode) ?? value);
}

function refusal(code: DndErrorCode, key: string, reason: string): DndError {
  return new DndError(code, errorPrefix(key) + reason);
}
