import type { CallOptions } from "@dnd/api";

/** A request to the HTTP API, independent of the node that it is sent to. */
export interface ApiRequest extends CallOptions {
  /** Completes the phrase "Cannot ..." in error messages, for example `PUT "user/1"`. */
  action: string;
  method: string;
  /** The path, including the query string. */
  path: string;
  headers?: Record<string, string>;
  body?: Uint8Array<ArrayBuffer> | string | undefined;
  /** A write is retried only if it is known not to have been applied. */
  isWrite: boolean;
  /** Whether it has an atomic update, which needs a majority at every level. */
  isUpdate?: boolean;
  /** Routes the request to a replica of this partition. Default: it goes to the current node. */
  partition?: number | undefined;
  /**
   * Retries 429 for at least this long, in milliseconds. `timeoutMs` then starts again after every
   * wait. By default, all retries share `timeoutMs`.
   */
  overloadTimeoutMs?: number | undefined;
  /** A status outside the 2xx range that counts as success for this request. */
  acceptedStatus?: number;
}

/** How long a step of an import, an export or a prefix delete waits for an overloaded cluster. */
const BULK_OVERLOAD_TIMEOUT_MS = 300_000;

/** The options of one step of a long job. */
export type BulkOptions = Pick<ApiRequest, "overloadTimeoutMs" | "headers">;

/** Makes a long job wait for an overloaded cluster, unless its caller has set a timeout. */
export function bulkOptions({ timeoutMs }: CallOptions): BulkOptions {
  return timeoutMs === undefined ? { overloadTimeoutMs: BULK_OVERLOAD_TIMEOUT_MS } : {};
}

/** A successful response whose body has been read in full. */
export interface ApiResponse {
  headers: Pick<Headers, "get">;
  body: Uint8Array<ArrayBuffer>;
}
