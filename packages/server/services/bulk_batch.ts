import { type BatchOptions, DndError, PACED_TIMEOUT_MS } from "@dnd/api";
import { Backoff, sleep, SLICE_ENTRIES } from "@dnd/async";
import {
  ClientRequest,
  type ClientRequestOptions,
  type NetworkClient,
  type Operation,
  REJECTIONS,
  strictLevel,
} from "@dnd/replication";
import type { Core } from "../core/core.ts";
import { namespaceOf } from "../core/redaction.ts";
import { startBulkDelete } from "./audit.ts";
import { type ClientLimits, runBatch } from "./batch.ts";
import type { OperationResult } from "./batch_response.ts";

/** The caller of long work, and when it asked, by `performance.now()`. See overdue_writes.ts. */
export type Origin = Pick<ClientRequestOptions, "client" | "receivedAt">;

interface Options extends BatchOptions, Origin {
  limits?: ClientLimits;
  /** Called when an operation has its turn. If it throws, that error is the operation's result. */
  check?: (operation: Operation) => void;
  /** For a batch of deletes: called after each slice, with the number of keys that it deleted. */
  onDeleted?: (count: number) => void;
}

/**
 * Returns the client of a prefix delete that runs to its end even if the caller disconnects. The
 * caller may then write the keys again, so the delete stops at the first key that is newer than it.
 */
export function detachedClient(hasGivenUp: () => boolean, workStartedAt?: number): NetworkClient {
  return { hasBackpressure: true, hasLeft: () => false, hasGivenUp, workStartedAt };
}

/**
 * Runs unconditional writes of long work, such as an import, in paced slices. `timeoutMs` applies
 * to each slice once it has its turn. After a timeout or a failure of the cluster, no further slice
 * starts. Operations that are rejected with 429 are retried, for as long as the batch makes
 * progress and its client has not left. They never degrade, since nobody reads each result.
 *
 * @returns one result per operation, in the same order
 */
export async function runBulkBatch(
  core: Core,
  operations: readonly Operation[],
  options: Options = {},
): Promise<OperationResult[]> {
  const results: OperationResult[] = [];
  while (results.length < operations.length) {
    const slice = operations.slice(results.length, results.length + SLICE_ENTRIES);
    const sliceResults = await runSlice(core, slice, options);
    results.push(...sliceResults);
    options.onDeleted?.(sliceResults.filter(({ write }) => write?.existed === true).length);

    const failure = results.find(({ status }) => status === 429 || status >= 500)?.error;
    if (failure !== undefined) {
      const error = new DndError(failure.code, failure.message, { outcome: "not-applied" });
      return operations.map((_, index) => results[index] ?? { status: error.status, error });
    }
  }
  return results;
}

/**
 * Runs and records one page of a prefix delete that a client drives. The request does not
 * name the prefix, so the record has the namespaces of the keys.
 */
export async function runDeleteBatch(
  core: Core,
  deletes: readonly Operation[],
  { caller, ...options }: Options & { caller: string },
): Promise<OperationResult[]> {
  if (deletes.length === 0) {
    return [];
  }

  const namespaces = new Set(deletes.map(({ key }) => namespaceOf(key)));
  const record = startBulkDelete(core, {
    operation: "A batch of a prefix delete",
    prefixes: namespaces.has("") ? [] : [...namespaces],
    caller,
  });
  try {
    const results = await runBulkBatch(core, deletes, { ...options, onDeleted: record.onDeleted });
    record.end(results.every(({ error }) => error === undefined) ? "completed" : "failed");
    return results;
  } catch (error) {
    record.end("failed");
    throw error;
  }
}

async function runSlice(
  core: Core,
  operations: readonly Operation[],
  options: Options,
): Promise<OperationResult[]> {
  const w = strictLevel(options.w);
  const { signal, client, receivedAt, limits, timeoutMs = PACED_TIMEOUT_MS } = options;
  const results: OperationResult[] = [];
  const pending = new Map(operations.entries());
  let backoff = new Backoff(timeoutMs);
  const parse = (operation: Operation) => {
    options.check?.(operation);
    return operation;
  };
  const attempt = () => {
    const request = new ClientRequest<never>({
      timeoutMs,
      signal,
      client,
      receivedAt,
      priority: "unpaced",
    });
    return runBatch(core, [...pending.values()], parse, { w, request, limits });
  };
  // Earlier slices have been applied, so an overload must not refuse the request as a whole.
  const rejectEach = (thrown: unknown): OperationResult[] => {
    const error = REJECTIONS.overloaded;
    if (thrown !== error) {
      throw thrown;
    }
    return Array.from(pending, () => ({ status: error.status, error }));
  };

  while (pending.size > 0) {
    const attemptResults = await core.replicator.coordinator
      .paceWrites(attempt, signal)
      .catch(rejectEach);

    const indexes = [...pending.keys()];
    for (const [position, result] of attemptResults.entries()) {
      const index = indexes[position] as number;
      if (!isRejected(result)) {
        results[index] = result;
        pending.delete(index);
        backoff = new Backoff(timeoutMs);
      }
    }

    const rejection = attemptResults.find(isRejected);
    if (rejection === undefined) {
      continue;
    }
    const delayMs = backoff.nextDelayMs();
    if (delayMs === undefined || client?.hasLeft() === true) {
      return operations.map((_, index) => results[index] ?? rejection);
    }
    // If the signal aborts the wait, the next attempt throws its reason.
    await sleep(delayMs, signal);
  }

  return results;
}

function isRejected({ error }: OperationResult): boolean {
  return error?.code === "too-many-requests" && error.outcome === "not-applied";
}
