// Every update is a change function, from the current value of a key to the next, as in CASPaxos.
// A function cannot be sent to another node, so it always runs on the coordinator.
import { type Changed, DndError, type LikelyEffect, type StoredValue } from "@dnd/api";
import type { Entry, KeyVersion } from "@dnd/protocol";
import { checkContent, checkTtl, withoutBallot } from "@dnd/store/replica";
import type { JsonDraft } from "./merge_patch.ts";
import type { KeyedSend } from "./recorded_response.ts";

/** A key and the function to apply to it. */
export interface UpdateRequest {
  key: string;
  /**
   * Like a `ChangeFunction`, except that after a patch in the same round, `current.value` may be a
   * placeholder. `draft.encode` returns its bytes.
   */
  change: (current: StoredValue | undefined, now: number, draft: JsonDraft) => Changed<unknown>;
  /** The size of the function's value or patch. Default: 0. */
  inputBytes?: number | undefined;
  /** Whether the result includes a copy of the value. Default: false. */
  returnsDocument?: boolean;
  /** Whether the change will probably write. Default: predicted from the local replica. */
  likelyEffect?: LikelyEffect | undefined;
  /** Whether deleting an absent key writes a tombstone too. Default: false. */
  alwaysLeavesTombstone?: boolean;
  /** Whether the result may be purged an hour after it expires. Default: false. */
  mayLeaveShortTombstone?: boolean;
  /** Set if the update has an idempotency key. */
  send?: KeyedSend | undefined;
  /** Default: the update is never too late. */
  guard?: UpdateGuard | undefined;
}

/** Keeps an update whose client may have given up on it from undoing that client's later writes. */
export interface UpdateGuard {
  /** Returns the error that refuses the update, if it must not replace this state of its key. */
  refusalOf(current: KeyVersion): DndError | undefined;
  /** Receives the version of each update that is applied. */
  recordVersion(version: string): void;
}

/** What one call of a change has returned or thrown. */
export type ChangeOutcome = PromiseSettledResult<unknown>;

interface ChangeEffect {
  outcome: ChangeOutcome;
  /** The valid new state, with `null` for a delete. Absent if the key stays as it is. */
  next?: StoredValue | null | undefined;
  /** Whether a delete only makes the expiry of a value final, which is no change for clients. */
  confirmsExpiry?: boolean;
}

/**
 * Calls a change and validates its result. Never throws, because other updates share the round.
 *
 * @param state the key's entry, or its tombstone if it is deleted or has expired
 */
export function runChange(
  { key, change, alwaysLeavesTombstone = false }: UpdateRequest,
  state: Entry | undefined,
  now: number,
  draft: JsonDraft,
): ChangeEffect {
  const current = currentValueOf(state);

  try {
    const {
      next,
      leavesTombstone = alwaysLeavesTombstone,
      result,
    } = change(current && { ...current }, now, draft);
    const outcome = { status: "fulfilled", value: result } as const;
    if (next === undefined) {
      return { outcome };
    }

    if (next !== null) {
      const { value, contentType, expiresAt } = next;
      checkValue(key, next, now);
      // A value that has already expired is treated as a delete, unless the change has merely kept
      // the current expiry time. `now` may come from a fast clock, which must not delete a value.
      if (expiresAt === undefined || expiresAt > now || expiresAt === current?.expiresAt) {
        return { outcome, next: { value, contentType, expiresAt } };
      }
    }

    if (leavesTombstone || current !== undefined) {
      return { outcome, next: null };
    }

    // Write a tombstone even if the value has already expired. A failed proposer may have left a
    // proposal that renews its TTL on a minority of the replicas, and a later round would otherwise
    // commit that proposal and bring the value back.
    const hasExpired = state?.expiresAt !== undefined;
    return hasExpired ? { outcome, next: null, confirmsExpiry: true } : { outcome };
  } catch (cause) {
    // A change function that throws has no effect. Report `not-applied` even if its error states
    // another outcome, or the client would assume that the key may have changed.
    const claimsPossibleEffect = cause instanceof DndError && cause.outcome !== "not-applied";
    const reason = claimsPossibleEffect
      ? new DndError(cause.code, cause.message, { outcome: "not-applied", cause })
      : cause;
    return { outcome: { status: "rejected", reason } };
  }
}

export function currentValueOf(state: Entry | undefined): StoredValue | undefined {
  if (state?.value === undefined) {
    return undefined;
  }
  const { value, contentType, expiresAt, version } = state;
  return { value, contentType, expiresAt, version: withoutBallot(version) };
}

/** @throws {DndError} `invalid-value` */
function checkValue(
  key: string,
  { value, contentType, expiresAt }: StoredValue,
  now: number,
): void {
  checkContent({ key, value, contentType });
  if (value === undefined || (expiresAt !== undefined && !Number.isInteger(expiresAt))) {
    const reason = "a change must return a value, and an expiry time in whole milliseconds or none";
    throw new DndError("invalid-value", `Cannot store ${JSON.stringify(key)}: ${reason}`);
  }
  if (expiresAt !== undefined && expiresAt > now) {
    checkTtl(expiresAt - now);
  }
}
