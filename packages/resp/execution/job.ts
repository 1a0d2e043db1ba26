// A *job* is the plans of one request that take effect together: one command, or those of a MULTI
// block. It is what waits in the scheduler, and what an operation of the store then carries out.
import { DndError } from "@dnd/api";
import type { KeyPlan } from "../commands/command.ts";
import type { Keyspace, Reserve } from "../host.ts";
import { type AbortingError, LimitError, type Reply } from "../reply.ts";
import type { Progress } from "./progress.ts";

export const OUT_OF_MEMORY: DndError = new DndError(
  "too-many-requests",
  "The node has no memory to spare for a command of this size; retry later, or with fewer keys",
);

/** What one request runs with, and what has become of it so far. */
export interface Context extends Progress {
  readonly keyspace: Keyspace;
  readonly reserve: Reserve;
  /** Aborts when the client has gone. That skips the remaining reads, while writes go on. */
  readonly signal: AbortSignal;
  /** Whether the client has closed its side of the connection. It may still be reading. */
  readonly hasHungUp: () => boolean;
  /** Whether its reads need a majority, even if the store is always writable. */
  readonly needsMajority: boolean;
  /** Whether it is a MULTI block. */
  isBlock: boolean;
  /** Whether it can have changed anything, which its client must be told if it fails. */
  mayHaveApplied: boolean;
  /** Once this is set, the reply is an error, so the remaining reads are skipped. */
  isOutOfMemory: boolean;
}

/** The reply of each plan, or why none has changed anything. */
export type JobResult = Reply[] | AbortingError;

export class Job {
  readonly plans: readonly KeyPlan[];
  readonly context: Context;
  /** Each key once. */
  readonly keys: readonly string[];
  readonly kind: KeyPlan["kind"];
  readonly inputBytes: number = 0;
  /** Whether it reads versions. It then runs alone, since a state between two jobs has none. */
  readonly needsVersions: boolean = false;
  /** Once this is set, the job fails with it instead of running again. */
  failure: AbortingError | undefined;
  readonly #end = Promise.withResolvers<JobResult>();
  #reservedBytes = 0;

  constructor(plans: readonly KeyPlan[], context: Context) {
    this.plans = plans;
    this.context = context;
    this.keys = keysOfAll(plans);
    this.kind = kindOf(plans);
    for (const { inputBytes, needs } of plans) {
      this.inputBytes += inputBytes;
      this.needsVersions ||= needs === "version";
    }
  }

  /** Rejects if the store fails. */
  get result(): Promise<JobResult> {
    return this.#end.promise;
  }

  resolve(result: JobResult): void {
    this.context.mayHaveApplied ||= this.kind !== "read";
    this.#end.resolve(result);
  }

  reject(error: unknown): void {
    this.context.mayHaveApplied ||= this.kind !== "read" && !isUnapplied(error);
    this.#end.reject(error);
  }

  /** Raises the job's memory to a total. A repeated evaluation thus reserves nothing twice. */
  reserveUpTo(bytes: number): boolean {
    if (bytes > this.#reservedBytes && !this.context.reserve(bytes - this.#reservedBytes)) {
      return false;
    }
    this.#reservedBytes = Math.max(this.#reservedBytes, bytes);
    return true;
  }
}

/** Whether the store promises that a failed write has changed nothing. */
export function isUnapplied(error: unknown): boolean {
  return error instanceof DndError && error.outcome === "not-applied";
}

/** Returns each key once. */
export function keysOfAll(items: readonly Pick<KeyPlan, "keys">[]): readonly string[] {
  const first = items[0];
  if (items.length === 1 && first?.keys.length === 1) {
    return first.keys;
  }

  const keys = new Set<string>();
  items.forEach((item) => item.keys.forEach((key) => keys.add(key)));
  return [...keys];
}

/** Returns the kind that all have, or else `modify`, which can do the work of any kind. */
export function kindOf(items: readonly Pick<KeyPlan, "kind">[]): KeyPlan["kind"] {
  const kind = items[0]?.kind ?? "modify";
  return items.every((item) => item.kind === kind) ? kind : "modify";
}

/** @param reason names the limit, and ends with the advice to use fewer keys */
export function tooLargeError(reason: string, { isBlock }: Context): LimitError {
  const alternative = isBlock
    ? ", or a pipeline without MULTI, such as pipeline(transaction=False) in redis-py"
    : "";
  return new LimitError(
    `ERR too large to run atomically, and has changed nothing. ${reason}${alternative}`,
  );
}
