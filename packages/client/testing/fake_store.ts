import { EventEmitter } from "node:events";
import {
  applyMergePatch,
  type BytesAsText,
  bytesToText,
  type DndErrorCode,
  isJsonType,
  isTextType,
  parseDuration,
  textToBytes,
  type WireItem,
  type WireOperation,
  type WireResult,
  writeEtag,
} from "@dnd/api";

const MAX_KEY_BYTES = 1024;
/** `setTimeout` fires at once if its delay is longer than this. */
const MAX_TIMER_MS = 2 ** 31 - 1;
const TICKS_PER_MS = 1024;
const WRITER_ID = "fakenode";

interface Entry {
  bytes: Uint8Array;
  contentType: string;
  version: string;
  modifiedAt: number;
  expiresAt?: number;
}

interface LoggedChange {
  type: "put" | "delete" | "expire";
  key: string;
  entry: Entry;
}

interface ListQuery {
  prefix: string;
  limit: number;
  includeValues: boolean;
  delimiter?: string;
  cursor?: string;
}

/** The data of a fake node: an in-memory map and a log of its changes. Emits `change`. */
export class FakeStore extends EventEmitter {
  /** Every change so far. A watch cursor is an index into this log. */
  readonly changeLog: LoggedChange[] = [];
  readonly #entries: Map<string, Entry> = new Map();
  #lastTicks = 0;

  /** Returns a key's entry, unless it is absent or has expired. */
  get(key: string): Entry | undefined {
    const entry = this.#entries.get(key);
    const isExpired = entry?.expiresAt !== undefined && entry.expiresAt <= Date.now();
    return isExpired ? undefined : entry;
  }

  /** Returns the bytes last stored under a key, even if their TTL has just passed. */
  lastBytes(key: string): Uint8Array | undefined {
    return this.#entries.get(key)?.bytes;
  }

  /** Executes one operation, as `POST /batch` does. */
  execute(operation: WireOperation): WireResult {
    const { op, key } = operation;
    if (key === "") {
      return failure(400, "invalid-key");
    }
    if (Buffer.byteLength(key) > MAX_KEY_BYTES) {
      return failure(400, "key-too-large");
    }

    const current = this.get(key);
    if (current === undefined && (op === "get" || op === "touch")) {
      return failure(404, "not-found");
    }
    if (current !== undefined && op === "get") {
      const value = operation.raw === true ? toBase64(current.bytes) : toWireValue(current);
      return { status: 200, ...toWireItem(key, current), ...value };
    }

    if (!preconditionsHold(operation, current)) {
      return failure(412, "precondition-failed");
    }
    if (op === "delete") {
      return { status: 204, etag: this.#delete(key), existed: current !== undefined };
    }

    const content = nextContent(operation, current);
    if ("status" in content) {
      return content;
    }

    const entry = this.#put(key, { ...content, expiresAt: nextExpiry(operation, current) });
    const { etag, expires } = toWireItem(key, entry);
    const value = op === "increment" || op === "patch" ? toWireValue(entry) : {};
    return { status: 200, etag, expires, ...value };
  }

  /** Returns the body of a response to `GET /kv`. */
  list(query: ListQuery): { items: WireItem[]; prefixes: string[]; cursor?: string } {
    const { prefix, limit, includeValues, delimiter, cursor } = query;
    const keys = [...this.#entries.keys()].filter((key) => key.startsWith(prefix));
    const items: WireItem[] = [];
    const prefixes: string[] = [];
    let lastName = cursor;

    for (const key of keys.sort(compareBytes)) {
      const entry = this.get(key);
      const commonPrefix = commonPrefixOf(key, { prefix, delimiter });
      const name = commonPrefix ?? key;
      if (entry === undefined || (lastName !== undefined && compareBytes(name, lastName) <= 0)) {
        continue;
      }
      if (items.length + prefixes.length === limit) {
        return { items, prefixes, cursor: lastName };
      }

      if (commonPrefix === undefined) {
        items.push(toWireItem(key, entry, { includeValue: includeValues }));
      } else {
        prefixes.push(commonPrefix);
      }
      lastName = name;
    }

    return { items, prefixes };
  }

  #put(key: string, content: Pick<Entry, "bytes" | "contentType" | "expiresAt">): Entry {
    const { bytes, contentType, expiresAt } = content;
    const entry = this.#newEntry(bytes, contentType);
    if (expiresAt !== undefined) {
      entry.expiresAt = expiresAt;
      const delayMs = Math.min(expiresAt - Date.now(), MAX_TIMER_MS);
      setTimeout(() => this.#expire(key, entry), delayMs).unref();
    }

    this.#entries.set(key, entry);
    this.#log({ type: "put", key, entry });
    return entry;
  }

  /** Deletes a key and returns the entity tag of its tombstone. */
  #delete(key: string): string {
    const tombstone = this.#newEntry(new Uint8Array(), "");

    this.#entries.delete(key);
    this.#log({ type: "delete", key, entry: tombstone });
    return writeEtag(tombstone.version);
  }

  #expire(key: string, entry: Entry): void {
    const isCurrent = this.#entries.get(key) === entry;
    if (isCurrent) {
      this.#entries.delete(key);
      this.#log({ type: "expire", key, entry });
    }
  }

  /** Assigns a version in the real format, because the client derives `modifiedAt` from it. */
  #newEntry(bytes: Uint8Array, contentType: string): Entry {
    const modifiedAt = Date.now();
    this.#lastTicks = Math.max(this.#lastTicks + 1, modifiedAt * TICKS_PER_MS);
    const version = this.#lastTicks.toString(36).padStart(11, "0") + WRITER_ID;
    return { bytes, contentType, version, modifiedAt };
  }

  #log(change: LoggedChange): void {
    this.changeLog.push(change);
    this.emit("change");
  }
}

/** Converts an entry to the format of lists and watches. */
export function toWireItem(
  key: string,
  entry: Entry,
  { includeValue = false }: { includeValue?: boolean } = {},
): WireItem {
  const item: WireItem = {
    key,
    etag: writeEtag(entry.version),
    contentType: entry.contentType,
    size: entry.bytes.length,
    modified: new Date(entry.modifiedAt).toISOString(),
    expires: entry.expiresAt === undefined ? undefined : new Date(entry.expiresAt).toISOString(),
  };

  return includeValue ? { ...item, ...toWireValue(entry) } : item;
}

function toWireValue({ bytes, contentType }: Entry): Pick<WireItem, "encoding" | "value"> {
  if (isJsonType(contentType)) {
    return { encoding: "json", value: JSON.parse(new TextDecoder().decode(bytes)) };
  }

  return isTextType(contentType) ? bytesToText(bytes) : toBase64(bytes);
}

function toBase64(bytes: Uint8Array): BytesAsText {
  return { encoding: "base64", value: Buffer.from(bytes).toString("base64") };
}

/** Decodes the value of a put. The client never uses the `json` encoding in a request. */
function contentOf(operation: WireOperation): Pick<Entry, "bytes" | "contentType"> {
  return {
    bytes: textToBytes(operation as BytesAsText),
    contentType: operation.contentType ?? "application/json",
  };
}

/** Computes the value that a write stores, or its failure. */
function nextContent(
  operation: WireOperation,
  current: Entry | undefined,
): Pick<Entry, "bytes" | "contentType"> | WireResult {
  const { op, by = 1 } = operation;
  if (op !== "increment" && op !== "patch") {
    return op === "touch" && current !== undefined ? current : contentOf(operation);
  }

  const { contentType = "application/json", bytes } = current ?? {};
  if (!isJsonType(contentType)) {
    return failure(409, "wrong-type");
  }

  const text = bytes && Buffer.from(bytes).toString();
  if (op === "patch") {
    const patch = Buffer.from(contentOf(operation).bytes).toString();
    return { contentType, bytes: Buffer.from(applyMergePatch(text, patch)) };
  }

  const count = JSON.parse(text ?? "0") as number;
  if (!Number.isInteger(count)) {
    return failure(409, "wrong-type");
  }
  if (!Number.isSafeInteger(count) || !Number.isSafeInteger(count + by)) {
    return failure(409, "overflow");
  }
  return { contentType, bytes: Buffer.from(String(count + by)) };
}

function nextExpiry(operation: WireOperation, current: Entry | undefined): number | undefined {
  const { op, ttl, keepTtl = op === "patch" } = operation;
  const ttlMs = ttl === undefined ? undefined : parseDuration(ttl);

  if ((op === "increment" && current !== undefined) || (keepTtl && ttlMs === undefined)) {
    return current?.expiresAt;
  }
  return ttlMs === undefined ? undefined : Date.now() + ttlMs;
}

function preconditionsHold(operation: WireOperation, current: Entry | undefined): boolean {
  const { ifMatch, ifNoneMatch } = operation;
  const matches = (condition: string): boolean =>
    current !== undefined && (condition === "*" || condition === current.version);

  if (ifMatch !== undefined && !matches(ifMatch)) {
    return false;
  }
  return ifNoneMatch === undefined || !matches(ifNoneMatch);
}

/** Returns the key up to the first delimiter after the prefix, if it has one. */
function commonPrefixOf(
  key: string,
  { prefix, delimiter }: Pick<ListQuery, "prefix" | "delimiter">,
): string | undefined {
  if (delimiter === undefined) {
    return undefined;
  }

  const index = key.indexOf(delimiter, prefix.length);
  return index === -1 ? undefined : key.slice(0, index + delimiter.length);
}

function compareBytes(a: string, b: string): number {
  return Buffer.compare(Buffer.from(a), Buffer.from(b));
}

function failure(status: number, code: DndErrorCode): WireResult {
  return { status, code, detail: code };
}
