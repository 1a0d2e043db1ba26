// The store as the commands of Redis clients see it: the operations that the HTTP routes call,
// with the same checks and deadline.
//
// Admission control applies to each operation rather than to each command, because one MGET or
// FLUSHDB can have any number of them. Unlike HTTP requests, operations are not shed on arrival:
// Redis clients do not retry, and the window of each connection already slows its client down. An
// operation is rejected only when it has waited too long.
import {
  type BatchOptions,
  type ChangeFunction,
  DEFAULT_TIMEOUT_MS,
  kindOf,
  MAX_KEY_BYTES,
  type StoredValue,
} from "@dnd/api";
import { type Operation, type ResultOf, valueBytesOf } from "@dnd/replication";
import type { Keyspace, KeyScan, ScanPage } from "@dnd/resp";
import { queueFor, type QueueName, REJECTIONS } from "../limits/admission.ts";
import { toDndError } from "../services/errors.ts";
import { execute, withDeadline } from "../services/execute.ts";
import type { RedisContext } from "./context.ts";

/** The keyspace that all connections of a node share. */
export class ReplicatedKeyspace implements Keyspace {
  readonly maxKeyBytes: number = MAX_KEY_BYTES;
  readonly maxValueBytes: number;
  readonly #context: RedisContext;
  readonly #level: "quorum" | "one";

  constructor(context: RedisContext) {
    const { core } = context;
    this.maxValueBytes = core.settings.maxValueBytes;
    this.#context = context;
    this.#level = core.settings.redisConsistency;
  }

  now(): number {
    return this.#context.core.map.clock.now();
  }

  get(key: string, isNeeded?: () => boolean): Promise<StoredValue | undefined> {
    const r = this.#level;
    const read = (timeoutMs: number) =>
      isNeeded?.() === false
        ? Promise.resolve(undefined)
        : execute(this.#context.core, { op: "get", key }, { timeoutMs, r });
    // A read returns no tombstones, so its entry has a value.
    return this.#admit(queueFor("read", { r }, 0), read) as Promise<StoredValue | undefined>;
  }

  async put(key: string, { value, contentType }: StoredValue, ttlMs?: number): Promise<void> {
    await this.#execute({ op: "put", key, value, contentType, ttlMs });
  }

  async delete(key: string): Promise<void> {
    await this.#execute({ op: "delete", key });
  }

  modify<T>(key: string, change: ChangeFunction<T>): Promise<T> {
    return this.#execute({ op: "modify", key, change });
  }

  scan(request: KeyScan): Promise<ScanPage> {
    const { replicator } = this.#context.core;
    return this.#admit("list", (timeoutMs) =>
      withDeadline((signal) => replicator.scan(request, { r: this.#level, signal }), { timeoutMs }),
    );
  }

  #execute<T extends Operation>(operation: T): Promise<ResultOf<T>> {
    const levels: BatchOptions = { r: this.#level, w: this.#level };
    const kind = kindOf(operation);
    return this.#admit(
      queueFor(kind, levels, valueBytesOf(operation)),
      (timeoutMs) => execute(this.#context.core, operation, { timeoutMs, ...levels }),
      kind === "update" ? [operation] : undefined,
    );
  }

  #admit<T>(
    queue: QueueName,
    work: (timeoutMs: number) => Promise<T>,
    updates?: Operation[],
  ): Promise<T> {
    const { admission, core } = this.#context;
    // A command is completed even if its client has gone, so that a disconnection cannot interrupt
    // it between two keys.
    const isAbandoned = () => core.isClosed();
    return admission
      .run(work, { queue, updates, timeoutMs: DEFAULT_TIMEOUT_MS, isAbandoned })
      .catch(this.#report);
  }

  readonly #report = (thrown: unknown): never => {
    const error = toDndError(thrown);
    if (error === REJECTIONS["queue-timeout"]) {
      this.#context.metrics.rejections.inc();
    } else if (error.status >= 500) {
      this.#context.core.failures.report("Redis command", error);
    }
    throw error;
  };
}
