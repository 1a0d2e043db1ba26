import {
  type BatchOperation,
  type BatchOptions,
  bytesToText,
  checkAmount,
  checkKeyText,
  checkLevel,
  DndError,
  encodePatch,
  encodeValue,
  formatDuration,
  kindOf,
  type WireOperation,
  type WireResult,
} from "@dnd/api";
import { Backoff, performance } from "@dnd/async";
import { consistencyQuery } from "./consistency.ts";
import { decodeResults } from "./decode.ts";
import { withQuery } from "./paths.ts";
import type { ApiRequest, BulkOptions } from "./request.ts";
import type { Transport } from "./transport.ts";

type PostBatch = (
  operations: readonly WireOperation[],
  options: BatchOptions & BulkOptions,
) => Promise<WireResult[]>;

/**
 * Sends `POST /batch`. A failed operation is reported in its result and does not throw. Operations
 * that an overloaded node has rejected are sent again. The node has run no later one on their keys.
 *
 * @param post sends one request. Default: at once, whatever else is in flight.
 */
export async function sendBatch(
  transport: Transport,
  operations: readonly WireOperation[],
  options: BatchOptions & BulkOptions = {},
  post: PostBatch = (operations, options) => postBatch(transport, operations, options),
): Promise<WireResult[]> {
  checkLevel(options.r);
  checkLevel(options.w);
  if (operations.length === 0) {
    return [];
  }

  const { signal, timeoutMs = transport.defaultTimeoutMs, overloadTimeoutMs } = options;
  const deadline = performance.now() + timeoutMs;
  const backoff = new Backoff(Math.max(timeoutMs, overloadTimeoutMs ?? 0));
  const results = await post(operations, options);

  while (true) {
    const retries = new Map(
      [...operations.entries()].filter(([index]) => isRejected(results[index])),
    );
    const delayMs = retries.size === 0 ? undefined : backoff.nextDelayMs();
    if (delayMs === undefined) {
      return results;
    }
    await transport.sleep(delayMs, signal);

    const remainingMs = overloadTimeoutMs === undefined ? deadline - performance.now() : timeoutMs;
    if (remainingMs <= 0) {
      return results;
    }

    const retryOptions = { ...options, timeoutMs: remainingMs };
    const retried = await post([...retries.values()], retryOptions).catch((error: unknown) =>
      [...retries.values()].map(({ op }) => toFailedResult(op, error)),
    );
    for (const [position, index] of [...retries.keys()].entries()) {
      results[index] = retried[position] as WireResult;
    }
  }
}

function isRejected(result: WireResult | undefined): boolean {
  return result?.status === 429 && (result.outcome ?? "not-applied") === "not-applied";
}

/** Reports a failed retry per operation, since throwing would hide the results of the others. */
function toFailedResult(op: WireOperation["op"], error: unknown): WireResult {
  if (!(error instanceof DndError)) {
    throw error;
  }

  const { status, code, message: detail, outcome } = error;
  return kindOf({ op }) === "read" ? { status, code, detail } : { status, code, detail, outcome };
}

async function postBatch(
  transport: Transport,
  operations: readonly WireOperation[],
  options: BatchOptions & BulkOptions,
): Promise<WireResult[]> {
  const request = batchRequest(operations, options, transport.defaultTimeoutMs);
  return decodeResults(await transport.send(request));
}

/** Builds a `POST /batch`. */
export function batchRequest(
  operations: readonly WireOperation[],
  options: BatchOptions & BulkOptions,
  defaultTimeoutMs: number,
): ApiRequest & { body: string } {
  return {
    action: `send a batch of ${operations.length}`,
    method: "POST",
    path: withQuery("/batch", consistencyQuery(options, defaultTimeoutMs)),
    headers: { "content-type": "application/json", ...options.headers },
    body: JSON.stringify({ ops: operations }),
    isWrite: operations.some((operation) => kindOf(operation) !== "read"),
    isUpdate: operations.some((operation) => kindOf(operation) === "update"),
    signal: options.signal,
    timeoutMs: options.timeoutMs,
    overloadTimeoutMs: options.overloadTimeoutMs,
  };
}

/** Throws the error that a failed operation's result describes. */
export function throwIfFailed(result: WireResult): void {
  if (result.code !== undefined) {
    throw new DndError(result.code, result.detail ?? "", result);
  }
}

/** Converts an operation to its wire format. */
export function encodeOperation(operation: BatchOperation): WireOperation {
  const { op, key } = operation;
  // A key that is not a string would make the node refuse the whole batch, so it is rejected here.
  // Any other invalid key is left to the node, which fails only that operation.
  if (typeof key !== "string") {
    checkKeyText(key);
  }
  if (operation.op === "get") {
    return { op, key };
  }

  // A delete has no TTL. If a caller passes one anyway, the node refuses it.
  const { ttlMs } = operation as { ttlMs?: number };
  const ttl = ttlMs === undefined ? undefined : formatDuration(ttlMs);
  const { ifMatch, ifNoneMatch } = operation;
  const write = { op, key, ifMatch, ifNoneMatch, ttl };
  if (operation.op === "increment") {
    // Check the amount here, because JSON would turn NaN into null before the node sees it.
    checkAmount(operation.by);
    return { ...write, by: operation.by };
  }
  if (operation.op === "patch") {
    return { ...write, ...bytesToText(encodePatch(operation.value)) };
  }
  if (operation.op === "put") {
    const { value: bytes, contentType } = encodeValue(operation.value, operation.contentType);
    return { ...write, contentType, ...bytesToText(bytes) };
  }
  operation.op satisfies "delete" | "touch";
  return write;
}
