/** The `code` of an error response from the HTTP API. An embedded node uses the same codes. */
export type HttpErrorCode =
  | "invalid-key"
  | "key-too-large"
  | "invalid-json"
  | "invalid-argument"
  | "unauthorized"
  | "forbidden"
  | "origin-not-allowed"
  | "not-found"
  | "no-such-route"
  | "method-not-allowed"
  | "foreign-cluster"
  | "last-replica"
  | "wrong-type"
  | "overflow"
  | "precondition-failed"
  | "value-too-large"
  | "body-too-large"
  | "unsupported-media-type"
  | "host-not-allowed"
  | "too-many-requests"
  | "headers-too-large"
  | "internal"
  | "not-ready"
  | "quorum-unavailable"
  | "storage-failed"
  | "closed"
  | "timeout"
  | "storage-full";

/**
 * Codes that only the HTTP client produces: `unreachable` if the connection failed, and
 * `invalid-response` if the response is malformed or did not come from a dnd node.
 */
type ClientErrorCode = "unreachable" | "invalid-response";

/**
 * Codes for a node that cannot use its data directory or bind a port. A failure to bind keeps the
 * code of the system error, such as `EADDRINUSE`.
 */
type NodeErrorCode = "data-directory-in-use" | "in-use" | "unsupported-format" | `E${string}`;

/**
 * Codes that only `@dnd/store` produces: `invalid-value` if a value, its content type or its TTL
 * cannot be stored, and `invalid-entry` for an implausible version or expiry time.
 */
type StorageErrorCode = "invalid-value" | "invalid-entry";

/** Every `code` that a {@linkcode DndError} can have. */
export type DndErrorCode = HttpErrorCode | ClientErrorCode | NodeErrorCode | StorageErrorCode;

/**
 * The effect of a failed write:
 *
 * - `not-applied`: nothing was stored, so the write is safe to retry.
 * - `partial`: the write is stored and will be replicated, but fewer replicas acknowledged it than
 *   the consistency level requires.
 * - `unknown`: the write may or may not have been stored.
 */
export type WriteOutcome = "not-applied" | "partial" | "unknown";

/** The details of a {@linkcode DndError}. Each one is described on the property of that name. */
export interface DndErrorOptions {
  status?: number;
  outcome?: WriteOutcome;
  acked?: number;
  required?: number;
  requestId?: string;
  retryAfterMs?: number;
  cause?: unknown;
}

/**
 * The error thrown by the HTTP client and by an embedded node. Branch on `code`, which is stable;
 * the message may change between releases.
 *
 * @example
 * ```ts
 * import { DndError } from "@dnd/api";
 *
 * function isSafeToRetry(error: unknown): boolean {
 *   return error instanceof DndError && error.outcome === "not-applied";
 * }
 * ```
 */
export class DndError extends Error {
  override readonly name: string = "DndError";
  readonly code: DndErrorCode;
  /** The HTTP status of the error, or 0 if no response was received, as in the Fetch standard. */
  readonly status: number;
  /** For a write, whether it was applied. */
  readonly outcome: WriteOutcome | undefined;
  /** For a `partial` write, the number of replicas that acknowledged it. */
  readonly acked: number | undefined;
  /** For a `partial` write, the number of acknowledgements that its consistency level requires. */
  readonly required: number | undefined;
  /** Identifies the request in the node's log. */
  readonly requestId: string | undefined;
  /** How long the node asks the caller to wait before retrying, in milliseconds. */
  readonly retryAfterMs: number | undefined;

  constructor(code: DndErrorCode, message: string, options: DndErrorOptions = {}) {
    super(message, { cause: options.cause });
    this.code = code;
    this.status = options.status ?? 0;
    this.outcome = options.outcome;
    this.acked = options.acked;
    this.required = options.required;
    this.requestId = options.requestId;
    this.retryAfterMs = options.retryAfterMs;
  }
}

/** Creates the error for an argument that was rejected before anything was written. */
export function invalidArgument(message: string, cause?: unknown): DndError {
  return new DndError("invalid-argument", message, { status: 400, outcome: "not-applied", cause });
}
