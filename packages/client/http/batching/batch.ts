// A batch that the caller has formed. Each operation is a call of its own, so that only the failed
// ones are repeated.
//
// A repeat must not reorder the operations of a key. A read could see a later write of an earlier
// send, and a timestamp says nothing about an idempotency key. The batch is therefore split into
// *phases*, in each of which a key has at most one kind of write, and no write after a read.
import {
  type BatchOptions,
  checkLevel,
  DndError,
  kindOf,
  type OperationKind,
  parseDuration,
  type WireOperation,
  type WireResult,
} from "@dnd/api";
import type { Slot } from "../delivery/plan.ts";
import { Call } from "../failover/call.ts";
import { type KeyCall, operationCall } from "../key_call.ts";
import { reportIfDegraded, sendKeyCalls } from "../key_request.ts";
import type { AutoBatcher } from "./auto_batcher.ts";
import { sendInWindow } from "./request_window.ts";
import { TimeLimit } from "../time_limit.ts";
import type { Transport } from "../transport.ts";

/** A batch that would need more phases is sent in one piece, and is not repeated. */
const MAX_PHASES = 8;

/** A node refuses a larger batch, which splitting must not hide. */
const MAX_OPERATIONS = 1_000;

/**
 * Sends `POST /batch`. A failed operation is reported in its result.
 *
 * @throws {DndError} if no node has answered any operation
 */
export async function sendBatch(
  transport: Transport,
  operations: readonly WireOperation[],
  options: BatchOptions,
  batcher: AutoBatcher,
): Promise<WireResult[]> {
  const { r, w, signal, timeoutMs = transport.defaultTimeoutMs } = options;
  checkLevel(r);
  checkLevel(w);

  const phaseNumbers = assignPhases(operations);
  const isSentOnce = operations.length > MAX_OPERATIONS || phaseNumbers.includes(MAX_PHASES);
  const limit = new TimeLimit({ ...options, timeoutMs }, transport.closing);
  const phases: Call<KeyCall>[][] = [];
  const latestByKey = new Map<string, Call>();
  const calls = operations.map((operation, position) => {
    const ttlMs = operation.ttl === undefined ? undefined : parseDuration(operation.ttl);
    const description = operationCall(operation, { r, w, timeoutMs, ttlMs }, (result) => result);
    const call = new Call<KeyCall>(
      isSentOnce ? { ...description, kind: "once" } : description,
      limit,
    );
    call.previous = latestByKey.get(operation.key);
    latestByKey.set(operation.key, call);
    (phases[isSentOnce ? 0 : (phaseNumbers[position] as number)] ??= []).push(call);
    return call;
  });

  let isAnswered = false;
  const onBatchResponse = (error: unknown) => (isAnswered ||= error === undefined);
  const levels = [...new Set(calls.map(({ description }) => description.level))].sort().join();
  const group = `batch ${calls.some(({ isWrite }) => isWrite) ? "write" : "read"} ${levels}`;
  const outcomes = new Map(calls.map((call) => [call, settled(call.wait<WireResult>())]));

  const sendPhases = async (slot: Slot) => {
    for (const phase of phases) {
      sendKeyCalls(transport, phase, { r, w, group, slot, onBatchResponse });
      const [first] = await Promise.all(phase.map(async (call) => outcomes.get(call)));
      // A batch that was refused as a whole must not be applied in part.
      if (!isAnswered && first instanceof DndError) {
        calls.forEach((call) => call.fail(first));
      }
    }
  };
  const sizeBytes = calls.reduce((sum, { description }) => sum + description.sizeBytes, 0);
  await batcher.sendInOrder({ kind: "batch", operations, limit }, () =>
    sendInWindow(transport, { group, calls, operationCount: calls.length, sizeBytes }, sendPhases),
  );
  const results = await Promise.all(outcomes.values()).finally(() => limit.deadline.release());

  signal?.throwIfAborted();
  calls.forEach((call) => reportIfDegraded(transport, call));
  if (!isAnswered && results.length > 0) {
    throw (results as DndError[]).reduce((worst, error) =>
      severityOf(error) > severityOf(worst) ? error : worst,
    );
  }
  return results.map((result, position) =>
    result instanceof DndError
      ? toFailedResult(operations[position] as WireOperation, result)
      : result,
  );
}

/** Returns the phase of each operation, from 0. */
function assignPhases(operations: readonly WireOperation[]): number[] {
  const latest = new Map<string, { phase: number; kind: OperationKind }>();
  return operations.map((operation) => {
    const kind = kindOf(operation);
    const previous = latest.get(operation.key) ?? { phase: 0, kind };
    const phase = previous.phase + (kind === "read" || kind === previous.kind ? 0 : 1);
    latest.set(operation.key, { phase, kind });
    return phase;
  });
}

/** The error of a whole batch must have the outcome of the write that may have done the most. */
function severityOf({ outcome }: DndError): number {
  return [undefined, "not-applied", "unknown", "partial"].indexOf(outcome);
}

function settled(result: Promise<WireResult>): Promise<WireResult | DndError> {
  // Any other error is the reason of the caller's signal, which `sendBatch` throws itself.
  return result.catch((error: DndError) => error);
}

function toFailedResult({ op }: WireOperation, error: DndError): WireResult {
  const { status, code, message: detail, outcome, acked, required } = error;
  return op === "get"
    ? { status, code, detail }
    : { status, code, detail, outcome, acked, required };
}
