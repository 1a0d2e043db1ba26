// Collects what tells the causes of a slow operation apart (docs/monitoring.md, "It is slow"). Only
// an operation's last attempt counts as its own work, which a slow disk prolongs. The time before
// it counts as queued, including the rounds that it has lost to other nodes.
import type { Preconditions } from "@dnd/api";
import { performance, Stopwatch } from "@dnd/async";
import type { Operation, RequestTrace } from "@dnd/replication";

/** The progress of one request, or of one run of a batch, by the monotonic clock. */
export class Trace implements RequestTrace {
  command: string;
  key: string | undefined;
  /** The size of its values. One that it both sends and stores counts once. */
  sizeBytes = 0;
  /** How many updates of its key were ahead of it on this node. */
  queuePosition = 0;
  /** The part of `queuedMs` that it has lost to the updates of other nodes. */
  conflictMs = 0;
  readonly #queuedAt = performance.now();
  #startedAt: number | undefined;
  #intentWaits: Stopwatch | undefined;

  constructor(command: string, key?: string) {
    this.command = command;
    this.key = key;
  }

  /** The time from the creation of the trace to its last start. All of it, if it still waits. */
  get queuedMs(): number {
    return (this.#startedAt ?? performance.now()) - this.#queuedAt;
  }

  get elapsedMs(): number {
    return performance.now() - this.#queuedAt;
  }

  /** The time since its last start. */
  get runningMs(): number {
    return this.#startedAt === undefined ? 0 : performance.now() - this.#startedAt;
  }

  /** The time for which it has waited for the intents of transactions. */
  get intentWaitMs(): number {
    return this.#intentWaits?.elapsedMs ?? 0;
  }

  recordStart(): void {
    this.#startedAt = performance.now();
  }

  recordQueuePosition(position: number): void {
    this.queuePosition = Math.max(this.queuePosition, position);
    this.#startedAt = undefined;
  }

  recordConflict(): void {
    this.conflictMs += this.runningMs;
    this.recordStart();
  }

  recordIntentWait(key: string, ended: Promise<unknown>): void {
    this.key = key;
    (this.#intentWaits ??= new Stopwatch()).time(ended);
  }

  recordValue(bytes: number): void {
    this.sizeBytes = Math.max(this.sizeBytes, bytes);
  }

  /** Describes a batch by one of its runs. All but that run's own work counts as queued. */
  adopt(run: Trace, { runningMs, batchSize }: { runningMs: number; batchSize: number }): void {
    this.command = batchSize > 1 ? `${run.command} (batch of ${batchSize})` : run.command;
    this.key = run.key;
    this.queuePosition = run.queuePosition;
    this.conflictMs = run.conflictMs;
    this.#intentWaits = run.#intentWaits;
    this.#startedAt = performance.now() - runningMs;
  }
}

/** Returns the name under which an operation is listed. */
export function commandOf(operation: Operation): string {
  const { ifMatch, ifNoneMatch } = operation as Preconditions;
  return (ifMatch ?? ifNoneMatch) === undefined ? operation.op : `conditional ${operation.op}`;
}
