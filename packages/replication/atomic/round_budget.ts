// A round holds about ten copies of its key's value, in votes, proposals, messages and commits,
// however small its request is. Rounds on large values therefore take turns.
//
// The size comes from the key's header. A replica needs that row for the round anyway, and then
// finds it in its cache, so the lookup adds no read of the disk.
import { DndError } from "@dnd/api";
import { Semaphore } from "@dnd/async";
import type { NodeContext } from "../context.ts";
import { queryOne } from "../coordinator/read.ts";
import { valueSizeOf } from "../replica/replica.ts";
import { MEDIUM_VALUE_BYTES, SMALL_VALUE_BYTES } from "../size_classes.ts";

/** Medium and large values each have a budget of this size. Small values are not limited. */
const MAX_TOTAL_VALUE_BYTES = 4 * 1024 * 1024;

/**
 * How many concurrent rounds may skip the size lookup and the budget, so that the lookup adds no
 * latency under a light load.
 */
const MAX_UNMEASURED_ROUNDS = 4;

/** Limits the total size of the values that are being updated. */
export class RoundBudget {
  readonly #mediumBytes = new Semaphore(MAX_TOTAL_VALUE_BYTES);
  readonly #largeBytes = new Semaphore(MAX_TOTAL_VALUE_BYTES);
  readonly #keys = new Set<string>();
  #unmeasuredCount = 0;

  /** Whether a round for the key is waiting for a share of the budget, or holds one. */
  has(key: string): boolean {
    return this.#keys.has(key);
  }

  /** @throws {DndError} `timeout` if the signal aborts while the round is waiting for its turn */
  async run<T>(
    context: NodeContext,
    key: string,
    signal: AbortSignal,
    round: () => Promise<T>,
  ): Promise<T> {
    if (this.#unmeasuredCount < MAX_UNMEASURED_ROUNDS) {
      this.#unmeasuredCount++;
      return round().finally(() => this.#unmeasuredCount--);
    }

    // If the lookup fails, assume a small value. The round contacts the same replicas, and reports
    // the error if it persists.
    const size = await queryOne(context, key, signal).then(
      ({ record }) => (record === undefined ? 0 : valueSizeOf(record)),
      () => 0,
    );
    const bytes = size <= MEDIUM_VALUE_BYTES ? this.#mediumBytes : this.#largeBytes;
    try {
      if (size <= SMALL_VALUE_BYTES) {
        return await round();
      }
      this.#keys.add(key);
      return await bytes.run(round, { weight: size, signal });
    } catch (error) {
      if (signal.aborted && error === signal.reason) {
        throw new DndError("timeout", `Cannot update ${JSON.stringify(key)}: timed out`);
      }
      throw error;
    } finally {
      this.#keys.delete(key);
    }
  }
}
