// Keeps the records of transactions from shrinking while a backup runs (paxos/shrinking.ts).
import { clearInterval, performance, setInterval, withTimeout } from "@dnd/async";
import type { NodeContext } from "../context.ts";
import { replicate } from "../coordinator/replicate.ts";
import { BALLOT_LIFETIME_MS } from "../paxos/registers.ts";
import { PIN_MARGIN_MS, PIN_MS, pinEntries } from "../paxos/shrinking.ts";

const RENEWAL_INTERVAL_MS = PIN_MS / 5;

export interface BackupPin {
  /** Makes the pin last until a time, even if it is released. Returns whether that has worked. */
  extend(until: number): Promise<boolean>;
  /** Lets the pin run out. */
  release(): void;
}

/**
 * Places a pin, and renews it until it is released, or no journal can reach back to its start.
 * Returns undefined if no majority has stored it.
 */
export async function placePin(context: NodeContext): Promise<BackupPin | undefined> {
  const extend = (until: number) => storePin(context, until);
  const renew = () => extend(context.map.clock.now() + PIN_MS);
  if (!(await renew())) {
    return undefined;
  }

  const endsAt = performance.now() + BALLOT_LIFETIME_MS;
  const release = () => clearInterval(renewal);
  const renewOrRelease = () => (performance.now() < endsAt ? void renew() : release());
  const renewal = setInterval(renewOrRelease, RENEWAL_INTERVAL_MS).unref();
  return { extend, release };
}

async function storePin(context: NodeContext, until: number): Promise<boolean> {
  const entries = pinEntries(context.map.clock.now(), until);
  const store = (signal: AbortSignal) =>
    Promise.all(entries.map((entry) => replicate(context, entry, { level: "quorum", signal })));
  // The cause of a failure does not matter. If a record shrinks too early, the journal fails.
  return withTimeout(store, { timeoutMs: PIN_MARGIN_MS }).then(
    () => true,
    () => false,
  );
}
