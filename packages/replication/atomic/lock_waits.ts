// What a proposer does if its Prepare finds the lock or the unlock of a transaction.
import { versionTime } from "@dnd/store/replica";
import type { CurrentState } from "../paxos/current_state.ts";
import { type Settler, withReceipts } from "../paxos/transaction.ts";

/** Is called at the start of each wait for the lock that a transaction has on a key. */
export type OnLockWait = (key: string, ended: Promise<unknown>) => void;

/** Remembers what the earlier rounds of one proposer have met. */
export class LockWaits {
  readonly #settler: Settler;
  readonly #signal: AbortSignal;
  readonly #onWait: OnLockWait | undefined;
  readonly #endedRecords = new Set<string>();
  readonly #seenUnlocks = new Set<string>();

  constructor(settler: Settler, signal: AbortSignal, onWait?: OnLockWait) {
    this.#settler = settler;
    this.#signal = signal;
    this.#onWait = onWait;
  }

  /**
   * Returns the state to build on. The votes may predate a transaction's commit, unless that was
   * known to have ended before they were requested, so the proposer may have to prepare again.
   * For several keys, call this for all of them in the same step.
   */
  async resolve(
    key: string,
    ballot: string,
    current: CurrentState,
  ): Promise<CurrentState | "prepare-again"> {
    const { lock, missedUnlock } = current;
    // Votes can span a commit: one is from before it, and another has the unlock, but has missed
    // the entry. If that happens again, the entry has been purged.
    if (missedUnlock !== undefined && !this.#seenUnlocks.has(missedUnlock + key)) {
      this.#seenUnlocks.add(missedUnlock + key);
      return "prepare-again";
    }
    if (lock === undefined) {
      return current;
    }

    if (!this.#endedRecords.has(lock.record)) {
      const ended = this.#settler.awaitEnd(lock, this.#signal);
      this.#onWait?.(key, ended);
      await ended;
      this.#endedRecords.add(lock.record);
      return "prepare-again";
    }

    // The unlock has not come, so this proposer must carry the decision's receipts on.
    const decided = await this.#settler.findReceipts(lock.record, this.#signal);
    const ofKey = decided.find((each) => each.key === key);
    return { ...current, receipts: withReceipts(current.receipts, ofKey, versionTime(ballot)) };
  }
}
