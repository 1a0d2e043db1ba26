// Versions for a key that has neither an entry nor a tombstone. Everywhere else, a quorum operation
// takes its place in the order from the version that it has read. Here only the clocks are left.
//
// A read-modify-write that finds the key absent must sort before any PUT that it has missed. It
// therefore builds on an imaginary tombstone from the past. A node that has restarted and reaches
// only one peer cannot tell which of two clocks is wrong, so the tombstone goes by the earlier
// clock, and the PUT by the later one.
import { sleep } from "@dnd/async";
import { type Clock, nextVersion } from "@dnd/store/replica";
import type { NodeContext } from "../context.ts";

/** Before any write that is still in flight, and after any tombstone that has been purged. */
const ABSENT_KEY_AGE_MS = 30 * 60_000;

/** A PUT keeps its own time unless that is this far behind, so mere drift changes nothing. */
const MAX_WRITE_AGE_MS = 10 * 60_000;

const POLL_INTERVAL_MS = 20;

/** Waits until this node knows the time of a peer, unless none is alive. */
export async function awaitSecondClock(
  { map, placement }: NodeContext,
  signal: AbortSignal,
): Promise<void> {
  while (map.clock.isAlone && placement.livePeers.length > 0 && !signal.aborted) {
    await sleep(POLL_INTERVAL_MS);
  }
}

/** The version of the imaginary tombstone. */
export function absentVersion(clock: Clock): string {
  return nextVersion(clock.earliest() - ABSENT_KEY_AGE_MS);
}

/** The version of a quorum PUT or DELETE that has found nothing to supersede. */
export function firstVersion(clock: Clock, requestedAt: number): string {
  return nextVersion(Math.max(requestedAt, clock.latest() - MAX_WRITE_AGE_MS));
}
