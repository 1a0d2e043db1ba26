// Applies the operations of a transaction, its *steps*, to the states of its keys: all, or none.
import { atIndex, DndError } from "@dnd/api";
import type { Entry } from "@dnd/protocol";
import { MAX_DECISION_BYTES } from "../../paxos/transaction.ts";
import type { UpdateRequest } from "../change.ts";
import { type CommandResult, KeyState } from "../key_state.ts";

/**
 * The limit on the new values of a transaction, which must fit into its record, and on its results.
 */
export const MAX_TRANSACTION_BYTES: number = 16 * 1024 * 1024;

/** About what a decision needs for an entry, apart from its key and its value. */
const ENTRY_OVERHEAD_BYTES = 100;

export interface TransactionStep extends UpdateRequest {
  /** What its result has of the key's value. A repeat may leave out one that is `optional`. */
  returnsValue: "required" | "optional" | "no";
}

/** A transaction as a command of a round. */
export interface TransactionRequest extends Pick<
  UpdateRequest,
  "send" | "inputBytes" | "likelyEffect"
> {
  /** Each key once. */
  keys: readonly string[];
  /** A function derives them from the states of the keys. Such a command has no `send`. */
  steps: readonly TransactionStep[] | ((states: readonly KeyState[]) => readonly TransactionStep[]);
}

export interface StepResult {
  /** What the step's change function has returned. */
  value: unknown;
  /** The key's state directly after the step. It has a value only if the step returns one. */
  entry: Entry;
}

export type KeyStates = ReadonlyMap<string, KeyState>;

/** Its outcome is a list of {@linkcode StepResult}, or the error of the first step that fails. */
export function evaluateSteps(request: TransactionRequest, states: KeyStates): CommandResult {
  const ownStates = request.keys.map((key) => states.get(key) as KeyState);
  const undos = ownStates.map((state) => state.checkpoint());
  KeyState.readClock(ownStates);
  const [first] = ownStates as [KeyState];
  const fail = (status: CommandResult["status"], error: unknown, index: number): CommandResult => {
    undos.forEach((undo) => undo());
    const outcome = { status: "rejected", reason: atIndex(error, index) } as const;
    return { status, outcome, entry: first.entry };
  };

  const steps = typeof request.steps === "function" ? request.steps(ownStates) : request.steps;
  const results: StepResult[] = [];
  const bytesByKey = new Map<string, number>();
  let writtenBytes = 0;
  let returnedBytes = 0;
  for (const [index, step] of steps.entries()) {
    const state = states.get(step.key) as KeyState;
    const { status, outcome } = state.apply(step);
    if (outcome.status === "rejected") {
      return fail(status, outcome.reason, index);
    }

    const entry = state.finish();
    const isReturned =
      step.returnsValue !== "no" && (status === "applied" || outcome.value === true);
    results.push({
      value: outcome.value,
      entry: isReturned ? entry : { ...entry, value: undefined },
    });
    returnedBytes += isReturned ? (entry.value?.length ?? 0) : 0;
    if (status === "applied") {
      writtenBytes += decidedBytesOf(entry) - (bytesByKey.get(step.key) ?? 0);
      bytesByKey.set(step.key, decidedBytesOf(entry));
    }
    if (Math.max(writtenBytes, returnedBytes) > MAX_TRANSACTION_BYTES) {
      return fail("unchanged", tooLargeError(writtenBytes > returnedBytes), index);
    }
  }

  const status = bytesByKey.size > 0 ? "applied" : "unchanged";
  return { status, outcome: { status: "fulfilled", value: results }, entry: first.entry };
}

/** Returns about how many bytes an entry adds to a decision. */
export function decidedBytesOf({ key, value, contentType = "" }: Entry): number {
  const textBytes = 2 * Buffer.byteLength(key) + Buffer.byteLength(contentType);
  return ENTRY_OVERHEAD_BYTES + textBytes + (value?.length ?? 0);
}

/** The error of a transaction whose record would have this many bytes, or more. */
export function decisionTooLargeError(bytes: number): DndError {
  const message =
    `Cannot run the transaction: the names of its keys and its new values have at least ${bytes} ` +
    `bytes, and the limit is ${MAX_DECISION_BYTES}. Use fewer keys, or shorter names`;
  return new DndError("value-too-large", message, { outcome: "not-applied" });
}

function tooLargeError(isWrite: boolean): DndError {
  const [code, verb] = isWrite
    ? (["value-too-large", "write"] as const)
    : (["body-too-large", "return"] as const);
  const message = `A transaction can ${verb} at most ${MAX_TRANSACTION_BYTES} bytes. Use fewer keys`;
  return new DndError(code, message);
}
