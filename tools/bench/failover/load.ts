// Each worker awaits one call at a time, as a request handler does. It makes a short *series* of
// calls of one kind on a key of its own, and then takes a new key. Nothing overwrites the evidence,
// so the final value of each key shows what became of its calls. audit.ts interprets it.
import assert from "node:assert/strict";
import { setTimeout } from "node:timers/promises";
import { withTimeout } from "@dnd/async";
import type { Store } from "./systems/system.ts";

export type Operation = "get" | "put" | "increment" | "compare-and-set" | "transaction";

/** The workers that share a store. */
export const WORKERS: readonly Operation[] = [
  "get",
  "put",
  "put",
  "increment",
  "increment",
  "compare-and-set",
];

/** There are fewer of these, because a transaction costs as much as several other calls. */
export const TRANSACTION_WORKERS: readonly Operation[] = ["transaction", "transaction"];

const SERIES_LENGTH = 10;

/** Without a pause, the load would saturate the machine, and calls would wait for the CPU. */
const PAUSE_MS = 10;

/** Some clients wait forever by default, which no application does. */
export const CALL_TIMEOUT = { timeoutMs: 15_000 };

/** What the key of a reader holds. */
const READ_VALUE = 42;

/** Times count from the start of the fault, and are negative before it. */
export interface Call {
  startedAtMs: number;
  endedAtMs: number;
  /** `refused` is a compare-and-set that has reported a conflict, although it has no rival. */
  outcome: "acknowledged" | "failed" | "refused";
  error?: string;
}

export interface Series {
  operation: Operation;
  key: string;
  calls: Call[];
}

export interface Schedule {
  /** When the fault starts, by `performance.now()`. */
  faultAt: number;
  /** Stops the worker after its current call. */
  signal: AbortSignal;
}

/** Makes the call at a position of a series. Resolves to false if the store has refused it. */
type Caller = (position: number) => Promise<boolean>;

/** Makes calls until the signal aborts. All keys of the worker start with its name. */
export async function runWorker(
  store: Store,
  { name, operation }: { name: string; operation: Operation },
  { faultAt, signal }: Schedule,
): Promise<Series[]> {
  if (operation === "get") {
    await store.put(name, READ_VALUE);
  }

  const history: Series[] = [];
  const isRunning = () => !signal.aborted;
  while (isRunning()) {
    const key = operation === "get" ? name : `${name}/${history.length}`;
    const caller = createCaller(store, operation, key);
    const calls: Call[] = [];
    history.push({ operation, key, calls });

    while (calls.length < SERIES_LENGTH && isRunning()) {
      const call = await record(() => caller(calls.length), faultAt);
      calls.push(call);
      await setTimeout(PAUSE_MS);

      // The worker no longer knows what to compare with.
      if (operation === "compare-and-set" && !isAcknowledged(call)) {
        break;
      }
    }
  }
  return history;
}

/** A write stores its position. An increment has a decimal digit of the counter to itself. */
function createCaller(store: Store, operation: Operation, key: string): Caller {
  let version: string | undefined;

  return async (position) => {
    switch (operation) {
      case "get":
        assert.equal(await store.get(key), READ_VALUE, `A read of "${key}" had a wrong value`);
        return true;
      case "put":
        await store.put(key, position);
        return true;
      case "increment":
        await store.increment(key, 10 ** position);
        return true;
      case "compare-and-set":
        version = await store.compareAndSet(key, position, version);
        return version !== undefined;
      case "transaction":
        assert(store.incrementBoth !== undefined, "The store has no transactions");
        await store.incrementBoth([key, twinOf(key)], 10 ** position);
        return true;
    }
  };
}

async function record(call: () => Promise<boolean>, faultAt: number): Promise<Call> {
  const now = () => Math.round(performance.now() - faultAt);
  const startedAtMs = now();
  try {
    const isAccepted = await withTimeout(call(), CALL_TIMEOUT);
    return { startedAtMs, endedAtMs: now(), outcome: isAccepted ? "acknowledged" : "refused" };
  } catch (error) {
    return { startedAtMs, endedAtMs: now(), outcome: "failed", error: String(error) };
  }
}

/** Returns the second key of a series of transactions, which must end with the same value. */
export function twinOf(key: string): string {
  return `${key}/twin`;
}

export function isAcknowledged({ outcome }: Call): boolean {
  return outcome === "acknowledged";
}

export function latencyMsOf({ startedAtMs, endedAtMs }: Call): number {
  return endedAtMs - startedAtMs;
}
