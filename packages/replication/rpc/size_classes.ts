// The thresholds of a value's size. Writes, votes, fetches and rounds queue with others of their
// size, so that none waits behind a much larger one.

/** A value up to this size travels with its header, because a second request would cost more. */
export const TINY_VALUE_BYTES = 1024;

/** A value up to this size is small: its transfer time is negligible on any supported link. */
export const SMALL_VALUE_BYTES: number = 16 * 1024;

/** A value above this size is large. */
export const MEDIUM_VALUE_BYTES: number = 128 * 1024;
