// A call on a single key can be sent in two ways: to the route of its operation, or in a batch.
// This file describes both for each method, so that they give the same result.
//
// A call has no route where that cannot express it: for `touch` and `update`, for keys that are
// unsafe in a path, and for form types. A request of its own is then a batch of one.
import {
  type BatchOptions,
  bytesToText,
  checkLevel,
  checkPreconditions,
  encodePatch,
  encodeValue,
  type IncrementOptions,
  isFormType,
  type ItemWithValue,
  kindOf,
  type OperationKind,
  type OperationName,
  OPERATIONS,
  type OperationWith,
  type PatchOptions,
  type Preconditions,
  type PutOptions,
  type ReadOptions,
  type UpdateResult,
  versionAt,
  type WireOperation,
  type WireResult,
  writeEtag,
} from "@dnd/api";
import {
  decodeEntry,
  decodeRawResult,
  decodeUpdateResponse,
  decodeUpdateResult,
  parseWriteHeaders,
  type WireWriteResult,
} from "./decode.ts";
import { encodeOperation, formatTtl } from "./encode.ts";
import type { CallDescription } from "./failover/call.ts";
import { isUnsafeInPath, keyPath, type Query } from "./paths.ts";
import type { ApiResponse, RequestMessage } from "./request.ts";

/**
 * A precondition that means the same in a batch as in a header: `*` or a single version. A call
 * with any other is sent alone, because the node validates and normalizes only the headers.
 */
const BATCHABLE_PRECONDITION = /^(\*|\w{1,64})$/;

/** One call on one key. */
export interface KeyCall<T = unknown> extends CallDescription {
  op: OperationName;
  key: string;
  options: BatchOptions & { timeoutMs: number; ttlMs?: number | undefined };
  /** The approximate size of the key and the value. */
  sizeBytes: number;
  /** Whether it may share a batch with other calls. */
  isShareable: boolean;
  route: Route<T> | undefined;
  toOperation: () => WireOperation;
  /** Gets the result of a success, or of a read of an absent key. */
  decodeResult(result: WireResult): T;
}

/** A request whose path lacks the query. */
interface Route<T> extends RequestMessage {
  query: Query;
  decodeResponse(response: ApiResponse): T;
}

/** The options of any call, with the client's default timeout filled in. */
type Options = ReadOptions & PutOptions & Preconditions & { timeoutMs: number };

/** Reads a key. If that is absent, the call may also fail with `not-found`. */
export function getCall<T>(key: string, options: Options): KeyCall<ItemWithValue<T> | undefined> {
  const { raw, w, ttlMs } = options;

  return routeCall("get", key, options, {
    decodeResponse: (response) => decodeEntry<T>(response, { key, raw }),
    // The route rejects the options of a write, which a batch would ignore.
    isShareable: w === undefined && ttlMs === undefined,
    toOperation: () => ({ op: "get", key, raw: true }),
    decodeResult: (result) =>
      result.code === undefined ? decodeRawResult<T>(result, { key, raw }) : undefined,
  });
}

export function putCall(key: string, value: unknown, options: Options): KeyCall<WireWriteResult> {
  const { value: bytes, contentType } = encodeValue(value, options.contentType);
  const { ifMatch, ifNoneMatch } = options;
  const ttl = formatTtl(options);
  const toOperation = (): WireOperation => {
    return { op: "put", key, ttl, ifMatch, ifNoneMatch, contentType, ...bytesToText(bytes) };
  };

  return routeCall("put", key, options, {
    body: { bytes, contentType },
    decodeResponse: parseWriteHeaders,
    isShareable: hasBatchableOptions(options),
    toOperation,
    decodeResult: (result) => result,
  });
}

export function deleteCall(key: string, options: Options): KeyCall<WireWriteResult> {
  const { ifMatch, ifNoneMatch } = options;
  const ttl = formatTtl(options);

  return routeCall("delete", key, options, {
    decodeResponse: parseWriteHeaders,
    isShareable: hasBatchableOptions(options) && ttl === undefined,
    toOperation: () => ({ op: "delete", key, ttl, ifMatch, ifNoneMatch }),
    decodeResult: (result) => result,
  });
}

export function incrementCall(
  key: string,
  options: IncrementOptions & Options,
): KeyCall<UpdateResult<number>> {
  const { by, min, max, ttlMs, ifMatch, ifNoneMatch } = options;
  const fields = { op: "increment", key, by, min, max, ttlMs, ifMatch, ifNoneMatch } as const;
  const operation = encodeOperation(fields);

  return routeCall("increment", key, options, {
    query: { by, min, max },
    decodeResponse: (response) => decodeUpdateResponse(response),
    isShareable: hasBatchableOptions(options),
    toOperation: () => operation,
    decodeResult: (result) => decodeUpdateResult(result),
  });
}

/** A patch shares no batch, because that omits the patched document if its response is full. */
export function patchCall<T>(
  key: string,
  patch: unknown,
  options: PatchOptions & Options,
): KeyCall<UpdateResult<T>> {
  const { raw, ttlMs, ifMatch, ifNoneMatch } = options;

  return routeCall("patch", key, options, {
    body: { bytes: encodePatch(patch), contentType: "application/merge-patch+json" },
    decodeResponse: (response) => decodeUpdateResponse<T>(response, { raw }),
    isShareable: false,
    toOperation: () =>
      encodeOperation({ op: "patch", key, value: patch, ttlMs, ifMatch, ifNoneMatch }),
    decodeResult: (result) => decodeUpdateResult<T>(result, { raw }),
  });
}

/** Describes a call that has no route. */
export function operationCall<T>(
  operation: WireOperation,
  options: KeyCall["options"],
  decodeResult: (result: WireResult) => T,
): KeyCall<T> {
  const { op, key, value } = operation;
  return describeCall(op, key, kindOf(operation), options, {
    sizeBytes: key.length + (typeof value === "string" ? value.length : 0),
    isShareable: true,
    route: undefined,
    toOperation: () => operation,
    decodeResult,
  });
}

/** Describes a call whose own request goes to the route of its operation, if that can carry it. */
function routeCall<T>(
  op: OperationWith<{ route: object }>,
  key: string,
  options: Options,
  parts: Pick<KeyCall<T>, "isShareable" | "toOperation" | "decodeResult"> & {
    query?: Query;
    body?: { bytes: Uint8Array<ArrayBuffer>; contentType: string };
    decodeResponse: Route<T>["decodeResponse"];
  },
): KeyCall<T> {
  const { ifMatch, ifNoneMatch } = options;
  const { body, decodeResponse, isShareable, toOperation, decodeResult } = parts;
  // PUT interprets the form media type as JSON, whereas a batch stores it verbatim.
  if (isUnsafeInPath(key) || (body !== undefined && isFormType(body.contentType))) {
    return { ...operationCall(toOperation(), options, decodeResult), isShareable: op !== "patch" };
  }

  const [method, prefix] = OPERATIONS[op].route;
  const path = keyPath(prefix, key);
  const query = Object.assign(parts.query ?? {}, { ttl: formatTtl(options) });
  const headers = preconditionHeaders(options);
  if (body !== undefined) {
    headers["content-type"] = body.contentType;
  }

  return describeCall(op, key, kindOf({ op, ifMatch, ifNoneMatch }), options, {
    sizeBytes: key.length + (body?.bytes.length ?? 0),
    isShareable,
    route: { method, path, query, headers, body: body?.bytes, decodeResponse },
    toOperation,
    decodeResult,
  });
}

function describeCall<T>(
  op: OperationName,
  key: string,
  kind: OperationKind,
  options: KeyCall["options"],
  parts: Pick<KeyCall<T>, "sizeBytes" | "isShareable" | "route" | "toOperation" | "decodeResult">,
): KeyCall<T> {
  const { r, w, ttlMs } = options;
  checkLevel(r);
  checkLevel(w);
  const level = kind === "read" ? r : w;
  const action = `${op} ${JSON.stringify(key)}`;

  // No node has reported the version of an overwritten write, but nobody can read it any more.
  const ifOverwritten =
    kind === "write"
      ? (timestamp: number, isDegraded: boolean) => {
          const etag = writeEtag(versionAt(timestamp));
          const status = op === "delete" ? 204 : 200;
          const degraded = isDegraded || undefined;
          return parts.decodeResult({ status, etag, existed: false, degraded });
        }
      : undefined;
  return {
    op,
    key,
    kind,
    action,
    options,
    level,
    ttlMs,
    ifOverwritten,
    refusesDegraded: false,
    ...parts,
  };
}

function preconditionHeaders({ ifMatch, ifNoneMatch }: Preconditions): Record<string, string> {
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
