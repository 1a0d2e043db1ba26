// What a request holds from the gate until its end: its share of memory, its level and its signal.
// The layers below know nothing of deadlines, pauses or clients. They ask the permit, at the last
// moment at which a refusal has no effect.
import { type ConsistencyLevel, DndError } from "@dnd/api";
import { performance } from "@dnd/async";
import type { Clock } from "@dnd/store/replica";
import type { UpdatePermit } from "../atomic/update.ts";
import type { UpdateQueue } from "../atomic/update_queue.ts";
import type { NodeContext } from "../context.ts";
import type { Consistency } from "../coordinator/exchange/levels.ts";
import type { Found } from "../coordinator/lookup.ts";
import type { WritePermit, WriteRun } from "../coordinator/new_entries.ts";
import { isAnyBlocked } from "./blocked.ts";
import type { Claim, Share, Stage } from "./bulkhead.ts";
import type { ClientRequest, RequestTrace } from "./client_request.ts";
import type { ConcurrencyLimits, OperationClass } from "./concurrency_limits.ts";
import type { OverdueWrites } from "./overdue_writes.ts";

/** A read, a write, an update or a transaction. A list, a scan or a count has no keys. */
export interface Access extends OperationClass {
  keys: readonly string[];
}

/** The parts of the gate that a permit consults. */
export interface Issuer {
  readonly context: NodeContext;
  readonly limits: ConcurrencyLimits;
  readonly overdue: OverdueWrites;
  readonly updates: UpdateQueue;
}

export class Permit implements Consistency, WritePermit, UpdatePermit, Claim {
  readonly request: ClientRequest;
  readonly access: Access;
  readonly level: ConsistencyLevel;
  /** Aborts at the request's deadline. */
  readonly signal: AbortSignal;
  readonly trace: RequestTrace | undefined;
  share: Share | undefined;
  /** `starting` if it has passed while the node was starting, so that it may be tried again. */
  state: "waiting" | "starting" | "running" = "waiting";
  issuedAt = 0;
  readonly #issuer: Issuer;
  #startedAt = 0;

  constructor(issuer: Issuer, request: ClientRequest, access: Access, signal: AbortSignal) {
    this.request = request;
    this.access = access;
    this.level = access.level;
    this.signal = signal;
    this.trace = request.trace;
    this.#issuer = issuer;
  }

  /** Records that the request has left the gate. */
  begin(state: "starting" | "running"): this {
    this.state = state;
    if (this.access.kind === "write") {
      this.issuedAt = this.clock.now();
      this.#startedAt = performance.now();
    }
    return this;
  }

  get clock(): Clock {
    return this.#issuer.context.map.clock;
  }

  get updates(): UpdateQueue {
    return this.#issuer.updates;
  }

  get repairedAt(): number {
    return this.#issuer.context.map.repairedAt;
  }

  get attempt(): number | undefined {
    return this.request.attempt;
  }

  get arrivalTime(): number {
    return this.clock.now() - this.request.elapsedMs;
  }

  get inputBytes(): number {
    return this.access.bytes;
  }

  isBlocked(stage: Stage): boolean {
    return isAnyBlocked(this.#issuer.context, this.access.keys, this.access, stage);
  }

  whileFetching<T>(fetch: Promise<T>): Promise<T> {
    return this.share === undefined ? fetch : this.#issuer.limits.whileFetching(this.level, fetch);
  }

  mayMissHangUp([{ timestamp }]: WriteRun, { record }: Found): boolean {
    return (
      timestamp === undefined &&
      record !== undefined &&
      this.#issuer.overdue.mayMissHangUp(this.request, record.version)
    );
  }

  confirm([{ key, timestamp }]: WriteRun, { record, isDegraded }: Found): void {
    const { overdue, context } = this.#issuer;
    const request = this.request;
    const firstPhase = { durationMs: performance.now() - this.#startedAt, isDegraded };
    // A timestamp already keeps a late write from undoing a newer one.
    const mayBeOverdue = timestamp === undefined;

    if (this.signal.aborted || (mayBeOverdue && overdue.isCancelled(request))) {
      // Stop, because the client has given up and may have made another write since. If the record
      // is that later write, continuing would give this one a greater version, and overwrite it.
      const message = `Cannot write ${JSON.stringify(key)}: timed out reading its current version`;
      throw new DndError("timeout", message, { outcome: "not-applied" });
    }

    const refusal = mayBeOverdue && record && overdue.refusalOf(request, record, firstPhase);
    if (refusal instanceof DndError) {
      context.events.emit("overdueWrite");
      throw refusal;
    }
  }

  recordVersion(version: string): void {
    this.#issuer.overdue.recordVersion(this.request, version);
  }

  refusalOf(current: { key: string; version: string }): DndError | undefined {
    return this.#issuer.overdue.refusalOf(this.request, current);
  }

  runLoad<T>(bytes: number, load: () => Promise<T>): Promise<T> {
    return this.#issuer.limits.runLoad(bytes, load, this);
  }
}
