// The general read-modify-write: a function from the current value of a key to the next, as in
// CASPaxos. A function cannot be sent to another node, so it always runs on the coordinator.
import { DndError } from "@dnd/api";
import type { Entry, Modification } from "@dnd/store";
import { checkContent, checkTtl } from "@dnd/store/replica";

/** A value that is neither deleted nor expired. */
export interface LiveValue {
  value: Uint8Array;
  /** The media type. Default: `application/json`. */
  contentType?: string | undefined;
  /** When the value expires, in whole milliseconds since the Unix epoch. Default: never. */
  expiresAt?: number | undefined;
}

/** What a {@linkcode Change} makes of a key. */
export interface Changed<T> {
  /**
   * The new value, or `null` to delete the key. A new expiry time that is not after `now` deletes
   * it as well. Default: the key stays as it is.
   */
  next?: LiveValue | null | undefined;
  result: T;
}

/**
 * Computes the next state of a key from its value and the time, in whole milliseconds since the
 * Unix epoch. It may be called several times, so it must have no side effects, and must not modify
 * `current`. While clocks disagree, `current` may have an expiry time before `now`.
 */
export type Change<T> = (current: LiveValue | undefined, now: number) => Changed<T>;

/** A key and the function to apply to it. */
export interface ChangeRequest {
  key: string;
  change: Change<unknown>;
}

/** What one call of a change has returned or thrown. */
export type ChangeOutcome = PromiseSettledResult<unknown>;

interface ChangeEffect {
  outcome: ChangeOutcome;
  /** The valid new state, with `null` for a delete. Absent if the key stays as it is. */
  next?: LiveValue | null | undefined;
}

/** Calls a change and validates its result. Never throws, because other requests share a batch. */
export function runChange(
  { key, change }: ChangeRequest,
  current: LiveValue | undefined,
  now: number,
): ChangeEffect {
  try {
    const { next, result } = change(current && { ...current }, now);
    const outcome = { status: "fulfilled", value: result } as const;
    if (next === undefined) {
      return { outcome };
    }

    if (next !== null) {
      const { value, contentType, expiresAt } = next;
      checkValue(key, next, now);
      // Only the confirmed time may end a TTL that the change has merely kept.
      if (expiresAt === undefined || expiresAt > now || expiresAt === current?.expiresAt) {
        return { outcome, next: { value, contentType, expiresAt } };
      }
    }
    return current === undefined ? { outcome } : { outcome, next: null };
  } catch (cause) {
    const needsOutcome = cause instanceof DndError && cause.outcome !== "not-applied";
    const reason = needsOutcome
      ? new DndError(cause.code, cause.message, { outcome: "not-applied", cause })
      : cause;
    return { outcome: { status: "rejected", reason } };
  }
}

/** Returns the value in an entry to which expiry has been applied. */
export function liveValueOf(state: Entry | undefined): LiveValue | undefined {
  if (state?.value === undefined) {
    return undefined;
  }
  return { value: state.value, contentType: state.contentType, expiresAt: state.expiresAt };
}

/** Expresses a new state as a write that is requested at `now`, with exactly its expiry time. */
export function toModification(
  next: LiveValue | null,
  current: LiveValue | undefined,
  now: number,
): Modification {
  if (next === null) {
    return {};
  }

  const { value, contentType, expiresAt } = next;
  if (expiresAt === undefined) {
    return { value, contentType };
  }
  return expiresAt === current?.expiresAt
    ? { value, contentType, keepTtl: true }
    : { value, contentType, ttlMs: expiresAt - now };
}

/** @throws {DndError} `invalid-value` */
function checkValue(key: string, { value, contentType, expiresAt }: LiveValue, now: number): void {
  checkContent({ key, value, contentType });
  if (value === undefined || (expiresAt !== undefined && !Number.isInteger(expiresAt))) {
    const reason = "a change must return a value, and an expiry time in whole milliseconds or none";
    throw new DndError("invalid-value", `Cannot store ${JSON.stringify(key)}: ${reason}`);
  }
  if (expiresAt !== undefined && expiresAt > now) {
    checkTtl(expiresAt - now);
  }
}
