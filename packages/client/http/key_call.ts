// A call on a single key can be sent in two ways: as a request of its own, or as an operation in a
// batch. This file describes both for each method, so that they give the same result.
//
// A request of its own normally goes to `/kv/{key}`. It is a batch of one where that route cannot
// express the call: for `touch` and `update`, for keys unsafe in a path, and for form types.
import {
  type BatchOptions,
  bytesToText,
  checkPreconditions,
  type ConsistencyLevel,
  DndError,
  encodePatch,
  encodeValue,
  formatDuration,
  type IncrementOptions,
  isFormType,
  type Item,
  kindOf,
  OPERATIONS,
  type OperationWith,
  type PatchOptions,
  type PutOptions,
  type ReadOptions,
  type UpdateResult,
  type WireOperation,
  type WireResult,
  writeEtag,
  type WriteOptions,
} from "@dnd/api";
import { performance } from "@dnd/async";
import { batchRequest, encodeOperation } from "./batch.ts";
import { consistencyQuery, strictestOf, withNodeTimeout } from "./consistency.ts";
import {
  decodeEntry,
  decodeRawResult,
  decodeResults,
  decodeUpdateResponse,
  decodeUpdateResult,
  parseWriteHeaders,
  type WireWriteResult,
} from "./decode.ts";
import type { RequestAttempt } from "./failover/attempt.ts";
import { isUnsafeInPath, keyPath, type Query, withQuery } from "./paths.ts";
import type { ApiRequest, ApiResponse } from "./request.ts";
import { resultError } from "./request_errors.ts";
import type { Transport } from "./transport.ts";

/**
 * A precondition that means the same in a batch as in a header: `*` or a single version. A call
 * with any other is sent alone, because the node validates and normalizes only the headers.
 */
const BATCHABLE_PRECONDITION = /^(\*|\w{1,64})$/;

/**
 * A request tells the node to give up at 90% of the call's timeout. If less than this share is left
 * when the call is sent, that parameter is recomputed, or the client could time out first.
 */
const HELD_BACK_THRESHOLD_SHARE = 0.95;

/** One call on one key. */
export interface KeyCall<T> {
  key: string;
  /** `r` of a read, or `w` of a write. */
  level: ConsistencyLevel | undefined;
  /** The approximate size of the key and the value. */
  sizeBytes: number;
  /** Set for an explicit batch. */
  operationCount?: number;
  /** The call as a request of its own. */
  request: ApiRequest;
  decodeResponse(response: ApiResponse): T;
  /** Encodes the call for a batch. Undefined if it must not share one. */
  toOperation: (() => WireOperation) | undefined;
  decodeResult(result: WireResult): T;
}

/** The options of any call, with the client's default timeout filled in. */
type Options = ReadOptions & PutOptions & { timeoutMs: number };

/** Makes one attempt to send a call as a request of its own. */
export async function sendAlone<T>(
  transport: Transport,
  call: KeyCall<T>,
  attempt: RequestAttempt,
): Promise<T> {
  // The node must still give up before the client does, or it could not report the outcome.
  const { request } = call;
  const remainingMs = attempt.endsAt - performance.now();
  const wasHeldBack = remainingMs < attempt.timeoutMs * HELD_BACK_THRESHOLD_SHARE;
  const path = wasHeldBack ? withNodeTimeout(request.path, remainingMs) : request.path;

  const response = await transport.open({ ...request, path }, attempt);
  return call.decodeResponse({ headers: response.headers, body: await response.bytes() });
}

/** Reads a key. The call fails with `not-found` if the key is absent. */
export function getCall<T>(key: string, options: Options): KeyCall<Item<T>> {
  const { raw } = options;
  const toOperation = (): WireOperation => ({ op: "get", key, raw: true });
  const decodeResult = (result: WireResult) => decodeRawResult<T>(result, { key, raw });
  if (isUnsafeInPath(key)) {
    return operationCall(toOperation(), options, decodeResult);
  }

  const { w, ttlMs } = options;
  return routeCall("get", key, options, {
    decodeResponse: (response) => decodeEntry<T>(response, { key, raw }),
    // The route rejects the options of a write, which a batch would ignore.
    toOperation: w === undefined && ttlMs === undefined ? toOperation : undefined,
    decodeResult,
  });
}

export function putCall(key: string, value: unknown, options: Options): KeyCall<WireWriteResult> {
  const { value: bytes, contentType } = encodeValue(value, options.contentType);
  const { ifMatch, ifNoneMatch } = options;
  const ttl = formatTtl(options);
  const toOperation = (): WireOperation => {
    return { op: "put", key, ttl, ifMatch, ifNoneMatch, contentType, ...bytesToText(bytes) };
  };

  // PUT interprets the form media type as JSON, whereas a batch stores it verbatim.
  if (isUnsafeInPath(key) || isFormType(contentType)) {
    return operationCall(toOperation(), options, (result) => result);
  }

  return routeCall("put", key, options, {
    body: { bytes, contentType },
    decodeResponse: parseWriteHeaders,
    toOperation: hasBatchableOptions(options) ? toOperation : undefined,
    decodeResult: (result) => result,
  });
}

export function deleteCall(key: string, options: Options): KeyCall<WireWriteResult> {
  if (isUnsafeInPath(key)) {
    return operationCall(
      { op: "delete", key, ttl: formatTtl(options) },
      options,
      (result) => result,
    );
  }

  const { ttlMs, ifMatch, ifNoneMatch } = options;
  const toOperation = (): WireOperation => ({ op: "delete", key, ifMatch, ifNoneMatch });
  return routeCall("delete", key, options, {
    decodeResponse: parseWriteHeaders,
    toOperation: hasBatchableOptions(options) && ttlMs === undefined ? toOperation : undefined,
    decodeResult: (result) => result,
  });
}

export function incrementCall(
  key: string,
  options: IncrementOptions & Options,
): KeyCall<UpdateResult<number>> {
  const operation = encodeOperation({ ...options, op: "increment", key });
  const decodeResult = (result: WireResult) => decodeUpdateResult<number>(result);
  if (isUnsafeInPath(key)) {
    return operationCall(operation, options, decodeResult);
  }

  return routeCall("increment", key, options, {
    query: { by: options.by },
    decodeResponse: (response) => decodeUpdateResponse(response),
    toOperation: hasBatchableOptions(options) ? () => operation : undefined,
    decodeResult,
  });
}

export function patchCall<T>(
  key: string,
  patch: unknown,
  options: PatchOptions & Options,
): KeyCall<UpdateResult<T>> {
  const { raw, ttlMs } = options;
  const decodeResult = (result: WireResult) => decodeUpdateResult<T>(result, { raw });
  if (isUnsafeInPath(key)) {
    const operation = encodeOperation({ op: "patch", key, value: patch, ttlMs });
    return { ...operationCall(operation, options, decodeResult), toOperation: undefined };
  }

  return routeCall("patch", key, options, {
    body: { bytes: encodePatch(patch), contentType: "application/merge-patch+json" },
    decodeResponse: (response) => decodeUpdateResponse<T>(response, { raw }),
    // A patch never shares a batch, because a batch omits the patched document from the result if
    // its response is full.
    toOperation: undefined,
    decodeResult,
  });
}

/** Describes a call whose own request is a batch of one. */
export function operationCall<T>(
  fields: WireOperation,
  options: Options,
  decodeResult: (result: WireResult) => T,
): KeyCall<T> {
  const { r, w, ifMatch, ifNoneMatch, timeoutMs } = options;
  const operation = { ...fields, ifMatch, ifNoneMatch };
  const request = batchRequest([operation], options, timeoutMs);

  return {
    key: operation.key,
    level: kindOf(operation) === "read" ? r : w,
    sizeBytes: request.body.length,
    request,
    decodeResponse(response) {
      const [result] = decodeResults(response);
      if (result === undefined) {
        throw new DndError("invalid-response", "Invalid response: the batch returned no result");
      }
      if (result.code !== undefined) {
        throw resultError(result, response.headers);
      }
      return decodeResult(result);
    },
    toOperation: () => operation,
    decodeResult,
  };
}

/** Describes a batch that the caller has formed, so that it can wait its turn like other calls. */
export function batchCall(
  operations: readonly WireOperation[],
  options: BatchOptions & { timeoutMs: number },
): KeyCall<WireResult[]> {
  const request = batchRequest(operations, options, options.timeoutMs);
  const kinds = operations.map(kindOf);

  return {
    key: "",
    level: strictestOf(kinds.map((kind) => (kind === "read" ? options.r : options.w))),
    sizeBytes: request.body.length,
    operationCount: operations.length,
    request,
    decodeResponse: decodeResults,
    toOperation: undefined,
    decodeResult: (result) => [result],
  };
}

/** Describes a call whose own request goes to the route of its operation. */
function routeCall<T>(
  op: OperationWith<{ route: object }>,
  key: string,
  options: Options,
  parts: Pick<KeyCall<T>, "decodeResponse" | "toOperation" | "decodeResult"> & {
    query?: Query;
    body?: { bytes: Uint8Array<ArrayBuffer>; contentType: string };
  },
): KeyCall<T> {
  const { r, w, ifMatch, ifNoneMatch, signal, timeoutMs } = options;
  const { query, body, decodeResponse, toOperation, decodeResult } = parts;
  const [method, route] = OPERATIONS[op].route;
  const kind = kindOf({ op, ifMatch, ifNoneMatch });
  const isWrite = kind !== "read";

  const action = `${method === "POST" ? op : method} ${JSON.stringify(key)}`;
  const parameters = { ...query, ttl: formatTtl(options), ...consistencyQuery(options, timeoutMs) };
  const path = withQuery(keyPath(route, key), parameters);
  const headers = preconditionHeaders(options);
  if (body !== undefined) {
    headers["content-type"] = body.contentType;
  }

  return {
    key,
    level: isWrite ? w : r,
    sizeBytes: key.length + (body?.bytes.length ?? 0),
    request: {
      action,
      method,
      path,
      headers,
      body: body?.bytes,
      isWrite,
      isUpdate: kind === "update",
      signal,
      timeoutMs,
    },
    decodeResponse,
    toOperation,
    decodeResult,
  };
}

function formatTtl({ ttlMs }: PutOptions): string | undefined {
  return ttlMs === undefined ? undefined : formatDuration(ttlMs);
}

function preconditionHeaders({ ifMatch, ifNoneMatch }: WriteOptions): Record<string, string> {
  checkPreconditions({ ifMatch, ifNoneMatch });
  const headers: Record<string, string> = {};
  if (ifMatch !== undefined) {
    headers["if-match"] = writeEtag(ifMatch);
  }
  if (ifNoneMatch !== undefined) {
    headers["if-none-match"] = writeEtag(ifNoneMatch);
  }

  return headers;
}

/** Whether a batch interprets the options of a write as `/kv/{key}` does. */
function hasBatchableOptions({ r, ifMatch = "*", ifNoneMatch = "*" }: Options): boolean {
  return r === undefined && [ifMatch, ifNoneMatch].every((tag) => BATCHABLE_PRECONDITION.test(tag));
}
