// What a client remembers of a search that has found no majority (majority_search.ts), so that not
// every call of an outage asks every node.
//
// A majority belongs to a partition. If five nodes are split three and two, no node has one for a
// list, although each key has one on some node. A failed search therefore stops only the searches
// of its own *scope*, unless it has shown that the client reaches no other node at all.
import { BUCKETS_PER_PARTITION, hashKey } from "@dnd/api";
import { performance } from "@dnd/async";
import type { CallDescription } from "./call.ts";

/** For this long after a failed search, the calls of its scope accept degraded answers. */
const MEMORY_MS = 1_000;

/** The searches that have failed lately. Times are by the monotonic clock. */
export class Outages {
  readonly #failedAtByScope = new Map<string | number, number>();
  #failedAt = -Infinity;
  #foundOneNodeAt = -Infinity;

  /** The time since any search has failed. */
  get ageMs(): number {
    return performance.now() - this.#failedAt;
  }

  /** Whether a search for this call would be in vain. */
  covers(call: CallDescription): boolean {
    if (this.ageMs >= MEMORY_MS) {
      return false;
    }
    const failedAt = this.#failedAtByScope.get(scopeOf(call)) ?? -Infinity;
    return performance.now() - Math.max(failedAt, this.#foundOneNodeAt) < MEMORY_MS;
  }

  /** @param nodeCount how many nodes have responded to the search */
  record(calls: readonly CallDescription[], nodeCount: number): void {
    this.#failedAt = performance.now();
    if (nodeCount <= 1) {
      this.#foundOneNodeAt = this.#failedAt;
    }
    calls.forEach((call) => this.#failedAtByScope.set(scopeOf(call), this.#failedAt));
  }
}

export function partitionOf(key: string): number {
  return Math.floor(hashKey(key) / BUCKETS_PER_PARTITION);
}

function scopeOf({ key, action }: CallDescription): string | number {
  return key === undefined ? action : partitionOf(key);
}
