import type { BatchOptions } from "@dnd/api";
import { Backoff, sleep } from "@dnd/async";
import type { Operation } from "@dnd/replication";
import type { Core } from "../core/core.ts";
import { type OperationResult, runBatch } from "./batch.ts";

/** By default, an overloaded node may reject every operation for this long. */
const OVERLOAD_TIMEOUT_MS = 30_000;

/**
 * Runs one batch of a long job, such as an import, and slows down while the node is overloaded.
 * Operations that are rejected with 429 are retried, for as long as the batch makes progress.
 *
 * @returns one result per operation, in the same order
 */
export async function runBulkBatch(
  core: Core,
  operations: readonly Operation[],
  options: BatchOptions = {},
): Promise<OperationResult[]> {
  const { signal, timeoutMs = OVERLOAD_TIMEOUT_MS } = options;
  const results: OperationResult[] = [];
  const pending = new Map(operations.entries());
  let backoff = new Backoff(timeoutMs);

  while (pending.size > 0) {
    const roundResults = await runBatch(
      core,
      [...pending.values()],
      (operation) => operation,
      options,
    );

    const indexes = [...pending.keys()];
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
