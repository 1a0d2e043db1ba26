import { setImmediate } from "node:timers/promises";
import type { Core } from "../node/core.ts";
import {
  type BatchOptions,
  createRunner,
  type Operation,
  OPERATIONS_PER_TICK,
  readsValue,
} from "./batch.ts";
import { mustBeResent, runRound, type StartOperation, type StreamResult } from "./key_round.ts";

/** A streamed batch that has finished no operation for this long declines those that still wait. */
const STALL_MS = 250;

/** Receives the result of the operation at `index`, or learns that it was declined. */
export type ResultListener = (index: number, result: StreamResult) => void;

/**
 * Runs a batch whose operations belong to independent callers, and reports each result as soon as
 * it is ready. Unlike {@linkcode runBatch}:
 *
 * - It declines what would hold others up or be held up: the read of a large value, and operations
 *   that wait for their turn to read while the batch is stalled.
 * - After an operation that is declined, or that may be retried, the later ones on its key do not
 *   start, so the caller can send them all again in order.
 * - Operations on one key overlap where their order allows it, so that a hot key takes few rounds.
 */
export async function streamBatch(
  core: Core,
  operations: readonly Operation[],
  { onResult, ...options }: BatchOptions & { onResult: ResultListener },
): Promise<void> {
  const { run, schedule, limiter } = createRunner(core, options, { isStreamed: true });
  let isStalled = false;
  const stallTimer = setTimeout(() => {
    isStalled = true;
    limiter.lift();
  }, STALL_MS);

  const runOrDecline: StartOperation = async (operation, predecessor) => {
    if (isStalled && readsValue(operation) && predecessor?.written === undefined) {
      return "declined";
    }
    const result = await run(operation, predecessor);
    stallTimer.refresh();
    return result.error?.code === "body-too-large" ? "declined" : result;
  };

  let startedCount = 0;
  const start: StartOperation = (operation, predecessor) => {
    startedCount++;
    if (predecessor?.written !== undefined) {
      return runOrDecline(operation, predecessor);
    }
    return schedule(operation, () => runOrDecline(operation, predecessor));
  };

  const runKey = async ({ waiting, indexes }: KeyOperations) => {
    const report = (result: StreamResult) => onResult(indexes.shift() as number, result);

    while (waiting.length > 0) {
      const results = await runRound(waiting, start, options);
      waiting.splice(0, results.length);
      results.forEach(report);

      const blocker = results.find(mustBeResent);
      if (blocker !== undefined) {
        // Only a write can share the failure of another one.
        const isFailedWrite = blocker !== "declined" && blocker.error?.outcome !== undefined;
        waiting.forEach(({ op }) => report(isFailedWrite && op !== "get" ? blocker : "declined"));
        return;
      }
    }
  };

  const keys: Promise<void>[] = [];
  for (const keyOperations of groupByKey(operations)) {
    keys.push(runKey(keyOperations));
    if (startedCount >= OPERATIONS_PER_TICK) {
      await setImmediate();
      startedCount = 0;
    }
  }
  await Promise.all(keys).finally(() => clearTimeout(stallTimer));
}

/** The operations on one key that have no result yet, and their indexes in the batch. */
interface KeyOperations {
  waiting: Operation[];
  indexes: number[];
}

function groupByKey(operations: readonly Operation[]): Iterable<KeyOperations> {
  const groups = new Map<string, KeyOperations>();
  for (const [index, operation] of operations.entries()) {
    const group = groups.get(operation.key) ?? { waiting: [], indexes: [] };
    groups.set(operation.key, group);
    group.waiting.push(operation);
    group.indexes.push(index);
  }
  return groups.values();
}
