// A transaction takes the operations of a batch, and has its results. The coordinator validates the
// operations, and applies all or none (replication/paxos/transaction.ts).
import {
  atIndex,
  checkKeyText,
  type ConsistencyLevel,
  DndError,
  isReadOnly,
  mapOperations,
  rethrowUnapplied,
} from "@dnd/api";
import type { Entry } from "@dnd/protocol";
import {
  type ClientRequest,
  type TransactionOperation,
  type TransactionResult,
  valueBytesOf,
  type WriteAck,
} from "@dnd/replication";
import type { Trace } from "../core/activity/trace.ts";
import type { Core } from "../core/core.ts";
import { checkOperationCount } from "./batch.ts";
import { type OperationResult, toFailedResult, toWriteResult } from "./batch_response.ts";
import { keyNotFoundError } from "./errors.ts";
import { runOnCoordinator } from "./execute.ts";

interface Options {
  w?: ConsistencyLevel | undefined;
  idempotencyKey?: string | undefined;
  request: ClientRequest<Trace>;
}

/**
 * Runs a transaction, and returns one result for each input.
 *
 * @param parse converts and authorizes one input. All are parsed before any key is touched.
 * @throws {DndError} with an `index`, if an operation is invalid or fails
 * @throws the reason of the caller's signal, if that signal aborts
 */
export async function runTransaction<Input>(
  core: Core,
  inputs: readonly Input[],
  parse: (input: Input, index: number) => TransactionOperation,
  { w, idempotencyKey, request }: Options,
): Promise<OperationResult[]> {
  checkOperationCount(core, "transaction", inputs.length);
  const operations = mapOperations(inputs, (input, index) => {
    const operation = parse(input, index);
    checkKeyText(operation.key);
    return operation;
  });

  const { trace } = request;
  operations.forEach((operation) => core.activity.countKey(operation.key, isReadOnly(operation)));
  if (trace !== undefined) {
    trace.command = `transaction of ${operations.length}`;
    trace.key = operations[0]?.key;
    trace.recordValue(sumOf(operations, (each) => (each.op === "check" ? 0 : valueBytesOf(each))));
  }

  const { maxValueBytes } = core.settings;
  const running = runOnCoordinator(request, () =>
    core.replicator.coordinator.transact(operations, { w, idempotencyKey, maxValueBytes, request }),
  ).catch((error: unknown) => {
    // The coordinator knows a failed operation by its position.
    const index = error instanceof DndError ? error.index : undefined;
    throw index === undefined ? error : atIndex(error, index, operations[index]?.key);
  });
  const outcomes = await (operations.every(isReadOnly) ? running.catch(rethrowUnapplied) : running);

  const results = operations.map((operation, index) => toResult(operation, outcomes[index]));
  trace?.recordValue(sumOf(results, ({ entry }) => entry?.value?.length ?? 0));
  return results;
}

function toResult(operation: TransactionOperation, outcome: TransactionResult): OperationResult {
  if (operation.op === "check") {
    return { status: 200 };
  }
  if (operation.op !== "get") {
    return toWriteResult(operation, outcome as WriteAck);
  }
  return outcome === undefined
    ? toFailedResult(operation, keyNotFoundError(operation.key))
    : { status: 200, entry: outcome as Entry };
}

function sumOf<T>(items: readonly T[], sizeOf: (item: T) => number): number {
  return items.reduce((sum, item) => sum + sizeOf(item), 0);
}
