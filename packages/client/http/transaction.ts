// A transaction is one call with one idempotency key, and fails over like an update of a key.
import {
  type BatchResult,
  checkLevel,
  DndError,
  findJsonError,
  isReadOnly,
  mapOperations,
  rethrowUnapplied,
  type TransactionOperation,
  type TransactionOptions,
  type WireResult,
} from "@dnd/api";
import { decodeBatchResult, decodeRawResult, decodeResults } from "./decode.ts";
import { encodeTransactionOperation } from "./encode.ts";
import { Call } from "./failover/call.ts";
import type { Answer } from "./failover/decide.ts";
import type { Send } from "./delivery/send.ts";
import type { Slot } from "./delivery/plan.ts";
import { queryOf } from "./key_request.ts";
import { withQuery } from "./paths.ts";
import type { ApiResponse } from "./request.ts";
import type { AutoBatcher } from "./batching/auto_batcher.ts";
import { sendInWindow } from "./batching/request_window.ts";
import { TimeLimit } from "./time_limit.ts";
import type { Transport } from "./transport.ts";

/** The JSON text of a transaction, and what the client needs to know of each operation. */
interface Body {
  text: string;
  operations: readonly { op: string; key: string }[];
}

interface Reply {
  response: ApiResponse;
  results: WireResult[];
}

/** Sends `POST /transaction`. */
export async function sendTransaction<T>(
  transport: Transport,
  given: readonly TransactionOperation[],
  options: TransactionOptions,
  batcher: AutoBatcher,
): Promise<BatchResult<T>[]> {
  const operations = mapOperations(given, (each) => encodeTransactionOperation(each, options));
  const text = JSON.stringify({ ops: operations });
  const { results } = await deliver(transport, { text, operations }, options, batcher);

  return operations.map(({ op, key, raw }, index) => {
    const result = results[index] as WireResult;
    const { status } = result;
    if (op === "check") {
      return { status };
    }
    return raw === true && result.code === undefined
      ? { status, item: decodeRawResult<T>(result, { key, raw }) }
      : decodeBatchResult<T>(result, key);
  });
}

/**
 * Sends a body that is JSON text already. The node validates it.
 *
 * @throws {DndError} `invalid-json` if the text is not JSON
 */
export async function sendTransactionText(
  transport: Transport,
  text: string,
  options: TransactionOptions,
): Promise<ApiResponse> {
  let ops: unknown;
  try {
    ops = (JSON.parse(text) as { ops?: unknown } | null)?.ops;
  } catch (cause) {
    throw new DndError("invalid-json", `Invalid JSON: ${findJsonError(text)}`, { cause });
  }

  const given = (Array.isArray(ops) ? ops : []) as (Record<string, unknown> | null)[];
  const operations = given.map((each) => ({
    op: String(each?.["op"]),
    key: String(each?.["key"]),
  }));
  return (await deliver(transport, { text, operations }, options)).response;
}

/** @param batcher keeps the order with the client's other calls, if there are any */
async function deliver(
  transport: Transport,
  body: Body,
  options: TransactionOptions,
  batcher?: AutoBatcher,
): Promise<Reply> {
  const { operations, text } = body;
  const { w, signal, timeoutMs = transport.defaultTimeoutMs } = options;
  checkLevel(w);

  const keys = [...new Set(operations.map(({ key }) => key))];
  const key = transport.nodes.mostContended(keys) ?? keys[0] ?? "";
  const kind = operations.every(isReadOnly) ? "read" : "update";
  const limit = new TimeLimit({ signal, timeoutMs }, transport.closing);
  const call = new Call({ action: "run the transaction", kind, key, keys, level: "quorum" }, limit);

  const group = `transaction ${kind} ${w}`;
  const reply = call.wait<Reply>();
  const routing = transport.nodes.routingOf(key);
  const start = (slot: Slot) => {
    transport.deliver({
      calls: [call],
      transmit: (send) => transmit(transport, send, body, w),
      group,
      isCheap: true,
      probe: "has-majority",
      routing,
      slot,
    });
    return reply;
  };
  const size = { operationCount: operations.length, sizeBytes: text.length };
  const send = () => sendInWindow(transport, { group, calls: [call], ...size }, start);
  void (batcher?.sendInOrder({ kind: "transaction", operations, limit }, send) ?? send());

  try {
    return await (kind === "read" ? reply.catch(rethrowUnapplied) : reply);
  } finally {
    limit.deadline.release();
  }
}

async function transmit(
  transport: Transport,
  send: Send,
  { text, operations }: Body,
  w: TransactionOptions["w"],
): Promise<Answer[]> {
  const { idempotencyKey } = (send.calls[0] as Call).tag ?? {};
  const message = {
    method: "POST",
    path: withQuery("/transaction", queryOf(send, { w })),
    headers: {
      "content-type": "application/json",
      ...(idempotencyKey !== undefined && { "idempotency-key": idempotencyKey }),
    },
    body: text,
  };

  const response = await transport.exchange(message, send);
  const results = decodeResults(response, operations.length);

  // A delete of an absent key may have changed nothing, and then it leaves no receipt.
  const isUnchanged = operations.every(
    (operation, index) =>
      isReadOnly(operation) || (operation.op === "delete" && results[index]?.existed !== true),
  );
  return [{ value: { response, results } satisfies Reply, isUnchanged }];
}
