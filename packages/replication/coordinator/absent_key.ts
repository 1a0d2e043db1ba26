// Versions for a key that has neither an entry nor a tombstone. A quorum operation normally derives
// its version from the one that it has read. For an absent key there is none, so only the clocks
// can order concurrent operations.
//
// An update that finds the key absent must sort before any PUT that it has missed, or it would
// overwrite that PUT without having seen it. It therefore builds on an imaginary tombstone from the
// past. A node that has restarted and reaches only one peer cannot tell which of their two clocks
// is wrong. To keep the order either way, the tombstone is dated by the earlier clock, and the PUT
// by the later one.
import { type Clock, nextVersion } from "@dnd/store/replica";

/**
 * The age of the imaginary tombstone. It must be older than any write that is still in flight, but
 * newer than any purged tombstone, so that the version of a recreated key does not go down.
 */
const ABSENT_KEY_AGE_MS = 30 * 60_000;

/**
 * How far the version of a key's first write may lag behind the later clock. This keeps the write
 * newer than the imaginary tombstone, while ordinary clock drift leaves its timestamp unchanged.
 */
const MAX_WRITE_AGE_MS = 10 * 60_000;

/** The version of the imaginary tombstone. */
export function absentVersion(clock: Clock): string {
  return nextVersion(clock.earliest() - ABSENT_KEY_AGE_MS);
}

/** The version of a quorum PUT or DELETE that has found nothing to supersede. */
export function firstVersion(clock: Clock, requestedAt: number): string {
  return nextVersion(Math.max(requestedAt, clock.latest() - MAX_WRITE_AGE_MS));
}
