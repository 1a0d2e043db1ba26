// Sends operations as plain HTTP requests, each exactly once. The retries of @dnd/client
// merge several attempts into one operation, which can hide a write that a node wrongly reports as
// not applied. Plain requests have no idempotency key or timestamp, and race with calls that do.
import { type IncomingMessage, request as httpRequest } from "node:http";
import { text } from "node:stream/consumers";
import { DEGRADED_HEADER } from "@dnd/api";

export const OPERATION_TYPES = [
  "get",
  "put",
  "delete",
  "increment",
  "create",
  "compare-and-set",
  "compare-and-delete",
  "patch",
  "touch",
] as const;

export const OUTCOMES = [
  "ok",
  "degraded",
  "precondition-failed",
  "not-applied",
  "partial",
  "unknown",
] as const;

/** An operation to execute. */
export interface Invocation {
  /** Only a transaction can have a `check`. Without `ifMatch`, it requires an absent key. */
  type: (typeof OPERATION_TYPES)[number] | "check";
  key: string;
  /** Names the keys that share transactions with this one, and so are checked together. */
  group?: string;
  /** Absent for the default level. Operations that are sent together have the same level. */
  level?: "quorum";
  /** What a write stores or adds: a power of two that no other write of the key uses. */
  operand?: number;
  /** Whether the key stores a sum of operands as an object, such as `{"1":true,"4":true}` for 5. */
  isDocument?: boolean;
  /** The version that a comparison requires, and the value that was seen with that version. */
  ifMatch?: string;
  expected?: number;
  ttlMs?: number;
}

export function isRead({ type }: Pick<Invocation, "type">): boolean {
  return type === "get" || type === "check";
}

export interface Result {
  outcome: (typeof OUTCOMES)[number];
  /** What the key held after a successful operation; undefined if it was absent. */
  value?: number;
  version?: string;
  /** Operations that were sent together take effect in this order. Undefined: in any order. */
  position?: number;
  /** Helps with diagnosis. The checker ignores it. */
  error?: string;
}

export interface Target {
  node: { name: string; url: string; redisClusterPort?: number };
  /** The coordinator's timeout. The client waits twice as long, to receive its `outcome`. */
  timeoutMs: number;
  /** Pads the body with spaces to this size. */
  sizeBytes?: number;
}

/** A value as it is stored: a counter, or a document whose members are named after operands. */
export type Json = number | Record<number, true>;

/** The fields that an HTTP response and an element of a batch response have in common. */
export interface Reply {
  status: number;
  etag?: string;
  value?: Json;
  degraded?: boolean;
  code?: string;
  outcome?: Result["outcome"];
  /** The operation at which a transaction has failed. */
  index?: number;
}

/**
 * Sends exactly one request, which is a batch if there are several invocations or a touch, which
 * has no route of its own. Never rejects.
 */
export async function sendOverHttp(
  invocations: readonly Invocation[],
  target: Target,
): Promise<Result[]> {
  const [first, ...others] = invocations;
  const isAlone = first !== undefined && others.length === 0 && first.type !== "touch";
  return isAlone ? [await sendAlone(first, target)] : await sendBatch(invocations, target);
}

/** Sends an operation other than `touch` as a request of its own. Never rejects. */
async function sendAlone(invocation: Invocation, target: Target): Promise<Result> {
  const { op, key, value, by, ifMatch, ifNoneMatch, ttl } = toWireOperation(invocation);
  const level = levelQuery(op === "get" ? "r" : "w", invocation);
  const route =
    op === "increment"
      ? { method: "POST", path: `/increment/${key}?by=${by}&${level}` }
      : { method: op.toUpperCase(), path: `/kv/${key}?${level}${ttl ? `&ttl=${ttl}` : ""}` };
  const headers = {
    ...(ifMatch !== undefined && { "if-match": `"${ifMatch}"` }),
    ...(ifNoneMatch !== undefined && { "if-none-match": ifNoneMatch }),
  };

  try {
    const { body, ...head } = await send(target, { ...route, headers, json: value });
    const returnsValue = op === "get" || op === "increment" || op === "patch";
    const fields =
      head.status < 300
        ? { value: returnsValue ? (JSON.parse(body) as Json) : undefined }
        : parseReply(body);
    return toResult(invocation, { ...fields, ...head });
  } catch (error) {
    return transportFailure(error);
  }
}

/** Sends operations as one batch, and returns a result for each. Never rejects. */
async function sendBatch(invocations: readonly Invocation[], target: Target): Promise<Result[]> {
  const json = { ops: invocations.map(toWireOperation) };
  const [first = {}] = invocations;

  try {
    const { body } = await send(target, {
      method: "POST",
      path: `/batch?${levelQuery("r", first)}&${levelQuery("w", first)}`,
      json,
    });
    // If the whole batch has failed, its error applies to each operation.
    const reply = parseReply(body);
    return invocations.map((each, position) => {
      return { ...toResult(each, reply.results?.[position] ?? reply), position };
    });
  } catch (error) {
    return invocations.map(() => transportFailure(error));
  }
}

/** Sends operations as one transaction, and returns a result for each. Never rejects. */
export async function sendTransaction(
  invocations: readonly Invocation[],
  target: Target,
): Promise<Result[]> {
  const json = { ops: invocations.map(toWireOperation) };

  try {
    const { body } = await send(target, { method: "POST", path: "/transaction?", json });
    const reply = parseReply(body);
    return (
      reply.results?.map((each, index) => toResult(invocations[index] as Invocation, each)) ??
      toFailedTransaction(invocations, reply)
    );
  } catch (error) {
    return invocations.map(() => transportFailure(error));
  }
}

/** A failed precondition is the result of one operation. Any other error is that of all. */
export function toFailedTransaction(invocations: readonly Invocation[], reply: Reply): Result[] {
  const { code, outcome = "unknown", index: failedIndex } = reply;
  return invocations.map((invocation, index) =>
    index === failedIndex ? toResult(invocation, reply) : { outcome, error: code },
  );
}

interface BatchOperation extends Pick<Invocation, "key" | "ifMatch" | "ttlMs"> {
  op: "check" | "get" | "put" | "delete" | "increment" | "patch" | "touch";
  value?: Json;
  by?: number;
  ifNoneMatch?: "*";
}

export function toBatchOperation({
  type,
  key,
  operand,
  isDocument,
  ifMatch,
  ttlMs,
}: Invocation): BatchOperation {
  const value: Json | undefined =
    isDocument && operand !== undefined ? { [operand]: true } : operand;
  const condition = ifMatch === undefined ? {} : { ifMatch };
  const expiry = ttlMs === undefined ? {} : { ttlMs };

  switch (type) {
    case "get":
    case "touch":
      return { op: type, key };
    case "check":
      return { op: "check", key, ...(ifMatch === undefined ? { ifNoneMatch: "*" } : condition) };
    case "patch":
      return { op: "patch", key, value };
    case "increment":
      return { op: "increment", key, by: operand };
    case "create":
      return { op: "put", key, value, ifNoneMatch: "*", ...expiry };
    case "put":
    case "compare-and-set":
      return { op: "put", key, value, ...condition, ...expiry };
    case "delete":
    case "compare-and-delete":
      return { op: "delete", key, ...condition };
  }
}

function toWireOperation(invocation: Invocation): Omit<BatchOperation, "ttlMs"> & { ttl?: string } {
  const { ttlMs, ...operation } = toBatchOperation(invocation);
  return ttlMs === undefined ? operation : { ...operation, ttl: `${ttlMs}ms` };
}

async function send(
  { node, timeoutMs, sizeBytes = 0 }: Target,
  request: { method: string; path: string; headers?: Record<string, string>; json?: unknown },
): Promise<Pick<Reply, "status" | "etag" | "degraded"> & { body: string }> {
  const { method, path, headers, json } = request;
  const url = `${node.url}${path}&timeout=${timeoutMs}ms`;
  const body = json === undefined ? undefined : JSON.stringify(json).padEnd(sizeBytes);
  const options = {
    method,
    headers: { "content-type": "application/json", ...headers },
    signal: AbortSignal.timeout(2 * timeoutMs),
  };

  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    httpRequest(url, options, resolve).on("error", reject).end(body);
  });
  const { statusCode: status = 0 } = response;
  const degraded = response.headers[DEGRADED_HEADER.toLowerCase()] === "true";
  return { status, etag: response.headers.etag, degraded, body: await text(response) };
}

function parseReply(body: string): Reply & { results?: Reply[] } {
  return JSON.parse(body) as Reply;
}

export function toResult(
  { type }: Invocation,
  { status, etag, value, degraded, code, outcome }: Reply,
): Result {
  if (degraded === true && (status < 300 || code === "not-found")) {
    return { outcome: "degraded" };
  }
  if (status === 200 || status === 204) {
    // A node that is short of memory leaves a patched document out of a batch response.
    if (type === "patch" && value === undefined) {
      return { outcome: "unknown", error: "no document" };
    }
    return { outcome: "ok", value: sumOf(value), version: etag?.replaceAll('"', "") };
  }
  if (type === "get" && code === "not-found") {
    return { outcome: "ok" };
  }
  // The precondition of a touch is that the key exists.
  if (code === "precondition-failed" || (type === "touch" && code === "not-found")) {
    return { outcome: "precondition-failed" };
  }
  return { outcome: outcome ?? "unknown", error: code };
}

function sumOf(value: Json | undefined): number | undefined {
  if (typeof value !== "object") {
    return value;
  }
  return Object.keys(value).reduce((sum, operand) => sum + Number(operand), 0);
}

/** Without a response, only a refused connection proves that the request was never executed. */
function transportFailure(error: unknown): Result {
  const { code, message } = error as NodeJS.ErrnoException;
  return { outcome: code === "ECONNREFUSED" ? "not-applied" : "unknown", error: code ?? message };
}

function levelQuery(parameter: "r" | "w", { level }: Pick<Invocation, "level">): string {
  return level === undefined ? "" : `${parameter}=${level}`;
}
