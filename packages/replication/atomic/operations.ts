// The updates of the key-value API, as change functions.
import {
  applyMergePatch,
  contentTypeOf,
  decodeUtf8,
  DndError,
  type DndErrorCode,
  hasInexactNumber,
  isJsonType,
  type Preconditions,
} from "@dnd/api";
import { checkContent, checkTtl } from "@dnd/store/replica";
import type { Change, LiveValue, UpdateRequest } from "./change.ts";

/** A JSON number (RFC 8259, section 6), with optional whitespace around it. */
const JSON_NUMBER = /^[ \t\r\n]*(-?)((?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?)[ \t\r\n]*$/;

/** A longer value is not examined, so that a failing increment is as cheap as any other. */
const MAX_COUNTER_BYTES = 1024;

/** Stores a value or, without one, deletes the key. */
interface Replace {
  key: string;
  replace: Partial<Pick<LiveValue, "value" | "contentType">> & { keepTtl?: boolean | undefined };
}

interface Touch {
  key: string;
  touch: object;
}

interface Increment {
  key: string;
  increment: { by: number };
}

interface MergePatch {
  key: string;
  mergePatch: { patch: Uint8Array; maxValueBytes: number };
}

/** A key and what to do with it. */
export type Operation = Replace | Touch | Increment | MergePatch;

/**
 * Returns the update for an operation. The result of its function is whether the key had a value.
 *
 * @throws {DndError} if the key, the value or the TTL is invalid
 */
export function toUpdateRequest(
  operation: Operation,
  options: Preconditions & { ttlMs?: number },
): UpdateRequest {
  const { key } = operation;
  const { ttlMs } = options;
  const content = "replace" in operation ? operation.replace : {};
  checkContent({ key, ...content });
  if (ttlMs !== undefined) {
    checkTtl(ttlMs);
  }

  const change: Change<boolean> = (current, now) => {
    if ("touch" in operation && current === undefined) {
      throw refusal("not-found", key, "the key does not exist");
    }
    if (!meetsPreconditions(options, current?.version)) {
      throw refusal("precondition-failed", key, "the precondition failed");
    }

    const expiresAt = ttlMs === undefined ? undefined : now + Math.ceil(ttlMs);
    return { next: nextValue(operation, current, expiresAt), result: current !== undefined };
  };

  return "mergePatch" in operation
    ? { key, change, inputBytes: operation.mergePatch.patch.length, parsesValue: true }
    : { key, change, inputBytes: content.value?.length };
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

/** @param expiresAt the end of the TTL that the request gives, if any */
function nextValue(
  operation: Operation,
  current: LiveValue | undefined,
  expiresAt: number | undefined,
): LiveValue | null | undefined {
  if ("touch" in operation) {
    return current && { ...current, expiresAt };
  }
  if ("increment" in operation) {
    const value = incremented(operation, current);
    return current === undefined ? { value, expiresAt } : { ...current, value };
  }
  if ("mergePatch" in operation) {
    const value = patched(operation, current);
    return { ...current, value, expiresAt: expiresAt ?? current?.expiresAt };
  }

  const { value, contentType, keepTtl } = operation.replace;
  const keptExpiry = keepTtl === true ? current?.expiresAt : undefined;
  return value === undefined ? null : { value, contentType, expiresAt: expiresAt ?? keptExpiry };
}

function incremented(
  { key, increment: { by } }: Increment,
  current: LiveValue | undefined,
): Uint8Array {
  const count = current === undefined ? 0 : integerOf(current);
  if (count === undefined) {
    throw refusal("wrong-type", key, "its value is not a JSON integer");
  }
  if (![count, by, count + by].every(Number.isSafeInteger)) {
    const limit = Number.MAX_SAFE_INTEGER;
    throw refusal("overflow", key, `its value and the sum must be between -${limit} and ${limit}`);
  }
  return Buffer.from(String(count + by));
}

/** Reads a JSON integer in any notation, such as `1e3` or `1.0`. It may not be a safe integer. */
function integerOf(current: LiveValue): number | undefined {
  const text = current.value.length <= MAX_COUNTER_BYTES ? jsonTextOf(current) : undefined;
  const [, sign, digits] = JSON_NUMBER.exec(text ?? "") ?? [];
  if (digits === undefined) {
    return undefined;
  }

  // Parsing would round a number such as 1.00000000000000001 to an integer.
  const magnitude = Number(digits);
  const isInteger = Number.isInteger(magnitude) && !hasInexactNumber(digits);
  if (!isInteger && magnitude <= Number.MAX_SAFE_INTEGER) {
    return undefined;
  }
  return sign === "-" ? -magnitude : magnitude;
}

function patched({ key, mergePatch }: MergePatch, current: LiveValue | undefined): Uint8Array {
  const { patch, maxValueBytes } = mergePatch;
  const target = current && jsonTextOf(current);
  if (current !== undefined && target === undefined) {
    throw refusal("wrong-type", key, "its value is not JSON");
  }

  let value: Uint8Array;
  try {
    value = Buffer.from(applyMergePatch(target, decodeUtf8(patch) ?? ""));
  } catch {
    // The front end has validated the patch, so it is the stored value that is malformed.
    throw refusal("wrong-type", key, "its value is not JSON");
  }

  if (value.length > maxValueBytes) {
    throw refusal("value-too-large", key, `the result exceeds the limit of ${maxValueBytes} bytes`);
  }
  return value;
}

function jsonTextOf(current: LiveValue): string | undefined {
  return isJsonType(contentTypeOf(current)) ? decodeUtf8(current.value) : undefined;
}

function refusal(code: DndErrorCode, key: string, reason: string): DndError {
  return new DndError(code, `Cannot update ${JSON.stringify(key)}: ${reason}`);
}
