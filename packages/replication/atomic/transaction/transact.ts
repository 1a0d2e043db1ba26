// A client's transaction: its operations are checked, and become the steps of one command, which
// waits in the queues of its keys like an update (../update_queue.ts). With one key, it is then
// decided like an update too. paxos/transaction.ts has the protocol for several.
import {
  checkPreconditions,
  type ConsistencyLevel,
  DndError,
  invalidArgument,
  isReadOnly,
  mapOperations,
  type Preconditions,
} from "@dnd/api";
import { partitionOf } from "@dnd/protocol";
import { checkKey } from "@dnd/store/replica";
import type { NodeContext } from "../../context.ts";
import {
  checkOperation,
  type Operation,
  type RunResult,
  valueBytesOf,
  type WriteAck,
} from "../../coordinator/operation.ts";
import { requiredResponses } from "../../coordinator/exchange/levels.ts";
import { type Found, lookUp } from "../../coordinator/lookup.ts";
import { checkTag } from "../../coordinator/tags.ts";
import { MAX_DECISION_BYTES } from "../../paxos/transaction.ts";
import { toClientEntry, toEntry, valueSizeOf } from "../../replica/replica.ts";
import { reportsWrite } from "../evaluate.ts";
import { toStep } from "../operations.ts";
import { statesOf } from "../read_only_update.ts";
import { keyedSendOfAll } from "../recorded_response.ts";
import type { CommittedResult } from "../round.ts";
import {
  mustProbeReplicas,
  probeReplicas,
  replicasFor,
  updateLevelOf,
  type UpdateOptions,
  type UpdatePermit,
} from "../update.ts";
import {
  decisionTooLargeError,
  evaluateSteps,
  MAX_TRANSACTION_BYTES,
  type StepResult,
  type TransactionRequest,
} from "./evaluate_steps.ts";
import { mapInChunks } from "./in_chunks.ts";
import { readTogether } from "./read_only.ts";

const MAX_OPERATIONS = 1_000;

/** The limit on the current values of a transaction's keys, all of which its coordinator loads. */
export const MAX_LOADED_BYTES: number = 64 * 1024 * 1024;

/** A `check` changes nothing, and fails unless its precondition holds. */
export type TransactionOperation = Operation | ({ op: "check"; key: string } & Preconditions);

/** A get has the live entry, if any, a check nothing, and a modify the result of its function. */
export type TransactionResult = unknown;

export interface TransactionOptions extends Omit<UpdateOptions, "isFollowed"> {
  /** A UUID of version 7, which makes the transaction safe to send again. */
  idempotencyKey?: string | undefined;
}

/** @throws {DndError} if an operation is invalid, with its `index` */
export function checkTransaction(
  operations: readonly TransactionOperation[],
  { idempotencyKey, maxValueBytes }: TransactionOptions,
): void {
  if (operations.length > MAX_OPERATIONS) {
    const limit = `the limit is ${MAX_OPERATIONS}`;
    throw invalidArgument(`Cannot run a transaction of ${operations.length} operations: ${limit}`);
  }
  checkTag({ op: "touch", idempotencyKey });

  mapOperations(operations, (operation) => {
    checkStep(operation, maxValueBytes);
    if (operation.op === "modify" && idempotencyKey !== undefined) {
      throw invalidArgument("The result of a function cannot be repeated: use no idempotency key");
    }
  });
}

/** Runs a transaction that has passed {@linkcode checkTransaction}. It has one result. */
export async function transact(
  context: NodeContext,
  operations: readonly TransactionOperation[],
  permit: UpdatePermit,
  options: TransactionOptions,
): Promise<RunResult<TransactionResult[]>> {
  const { placement, map } = context;
  const request = toRequest(operations, permit, options);
  const { keys } = request;
  const level = updateLevelOf(options.w);
  const acksOf = (key: string, acked = 0) => {
    const required = requiredResponses(placement, level, partitionOf(key));
    const replicas = placement.preferenceList(partitionOf(key)).length;
    return { acked: Math.max(acked, required), required, replicas };
  };
  const answerWith = (outcome: PromiseSettledResult<unknown>, acked?: number) => {
    if (outcome.status === "rejected") {
      return { results: [outcome], isDegraded: false };
    }
    const value = (outcome.value as StepResult[]).map((step, at) =>
      toResult(operations[at] as TransactionOperation, step, (key) => acksOf(key, acked)),
    );
    return { results: [{ status: "fulfilled", value } as const], isDegraded: false };
  };

  if (operations.every(isReadOnly)) {
    const replicas = replicasFor(context, permit);
    const records = await readTogether(replicas, permit, keys, "value", checkSizes);
    if (records !== undefined) {
      const entries = records.map((record) => record && toEntry(record));
      return answerWith(evaluateSteps(request, statesOf(keys, entries, map.clock)).outcome);
    }
  }

  const result = await submit(context, request, permit, { ...options, level });
  if (reportsWrite(result) && level !== "quorum") {
    // A round commits only to majorities. Send the entries again, and wait for more replicas.
    const entries = keys.flatMap((key) => result.round.committed.get(key) ?? []);
    const replicas = replicasFor(context, permit, level);
    await Promise.all(entries.map((entry) => replicas.store(entry)));
  }
  const repeatCount = Number(result.status === "repeated" && permit.attempt === undefined);
  const isContended = keys.some((key) => result.round.contendedKeys.has(key));
  return { ...answerWith(result.outcome, result.round.acked), isContended, repeatCount };
}

/** Has a transaction decided in a round, unless its keys are too large to load or to record. */
export async function submit(
  context: NodeContext,
  request: TransactionRequest,
  permit: UpdatePermit,
  {
    level,
    maxValueBytes = MAX_TRANSACTION_BYTES,
  }: { level: ConsistencyLevel; maxValueBytes?: number },
): Promise<CommittedResult> {
  const { keys } = request;
  const { signal } = permit;
  if (keys.length * maxValueBytes > MAX_LOADED_BYTES) {
    const findOne = (key: string) => lookUp(context, key, "version", { level: "one", signal });
    const found = await mapInChunks(keys, (chunk) => chunk.map(findOne));
    checkSizes(found);
    checkNames(found);
  }

  if (mustProbeReplicas(context, keys, level)) {
    await probeReplicas(context, keys, level, signal);
  }
  const result = await permit.updates.submit(request, signal, permit.request);
  if (result.status === "applied") {
    context.events.emit("transactionCommit");
  }
  return result;
}

function checkStep(operation: TransactionOperation, maxValueBytes: number | undefined): void {
  if (operation.op === "check") {
    checkKey(operation.key);
    checkPreconditions(operation);
    if ((operation.ifMatch ?? operation.ifNoneMatch) === undefined) {
      throw invalidArgument("A check needs ifMatch or ifNoneMatch");
    }
    return;
  }

  const { idempotencyKey, timestamp } = operation as {
    idempotencyKey?: string;
    timestamp?: number;
  };
  if ((idempotencyKey ?? timestamp) !== undefined) {
    throw invalidArgument(
      "It cannot have its own idempotency key or timestamp: give the transaction an idempotency key",
    );
  }
  checkOperation(operation, maxValueBytes);
}

function toRequest(
  operations: readonly TransactionOperation[],
  permit: UpdatePermit,
  { idempotencyKey, maxValueBytes = Infinity }: TransactionOptions,
): TransactionRequest {
  const isRepeatable = idempotencyKey !== undefined && !operations.every(isReadOnly);
  const sizes = operations.map((each) => (each.op === "check" ? 0 : valueBytesOf(each)));
  return {
    keys: [...new Set(operations.map(({ key }) => key))],
    steps: operations.map((operation) => ({ ...toStep(operation, maxValueBytes), guard: permit })),
    inputBytes: sizes.reduce((sum, bytes) => sum + bytes, 0),
    send: isRepeatable ? keyedSendOfAll(operations, idempotencyKey, permit) : undefined,
  };
}

/** Returns the size of the values that were found, if a transaction may load that much. */
export function checkSizes(found: readonly Found[]): number {
  const bytes = found.reduce((sum, { record }) => sum + (record ? valueSizeOf(record) : 0), 0);
  if (bytes > MAX_LOADED_BYTES) {
    const message =
      `Cannot run the transaction: the values of its keys have ${bytes} bytes, and the limit is ` +
      `${MAX_LOADED_BYTES}. Use fewer keys`;
    throw new DndError("value-too-large", message);
  }
  return bytes;
}

/** The record names each key that exists. A round would count them only once it has intents. */
function checkNames(found: readonly Found[]): void {
  const bytes = found.reduce((sum, { record }) => sum + Buffer.byteLength(record?.key ?? ""), 0);
  if (bytes > MAX_DECISION_BYTES) {
    throw decisionTooLargeError(bytes);
  }
}

function toResult(
  { op, key }: TransactionOperation,
  { value, entry }: StepResult,
  acksOf: (key: string) => Omit<WriteAck, "entry" | "existed">,
): TransactionResult {
  switch (op) {
    case "check":
      return undefined;
    case "get":
      return value === true ? toClientEntry(entry) : undefined;
    case "modify":
      return value;
    default:
      return { entry: toClientEntry(entry), existed: value === true, ...acksOf(key) };
  }
}
