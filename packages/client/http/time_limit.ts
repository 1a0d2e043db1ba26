import type { CallOptions } from "@dnd/api";
import { Deadline, performance } from "@dnd/async";
import type { BulkOptions } from "./request.ts";

/** The time that a call has for all its sends. The operations of a batch share one. */
export class TimeLimit {
  /** Also ends when the caller aborts, or the client closes. The owner must release it. */
  readonly deadline: Deadline;
  readonly timeoutMs: number;
  readonly overloadTimeoutMs: number | undefined;
  readonly signal: AbortSignal | undefined;
  readonly #closing: AbortSignal;
  /** By the monotonic clock. */
  #endsAt: number;

  constructor(options: CallOptions & BulkOptions & { timeoutMs: number }, closing: AbortSignal) {
    const { timeoutMs, overloadTimeoutMs, signal } = options;
    this.timeoutMs = timeoutMs;
    this.overloadTimeoutMs = overloadTimeoutMs;
    this.signal = signal;
    this.#closing = closing;
    this.#endsAt = performance.now() + timeoutMs;
    this.deadline = new Deadline({ timeoutMs, signal });
    this.deadline.abortWith(closing);
  }

  get endsAt(): number {
    return this.#endsAt;
  }

  get remainingMs(): number {
    return this.#endsAt - performance.now();
  }

  /** Whether the time is up, the caller has aborted, or the client is closed. */
  get isOver(): boolean {
    return this.deadline.hasExpired || this.signal?.aborted === true || this.#closing.aborted;
  }

  /** Includes a caller's `AbortSignal.timeout()`. */
  get hasTimedOut(): boolean {
    return this.deadline.hasExpired || (this.signal?.reason as Error)?.name === "TimeoutError";
  }

  /** Starts the time again after a wait for an overloaded cluster, if the caller allows that. */
  extendForOverload(delayMs: number): void {
    if (this.overloadTimeoutMs !== undefined) {
      this.#endsAt = performance.now() + delayMs + this.timeoutMs;
      this.deadline.restart(delayMs + this.timeoutMs);
    }
  }
}
