// What makes a write safe to repeat. Each sending of a write is a *copy*, and all its copies carry
// the same *tag*. A tag contains a time, so that the nodes need not remember it for long.

/** Identifies the copies of one write. A write has at most one of the two fields. */
export interface RepeatTag {
  /** A UUIDv7 (RFC 9562). It makes the write an atomic update, which is applied at most once. */
  idempotencyKey?: string | undefined;
  /**
   * The time of an unconditional write's version, in microseconds since the Unix epoch. A late copy
   * then cannot undo what was written after an earlier copy.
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
