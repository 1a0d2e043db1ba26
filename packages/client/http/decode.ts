// Converts responses of the HTTP API into the public result types.
import {
  type BatchResult,
  BINARY_TYPE,
  type BytesAsText,
  decodeValue,
  type Degradable,
  DEGRADED_HEADER,
  DndError,
  type Item,
  type ItemWithValue,
  keepLargeIntegers,
  type Page,
  readEtag,
  textToBytes,
  type UpdateResult,
  versionTime,
  type WireItem,
  type WireResult,
  type WriteResult,
} from "@dnd/api";
import type { ApiResponse } from "./request.ts";

/** The fields of a write's result, whether they arrive in headers or in a batch response. */
export type WireWriteResult = Pick<
  WireResult,
  "etag" | "existed" | "acked" | "required" | "replicas" | "degraded"
>;

type KeyRead = { key: string; raw?: boolean };

const DEGRADED_HEADER_NAME = DEGRADED_HEADER.toLowerCase();

/** The parts of the header `Dnd-Replicas`. */
const REPLICA_COUNTS = {
  acked: /\backed=(\d+)/,
  required: /\brequired=(\d+)/,
  replicas: /\breplicas=(\d+)/,
};

const decoder = new TextDecoder();

/** Whether a node has settled for less than a majority. */
export function isDegraded({ headers }: Pick<ApiResponse, "headers">): boolean {
  return headers.get(DEGRADED_HEADER_NAME) === "true";
}

/** Adds the property `degraded`, which is absent from a whole result. */
function markIf<T extends Degradable>(degraded: boolean | undefined, result: T): T {
  return degraded === true ? { ...result, degraded } : result;
}

/** Parses a JSON body. The result is not validated against `T`. */
function decodeJson<T>({ body }: ApiResponse, parse: (text: string) => unknown): T {
  try {
    return parse(decoder.decode(body)) as T;
  } catch (cause) {
    throw foreignResponseError("the body is not JSON", cause);
  }
}

/** Parses a JSON object. It must have one of `fields`, which tells a node from another service. */
export function decodeObject<T>(response: ApiResponse, ...fields: string[]): T {
  return checkFields(decodeJson(response, JSON.parse), fields);
}

/** Like {@linkcode decodeObject}, for one that embeds stored values. */
function decodeObjectWithValues<T>(response: ApiResponse, field: string): T {
  return checkFields(decodeJson(response, keepLargeIntegers), [field]);
}

function checkFields<T>(body: unknown, fields: readonly string[]): T {
  if (typeof body !== "object" || body === null || !fields.some((field) => field in body)) {
    throw foreignResponseError(`the body has no field "${fields[0]}"`);
  }
  return body as T;
}

/** Creates the error for a successful response that no node would send. */
export function foreignResponseError(reason: string, cause?: unknown): DndError {
  const message = `Invalid response: ${reason}. Check that the URL is a dnd node's`;
  return new DndError("invalid-response", message, { cause });
}

/** Decodes the response to a batch or a transaction, which has a result for each operation. */
export function decodeResults(response: ApiResponse, operationCount: number): WireResult[] {
  const { results } = decodeObjectWithValues<{ results: WireResult[] }>(response, "results");
  if (results.length !== operationCount) {
    throw new DndError("invalid-response", "Invalid response: it lacks some results");
  }
  return results;
}

/** Decodes the response to `GET /kv/{key}`, which carries the metadata in headers. */
export function decodeEntry<T>(response: ApiResponse, read: KeyRead): ItemWithValue<T> {
  const { headers, body } = response;
  return toEntry(body, read, {
    etag: headers.get("etag") ?? undefined,
    contentType: headers.get("content-type") ?? undefined,
    expires: headers.get("dnd-expires") ?? undefined,
    degraded: isDegraded(response) || undefined,
  });
}

/** Decodes the result of a `get` with `raw`, to the same item as {@linkcode decodeEntry}. */
export function decodeRawResult<T>(result: WireResult, read: KeyRead): ItemWithValue<T> {
  return toEntry(textToBytes({ encoding: "base64", value: String(result.value) }), read, result);
}

function toEntry<T>(
  bytes: Uint8Array<ArrayBuffer>,
  { key, raw }: KeyRead,
  { etag, contentType = BINARY_TYPE, expires, degraded }: Partial<WireResult>,
): ItemWithValue<T> {
  const version = readEtag(etag);
  return markIf<ItemWithValue<T>>(degraded, {
    key,
    version,
    contentType,
    size: bytes.length,
    modifiedAt: Math.floor(versionTime(version)),
    value: (raw ? bytes : decodeValue(bytes, contentType)) as T,
    ...decodeExpiry(expires),
  });
}

/** Decodes the response to `GET /kv`. */
export function decodePage<T>(response: ApiResponse, options: { raw?: boolean } = {}): Page<T> {
  const body = decodeObjectWithValues<{ items: WireItem[]; prefixes?: string[]; cursor?: string }>(
    response,
    "items",
  );
  const page: Page<T> = {
    items: body.items.map((item) => decodeItem<T>(item, options)),
    prefixes: body.prefixes ?? [],
  };
  const watchCursor = response.headers.get("dnd-watch-cursor");
  if (watchCursor !== null) {
    page.watchCursor = watchCursor;
  }

  if (body.cursor !== undefined) {
    page.cursor = body.cursor;
  }

  return markIf(isDegraded(response), page);
}

/** Decodes an item of a list, a watch or a batch. */
export function decodeItem<T>(
  wireItem: WireItem,
  { raw = false }: { raw?: boolean } = {},
): Item<T> {
  const { key, etag, contentType, size, modified, expires } = wireItem;
  const item: Item<T> = {
    key,
    version: readEtag(etag),
    contentType,
    size,
    modifiedAt: Date.parse(modified),
    ...decodeExpiry(expires),
  };

  if (wireItem.value !== undefined) {
    item.value = (raw ? textToBytes(wireItem as BytesAsText) : decodeItemValue(wireItem)) as T;
  }

  return item;
}

/** Parses the headers of a write, including `Dnd-Replicas: acked=2, required=2, replicas=3`. */
export function parseWriteHeaders({ headers }: ApiResponse): WireWriteResult {
  const replicaCounts = headers.get("dnd-replicas") ?? "";
  const parseCount = (name: keyof typeof REPLICA_COUNTS): number | undefined => {
    const digits = REPLICA_COUNTS[name].exec(replicaCounts)?.[1];
    return digits === undefined ? undefined : Number(digits);
  };

  return {
    etag: headers.get("etag") ?? undefined,
    existed: headers.get("dnd-existed") === "true",
    acked: parseCount("acked"),
    required: parseCount("required"),
    replicas: parseCount("replicas"),
    degraded: isDegraded({ headers }) || undefined,
  };
}

/** Decodes a successful write. A missing count is 1, because at least one replica stored it. */
export function decodeWriteResult(result: WireWriteResult): WriteResult {
  const { etag, acked = 1, required = 1, replicas = 1 } = result;
  return markIf<WriteResult>(result.degraded, {
    version: readEtag(etag),
    acked,
    required,
    replicas,
  });
}

/** Decodes the result of the batch operation on `key`. */
export function decodeBatchResult<T>(result: WireResult, key: string): BatchResult<T> {
  return markIf(result.degraded, decodeOperationResult<T>(result, key));
}

function decodeOperationResult<T>(result: WireResult, key: string): BatchResult<T> {
  const { status, code, detail = "", outcome, existed } = result;
  if (code !== undefined) {
    const error = outcome === undefined ? { code, detail } : { code, detail, outcome };
    return { status, error };
  }

  const isRead = result.contentType !== undefined;
  if (isRead) {
    const item = decodeItem<T>({ key, ...result } as WireItem) as ItemWithValue<T>;
    return { status, item: markIf(result.degraded, item) };
  }

  const version = readEtag(result.etag);
  if (result.value !== undefined) {
    const value = decodeItemValue({ ...result, contentType: "application/json" }) as T;
    return { status, version, value, ...decodeExpiry(result.expires) };
  }
  return existed === undefined ? { status, version } : { status, version, existed };
}

/** Decodes the response to an increment or a patch, whose body is the new value. */
export function decodeUpdateResponse<T>(
  response: ApiResponse,
  { raw = false }: { raw?: boolean } = {},
): UpdateResult<T> {
  if (response.body.length === 0) {
    throw lostDocumentError();
  }
  return {
    ...decodeWriteResult(parseWriteHeaders(response)),
    value: raw ? (response.body as T) : decodeJson<T>(response, keepLargeIntegers),
    ...decodeExpiry(response.headers.get("dnd-expires") ?? undefined),
  };
}

/** Decodes the result of an increment or a patch that was sent in a batch. */
export function decodeUpdateResult<T>(
  result: WireResult,
  { raw = false }: { raw?: boolean } = {},
): UpdateResult<T> {
  const { encoding = "json", value } = result;
  if (value === undefined) {
    throw lostDocumentError();
  }
  const decoded = raw
    ? toBytes({ encoding, value })
    : decodeItemValue({ encoding, value, contentType: "application/json" });
  const update = { value: decoded as T };
  return Object.assign(decodeWriteResult(result), update, decodeExpiry(result.expires));
}

function toBytes({
  encoding,
  value,
}: Required<Pick<WireResult, "encoding" | "value">>): Uint8Array {
  return encoding === "json"
    ? new TextEncoder().encode(JSON.stringify(value))
    : textToBytes({ encoding, value: value as string });
}

/** A node keeps no large document for the repeat of a patch, so the call has no result. */
function lostDocumentError(): DndError {
  const message = "it was applied, but the resulting document has changed since. Read the key";
  return new DndError("outdated", message, { outcome: "unknown" });
}

/** Converts an RFC 3339 time to the property `expiresAt`, which is absent without a TTL. */
export function decodeExpiry(expires: string | undefined): { expiresAt?: number } {
  return expires === undefined ? {} : { expiresAt: Date.parse(expires) };
}

function decodeItemValue({
  value,
  encoding,
  contentType,
}: Pick<WireItem, "value" | "encoding" | "contentType">): unknown {
  if (encoding === undefined || encoding === "json") {
    return value;
  }

  return decodeValue(textToBytes({ encoding, value: String(value) }), contentType);
}
