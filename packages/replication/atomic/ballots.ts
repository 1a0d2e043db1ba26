// How a proposer chooses ballots and paces its retries. None of this affects safety.
//
// A ballot is a timestamp, so of two competing rounds the later one wins, and a proposer far from
// the replicas would always lose to those nearby. A proposer that keeps being outbid therefore
// dates its ballot ahead, by more each time. Until that time has come, the Prepares of the
// others are refused without disturbing it, and they wait. The ballot acts as a short reservation,
// and the proposer that has lost most often gets the longest.
//
// Reservations and the random backoff have limits, but a round has none: values may be large, disks
// slow and replicas distant. Proposers that retry sooner than a round takes outbid each other
// forever (Lamport, "Paxos Made Simple", section 2.4). A proposer whose Accept is refused therefore
// also waits for as long as a round takes, which leaves the higher ballot the time to finish.
import { sleep } from "@dnd/async";
import type { Vote } from "@dnd/protocol";
import { type Clock, secondStamp, nextVersion, versionTime } from "@dnd/store/replica";

/** A reservation leaves the key idle once its round has ended, so the first retries make none. */
const CONFLICTS_BEFORE_RESERVING = 2;
const MAX_RESERVATION_MS = 1_000;

/** The backoff shrinks with each conflict, so that whoever has waited longest retries first. */
const FIRST_BACKOFF_ROUNDS = 12;
const MAX_BACKOFF_MS = 500;

/** The ballots of one proposer for one batch. */
export class Ballots {
  readonly #clock: Clock;
  readonly #signal: AbortSignal;
  #current = "";
  #highestSeen: string | undefined;
  /** How far ahead of the time the next ballot is dated. */
  #leadMs = 0;
  #conflicts = 0;
  #startedAt = 0;
  /** How long the Prepare of the current ballot took, or 0 until it has succeeded. */
  #prepareMs = 0;

  /** @param signal ends a backoff early */
  constructor(clock: Clock, signal: AbortSignal) {
    this.#clock = clock;
    this.#signal = signal;
  }

  next(): string {
    this.#startedAt = performance.now();
    this.#prepareMs = 0;
    this.#current = nextVersion(this.#clock.earliest() + this.#leadMs, this.#highestSeen);
    return this.#current;
  }

  /** Returns false if the votes are all in favour of the current ballot, and otherwise waits. */
  async backOffIfOutbid(votes: readonly Vote[]): Promise<boolean> {
    // The result would sort before a state with a greater second stamp. The first stamp is that of
    // a plain write, which the result inherits, so a plain write never competes with a proposer.
    const stamps = votes.flatMap(({ highestBallot, entry }) => [
      highestBallot,
      secondStamp(entry?.version ?? ""),
    ]);
    const highest = stamps.reduce((a, b) => (a > b ? a : b));
    const roundMs = Math.max(1, performance.now() - this.#startedAt);
    if (highest <= this.#current) {
      this.#prepareMs = roundMs;
      return false;
    }

    this.#highestSeen = highest;
    const conflicts = ++this.#conflicts;
    const reservedRounds = Math.max(0, conflicts - CONFLICTS_BEFORE_RESERVING) / 2;
    const reservationMs = Math.min(reservedRounds * roundMs, MAX_RESERVATION_MS);
    const windowMs = Math.min(
      Math.max(1, FIRST_BACKOFF_ROUNDS / conflicts) * roundMs,
      MAX_BACKOFF_MS,
    );
    const earliest = this.#clock.earliest();
    const totalAheadMs = Math.max(0, versionTime(highest) - earliest);

    // A competitor that knows more clocks than this node may go by any time up to the latest.
    // Waiting for such ballots would never end, so this proposer dates its own as far ahead
    // instead.
    const skewMs = Math.min(totalAheadMs, this.#clock.latest() - earliest);
    const aheadMs = totalAheadMs - skewMs;

    // A stamp that is too far ahead to be a reservation comes from a wrong clock, and is followed.
    const isReservation = aheadMs <= MAX_RESERVATION_MS;
    this.#leadMs = skewMs + (isReservation ? reservationMs : aheadMs);

    // The slower of a round's two phases may only have waited for the end of an outage.
    const phaseMs = Math.min(this.#prepareMs, roundMs - this.#prepareMs);
    const competitorMs = Math.max(isReservation ? aheadMs : 0, 2 * phaseMs);
    await sleep(competitorMs + Math.random() * windowMs, this.#signal);
    return true;
  }
}
