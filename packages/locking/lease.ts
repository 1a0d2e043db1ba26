// A lock that is being held (Gray and Cheriton, "Leases", 1989). The members expire the key by
// their clocks, which the holder cannot read. It knows only that a write's TTL started after the
// write was sent, so it counts from that moment on its own monotonic clock, and gives up early:
//
//     sent     renew                  abort                  the key expires
//       0       1/6                    2/3                    1 TTL
//       |--------|------- retry --------|------- margin -------|
//
// The margin covers the difference between the clock that set the TTL and the one that judges it.
// Each may be up to a second from the cluster's time before it is corrected. What remains is for
// the drift of the holder's clock, and for the holder to stop its work.
import { DndError, type Lock } from "@dnd/api";
import { clearTimeout, offAbort, onAbort, performance, setTimeout, sleep } from "@dnd/async";
import { lockClosedError, type LockRecord } from "./lock_record.ts";

const RENEWAL_SHARE = 1 / 6;
const LEASE_SHARE = 2 / 3;

/** A renewal that hangs must leave time for two more. */
const REQUEST_TIMEOUT_SHARE = 1 / 5;
const MIN_REQUEST_TIMEOUT_MS = 300;
const MAX_REQUEST_TIMEOUT_MS = 10_000;

const RETRY_WINDOW_SHARE = 1 / 30;
const MAX_RETRY_WINDOW_MS = 1_000;

/** Returns the monotonic time until which a write that was sent at `sentAt` secures the lock. */
export function leaseEnd(sentAt: number, ttlMs: number): number {
  return sentAt + ttlMs * LEASE_SHARE;
}

/** Renews a lock until it is released or lost. */
export class Lease implements Lock {
  readonly token: string;
  readonly #record: LockRecord;
  readonly #controller = new AbortController();
  /** When the last confirmed write was sent, on the monotonic clock. */
  #sentAt: number;
  #timer: ReturnType<typeof setTimeout> | undefined;
  /** Why the last renewal failed, unless one has succeeded since. */
  #failure: unknown;
  #released: Promise<void> | undefined;

  /** @param sentAt the value of `performance.now()` before the acquiring write was sent */
  constructor(record: LockRecord, sentAt: number) {
    const { key, closing } = record.target;
    if (closing.aborted) {
      throw lockClosedError(key);
    }

    this.token = String(record.version);
    this.#record = record;
    this.#sentAt = sentAt;
    onAbort(closing, this.#onClose);
    this.#extend(sentAt);
    void this.#keepAlive();
  }

  get signal(): AbortSignal {
    // After a pause of the process, the holder's code may run before the overdue expiry timer.
    // Check the time here, or the holder would see an expired lease as valid.
    if (performance.now() >= leaseEnd(this.#sentAt, this.#record.ttlMs)) {
      this.#expire();
    }
    return this.#controller.signal;
  }

  // A property, so that it still works after `const { release } = await dnd.lock(key)`.
  readonly release = (): Promise<void> => {
    this.#end();
    this.#released ??= this.#record.remove();
    return this.#released;
  };

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }

  async #keepAlive(): Promise<void> {
    const { ttlMs } = this.#record;
    const retryWindowMs = Math.min(ttlMs * RETRY_WINDOW_SHARE, MAX_RETRY_WINDOW_MS);

    while (true) {
      const untilDueMs = this.#sentAt + ttlMs * RENEWAL_SHARE - performance.now();
      await sleep(untilDueMs > 0 ? untilDueMs : Math.random() * retryWindowMs, this.signal);
      if (this.signal.aborted) {
        return;
      }

      try {
        await this.#renew();
      } catch (error) {
        this.#failure = error;
      }
    }
  }

  async #renew(): Promise<void> {
    const shareMs = Math.ceil(this.#record.ttlMs * REQUEST_TIMEOUT_SHARE);
    const timeoutMs = Math.min(Math.max(shareMs, MIN_REQUEST_TIMEOUT_MS), MAX_REQUEST_TIMEOUT_MS);
    const options = { timeoutMs, signal: this.signal };

    const sentAt = performance.now();
    if (await this.#record.write(options)) {
      this.#extend(sentAt);
      return;
    }

    // The version has changed. If the key still names this holder, an earlier renewal took effect
    // although it seemed to fail. The read picks up its version for the next attempt.
    if ((await this.#record.read(options)) !== "owned") {
      this.#lose("its key has expired, or was deleted or overwritten");
    }
  }

  #extend(sentAt: number): void {
    if (this.#controller.signal.aborted) {
      return;
    }

    this.#sentAt = sentAt;
    this.#failure = undefined;
    clearTimeout(this.#timer);
    const remainingMs = leaseEnd(sentAt, this.#record.ttlMs) - performance.now();
    this.#timer = setTimeout(() => this.#expire(), Math.max(0, remainingMs));
  }

  #expire(): void {
    const detail = this.#failure instanceof Error ? ` (${this.#failure.message})` : "";
    this.#lose(`it could not be renewed in time${detail}`);
  }

  #lose(reason: string): void {
    const message = `Lost the lock ${JSON.stringify(this.#record.target.key)}: ${reason}`;
    this.#end(new DndError("lock-lost", message, { cause: this.#failure }));
  }

  readonly #onClose = (): void => this.#end(lockClosedError(this.#record.target.key));

  /**
   * Stops renewing and aborts the signal. It does not delete the key, because the holder may still
   * be stopping its work, and another holder must not get the lock before that.
   */
  #end(reason?: DndError): void {
    clearTimeout(this.#timer);
    offAbort(this.#record.target.closing, this.#onClose);
    this.#controller.abort(reason);
  }
}
