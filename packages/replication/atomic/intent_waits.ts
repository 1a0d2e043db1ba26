// What a proposer does if its Prepare finds the intent or the resolution of a transaction.
import { versionTime } from "@dnd/store/replica";
import type { CurrentState } from "../paxos/current_state.ts";
import { type Settler, withReceipts } from "../paxos/transaction.ts";

/** Is called at the start of each wait for the intent that a transaction has on a key. */
export type OnIntentWait = (key: string, ended: Promise<unknown>) => void;

/** Whether a state needs {@linkcode IntentWaits.findBase} before a round can build on it. */
export function hasMetTransaction({ intent, missedResolution }: CurrentState): boolean {
  return intent !== undefined || missedResolution !== undefined;
}

/** Remembers what the earlier rounds of one proposer have met. */
export class IntentWaits {
  readonly #settler: Settler;
  readonly #signal: AbortSignal;
  readonly #onWait: OnIntentWait | undefined;
  readonly #endedRecords = new Set<string>();
  readonly #seenResolutions = new Set<string>();

  constructor(settler: Settler, signal: AbortSignal, onWait?: OnIntentWait) {
    this.#settler = settler;
    this.#signal = signal;
    this.#onWait = onWait;
  }

  /**
   * Returns the state to build on. The votes may predate a transaction's commit, unless that was
   * known to have ended before they were requested, so the proposer may have to prepare again.
   * For several keys, call this for all of them in the same step.
   */
  async findBase(
    key: string,
    ballot: string,
    current: CurrentState,
  ): Promise<CurrentState | "prepare-again"> {
    const { intent, missedResolution } = current;
    // Votes can span a commit: one is from before it, and another has the resolution, but has
    // missed the entry. If that happens again, the entry has been purged.
    if (missedResolution !== undefined && !this.#seenResolutions.has(missedResolution + key)) {
      this.#seenResolutions.add(missedResolution + key);
      return "prepare-again";
    }
    if (intent === undefined) {
      return current;
    }

    if (!this.#endedRecords.has(intent.record)) {
      const ended = this.#settler.awaitEnd(intent, this.#signal);
      this.#onWait?.(key, ended);
      await ended;
      this.#endedRecords.add(intent.record);
      return "prepare-again";
    }

    // The resolution has not come, so this proposer must carry the decision's receipts on.
    const decided = await this.#settler.findReceipts(intent.record, this.#signal);
    const ofKey = decided.find((each) => each.key === key);
    return { ...current, receipts: withReceipts(current.receipts, ofKey, versionTime(ballot)) };
  }
}
