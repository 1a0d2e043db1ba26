// What makes a write safe to repeat. Each request for a write is a *send*, and all its sends carry
// the same *tag*. A tag contains a time, so that the nodes need not remember it for long.

/** Identifies the sends of one write. A write has at most one of the two fields. */
export interface RepeatTag {
  /** A UUIDv7 (RFC 9562). It makes the write an atomic update, which is applied at most once. */
  idempotencyKey?: string | undefined;
  /**
   * The time of an unconditional write's version, in microseconds since the Unix epoch. A late send
   * then cannot undo what was written after an earlier send.
   */
  timestamp?: number | undefined;
}

/** How far the time of a tag may be behind the cluster's time, in milliseconds. */
export const MAX_TAG_AGE_MS = 120_000;

/** How far the time of a tag may be ahead of the cluster's time, in milliseconds. */
export const MAX_TAG_LEAD_MS = 10_000;

/** Matches a UUID of version 7, in either case (RFC 9562, section 5.7). */
export const UUID_V7_PATTERN: RegExp =
  /^[0-9a-fA-F]{8}-[0-9a-fA-F]{4}-7[0-9a-fA-F]{3}-[89abAB][0-9a-fA-F]{3}-[0-9a-fA-F]{12}$/;

/**
 * Digits 13 to 18 of an idempotency key that belongs to a *lane*. The remaining 14 digits name that
 * lane. Such a key acknowledges all earlier ones of its lane: their client no longer waits for
 * them, so the nodes may drop their responses, and refuse them.
 */
export const LANE_MARK = "7aceac";

/** Returns the idempotency key of a lane for a time, in milliseconds since the Unix epoch. */
export function idempotencyKeyInLane(laneId: string, timeMs: number): string {
  // Every update needs a key, and V8 prints small integers much faster than large ones.
  const high = toHex(Math.floor(timeMs / 2 ** 24), 6);
  const low = toHex(timeMs % 2 ** 24, 6);
  const rest = LANE_MARK + laneId;
  return `${high}${low.slice(0, 2)}-${low.slice(2)}-${rest.slice(0, 4)}-${rest.slice(4, 8)}-${rest.slice(8)}`;
}

function toHex(integer: number, length: number): string {
  return integer.toString(16).padStart(length, "0");
}
