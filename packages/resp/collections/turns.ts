// The store completes many reads at once. If each went on to parse a large collection and to build
// its reply, a pool of connections would hold the event loop for the sum of them. Such reads
// therefore take turns, one in each iteration of the loop.
import { nextIteration } from "@dnd/async";
import { typeOf } from "../commands/types.ts";
import type { StoredValue } from "../host.ts";

const SMALL_COLLECTION_BYTES = 16 * 1024;

/** A waiting read holds its value. Beyond this total, reads skip the wait to free their memory. */
const MAX_WAITING_BYTES = 64 * 1024 * 1024;

// A process has one event loop, so all its nodes share the turns.
let lastTurn = Promise.resolve();
let waitingBytes = 0;

export function needsTurn(stored: StoredValue): boolean {
  const { length } = stored.value;
  return (
    length > SMALL_COLLECTION_BYTES &&
    typeOf(stored) !== "string" &&
    waitingBytes + length <= MAX_WAITING_BYTES
  );
}

export async function awaitTurn({ value: { length } }: StoredValue): Promise<void> {
  waitingBytes += length;
  lastTurn = lastTurn.then(() => nextIteration());
  await lastTurn;
  waitingBytes -= length;
}
