// Every update is a change function, from the current value of a key to the next, as in CASPaxos.
// A function cannot be sent to another node, so it always runs on the coordinator.
import { DndError } from "@dnd/api";
import type { Entry } from "@dnd/protocol";
import { checkContent, checkTtl, withoutBallot } from "@dnd/store/replica";

/** A value that is neither deleted nor expired. */
export interface LiveValue {
  value: Uint8Array;
  /** The media type. Default: `application/json`. */
  contentType?: string | undefined;
  /** When the value expires, in whole milliseconds since the Unix epoch. Default: never. */
  expiresAt?: number | undefined;
}

/** The value that a {@linkcode Change} finds. */
export interface CurrentValue extends LiveValue {
  /** The version as clients see it, in an ETag. */
  version: string;
}

/** What a {@linkcode Change} makes of a key. */
export interface Changed<T> {
  /**
   * The new value, or `null` to delete the key. A new expiry time that is not after `now` deletes
   * it as well. Return `null` even if there is no current value, to make the deletion of an expired
   * one final. Default: the key stays as it is.
   */
  next?: LiveValue | null | undefined;
  result: T;
}

/**
 * Computes the next state of a key from its value and the time, in whole milliseconds since the
 * Unix epoch. It may be called several times, so it must have no side effects, and must not modify
 * `current`. While clocks disagree, `current` may have an expiry time before `now`.
 */
export type Change<T> = (current: CurrentValue | undefined, now: number) => Changed<T>;

/** A key and the function to apply to it. */
export interface UpdateRequest {
  key: string;
  change: Change<unknown>;
  /** The size of the value or patch that the function holds, which limits the queue. Default: 0. */
  inputBytes?: number | undefined;
  /** Whether the function parses the whole value, which limits its round. Default: false. */
  parsesValue?: boolean;
  /** Whether the result may be purged an hour after it expires. Default: false. */
  mayLeaveShortTombstone?: boolean;
}

/** What one call of a change has returned or thrown. */
export type ChangeOutcome = PromiseSettledResult<unknown>;

interface ChangeEffect {
  outcome: ChangeOutcome;
  /** The valid new state, with `null` for a delete. Absent if the key stays as it is. */
  next?: LiveValue | null | undefined;
}

/**
 * Calls a change and validates its result. Never throws, because other updates share the round.
 *
 * @param state the key's entry, or its tombstone if it is deleted or has expired
 */
export function runChange(
  { key, change }: UpdateRequest,
  state: Entry | undefined,
  now: number,
): ChangeEffect {
  const current = currentValueOf(state);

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

    // A failed proposer may have left a renewal of an expired value on a minority of the replicas.
    // Unless the delete writes a tombstone, a later round would finish that renewal.
    const needsTombstone = current !== undefined || state?.expiresAt !== undefined;
    return needsTombstone ? { outcome, next: null } : { outcome };
  } catch (cause) {
    const needsOutcome = cause instanceof DndError && cause.outcome !== "not-applied";
    const reason = needsOutcome
      ? new DndError(cause.code, cause.message, { outcome: "not-applied", cause })
      : cause;
    return { outcome: { status: "rejected", reason } };
  }
}

function currentValueOf(state: Entry | undefined): CurrentValue | undefined {
  if (state?.value === undefined) {
    return undefined;
  }
  const { value, contentType, expiresAt, version } = state;
  return { value, contentType, expiresAt, version: withoutBallot(version) };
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
