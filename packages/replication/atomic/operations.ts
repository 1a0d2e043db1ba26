// What each kind of read-modify-write makes of a key's current value.
import { applyMergePatch, contentTypeOf, decodeUtf8, hasInexactNumber, isJsonType } from "@dnd/api";
import { type Entry, ModifyStatus, type ReadModifyWrite } from "@dnd/protocol";
import type { Modification } from "@dnd/store";

/** A JSON number (RFC 8259, section 6), with optional whitespace around it. */
const JSON_NUMBER = /^[ \t\r\n]*(-?)((?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?)[ \t\r\n]*$/;

/** A longer value is not examined, so that a failing increment is as cheap as any other. */
const MAX_COUNTER_BYTES = 1024;

/** The new state of a key, or the status that says why the operation cannot be applied. */
export type Evaluation = Modification | ModifyStatus;

/**
 * Computes the result of an operation, without regard to its preconditions.
 *
 * @param live the key's entry, unless it is absent, deleted or expired
 */
export function evaluate(operation: ReadModifyWrite, live: Entry | undefined): Evaluation {
  const { replace, touch, increment, mergePatch, ttlMs } = operation;

  if (increment !== undefined) {
    return evaluateIncrement(live, increment.by, ttlMs);
  }
  if (mergePatch !== undefined) {
    return evaluateMergePatch(live, mergePatch, ttlMs);
  }
  if (touch !== undefined && live !== undefined) {
    return { value: live.value, contentType: live.contentType, ttlMs };
  }
  return replace === undefined ? ModifyStatus.notFound : { ...replace, ttlMs };
}

function evaluateIncrement(
  live: Entry | undefined,
  by: number,
  ttlMs: number | undefined,
): Evaluation {
  const count = live === undefined ? 0 : integerOf(live);
  if (count === undefined) {
    return ModifyStatus.wrongType;
  }
  if (![count, by, count + by].every(Number.isSafeInteger)) {
    return ModifyStatus.overflow;
  }

  const value = Buffer.from(String(count + by));
  return live === undefined
    ? { value, ttlMs }
    : { value, contentType: live.contentType, keepTtl: true };
}

/** Reads a JSON integer in any notation, such as `1e3` or `1.0`. It may not be a safe integer. */
function integerOf(entry: Entry): number | undefined {
  const text = (entry.value?.length ?? 0) <= MAX_COUNTER_BYTES ? jsonTextOf(entry) : undefined;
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

function evaluateMergePatch(
  live: Entry | undefined,
  { patch, maxValueBytes }: { patch: Uint8Array; maxValueBytes: number },
  ttlMs: number | undefined,
): Evaluation {
  const target = live && jsonTextOf(live);
  if (live !== undefined && target === undefined) {
    return ModifyStatus.wrongType;
  }

  let value: Uint8Array;
  try {
    value = Buffer.from(applyMergePatch(target, decodeUtf8(patch) ?? ""));
  } catch {
    // The coordinator has validated the patch, so it is the stored value that is malformed.
    return ModifyStatus.wrongType;
  }

  if (value.length > maxValueBytes) {
    return ModifyStatus.tooLarge;
  }
  return { value, contentType: live?.contentType, ttlMs, keepTtl: true };
}

function jsonTextOf(entry: Entry): string | undefined {
  return isJsonType(contentTypeOf(entry)) ? entry.value && decodeUtf8(entry.value) : undefined;
}
