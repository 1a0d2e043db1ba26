/**
 * Why a request failed:
 *
 * - `not-ready`: no in-sync replica of the key is reachable
 * - `quorum-unavailable`: fewer replicas than required responded in time
 * - `precondition-failed`: the precondition of a conditional write was not met
 * - `not-found`: the key to touch does not exist
 * - `wrong-type`: the value to increment is not a JSON integer, or the one to patch is not JSON
 * - `overflow`: an increment would leave the range of safe integers
 * - `value-too-large`: the result of a patch exceeds its size limit
 * - `storage-full`, `storage-failed`: no replica confirmed that it stored the write
 * - `invalid-argument`: the consistency level is malformed or exceeds the replication factor
 * - `timeout`: the primary replica or the local disk did not respond in time
 * - `too-many-requests`: a queue is full, and the request had no effect
 * - `closed`: this node has shut down
 */
export type ReplicationErrorCode =
  | "not-ready"
  | "quorum-unavailable"
  | "precondition-failed"
  | "not-found"
  | "wrong-type"
  | "overflow"
  | "value-too-large"
  | "storage-full"
  | "storage-failed"
  | "invalid-argument"
  | "timeout"
  | "too-many-requests"
  | "closed";

/**
 * What is known about a failed write: it had no effect (`not-applied`), it is stored on too few
 * replicas and is not rolled back (`partial`), or it may have been stored (`unknown`).
 */
export type WriteOutcome = "not-applied" | "partial" | "unknown";

interface ReplicationErrorOptions extends ErrorOptions {
  /** Default: `not-applied`. */
  outcome?: WriteOutcome;
  acked?: number;
  required?: number;
}

/** A request that the coordinator could not complete. Branch on `code`, not on the message. */
export class ReplicationError extends Error {
  override readonly name: string = "ReplicationError";
  readonly code: ReplicationErrorCode;
  readonly outcome: WriteOutcome;
  /** For a write that missed its quorum: how many replicas acknowledged it. */
  readonly acked: number | undefined;
  /** For a write that missed its quorum: how many acknowledgements it needed. */
  readonly required: number | undefined;

  constructor(code: ReplicationErrorCode, message: string, options: ReplicationErrorOptions = {}) {
    super(message, options);
    this.code = code;
    this.outcome = options.outcome ?? "not-applied";
    this.acked = options.acked;
    this.required = options.required;
  }
}
