// Applies the rules of paxos/ballots.ts with real clocks, timers and random numbers.
import { performance, sleep } from "@dnd/async";
import type { Vote } from "@dnd/protocol";
import { type Clock, nextVersion } from "@dnd/store/replica";
import { type Backoff, backoffAfter, highestStamp } from "../paxos/ballots.ts";

/** Chooses the ballots for one batch of updates, and backs off when one is outbid. */
export class Ballots {
  readonly #clock: Clock;
  readonly #signal: AbortSignal;
  readonly #onRetry: (() => void) | undefined;
  #current = "";
  #highestSeen: string | undefined;
  /** How far into the future the next ballot is dated. */
  #leadMs = 0;
  #conflicts = 0;
  #startedAt = 0;
  /** How long the Prepare of the current ballot took, or 0 until it has succeeded. */
  #prepareMs = 0;
  #earlierPrepareMs = 0;

  /**
   * @param signal ends a backoff early
   * @param onRetry is called after each backoff
   */
  constructor(clock: Clock, signal: AbortSignal, onRetry?: () => void) {
    this.#clock = clock;
    this.#signal = signal;
    this.#onRetry = onRetry;
  }

  get wasOutbid(): boolean {
    return this.#conflicts > 0;
  }

  next(): string {
    this.#startedAt = performance.now();
    this.#earlierPrepareMs = this.#prepareMs || this.#earlierPrepareMs;
    this.#prepareMs = 0;
    this.#current = nextVersion(this.#clock.earliest() + this.#leadMs, this.#highestSeen);
    return this.#current;
  }

  /** Whether a vote shows a higher ballot. The caller must then back off. */
  isOutbid(votes: readonly Vote[]): boolean {
    const highest = highestStamp(votes);
    if (highest <= this.#current) {
      this.recordPrepare();
      return false;
    }
    this.exceed(highest);
    return true;
  }

  /** Notes that the Prepare of the current ballot has succeeded. */
  recordPrepare(): void {
    this.#prepareMs = this.#roundMs;
  }

  /** Waits after a round that a stamp has outbid, by default the one that `isOutbid` has found. */
  async backOff(highest: string = this.#highestSeen ?? ""): Promise<void> {
    const { competitorMs, windowMs } = this.#recordConflict(highest);
    await sleep(competitorMs + Math.random() * windowMs, this.#signal);
    this.#onRetry?.();
  }

  /**
   * Counts a round that has waited for an intent as a conflict. A series of transactions from
   * another node would otherwise never let this proposer make a reservation.
   */
  recordWait(): void {
    this.#recordConflict(this.#current);
    this.#onRetry?.();
  }

  /** Makes the next ballot higher than a stamp. */
  exceed(stamp: string): void {
    this.#highestSeen = stamp;
  }

  get #roundMs(): number {
    return Math.max(1, performance.now() - this.#startedAt);
  }

  #recordConflict(highest: string): Backoff {
    this.exceed(highest);
    const backoff = backoffAfter({
      highest,
      conflicts: ++this.#conflicts,
      roundMs: this.#roundMs,
      prepareMs: this.#prepareMs,
      earlierPrepareMs: this.#earlierPrepareMs,
      earliest: this.#clock.earliest(),
      latest: this.#clock.latest(),
    });
    this.#leadMs = backoff.leadMs;
    return backoff;
  }
}
