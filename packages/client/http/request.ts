import type { CallOptions } from "@dnd/api";

/** A request to the HTTP API, independent of the node that it is sent to. */
export interface RequestMessage {
  method: string;
  /** The path, including the query string. */
  path: string;
  headers?: Record<string, string>;
  body?: Uint8Array<ArrayBuffer> | string | undefined;
  /** Statuses outside the 2xx range that count as success. */
  acceptedStatuses?: readonly number[] | undefined;
}

/** A request that is a call by itself, and addresses no single key. */
export interface ApiRequest extends RequestMessage, CallOptions {
  /** Completes the phrase "Cannot ..." in error messages, for example `list keys`. */
  action: string;
  /** Such a write has no tag, so it is retried only if it is known not to have been applied. */
  isWrite: boolean;
  /** Whether a read costs a node so little that it may be hedged. Default: false. */
  isCheap?: boolean;
  /**
   * Retries 429 for at least this long, in milliseconds. `timeoutMs` then starts again after every
   * wait. By default, all retries share `timeoutMs`.
   */
  overloadTimeoutMs?: number | undefined;
}

/** How long a step of an import, an export or a prefix delete waits for an overloaded cluster. */
const BULK_OVERLOAD_TIMEOUT_MS = 300_000;

/** The options of one step of a long job. */
export type BulkOptions = Pick<ApiRequest, "overloadTimeoutMs">;

/** Makes a long job wait for an overloaded cluster, unless its caller has set a timeout. */
export function bulkOptions({ timeoutMs }: CallOptions): BulkOptions {
  return timeoutMs === undefined ? { overloadTimeoutMs: BULK_OVERLOAD_TIMEOUT_MS } : {};
}

/** A successful response whose body has been read in full. */
export interface ApiResponse {
  headers: Pick<Headers, "get">;
  body: Uint8Array<ArrayBuffer>;
}
