// Keeps the records of transactions from shrinking while a backup runs (paxos/shrinking.ts).
import { clearInterval, performance, setInterval, withTimeout } from "@dnd/async";
import type { NodeContext } from "../context.ts";
import { replicate } from "../coordinator/replicate.ts";
import { BALLOT_LIFETIME_MS } from "../paxos/registers.ts";
import { PIN_MARGIN_MS, PIN_MS, pinEntries } from "../paxos/shrinking.ts";

const RENEWAL_INTERVAL_MS = PIN_MS / 5;

export class BackupPin {
  readonly #context: NodeContext;
  #renewal: NodeJS.Timeout | undefined;

  constructor(context: NodeContext) {
    this.#context = context;
  }

  /**
   * Places a pin, and renews it until it is released, or no journal can reach back to its start.
   * Returns undefined if no majority has stored it.
   */
  static async place(context: NodeContext): Promise<BackupPin | undefined> {
    const pin = new BackupPin(context);
    const renew = () => pin.extend(context.map.clock.now() + PIN_MS);
    if (!(await renew())) {
      return undefined;
    }

    const endsAt = performance.now() + BALLOT_LIFETIME_MS;
    pin.#renewal = setInterval(
      () => (performance.now() < endsAt ? void renew() : pin.release()),
      RENEWAL_INTERVAL_MS,
    ).unref();
    return pin;
  }

  /** Makes the pin last until a time, even if it is released. Returns whether that has worked. */
  async extend(until: number): Promise<boolean> {
    const entries = pinEntries(this.#context.map.clock.now(), until);
    const store = (signal: AbortSignal) => {
      const consistency = { level: "quorum", signal } as const;
      return Promise.all(entries.map((entry) => replicate(this.#context, entry, consistency)));
    };
    // The cause of a failure does not matter. If a record shrinks too early, the journal fails.
    return withTimeout(store, { timeoutMs: PIN_MARGIN_MS }).then(
      () => true,
      () => false,
    );
  }

  /** Lets the pin run out. */
  release(): void {
    clearInterval(this.#renewal);
  }
}
