// The ballots of a transaction. An attempt has one for its record and for all of its keys, except
// those that a wrong clock has dated ahead. Each of these gets its own. If the common ballot outbid
// theirs, every transaction would pass the wrong time on to its other keys, and from there to more.
import type { Vote } from "@dnd/protocol";
import { type Clock, nextVersion } from "@dnd/store/replica";
import { highestStamp, isFromWrongClock } from "../../paxos/ballots.ts";
import { Ballots } from "../ballots.ts";

export class KeyBallots {
  /** The keys on which another node has been in the way. */
  readonly contendedKeys: Set<string> = new Set();
  readonly #clock: Clock;
  readonly #common: Ballots;
  /** The highest stamp of each key that is dated ahead, which is its ballot during an attempt. */
  readonly #ahead = new Map<string, string>();
  #ballot = "";
  /** The highest stamp of all other keys. */
  #highest = "";

  constructor(clock: Clock, signal: AbortSignal, onRetry?: () => void) {
    this.#clock = clock;
    this.#common = new Ballots(clock, signal, onRetry);
  }

  /** Begins an attempt, and returns the ballot of its record. */
  next(): string {
    for (const [key, highest] of this.#ahead) {
      this.#ahead.set(key, nextVersion(this.#clock.earliest(), highest));
    }
    this.#ballot = this.#highest = this.#common.next();
    return this.#ballot;
  }

  of(key: string): string {
    return this.#ahead.get(key) ?? this.#ballot;
  }

  /** Whether the votes on a key show a higher ballot. The next attempt then exceeds that. */
  isOutbid(key: string, votes: readonly Vote[]): boolean {
    const highest = highestStamp(votes);
    if (highest <= this.of(key)) {
      return false;
    }

    this.contendedKeys.add(key);
    if (this.#ahead.has(key) || isFromWrongClock(highest, this.#clock.latest())) {
      this.#ahead.set(key, highest);
    } else if (highest > this.#highest) {
      this.#highest = highest;
    }
    return true;
  }

  /** Notes that step 1 has succeeded. Its duration tells how long a competitor needs. */
  recordPrepare(): void {
    this.#common.recordPrepare();
  }

  /** Waits before the next attempt. */
  backOff(): Promise<void> {
    return this.#common.backOff(this.#highest);
  }

  /** Counts a conflict for an attempt that has already waited for the rounds on some keys. */
  recordWait(keys: readonly string[]): void {
    keys.forEach((key) => this.contendedKeys.add(key));
    this.#common.recordWait();
  }
}
