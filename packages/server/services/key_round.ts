// How the operations on one key of a streamed batch overlap, so that a hot key takes few round
// trips. They were all requested before the first one starts, so any order among them is
// linearizable. The rules here keep the order in which they were given.
import { DndError } from "@dnd/api";
import type { Entry } from "@dnd/protocol";
import {
  type BatchOptions,
  type IncrementOperation,
  isConditional,
  type Operation,
  type OperationResult,
  type Predecessor,
  readsValue,
} from "./batch.ts";
import { asBuffer } from "./item.ts";

export type StartOperation = (
  operation: Operation,
  predecessor?: Predecessor,
) => Promise<StreamResult>;

export type StreamResult = OperationResult | "declined";

/**
 * Runs the first operation on a key together with those after it that may overlap it: gets with
 * gets, increments with increments, and puts and deletes with each other, unless they have
 * preconditions. A get between such writes returns what the previous one wrote. It was requested
 * before that write took effect, so no caller can tell.
 *
 * @returns the results of as many operations as it has run
 */
export async function runRound(
  operations: readonly Operation[],
  start: StartOperation,
  { r = "one", w = "one" }: BatchOptions,
): Promise<StreamResult[]> {
  const first = operations[0] as Operation;
  if (operations.length === 1 || (first.op !== "get" && !isPipelined(first))) {
    return [await start(first)];
  }

  const mayReadBack = r === "one" || r === w;
  const inTurn = createTurns();
  const started: Promise<StreamResult>[] = [];
  let lastWrite: Promise<StreamResult> | undefined;
  let previous: Entry | undefined;

  for (const operation of operations) {
    if (operation.op === "get" && first.op === "get") {
      started.push(start(operation));
    } else if (operation.op === "get" && mayReadBack && lastWrite !== undefined) {
      const entry = previous;
      started.push(lastWrite.then((result) => readBack(operation, { result, entry }, start)));
    } else if (isPlainIncrement(operation) && first.op === "increment") {
      lastWrite = inTurn((awaitTurn) => start(operation, { awaitTurn }));
      started.push(lastWrite);
    } else if (!readsValue(operation) && !readsValue(first)) {
      previous = await new Promise<Entry | undefined>((onVersioned, reject) => {
        lastWrite = start(operation, { pipeline: { previous, onVersioned } });
        started.push(lastWrite);
        lastWrite.then(() => onVersioned(undefined), reject);
      });
      if (previous === undefined) {
        break;
      }
    } else {
      break;
    }
  }

  const results = await Promise.all(started);
  if (first.op !== "increment") {
    return preventLateRetries(operations, results);
  }

  // Equal increments are interchangeable, which hides any reordering on the way to the replicas.
  const isEqual = (other?: Operation) =>
    other?.op === "increment" && other.by === first.by && other.ttlMs === first.ttlMs;
  const areEqual = results.every((_, position) => isEqual(operations[position]));
  return areEqual ? results.sort((a, b) => compareIncrements(a, b, first)) : results;
}

/** Returns a function that runs tasks at once, but lets them pass `awaitTurn` only in order. */
function createTurns() {
  let lastTurn = Promise.resolve();

  return <T>(task: (awaitTurn: () => Promise<void>) => Promise<T>): Promise<T> => {
    let arrive = () => {};
    const arrival = new Promise<void>((resolve) => (arrive = resolve));
    const turn = lastTurn.then(() => arrival);
    lastTurn = turn;

    const awaitTurn = () => {
      arrive();
      return turn;
    };
    // A task that fails before its turn must not hold up the others.
    return task(awaitTurn).finally(arrive);
  };
}

function isPipelined(operation: Operation): boolean {
  return isPlainIncrement(operation) || !readsValue(operation);
}

function isPlainIncrement(operation: Operation): boolean {
  return operation.op === "increment" && !isConditional(operation);
}

/** Answers a get from the write before it. The result of an unconditional write lacks `entry`. */
async function readBack(
  get: Operation,
  { result, entry }: { result: StreamResult; entry: Entry | undefined },
  start: StartOperation,
): Promise<StreamResult> {
  if (result === "declined" || mustBeResent(result)) {
    return "declined";
  }
  return start(get, { written: result.write && (entry ?? result.write.entry) });
}

/** Reports a write as `unknown`, which is never retried, if a retry could undo a later one. */
function preventLateRetries(
  operations: readonly Operation[],
  results: StreamResult[],
): StreamResult[] {
  const isWrite = (position: number) => operations[position]?.op !== "get";
  const lastKept = results.findLastIndex((result, at) => isWrite(at) && !mustBeResent(result));

  return results.map((result, position) => {
    if (position > lastKept || !isWrite(position) || result === "declined") {
      return result;
    }
    if (result.error === undefined || !mustBeResent(result)) {
      return result;
    }
    const { code, message, status } = result.error;
    return { status, error: new DndError(code, message, { status, outcome: "unknown" }) };
  });
}

/** Orders the results of equal increments as if they had run in turn, with the failures last. */
function compareIncrements(
  a: StreamResult,
  b: StreamResult,
  { by = 1 }: IncrementOperation,
): number {
  const [first, second] = [countOf(a), countOf(b)];
  if (first !== undefined && second !== undefined) {
    return (first - second) * Math.sign(by);
  }

  const rank = (result: StreamResult, count?: number) =>
    Number(count === undefined) + Number(mustBeResent(result));
  return rank(a, first) - rank(b, second);
}

function countOf(result: StreamResult): number | undefined {
  const value = result === "declined" ? undefined : result.write?.entry.value;
  return value && Number(asBuffer(value).toString());
}

/** Whether the client will send an operation again. */
export function mustBeResent(result: StreamResult): boolean {
  if (result === "declined") {
    return true;
  }
  const { status, error } = result;
  // The error of a read has no outcome.
  return (status === 429 || status >= 500) && (error?.outcome ?? "not-applied") === "not-applied";
}
