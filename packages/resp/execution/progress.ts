// Passes what the store reports about an operation on to the requests that are composed into it.
import { performance, Stopwatch } from "@dnd/async";
import type { Contention, IntentWait, Requester } from "../host.ts";

/** What the report of a request says about its operations. Times are `performance.now()`. */
export interface Progress {
  /** See `Requester.connection`. */
  readonly connection: object;
  /** When the command, or EXEC, reached the server. */
  readonly receivedAt: number;
  /**
   * The key that was contended or else started first, and when it last left a queue. It has no
   * time while it waits.
   */
  start: { key: string; at: number | undefined } | undefined;
  contention: Contention | undefined;
  intentWait: IntentWait | undefined;
  valueBytes: number;
}

type Jobs = readonly { readonly keys: readonly string[]; readonly context: Progress }[];

/** The jobs on whose behalf one operation runs. */
export class JobRequester implements Requester {
  readonly connection: object | undefined;
  readonly receivedAt: number | undefined;
  readonly isAbandoned: (() => boolean) | undefined;
  readonly #key: string;
  readonly #jobs: Jobs;
  #valueBytes = 0;
  #startedAt = 0;

  constructor(jobs: Jobs, isAbandoned?: () => boolean) {
    this.connection = jobs[0]?.context.connection;
    this.receivedAt = jobs[0]?.context.receivedAt;
    this.isAbandoned = isAbandoned;
    this.#key = jobs[0]?.keys[0] ?? "";
    this.#jobs = jobs;
  }

  recordStart(): void {
    this.#startedAt = performance.now();
    for (const { context } of this.#jobs) {
      // The further keys of a request wait mostly for its own work, which is not queueing.
      if (context.start === undefined || context.start.key === this.#key) {
        context.start = { key: this.#key, at: this.#startedAt };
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

  recordIntentWait(key: string, ended: Promise<unknown>): void {
    for (const { context } of this.#jobs) {
      context.intentWait ??= { key, stopwatch: new Stopwatch() };
      context.intentWait.stopwatch.time(ended);
    }
  }

  recordValue(bytes: number): void {
    if (bytes > this.#valueBytes) {
      for (const { context } of this.#jobs) {
        context.valueBytes += bytes - this.#valueBytes;
      }
      this.#valueBytes = bytes;
    }
  }

  #recordContention(queuePosition: number, conflictMs: number): void {
    const key = this.#key;
    for (const { context } of this.#jobs) {
      if (context.contention?.key !== key) {
        context.contention = { key, queuePosition: 0, conflictMs: 0 };
      }
      const { contention } = context;
      contention.queuePosition = Math.max(contention.queuePosition, queuePosition);
      contention.conflictMs += conflictMs;
      context.start = { key, at: undefined };
    }
  }
}
