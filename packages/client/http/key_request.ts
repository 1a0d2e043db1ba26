// Turns the sends of calls on keys into requests, and their responses into answers.
import {
  type BatchOptions,
  DEADLINE_GRACE_MS,
  type DegradedAnswer,
  DndError,
  type WireOperation,
  type WireResult,
} from "@dnd/api";
import { isLevelOne, nodeTimeout } from "./consistency.ts";
import { decodeResults, type WireWriteResult } from "./decode.ts";
import type { Call } from "./failover/call.ts";
import type { Answer } from "./failover/decide.ts";
import type { Send } from "./delivery/send.ts";
import type { Slot } from "./delivery/plan.ts";
import type { Routing } from "./failover/node_selector.ts";
import type { KeyCall } from "./key_call.ts";
import { type Query, withQuery } from "./paths.ts";
import type { ApiResponse } from "./request.ts";
import { resultError } from "./request_errors.ts";
import type { Transport } from "./transport.ts";

/**
 * A request tells the node to give up at 90% of the call's timeout. If less than this share is left
 * when it is sent, that parameter is recomputed, or the client could time out first.
 */
const HELD_BACK_THRESHOLD_SHARE = 0.95;

/** After a timeout, a node gives a stalled operation its grace, and then needs time to respond. */
const NODE_GRACE_MS = DEADLINE_GRACE_MS + 50;

type KeySend = Send<Call<KeyCall>>;

/** What the calls of a request have in common. */
export interface KeyRequest extends Pick<BatchOptions, "r" | "w"> {
  /** Requests of one group take about the same time. */
  group: string;
  routing?: Routing | undefined;
  slot: Slot;
  /** The headers of a batch. */
  headers?: Record<string, string> | undefined;
  /** Whether the calls have separate callers, and the request serves only to save work. */
  isShared?: boolean;
  /** Receives the error of each batch that fails as a whole, and undefined for any other. */
  onBatchResponse?: ((error: DndError | undefined) => void) | undefined;
}

/**
 * Sends calls in one request, and repeats them until all have settled. To keep their order in a
 * repeat, each key must have at most one kind of write, and no write after a read.
 */
export function sendKeyCalls(
  transport: Transport,
  calls: readonly Call<KeyCall>[],
  request: KeyRequest,
  onEnd?: () => void,
): void {
  const { group, routing, slot } = request;
  const route = calls.length === 1 ? calls[0]?.description.route : undefined;
  const transmit = (send: KeySend) =>
    route === undefined
      ? sendAsBatch(transport, send, request)
      : sendToRoute(transport, send, route);
  const probe = calls.some(needsMajority) ? "has-majority" : "alive";
  transport.deliver({ calls, transmit, group, isCheap: true, probe, routing, slot }, onEnd);
}

/** Tells the application if the answer that has ended a call is degraded. */
export function reportIfDegraded(transport: Transport, call: Call<KeyCall>): void {
  if (call.isDegraded) {
    // Only reads and unconditional writes degrade.
    const { op, key } = call.description;
    transport.reportDegraded({ op: op as DegradedAnswer["op"], key });
  }
}

async function sendToRoute(
  transport: Transport,
  send: KeySend,
  route: NonNullable<KeyCall["route"]>,
): Promise<Answer[]> {
  const [call] = send.calls as [Call<KeyCall>];
  const { idempotencyKey, timestamp } = call.tag ?? {};
  const { method, body } = route;
  const query = { ...route.query, timestamp, ...queryOf(send, call.description.options) };
  const path = withQuery(route.path, query);
  const headers =
    idempotencyKey === undefined
      ? route.headers
      : { ...route.headers, "idempotency-key": idempotencyKey };

  const response = await transport.exchange({ method, path, headers, body }, send);
  return [toAnswer(call, route.decodeResponse(response))];
}

async function sendAsBatch(
  transport: Transport,
  send: KeySend,
  request: KeyRequest,
): Promise<Answer[]> {
  const { calls } = send;
  const ops = calls.map(({ description, tag }): WireOperation => {
    const operation = description.toOperation();
    return tag === undefined ? operation : Object.assign({}, operation, tag);
  });
  const message = {
    method: "POST",
    path: withQuery("/batch", queryOf(send, request)),
    headers: { "content-type": "application/json", ...request.headers },
    body: JSON.stringify({ ops }),
  };

  let response: ApiResponse;
  try {
    response = await transport.exchange(message, send);
  } catch (error) {
    if (error instanceof DndError) {
      request.onBatchResponse?.(error);
    }
    throw error;
  }

  const results = decodeResults(response, calls.length);
  request.onBatchResponse?.(undefined);
  // The results of one batch can differ in whether they are degraded.
  send.isDegraded = false;
  return calls.map((call, position) => {
    const result = results[position] as WireResult;
    const answer = decodeAnswer(call, result, response);
    answer.isDegraded = result.degraded === true;
    if (result.contended === true) {
      transport.nodes.recordContention(call.description.key);
    }
    return answer;
  });
}

function decodeAnswer(call: Call<KeyCall>, result: WireResult, { headers }: ApiResponse): Answer {
  const isRead = call.description.op === "get";
  if (result.code !== undefined && !(isRead && result.code === "not-found")) {
    return { error: resultError(isRead ? { ...result, outcome: "not-applied" } : result, headers) };
  }
  try {
    return toAnswer(call, call.description.decodeResult(result));
  } catch (error) {
    if (!(error instanceof DndError)) {
      throw error;
    }
    return { error };
  }
}

function toAnswer({ description: { op, kind } }: Call<KeyCall>, value: unknown): Answer {
  const isConditionalDelete = op === "delete" && kind === "update";
  return { value, isUnchanged: isConditionalDelete && (value as WireWriteResult).existed !== true };
}

/** The node must give up before the client does, or it could not report an outcome. */
export function queryOf(
  { calls, attempt }: Send,
  request: Pick<KeyRequest, "r" | "w" | "isShared">,
): Query {
  const { r, w, isShared } = request;
  const remainingMs = Math.max(Math.min(...calls.map(({ limit }) => limit.remainingMs)), 1);
  const fullMs = (calls[0] as Call).limit.timeoutMs;

  let timeoutMs = remainingMs < fullMs * HELD_BACK_THRESHOLD_SHARE ? remainingMs : fullMs;
  if (isShared === true) {
    // Leave the node its grace, or one hung key would make the outcome of every write unknown.
    timeoutMs = Math.max(remainingMs - NODE_GRACE_MS, remainingMs * 0.75);
  }
  return { w, r, timeout: nodeTimeout(timeoutMs), attempt };
}

/** A node that is cut off from its peers can serve only the calls that need none of them. */
function needsMajority({ description: { kind, level } }: Call): boolean {
  return kind === "update" || !isLevelOne(level);
}
