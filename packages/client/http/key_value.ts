// Single-key operations normally use `/kv/{key}`. They fall back to a batch of one where that route
// cannot express them: for `touch` and `update`, for keys with dot segments, and for
// form-encoded values.
import {
  type BatchOperation,
  type CallOptions,
  checkIncrementOptions,
  DndError,
  encodePatch,
  encodeValue,
  type EntriesOptions,
  formatDuration,
  isFormType,
  type Item,
  type KeyValue,
  type PatchOptions,
  type PutOptions,
  type ReadOptions,
  textToBytes,
  type UpdateOptions,
  type Updater,
  type WireItem,
  writeEtag,
  type WriteOptions,
} from "@dnd/api";
import { acquireLock, runUpdate } from "@dnd/async";
import { encodeOperation, sendAsBatch, sendBatch } from "./batch.ts";
import { consistencyQuery } from "./consistency.ts";
import {
  decodeBatchResult,
  decodeEntry,
  decodeExpiry,
  decodeItem,
  decodeUpdateResponse,
  decodeUpdateResult,
  decodeWriteResult,
  parseWriteHeaders,
  type WireWriteResult,
} from "./decode.ts";
import { deletePrefix, listAllPages, listPage } from "./list.ts";
import { hasDotSegment, keyPath, withQuery } from "./paths.ts";
import type { ApiRequest } from "./request.ts";
import type { Transport } from "./transport.ts";
import { watchChanges } from "./watch.ts";

type KeyValueApi = Omit<KeyValue, "ready" | "close" | typeof Symbol.asyncDispose>;

/** Implements {@linkcode KeyValue} over HTTP, except for its lifecycle methods. */
export function createKeyValueApi(transport: Transport): KeyValueApi {
  function keyRequest(
    method: "GET" | "PUT" | "PATCH" | "DELETE",
    key: string,
    options: ReadOptions & PutOptions = {},
  ): ApiRequest {
    const ttl = options.ttlMs === undefined ? undefined : formatDuration(options.ttlMs);
    const query = { ttl, ...consistencyQuery(options, transport.defaultTimeoutMs) };

    return {
      action: `${method} ${JSON.stringify(key)}`,
      method,
      path: withQuery(keyPath("/kv", key), query),
      headers: preconditionHeaders(options),
      isWrite: method !== "GET",
      signal: options.signal,
      timeoutMs: options.timeoutMs,
    };
  }

  /** Reads a key, and throws `not-found` if it is absent. */
  async function readItem<T>(key: string, options: ReadOptions = {}): Promise<Item<T>> {
    const { raw } = options;
    if (!hasDotSegment(key)) {
      const response = await transport.send(keyRequest("GET", key, options));
      return decodeEntry<T>(response, { key, raw });
    }

    const result = await sendAsBatch(transport, { op: "get", key, raw }, options);
    const item = decodeItem<T>({ key, ...result } as WireItem);
    if (raw === true) {
      item.value = textToBytes({ encoding: "base64", value: String(result.value) }) as T;
    }

    return item;
  }

  async function sendDelete(key: string, options?: WriteOptions): Promise<WireWriteResult> {
    if (hasDotSegment(key)) {
      return sendAsBatch(transport, { op: "delete", key }, options);
    }

    return parseWriteHeaders(await transport.send(keyRequest("DELETE", key, options)));
  }

  const api: KeyValueApi = {
    async get<T>(key: string, options?: ReadOptions) {
      const item = await undefinedIfNotFound(readItem<T>(key, options));
      return item?.value;
    },

    entry: (key, options) => undefinedIfNotFound(readItem(key, options)),

    async put(key, value, options = {}) {
      const { bytes, contentType } = encodeValue(value, options.contentType);

      // PUT interprets the form media type as JSON, whereas a batch stores it verbatim.
      if (hasDotSegment(key) || isFormType(contentType)) {
        const { ttlMs } = options;
        const operation = encodeOperation({ op: "put", key, value, contentType, ttlMs });
        return decodeWriteResult(await sendAsBatch(transport, operation, options));
      }

      const request = keyRequest("PUT", key, options);
      const headers = { ...request.headers, "content-type": contentType };
      const response = await transport.send({ ...request, headers, body: bytes });
      return decodeWriteResult(parseWriteHeaders(response));
    },

    async delete(key, options) {
      const result = await sendDelete(key, options);
      return { ...decodeWriteResult(result), existed: result.existed === true };
    },

    async touch(key, options = {}) {
      const operation = encodeOperation({ op: "touch", key, ttlMs: options.ttlMs });
      const result = await undefinedIfNotFound(sendAsBatch(transport, operation, options));
      return result === undefined ? undefined : decodeWriteResult(result);
    },

    async increment(key, incrementOptions = {}) {
      checkIncrementOptions(incrementOptions);
      const { by, ttlMs, w, signal, timeoutMs } = incrementOptions;
      const options = { w, signal, timeoutMs };
      const operation = encodeOperation({ op: "increment", key, by, ttlMs });
      if (hasDotSegment(key)) {
        return decodeUpdateResult(await sendAsBatch(transport, operation, options));
      }

      const consistency = consistencyQuery(options, transport.defaultTimeoutMs);
      const response = await transport.send({
        action: `increment ${JSON.stringify(key)}`,
        method: "POST",
        path: withQuery(keyPath("/increment", key), { by, ttl: operation.ttl, ...consistency }),
        isWrite: true,
        signal,
        timeoutMs,
      });
      return decodeUpdateResponse(response);
    },

    async patch<T>(key: string, patch: unknown, options: PatchOptions = {}) {
      if (hasDotSegment(key)) {
        const operation = encodeOperation({ op: "patch", key, value: patch, ttlMs: options.ttlMs });
        return decodeUpdateResult<T>(await sendAsBatch(transport, operation, options), options);
      }

      const request = keyRequest("PATCH", key, options);
      const headers = { ...request.headers, "content-type": "application/merge-patch+json" };
      const response = await transport.send({ ...request, headers, body: encodePatch(patch) });
      return decodeUpdateResponse<T>(response, options);
    },

    update<T>(key: string, fn: Updater<T>, options: UpdateOptions = {}) {
      const write = async (value: unknown, writeOptions: PutOptions) => {
        const operation = encodeOperation({ op: "put", key, value, ...writeOptions });
        const result = await sendAsBatch(transport, { ...operation, keepTtl: true }, writeOptions);
        return { ...decodeWriteResult(result), ...decodeExpiry(result.expires) };
      };

      const { timeoutMs = transport.defaultTimeoutMs } = options;
      return runUpdate({ key, store: api, write }, fn, { ...options, timeoutMs });
    },

    lock: (key, options) => {
      const { closing, defaultTimeoutMs: timeoutMs } = transport;
      return acquireLock({ key, store: api, closing, timeoutMs }, options);
    },

    deletePrefix: (prefix, options) => deletePrefix(transport, prefix, options),

    list: (options = {}) => listPage(transport, options),

    async *entries<T>(options: EntriesOptions = {}) {
      for await (const page of listAllPages<T>(transport, options)) {
        yield* page.items;
      }
    },

    async batch<T>(operations: readonly BatchOperation[], options?: CallOptions) {
      const results = await sendBatch(transport, operations.map(encodeOperation), options);
      return results.map((result, index) => {
        return decodeBatchResult<T>(result, operations[index]?.key ?? "");
      });
    },

    watch: (options = {}) => watchChanges(transport, options),
  };
  return api;
}

function preconditionHeaders({ ifMatch, ifNoneMatch }: WriteOptions): Record<string, string> {
  const headers: Record<string, string> = {};
  if (ifMatch !== undefined) {
    headers["if-match"] = writeEtag(ifMatch);
  }
  if (ifNoneMatch !== undefined) {
    headers["if-none-match"] = writeEtag(ifNoneMatch);
  }

  return headers;
}

async function undefinedIfNotFound<T>(operation: Promise<T>): Promise<T | undefined> {
  try {
    return await operation;
  } catch (error) {
    if (error instanceof DndError && error.code === "not-found") {
      return undefined;
    }
    throw error;
  }
}
