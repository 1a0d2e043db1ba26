// The one error class of dnd. An error is created where the failure happens, and keeps its code
// from the store through replication and the HTTP API to the client.
import { MAX_KEY_BYTES } from "./limits.ts";

/** The error codes of the HTTP API, each with its status. An embedded node uses the same codes. */
export const HTTP_STATUS_BY_CODE = {
  "invalid-key": 400,
  "key-too-large": 400,
  "invalid-json": 400,
  "invalid-argument": 400,
  unauthorized: 401,
  forbidden: 403,
  "origin-not-allowed": 403,
  "not-found": 404,
  "no-such-route": 404,
  "method-not-allowed": 405,
  "foreign-cluster": 409,
  "last-replica": 409,
  "wrong-type": 409,
  overflow: 409,
  "out-of-range": 409,
  outdated: 409,
  superseded: 409,
  "precondition-failed": 412,
  "value-too-large": 413,
  "body-too-large": 413,
  "unsupported-media-type": 415,
  "host-not-allowed": 421,
  "too-many-requests": 429,
  "headers-too-large": 431,
  internal: 500,
  "not-ready": 503,
  "quorum-unavailable": 503,
  "storage-failed": 503,
  closed: 503,
  timeout: 504,
  "storage-full": 507,
} as const;

/** The `code` of an error response from the HTTP API. */
export type HttpErrorCode = keyof typeof HTTP_STATUS_BY_CODE;

/**
 * Codes for a request without a usable response: `unreachable` if the connection failed, and
 * `invalid-response` if the response is malformed or did not come from a dnd node.
 */
type ConnectionErrorCode = "unreachable" | "invalid-response";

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

/** Codes with which a node refuses a peer's RPC, besides `internal`. See `@dnd/protocol`. */
type PeerErrorCode =
  | "unknown-rpc"
  | "unsupported-version"
  | "browser-request"
  | "wrong-cluster"
  | "wrong-node"
  | "invalid-request"
  | "overloaded"
  | "unavailable";

/**
 * Codes of `lock()`: `lock-held` if another holder kept the lock for the whole wait, and
 * `lock-lost` as the reason of a lock's signal.
 */
type LockErrorCode = "lock-held" | "lock-lost";

/** The code of `update()` and `transact()` if they give up, because their reads kept changing. */
type RetryErrorCode = "conflict";

/** Every `code` that a {@linkcode DndError} can have. */
export type DndErrorCode =
  | HttpErrorCode
  | ConnectionErrorCode
  | LockErrorCode
  | RetryErrorCode
  | NodeErrorCode
  | StorageErrorCode
  | PeerErrorCode;

/**
 * The effect of a failed write. The HTTP client may send a write several times, and reports
 * what holds for all of them. Calling a method again makes a new write.
 *
 * - `not-applied`: nothing was stored, or still can be, so the write is safe to retry.
 * - `partial`: the write is stored and will be replicated, but fewer replicas acknowledged it than
 *   the consistency level requires.
 * - `unknown`: the write may have been stored, or may still be.
 */
export type WriteOutcome = "not-applied" | "partial" | "unknown";

/**
 * These failures can interrupt a write that is already in the log, or on its way to other replicas,
 * so their default outcome is `unknown`.
 */
const INTERRUPTING_CODES: readonly DndErrorCode[] = [
  "internal",
  "storage-failed",
  "closed",
  "timeout",
];

/** Statuses of transient errors, which tell the caller when to retry. */
const RETRYABLE_STATUSES = [429, 503];
const RETRY_AFTER_MS = 1000;

/** Messages quote their input, which may be as large as a request body. */
const MAX_MESSAGE_LENGTH = 2048;
const ELLIPSIS = "...";

/** Matches the start that {@linkcode atIndex} gives a message. */
const INDEX_PREFIX = /^Operation \d+ of the transaction: /;

/** Shared by all copies of this module, such as its CommonJS build, or one inside a bundle. */
const BRAND = Symbol.for("dnd.DndError");

/**
 * The details of a {@linkcode DndError}. Each one is described on the property of that name.
 *
 * With a `status`, they describe a response and are taken as they are. Otherwise, a code of the
 * HTTP API implies `status`, `retryAfterMs` and a default for `outcome`: `unknown` for `internal`,
 * `storage-failed`, `closed` and `timeout`, and `not-applied` for the rest. Code that fails after
 * it has started to write must therefore state the outcome.
 */
export interface DndErrorOptions {
  status?: number;
  outcome?: WriteOutcome;
  acked?: number;
  required?: number;
  index?: number | undefined;
  key?: string | undefined;
  requestId?: string;
  retryAfterMs?: number;
  peer?: { cluster: string; nodeId: string };
  cause?: unknown;
}

/**
 * The error thrown by the HTTP client, an embedded node and the store. Branch on `code`, which is
 * stable; the message may change between releases.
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
  /** For a failed transaction, the position of the operation that has failed, from 0. */
  readonly index: number | undefined;
  /** Beside `index`, the key of that operation. For `conflict`, the key that changed last. */
  readonly key: string | undefined;
  /** Identifies the request in the node's log. */
  readonly requestId: string | undefined;
  /** How long the node asks the caller to wait before retrying, in milliseconds. */
  readonly retryAfterMs: number | undefined;
  /** For a refused RPC, the node that responded. */
  readonly peer: DndErrorOptions["peer"];

  static {
    Object.defineProperty(this.prototype, BRAND, { value: true });
  }

  /** Makes `instanceof DndError` hold whichever copy of the class has created an error. */
  static override [Symbol.hasInstance](value: unknown): boolean {
    if (this !== DndError) {
      return super[Symbol.hasInstance](value);
    }
    return typeof value === "object" && value !== null && BRAND in value;
  }

  constructor(code: DndErrorCode, message: string, options: DndErrorOptions = {}) {
    super(shorten(message), { cause: options.cause });
    const implied = options.status === undefined ? impliedBy(code) : {};

    this.code = code;
    this.status = options.status ?? implied.status ?? 0;
    this.outcome = options.outcome ?? implied.outcome;
    this.acked = options.acked;
    this.required = options.required;
    this.index = options.index;
    this.key = options.key;
    this.requestId = options.requestId;
    this.retryAfterMs = options.retryAfterMs ?? implied.retryAfterMs;
    this.peer = options.peer;
  }
}

/** Creates the error for an argument that was rejected before anything was written. */
export function invalidArgument(message: string, cause?: unknown): DndError {
  return new DndError("invalid-argument", message, { cause });
}

/**
 * Makes the error of an operation that of its transaction, in place of any position that it has.
 * Anything but a {@linkcode DndError} is returned as it is.
 *
 * @param given the key of the operation, which may not have been validated
 */
export function atIndex(error: unknown, index: number, given?: unknown): unknown {
  if (!(error instanceof DndError)) {
    return error;
  }
  const message = `Operation ${index} of the transaction: ${error.message.replace(INDEX_PREFIX, "")}`;
  const key = typeof given === "string" && given.length <= MAX_KEY_BYTES ? given : undefined;
  return new DndError(error.code, message, { ...error, outcome: "not-applied", index, key });
}

/** Maps the operations of a transaction. An error gets the position and the key of its own. */
export function mapOperations<T, R>(
  operations: readonly T[],
  convert: (operation: T, index: number) => R,
): R[] {
  // Unlike `map`, this visits the holes of an array.
  return Array.from(operations, (operation, index) => {
    try {
      return convert(operation, index);
    } catch (error) {
      throw atIndex(error, index, (operation as { key?: unknown } | undefined)?.key);
    }
  });
}

/** Marks the error of a step that only reads as `not-applied`, for a call that may write. */
export function rethrowUnapplied(error: unknown): never {
  if (error instanceof DndError) {
    const details = { ...error, outcome: "not-applied", cause: error } as const;
    throw new DndError(error.code, error.message, details);
  }
  throw error;
}

/**
 * Like `instanceof Error`, but also for an error from another realm. Under Jest, all errors of
 * Node.js itself are from another realm.
 */
export function isError(value: unknown): value is Error {
  return value instanceof Error || Object.prototype.toString.call(value) === "[object Error]";
}

/** Whether a value is a {@linkcode DndError} with one of the given codes. */
export function hasCode(error: unknown, ...codes: DndErrorCode[]): boolean {
  return error instanceof DndError && codes.includes(error.code);
}

/** Turns `not-found` into the result of a call on an absent key, and rethrows any other error. */
export function ignoreNotFound(error: unknown): undefined {
  if (!hasCode(error, "not-found")) {
    throw error;
  }
  return undefined;
}

function impliedBy(code: DndErrorCode): DndErrorOptions {
  if (!Object.hasOwn(HTTP_STATUS_BY_CODE, code)) {
    return {};
  }

  const status = HTTP_STATUS_BY_CODE[code as HttpErrorCode];
  return {
    status,
    outcome: INTERRUPTING_CODES.includes(code) ? "unknown" : "not-applied",
    retryAfterMs: RETRYABLE_STATUSES.includes(status) ? RETRY_AFTER_MS : undefined,
  };
}

/**
 * Shortens a long message by cutting out its middle. The end is kept, because the reason and the
 * remedy come after the quoted input.
 */
function shorten(message: string): string {
  if (message.length <= MAX_MESSAGE_LENGTH) {
    return message;
  }

  const keptLength = Math.floor((MAX_MESSAGE_LENGTH - ELLIPSIS.length) / 2);
  const shortened = message.slice(0, keptLength) + ELLIPSIS + message.slice(-keptLength);
  // The text is copied, because a slice would keep the whole message in memory.
  return new TextDecoder().decode(new TextEncoder().encode(shortened));
}
