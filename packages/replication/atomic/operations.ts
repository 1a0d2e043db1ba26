// What each kind of read-modify-write makes of a key's current value.
import { applyMergePatch, contentTypeOf, decodeUtf8, hasInexactNumber, isJsonType } from "@dnd/api";
import { type Entry, type ModifyResult, ModifyStatus, type ReadModifyWrite } from "@dnd/protocol";
import type { Modification } from "@dnd/store";
import { withoutBallot } from "@dnd/store/replica";
import type { ChangeOutcome } from "./change.ts";

/** A JSON number (RFC 8259, section 6), with optional whitespace around it. */
const JSON_NUMBER = /^[ \t\r\n]*(-?)((?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?)[ \t\r\n]*$/;

/** A longer value is not examined, so that a failing increment is as cheap as any other. */
const MAX_COUNTER_BYTES = 1024;

/** A key and what to do with it. */
export type Operation = Pick<
  ReadModifyWrite,
  "key" | "replace" | "touch" | "increment" | "mergePatch"
>;

/** An operation with its preconditions and its time to live. */
export type Request = Omit<ReadModifyWrite, "supersededAfter" | "newestKnown" | "waitedMs">;

/** A `ModifyResult` in which the fields that do not apply to its status are omitted. */
export interface OperationResult extends Partial<ModifyResult> {
  /** Set for a change function. If that has left the key as it was, there is no status. */
  outcome?: ChangeOutcome;
}

export interface Decision {
  result: OperationResult;
  /** Present if the operation is to be applied. */
  modification?: Modification;
  /** The size of the value that was parsed or produced. Callers limit the sum for a batch. */
  processedBytes: number;
}

/** The new state of a key, or the status that says why the operation cannot be applied. */
type Evaluation = Modification | ModifyStatus;

/** Evaluates a request against the key's entry, or its tombstone if it is deleted or expired. */
export function decide(request: Request, current: Entry | undefined): Decision {
  const live = current?.value === undefined ? undefined : current;
  if (request.touch !== undefined && live === undefined) {
    return { result: { status: ModifyStatus.notFound }, processedBytes: 0 };
  }
  if (!meetsPreconditions(request, live && withoutBallot(live.version))) {
    return { result: { status: ModifyStatus.preconditionFailed }, processedBytes: 0 };
  }

  // A patch parses the whole document even if it fails.
  const parsedBytes = request.mergePatch === undefined ? 0 : (live?.value?.length ?? 0);
  const evaluation = evaluate(request, live);
  if (typeof evaluation === "number") {
    return { result: { status: evaluation }, processedBytes: parsedBytes };
  }
  return {
    result: { status: ModifyStatus.applied, existed: live !== undefined },
    modification: evaluation,
    processedBytes: Math.max(evaluation.value?.length ?? 0, parsedBytes),
  };
}

/** Evaluates `If-Match` and `If-None-Match` (RFC 9110, section 13.1). */
function meetsPreconditions(
  { ifMatch, ifNoneMatch }: Request,
  version: string | undefined,
): boolean {
  const matches = (versions: string) =>
    version !== undefined && (versions === "*" || versions.split(",").includes(version));

  if (ifMatch !== undefined && !matches(ifMatch)) {
    return false;
  }
  return ifNoneMatch === undefined || !matches(ifNoneMatch);
}

function evaluate(operation: Request, live: Entry | undefined): Evaluation {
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
