// The JSON that the HTTP API uses for lists, watches and batches. It differs from the public types
// in following HTTP conventions: versions are entity tags, and times are RFC 3339 strings.
import { DndError, type DndErrorCode, type WriteOutcome } from "../errors.ts";
import type { OperationName } from "../operations.ts";
import type { Increment } from "../options.ts";
import type { RepeatTag } from "../repeats.ts";

/** The response header, always with the value `true`, of an answer from less than a majority. */
export const DEGRADED_HEADER = "Dnd-Degraded";

/** Names a client to a proxy, which chooses the node by it. Nodes ignore it. */
export const CLIENT_HEADER = "Dnd-Client";

/** The response header, always with the value `true`, of an update that competes across nodes. */
export const CONTENDED_HEADER = "Dnd-Contended";

/** How `value` is represented: as the JSON value itself, as UTF-8 text, or in base64. */
export type WireEncoding = "json" | "utf8" | "base64";

/** A key in a list response or a watch event. */
export interface WireItem {
  key: string;
  /** The version in double quotes, as in the `ETag` header. */
  etag: string;
  contentType: string;
  /** The size of the stored value in bytes. */
  size: number;
  modified: string;
  expires?: string;
  encoding?: WireEncoding;
  value?: unknown;
}

/** The response to `GET /grants`: for each role, the key prefixes for which the caller has it. */
export type WireGrants = Record<"read" | "write" | "admin", readonly string[]>;

/** The response to `GET /partitions`. */
export interface WirePartitions {
  /** Null while the node is waiting for a cluster. */
  clusterId: string | null;
  /** The partitions that the responding node has in sync, in ascending order. */
  inSync: number[];
}

/** One operation in the body of `POST /batch` or `POST /transaction`. */
export interface WireOperation extends RepeatTag, Increment {
  op: OperationName;
  key: string;
  value?: unknown;
  encoding?: WireEncoding;
  contentType?: string;
  /** Makes a `get` return the stored bytes in base64, whatever their media type. */
  raw?: boolean;
  /** A duration such as `90s`. */
  ttl?: string;
  /** Makes a conditional `put` without `ttl` keep the key's expiry time. */
  keepTtl?: boolean;
  ifMatch?: string;
  ifNoneMatch?: string;
}

/**
 * The result of one operation in a batch. A `get` has the fields of the item, a write has `etag`
 * and the replica counts, and a failure has the fields of a problem document (RFC 9457).
 */
export interface WireResult extends Partial<WireItem> {
  status: number;
  existed?: boolean;
  acked?: number;
  required?: number;
  replicas?: number;
  code?: DndErrorCode;
  detail?: string;
  outcome?: WriteOutcome;
  retryAfterMs?: number;
  degraded?: true;
  contended?: true;
}

/** One line of the response to `DELETE /kv` with `progress`. The last has `done` or `error`. */
export interface WireDeleteProgress {
  /** The number of keys deleted so far. */
  deleted: number;
  done?: boolean;
  error?: { code: DndErrorCode; detail: string; status: number; outcome?: WriteOutcome };
  /** Whether the node is only stopping, delayed or overloaded, and no delete is in doubt. */
  resumable?: boolean;
}

/**
 * Extracts the version from an entity tag, which a compressing proxy may have marked as weak.
 *
 * @throws {DndError} `invalid-response` if the tag is missing or malformed
 */
export function readEtag(etag: string | null | undefined): string {
  const version = /^(?:W\/)?"(.+)"$/.exec(etag ?? "")?.[1];
  if (version === undefined) {
    const message = `Invalid response: expected an entity tag, got ${JSON.stringify(etag)}`;
    throw new DndError("invalid-response", message);
  }

  return version;
}

/** Formats a version as an entity tag (RFC 9110, section 8.8.3). The wildcard is not quoted. */
export function writeEtag(version: string): string {
  return version === "*" ? version : `"${version}"`;
}
