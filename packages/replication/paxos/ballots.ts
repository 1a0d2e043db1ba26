// How a proposer chooses ballots and paces its retries. The pacing does not affect safety.
//
// A ballot is a timestamp, so of two competing rounds the later one wins, and a proposer far from
// the replicas would always lose to those nearby. A proposer that keeps being outbid therefore
// dates its ballot ahead, by more each time. Until that time has come, the Prepares of the
// others are refused without disturbing it, and they wait. The ballot acts as a short reservation,
// and the proposer that has lost most often gets the longest.
//
// Reservations and the random backoff are capped, but a round can take longer than either cap:
// values may be large, disks slow and replicas distant. Proposers that retry sooner than a round
// takes outbid each other forever (Lamport, "Paxos Made Simple", section 2.4). A proposer whose
// Accept is refused therefore also waits for as long as a round takes, which leaves the higher
// ballot the time to finish.
import type { Vote } from "@dnd/protocol";
import { assertInvariant, secondStamp, versionTime } from "@dnd/store/replica";

/**
 * How many rounds a proposer loses without making a reservation. It does not reserve at once,
 * because a reservation keeps blocking the other proposers after its round has ended.
 */
const CONFLICTS_BEFORE_RESERVING = 2;
const MAX_RESERVATION_MS = 1_000;

/**
 * The longest random backoff after the first conflict, as a multiple of the round's duration. It
 * shrinks with each further conflict, so that the proposer that has waited longest retries first.
 */
const FIRST_BACKOFF_ROUNDS = 12;
const MAX_BACKOFF_MS = 500;

/** A round that a higher ballot has ended. */
export interface Conflict {
  /** The stamp that has outbid the proposer. */
  highest: string;
  /** How many rounds the proposer has lost, including this one. */
  conflicts: number;
  roundMs: number;
  /** How long the Prepare took, or 0 if it was refused. */
  prepareMs: number;
  /** The same for the last earlier round whose Prepare has succeeded. Default: 0. */
  earlierPrepareMs?: number;
  /** The bounds of the current time, in milliseconds since the Unix epoch. */
  earliest: number;
  latest: number;
}

export interface Backoff {
  /** How far into the future the next ballot is dated. */
  leadMs: number;
  /** How long the proposer waits for its competitor. */
  competitorMs: number;
  /** The upper bound of a random wait that is added to `competitorMs`. */
  windowMs: number;
}

/** Returns the highest stamp in the votes of a quorum. Any lower ballot is outbid. */
export function highestStamp(votes: readonly Pick<Vote, "highestBallot" | "entry">[]): string {
  assertInvariant(votes.length > 0, "a quorum has at least one vote");

  // Include the second stamp of each stored entry. The ballot becomes the second stamp of the
  // result's version, so with a lower ballot the result would sort before the entry that it
  // replaces. First stamps do not matter, because the result inherits its own from that entry.
  return votes.reduce(
    (highest, { highestBallot, entry }) =>
      later(later(highest, highestBallot), secondStamp(entry?.version ?? "")),
    "",
  );
}

export function later(stamp: string, other = ""): string {
  return stamp > other ? stamp : other;
}

/** Whether a stamp is further ahead than a reservation and the drift of healthy clocks explain. */
export function isFromWrongClock(stamp: string, latest: number): boolean {
  return versionTime(stamp) > latest + 2 * MAX_RESERVATION_MS;
}

export function backoffAfter(conflict: Conflict): Backoff {
  const { highest, conflicts, roundMs, prepareMs, earliest, latest } = conflict;
  const reservedRounds = Math.max(0, conflicts - CONFLICTS_BEFORE_RESERVING) / 2;
  const reservationMs = Math.min(reservedRounds * roundMs, MAX_RESERVATION_MS);
  const windowMs = Math.min(
    Math.max(1, FIRST_BACKOFF_ROUNDS / conflicts) * roundMs,
    MAX_BACKOFF_MS,
  );
  const totalAheadMs = Math.max(0, versionTime(highest) - earliest);

  // Attribute the winning ballot's lead to clock skew, up to this node's uncertainty about the
  // time, and add that skew to the next ballot instead of waiting for it to pass. A competitor that
  // has sampled more clocks may use any time up to `latest`. All its ballots would then look like
  // reservations, and this proposer would never win.
  const skewMs = Math.min(totalAheadMs, latest - earliest);
  const aheadMs = totalAheadMs - skewMs;

  // If the winning ballot is further ahead than any reservation, date the next ballot equally far
  // ahead instead of waiting for that time. Such a ballot comes from a wrong clock.
  const isReservation = aheadMs <= MAX_RESERVATION_MS;
  const leadMs = skewMs + (isReservation ? reservationMs : aheadMs);

  // Estimate the competitor's round as twice the faster of this round's two phases. The slower
  // one may have waited for the end of an outage, and would make the backoff far too long.
  const phaseMs = Math.min(prepareMs, roundMs - prepareMs);
  // A Prepare that is slow twice is slow for the competitor too, as if it loads many values.
  const slowPrepareMs = Math.min(prepareMs, conflict.earlierPrepareMs ?? 0);
  const competitorMs = Math.max(isReservation ? aheadMs : 0, 2 * phaseMs, 2 * slowPrepareMs);
  return { leadMs, competitorMs, windowMs };
}
