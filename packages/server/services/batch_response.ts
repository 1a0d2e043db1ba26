// The results of the operations of a batch or a transaction, and the limit on the values in them.
import { DndError, kindOf, type OperationKind, OPERATIONS } from "@dnd/api";
import type { Deadline } from "@dnd/async";
import type { Entry } from "@dnd/protocol";
import {
  type Operation,
  REJECTIONS,
  type Run,
  type RunResult,
  type WriteAck,
} from "@dnd/replication";
import type { Trace } from "../core/activity/trace.ts";
import { keyNotFoundError, toDndError, withTimeoutAdvice } from "./errors.ts";

/** The limit on the total size of the values that one batch returns. */
const MAX_RESPONSE_BYTES = 16 * 1024 * 1024;

/** The result of one operation. It has one of `entry`, `write` and `error`, except for a check. */
export interface OperationResult {
  /** The HTTP status that the operation would have had as a separate request. */
  status: number;
  /** The entry that a get found. */
  entry?: Entry;
  /** The result of a write. Its entry has a value only after an increment or a patch. */
  write?: WriteAck;
  error?: DndError;
  /** Whether the answer has settled for less than a majority. */
  isDegraded?: boolean;
  /** Whether another node coordinates updates of the key too. */
  isContended?: boolean;
}

export interface ResponseLimits {
  /** Reserves memory for a result. */
  tryReserve: (bytes: number) => boolean;
  /** A get of a larger value fails, because the client prefers to fetch that alone. */
  maxResultBytes?: number;
  /** Receives the error of each run that fails as a whole, and of each value that is dropped. */
  onFailure?: (error: unknown) => void;
}

/** Counts the values that a batch returns, and stops its reads once they no longer fit. */
export class BatchResponse {
  readonly #readDeadline: Deadline;
  readonly #limits: ResponseLimits | undefined;
  #bytes = 0;

  constructor(readDeadline: Deadline, limits: ResponseLimits | undefined) {
    this.#readDeadline = readDeadline;
    this.#limits = limits;
  }

  /** Each patch yields a whole document. Those after the response has filled up are left empty. */
  limitDocuments(run: Run): Run {
    let remainingBytes = MAX_RESPONSE_BYTES - this.#bytes;
    return run.map((operation) => {
      let document: Uint8Array | undefined;
      const selectDocument = (encode: () => Uint8Array) => {
        // A retried round replaces the document of its earlier attempt.
        if (remainingBytes >= 0 || document !== undefined) {
          remainingBytes += document?.length ?? 0;
          document = encode();
          remainingBytes -= document.length;
        }
        return document;
      };
      return operation.op === "patch" ? { ...operation, selectDocument } : operation;
    }) as [Operation, ...Operation[]];
  }

  /** Returns the result of each operation of a run that has ended. */
  add(
    { run, kind, trace }: { run: Run; kind: OperationKind; trace: Trace },
    answer: RunResult<unknown>,
  ): OperationResult[] {
    const { results: outcomes, isDegraded, isContended = false } = answer;
    const results = outcomes.map((outcome, position) => {
      const operation = run[position] as Operation;
      if (outcome.status === "rejected") {
        return toFailedResult(operation, withTimeoutAdvice(toDndError(outcome.reason)));
      }
      if (kind !== "read") {
        // A patch has been applied by now, so a full response drops its document instead.
        const keepDocument = (document: Uint8Array) => this.#keep(document) === undefined;
        return toWriteResult(operation, outcome.value as WriteAck, keepDocument);
      }
      const entry = outcome.value as Entry | undefined;
      trace.recordValue((entry?.value?.length ?? 0) * run.length);
      return this.#toReadResult(operation, entry);
    });
    return isDegraded || isContended
      ? results.map((each) => ({ ...each, isDegraded, isContended }))
      : results;
  }

  #toReadResult(get: Operation, entry: Entry | undefined): OperationResult {
    const maxResultBytes = this.#limits?.maxResultBytes ?? Infinity;
    if (entry?.value !== undefined && entry.value.length > maxResultBytes) {
      // The value counts although it is dropped, which limits what a batch reads in vain.
      this.#bytes += entry.value.length;
      if (this.#bytes > MAX_RESPONSE_BYTES) {
        this.#stopReading(responseFullError());
      }
      const message = `The value has more than ${maxResultBytes} bytes: read it separately`;
      return toFailedResult(get, new DndError("body-too-large", message));
    }

    const error = entry?.value === undefined ? keyNotFoundError(get.key) : this.#keep(entry.value);
    return error === undefined ? { status: 200, entry } : toFailedResult(get, error);
  }

  /** Accounts for a value in the response, or returns the reason why it does not fit. */
  #keep({ length }: Uint8Array): DndError | undefined {
    this.#bytes += length;
    if (this.#bytes > MAX_RESPONSE_BYTES) {
      return this.#stopReading(responseFullError());
    }
    if (this.#limits?.tryReserve(length) === false) {
      this.#limits.onFailure?.(REJECTIONS.memory);
      return this.#stopReading(REJECTIONS.memory);
    }
    return undefined;
  }

  #stopReading(reason: DndError): DndError {
    if (!this.#readDeadline.signal.aborted) {
      this.#readDeadline.abort(reason);
    }
    return reason;
  }
}

/** @param keepDocument whether the response has room for a patched document */
export function toWriteResult(
  { op }: Pick<Operation, "op">,
  write: WriteAck,
  keepDocument: (document: Uint8Array) => boolean = () => true,
): OperationResult {
  const { entry } = write;
  const { returns } = OPERATIONS[op];
  const returnsValue =
    returns === "number" ||
    (returns === "document" &&
      entry.value !== undefined &&
      entry.value.length > 0 &&
      keepDocument(entry.value));
  return {
    status: returns === "existed" ? 204 : 200,
    write: returnsValue ? write : { ...write, entry: { ...entry, value: undefined } },
  };
}

function responseFullError(): DndError {
  const message = `The batch response would exceed ${MAX_RESPONSE_BYTES} bytes: read this key separately`;
  return new DndError("body-too-large", message);
}

export function toFailedResult({ op }: Pick<Operation, "op">, error: DndError): OperationResult {
  const { code, message, status, retryAfterMs, cause } = error;

  if (kindOf({ op }) === "read") {
    // `outcome` says whether a write was applied, so the error of a read is rebuilt without it.
    return { status, error: new DndError(code, message, { status, retryAfterMs, cause }) };
  }
  return { status, error };
}
