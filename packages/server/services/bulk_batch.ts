import type { CallOptions } from "@dnd/api";
import { Backoff, sleep } from "@dnd/async";
import type { Core } from "../node/core.ts";
import { type BatchOptions, type Operation, type OperationResult, runBatch } from "./batch.ts";
import { withDeadline } from "./deadline.ts";

/** By default, an overloaded node may reject every operation for this long. */
const OVERLOAD_TIMEOUT_MS = 30_000;

export type BulkOptions = CallOptions & Pick<BatchOptions, "w" | "authorize">;

/**
 * Runs one batch of a long job, such as an import, and slows down while the node is overloaded.
 * Operations that are rejected with 429 are retried, for as long as the batch makes progress. An
 * operation starts only after the previous one on its key has its final result.
 *
 * @returns one result per operation, in the same order
 */
export async function runBulkBatch(
  core: Core,
  operations: readonly Operation[],
  options: BulkOptions = {},
): Promise<OperationResult[]> {
  const { w, authorize, signal, timeoutMs = OVERLOAD_TIMEOUT_MS } = options;
  const results: OperationResult[] = [];
  const pending = new Map(operations.entries());
  let backoff = new Backoff(timeoutMs);

  while (pending.size > 0) {
    const round = firstOfEachKey(pending);
    const roundResults = await withDeadline(
      (roundSignal) => runBatch(core, [...round.values()], { w, authorize, signal: roundSignal }),
      options,
    );

    const indexes = [...round.keys()];
    for (const [position, result] of roundResults.entries()) {
      const index = indexes[position] as number;
      if (!isRejected(result)) {
        results[index] = result;
        pending.delete(index);
        backoff = new Backoff(timeoutMs);
      }
    }

    const rejection = roundResults.find(isRejected);
    if (rejection === undefined) {
      continue;
    }
    const delayMs = backoff.nextDelayMs();
    if (delayMs === undefined) {
      return operations.map((_, index) => results[index] ?? rejection);
    }
    // If the signal aborts the wait, the next round throws its reason.
    await sleep(delayMs, signal);
  }

  return results;
}

function isRejected({ error }: OperationResult): boolean {
  return error?.code === "too-many-requests" && error.outcome === "not-applied";
}

function firstOfEachKey(operations: ReadonlyMap<number, Operation>): Map<number, Operation> {
  const keys = new Set<string>();
  const first = new Map<number, Operation>();
  for (const [index, operation] of operations) {
    if (!keys.has(operation.key)) {
      keys.add(operation.key);
      first.set(index, operation);
    }
  }
  return first;
}
