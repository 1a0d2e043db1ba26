// The store as the commands of Redis clients see it: the operations that the HTTP routes call,
// with the same checks and deadline.
//
// Admission control applies to each operation rather than to each command, because one MGET or
// FLUSHDB can have any number of them. Unlike HTTP requests, operations are not shed on arrival:
// Redis clients do not retry, and the window of each connection already slows its client down. An
// operation is rejected only when it has waited too long.
import { MAX_KEY_BYTES } from "@dnd/api";
import type { Change, Keyspace, ScanPage, ScanRequest, StoredValue } from "@dnd/resp";
import {
  type AdmissionRequest,
  MAX_RUNNING_REQUESTS,
  MAX_RUNNING_UPLOADS,
  REJECTIONS,
  UPLOAD_THRESHOLD_BYTES,
} from "../limits/admission.ts";
import { withDeadline } from "../services/deadline.ts";
import { toDndError } from "../services/errors.ts";
import { checkValueSize } from "../services/validation.ts";
import type { RedisContext } from "./context.ts";

/** A page of a scan asks every partition that it covers. */
const MAX_RUNNING_SCANS = 16;

/** The keyspace that all connections of a node share. */
export class ReplicatedKeyspace implements Keyspace {
  readonly maxKeyBytes: number = MAX_KEY_BYTES;
  readonly maxValueBytes: number;
  readonly #context: RedisContext;
  readonly #level: "quorum" | "one";
  readonly #lanes: Record<"get" | "put" | "upload" | "modify" | "scan", AdmissionRequest>;

  constructor(context: RedisContext) {
    const { core, budget } = context;
    this.maxValueBytes = core.settings.maxValueBytes;
    this.#context = context;
    this.#level = core.settings.redisConsistency;

    // The connections account for the memory, so this lease stays empty. A command is completed
    // even if its client has gone, so that a disconnection cannot interrupt it between two keys.
    const lease = budget.lease(() => undefined);
    const inLane = (name: string, maxRunning: number) => ({
      lane: { name: `redis ${name}`, maxRunning },
      lease,
      costBytes: 0,
      isAbandoned: () => core.isClosed(),
    });
    this.#lanes = {
      get: inLane("get", MAX_RUNNING_REQUESTS),
      put: inLane("put", MAX_RUNNING_REQUESTS),
      upload: inLane("upload", MAX_RUNNING_UPLOADS),
      modify: inLane("modify", MAX_RUNNING_REQUESTS),
      scan: inLane("scan", MAX_RUNNING_SCANS),
    };
  }

  now(): number {
    return this.#context.core.map.clock.now();
  }

  get(key: string): Promise<StoredValue | undefined> {
    const { replicator } = this.#context.core;
    // A read returns no tombstones, so its entry has a value.
    return this.#run(this.#lanes.get, (signal) =>
      replicator.read(key, { r: this.#level, signal }),
    ) as Promise<StoredValue | undefined>;
  }

  async put(key: string, { value, contentType }: StoredValue, ttlMs?: number): Promise<void> {
    const { replicator } = this.#context.core;
    checkValueSize(value, this.maxValueBytes);

    const lane = value.length > UPLOAD_THRESHOLD_BYTES ? this.#lanes.upload : this.#lanes.put;
    await this.#run(lane, (signal) =>
      replicator.write({ key, value, contentType }, { ttlMs, w: this.#level, signal }),
    );
  }

  async delete(key: string): Promise<void> {
    const { replicator } = this.#context.core;
    await this.#run(this.#lanes.put, (signal) =>
      replicator.write({ key }, { w: this.#level, signal }),
    );
  }

  modify<T>(key: string, change: Change<T>): Promise<T> {
    const { replicator } = this.#context.core;
    return this.#run(this.#lanes.modify, (signal) =>
      replicator.modify(key, change, { w: this.#level, signal }),
    );
  }

  scan(request: ScanRequest): Promise<ScanPage> {
    const { replicator } = this.#context.core;
    return this.#run(this.#lanes.scan, (signal) =>
      replicator.scan(request, { r: this.#level, signal }),
    );
  }

  #run<T>(lane: AdmissionRequest, operation: (signal: AbortSignal) => Promise<T>): Promise<T> {
    return this.#context.admission.run(() => withDeadline(operation), lane).catch(this.#report);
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
