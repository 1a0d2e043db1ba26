// Passes what the store reports about an operation on to the commands that are composed into it.
import { performance, Stopwatch } from "@dnd/async";
import type { Contention, LockWait, Requester } from "../host.ts";

/** What the report of a command, or of a transaction, says about its operations. */
export interface Progress {
  /** When the command, or EXEC, reached the server, by `performance.now()`. */
  receivedAt?: number;
  /**
   * The key that was contended or else started first, and when it last left a queue. It has no
   * time while it waits.
   */
  start?: { key: string; at: number | undefined };
  contention?: Contention;
  lockWait?: LockWait;
  valueBytes?: number;
}

/** The transactions on whose behalf one operation on a key runs. */
export class KeyRequester implements Requester {
  readonly receivedAt: number | undefined;
  readonly isAbandoned: (() => boolean) | undefined;
  readonly #key: string;
  readonly #transactions: readonly Progress[];
  #valueBytes = 0;
  #startedAt = 0;

  constructor(key: string, transactions: readonly Progress[], isAbandoned?: () => boolean) {
    this.receivedAt = transactions[0]?.receivedAt;
    this.isAbandoned = isAbandoned;
    this.#key = key;
    this.#transactions = transactions;
  }

  recordStart(): void {
    this.#startedAt = performance.now();
    for (const transaction of this.#transactions) {
      // The further keys of a transaction wait mostly for its own work, which is not queueing.
      if (transaction.start === undefined || transaction.start.key === this.#key) {
        transaction.start = { key: this.#key, at: this.#startedAt };
      }
    }
  }

  recordQueuePosition(position: number): void {
    this.#recordContention(position, 0);
  }

  recordConflict(): void {
    this.#recordContention(0, performance.now() - this.#startedAt);
    this.recordStart();
  }

  recordLockWait(key: string, ended: Promise<unknown>): void {
    for (const transaction of this.#transactions) {
      transaction.lockWait ??= { key, stopwatch: new Stopwatch() };
      transaction.lockWait.stopwatch.time(ended);
    }
  }

  recordValue(bytes: number): void {
    if (bytes > this.#valueBytes) {
      for (const transaction of this.#transactions) {
        transaction.valueBytes = (transaction.valueBytes ?? 0) + bytes - this.#valueBytes;
      }
      this.#valueBytes = bytes;
    }
  }

  #recordContention(queuePosition: number, conflictMs: number): void {
    const key = this.#key;
    for (const transaction of this.#transactions) {
      if (transaction.contention?.key !== key) {
        transaction.contention = { key, queuePosition: 0, conflictMs: 0 };
      }
      const { contention } = transaction;
      contention.queuePosition = Math.max(contention.queuePosition, queuePosition);
      contention.conflictMs += conflictMs;
      transaction.start = { key, at: undefined };
    }
  }
}
