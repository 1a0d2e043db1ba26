// What a receipt records of a transaction's results, so that a repeat gets the same response.
import { DndError, type DndErrorCode, invalidArgument } from "@dnd/api";
import { decode, encodeUnchecked } from "@dnd/protocol";
import { withoutBallot } from "@dnd/store/replica";
import type { ChangeOutcome } from "../change.ts";
import type { KeyState } from "../key_state.ts";
import type { KeyedSend } from "../recorded_response.ts";
import type {
  KeyStates,
  TransactionStep,
  StepResult,
  TransactionRequest,
} from "./evaluate_steps.ts";

/** Every later round of a key carries its receipts, so each keeps only some small values. */
const MAX_VALUE_BYTES = 4 * 1024;

/** A value of up to this size, such as a counter, is always kept. */
const TINY_VALUE_BYTES = 24;

export function recordSteps({ fingerprint }: KeyedSend, outcome: ChangeOutcome): Uint8Array {
  if (outcome.status === "rejected") {
    const { code = "internal", message, index } = outcome.reason as Partial<DndError>;
    const failure = { errorCode: code, errorReason: message, errorIndex: index };
    return encodeUnchecked("RecordedResponse", { operationHash: fingerprint, ...failure });
  }

  let valueBytes = 0;
  const steps = (outcome.value as StepResult[]).map(({ value: existed, entry }) => {
    const { value, contentType, expiresAt } = entry;
    const size = value?.length ?? 0;
    const isKept = size <= TINY_VALUE_BYTES || (valueBytes += size) <= MAX_VALUE_BYTES;
    const content = isKept && value !== undefined ? { value, contentType } : {};
    return {
      version: withoutBallot(entry.version),
      existed: existed === true,
      expiresAt,
      ...content,
    };
  });
  return encodeUnchecked("RecordedResponse", { operationHash: fingerprint, steps });
}

/** Returns the recorded outcome. A value that was not kept is taken from its key, if unchanged. */
export function replaySteps(
  request: TransactionRequest,
  recorded: Uint8Array,
  states: KeyStates,
): ChangeOutcome {
  const rejected = (reason: DndError) => ({ status: "rejected", reason }) as const;
  const response = decode("RecordedResponse", recorded);
  const { operationHash, errorCode, errorReason, errorIndex: index } = response;
  if (request.send?.fingerprint.equals(operationHash) !== true) {
    const problem = "its idempotency key belongs to a different write. Use a new one for each";
    return rejected(invalidArgument(`Cannot run the transaction: ${problem}`));
  }
  if (errorCode !== "") {
    const options = { outcome: "not-applied", index } as const;
    return rejected(new DndError(errorCode as DndErrorCode, errorReason, options));
  }

  const results: StepResult[] = [];
  for (const [position, step] of response.steps.entries()) {
    const { key, returnsValue } = (request.steps as TransactionStep[])[position] as TransactionStep;
    const { version, existed, expiresAt } = step;
    const current = (states.get(key) as KeyState).finish();
    const isCurrent = returnsValue !== "no" && withoutBallot(current.version) === version;
    const { value, contentType } = step.value === undefined && isCurrent ? current : step;
    if (returnsValue === "required" && existed && value === undefined) {
      const message =
        `The transaction has been applied before, but the value that its operation ${position} ` +
        "has read was too large to keep, and has changed since. Do not send it again";
      return rejected(new DndError("outdated", message, { outcome: "unknown" }));
    }
    results.push({ value: existed, entry: { key, version, value, contentType, expiresAt } });
  }
  return { status: "fulfilled", value: results };
}
