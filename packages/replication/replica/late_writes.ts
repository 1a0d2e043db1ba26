// Keeps a write that the network has held back from erasing the updates that were made meanwhile.
//
// An unconditional write supersedes every update that has missed it (version.ts in @dnd/store).
// If the link fails while the write is on its way, its coordinator answers as degraded, and the
// majority goes on without it. TCP or a proxy may still deliver it once the link is back.
//
// Such a write therefore has a *deadline*. A replica refuses it if it has voted in the key's
// partition since then. That is always safe: a coordinator that is still waiting sends the write
// again with a later deadline, so a slow link or a wrong clock costs only a round trip.
import { performance } from "@dnd/async";
import { PARTITION_COUNT, partitionOf } from "@dnd/protocol";
import type { Clock } from "@dnd/store/replica";

/** Less than the silence after which a write degrades, so the deadline passes before the answer. */
const FIRST_ALLOWANCE_MS = 500;

/** The coordinator's side: the deadline of one write. */
export class WriteDeadline {
  /** In whole milliseconds since the Unix epoch. */
  time: number;
  #allowanceMs = FIRST_ALLOWANCE_MS;

  constructor(clock: Clock) {
    this.time = Math.ceil(clock.now() + this.#allowanceMs);
  }

  /** Moves the deadline after a refusal. The allowance doubles, so that a slow link gets there. */
  extend(refusedAt: number): void {
    this.#allowanceMs *= 2;
    this.time = Math.max(this.time, refusedAt + this.#allowanceMs);
  }
}

/** The replica's side: when it has last voted in each partition. */
export class VoteTimes {
  readonly #clock: Clock;
  /** By the monotonic clock. A previous process may have voted until this one started. */
  readonly #votedAt = new Float64Array(PARTITION_COUNT).fill(performance.now());

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Call it before the votes are queued. A write that is not refused then reaches the disk first.
   */
  record(messages: readonly { key: string }[]): void {
    const now = performance.now();
    for (const { key } of messages) {
      this.#votedAt[partitionOf(key)] = now;
    }
  }

  hasVotedSince(key: string, deadline: number): boolean {
    const overdueMs = this.#clock.now() - deadline;
    return overdueMs > 0 && performance.now() - (this.#votedAt[partitionOf(key)] ?? 0) < overdueMs;
  }
}
