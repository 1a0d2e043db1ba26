// Transactions for a caller in this process, such as a Redis port, which knows its keys in advance,
// but computes its writes from all of their values.
import {
  type FoundKey,
  invalidArgument,
  type KeysChangeFunction,
  type StoredValue,
} from "@dnd/api";
import type { EntryHeader } from "@dnd/protocol";
import { checkKey, isLive, withoutBallot } from "@dnd/store/replica";
import type { NodeContext } from "../../context.ts";
import type { RunResult } from "../../coordinator/operation.ts";
import { MAX_DECISION_KEYS } from "../../paxos/transaction.ts";
import type { ReadDetail } from "../../replica/replica.ts";
import type { UpdateRequest } from "../change.ts";
import type { KeyState } from "../key_state.ts";
import { replicasFor, type UpdateOptions, type UpdatePermit } from "../update.ts";
import { MAX_TRANSACTION_BYTES, type TransactionStep, type StepResult } from "./evaluate_steps.ts";
import { readTogether } from "./read_only.ts";
import { checkSizes, MAX_LOADED_BYTES, submit } from "./transact.ts";

/** What a transaction may have. A written key also takes about 100 bytes, and twice its name. */
export const TRANSACTION_LIMITS: Record<"maxKeys" | "maxWrittenBytes" | "maxLoadedBytes", number> =
  {
    maxKeys: MAX_DECISION_KEYS,
    maxWrittenBytes: MAX_TRANSACTION_BYTES,
    maxLoadedBytes: MAX_LOADED_BYTES,
  };

export type ModifyKeysOptions = Pick<UpdateRequest, "inputBytes" | "likelyEffect"> &
  Pick<UpdateOptions, "maxValueBytes">;

export interface ReadKeysOptions {
  /** With less than `value`, a result may be only a header. Default: `value`. */
  detail?: ReadDetail;
  /** Receives the size of the values before they are loaded, and may throw to refuse them. */
  beforeLoad?: ((bytes: number) => void) | undefined;
}

export type FoundValue = StoredValue | EntryHeader;

/** @throws {DndError} if a key is invalid, or there are none or too many */
export function checkKeys(keys: readonly string[]): void {
  if (keys.length === 0 || keys.length > MAX_DECISION_KEYS) {
    throw invalidArgument(
      `Cannot run a transaction on ${keys.length} keys: use 1 to ${MAX_DECISION_KEYS}`,
    );
  }
  keys.forEach((key) => checkKey(key));
}

export async function modifyKeys<T>(
  context: NodeContext,
  options: ModifyKeysOptions & { keys: readonly string[]; change: KeysChangeFunction<T> },
  permit: UpdatePermit,
): Promise<RunResult<T>> {
  const { keys, change, inputBytes, likelyEffect, maxValueBytes } = options;
  const steps = (states: readonly KeyState[]) => stepsOf(change, states, permit);
  const request = { keys, steps, inputBytes, likelyEffect };
  const { outcome } = await submit(context, request, permit, { level: "quorum", maxValueBytes });

  const result =
    outcome.status === "rejected"
      ? outcome
      : { ...outcome, value: (outcome.value as StepResult[])[0]?.value as T };
  return { results: [result], isDegraded: false };
}

export async function readKeys(
  context: NodeContext,
  keys: readonly string[],
  permit: UpdatePermit,
  { detail = "value", beforeLoad }: ReadKeysOptions,
): Promise<RunResult<FoundKey<FoundValue>[]>> {
  const replicas = replicasFor(context, permit);
  const records = await readTogether(replicas, permit, keys, detail, (headers) => {
    const bytes = detail === "value" ? checkSizes(headers) : 0;
    beforeLoad?.(bytes);
    return bytes;
  });
  if (records === undefined) {
    const change = (found: readonly FoundKey[]) => ({ changes: new Map(), result: [...found] });
    return modifyKeys(context, { keys, change }, permit);
  }

  const now = context.map.clock.now();
  const value = records.map((record) => ({
    current: isLive(record, now) ? (record as FoundValue) : undefined,
    version: withoutBallot(record?.version ?? ""),
  }));
  return { results: [{ status: "fulfilled", value }], isDegraded: false };
}

/** Calls a function. The first step has its result or its error, and each further one a change. */
function stepsOf<T>(
  change: KeysChangeFunction<T>,
  states: readonly KeyState[],
  guard: UpdatePermit,
): TransactionStep[] {
  const { key: firstKey } = (states[0] as KeyState).entry;
  const toStep = (key: string, apply: TransactionStep["change"]): TransactionStep => {
    return { key, change: apply, guard, returnsValue: "no" };
  };

  try {
    const found = states.map((state) => state.found);
    const { now } = states[0] as KeyState;
    const { changes, result } = change(found, now);
    const writes = Array.from(changes, ([key, { next, leavesTombstone }]) =>
      toStep(key, () => ({ next, leavesTombstone, result: undefined })),
    );
    return [toStep(firstKey, () => ({ result })), ...writes];
  } catch (error) {
    const fail = () => {
      throw error;
    };
    return [toStep(firstKey, fail)];
  }
}
