import { DndError, type DndErrorCode, type HttpErrorCode } from "@dnd/api";
import { ReplicationError } from "@dnd/replication";

/** The HTTP status of each error code of the API. */
export const HTTP_STATUS_BY_CODE: Readonly<Record<HttpErrorCode, number>> = {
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
};

/** Statuses of transient errors, which tell the client when to retry. */
const RETRYABLE_STATUSES = [429, 503];
const RETRY_AFTER_MS = 1000;

/** Messages quote their input, which may be as large as a request body. */
const MAX_MESSAGE_LENGTH = 2048;

type ErrorDetails = Partial<Pick<DndError, "outcome" | "acked" | "required" | "cause">>;

/** Creates an error with the HTTP status of its code. `outcome` defaults to `not-applied`. */
export function apiError(
  code: DndErrorCode,
  message: string,
  { outcome = "not-applied", acked, required, cause }: ErrorDetails = {},
): DndError {
  const status = isHttpErrorCode(code) ? HTTP_STATUS_BY_CODE[code] : 500;
  const retryAfterMs = RETRYABLE_STATUSES.includes(status) ? RETRY_AFTER_MS : undefined;
  const details = { status, outcome, acked, required, retryAfterMs, cause };
  return new DndError(code, shorten(message), details);
}

function shorten(message: string): string {
  if (message.length <= MAX_MESSAGE_LENGTH) {
    return message;
  }
  // The text is copied, because a slice would keep the whole message in memory.
  return Buffer.from(`${message.slice(0, MAX_MESSAGE_LENGTH)}...`).toString();
}

export function keyNotFoundError(key: string): DndError {
  return apiError("not-found", `Key ${JSON.stringify(key)} not found`);
}

/** Converts any thrown value to an API error. An unexpected error gets the code `internal`. */
export function toDndError(error: unknown): DndError {
  if (error instanceof DndError) {
    if (error.status !== 0) {
      return error;
    }
    return error.outcome === undefined
      ? fromDndError(error)
      : apiError(error.code, error.message, error);
  }
  if (error instanceof ReplicationError) {
    return apiError(error.code, error.message, error);
  }
  return apiError("internal", "Internal error", { outcome: "unknown", cause: error });
}

function isHttpErrorCode(code: string): code is HttpErrorCode {
  return Object.hasOwn(HTTP_STATUS_BY_CODE, code);
}

function fromDndError(error: DndError): DndError {
  const { code, message } = error;

  switch (code) {
    case "invalid-value":
    case "invalid-entry":
      return apiError("invalid-argument", message, { cause: error });
    case "storage-failed":
    case "closed":
      // These can interrupt a write that is already in the log, or on its way to other replicas.
      return apiError(code, message, { outcome: "unknown", cause: error });
    default:
      return apiError(code, message, { cause: error });
  }
}
