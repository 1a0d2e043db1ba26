// What a request holds once it has passed the gate. The protocol knows nothing of deadlines, pauses
// or clients. It asks its ticket, at the last moment at which a refusal has no effect.
import { DndError } from "@dnd/api";
import { nextPoll, performance } from "@dnd/async";
import type { Clock } from "@dnd/store/replica";
import type { UpdateTicket } from "../atomic/update.ts";
import type { UpdateQueue } from "../atomic/update_queue.ts";
import type { NodeContext } from "../context.ts";
import type { WriteRun, WriteTicket } from "../coordinator/new_entries.ts";
import type { Found } from "../coordinator/replicas.ts";
import type { ClientRequest } from "./client_request.ts";
import type { ConcurrencyLimits } from "./concurrency_limits.ts";
import type { OverdueWrites } from "./overdue_writes.ts";

/** The parts of the gate that a ticket consults. */
export interface Issuer extends Pick<NodeContext, "map" | "events"> {
  readonly limits: ConcurrencyLimits;
  readonly overdue: OverdueWrites;
  readonly updates: UpdateQueue;
}

export class Ticket implements WriteTicket, UpdateTicket {
  /** Aborts at the request's deadline. */
  readonly signal: AbortSignal;
  readonly clock: Clock;
  readonly issuedAt: number;
  readonly request: ClientRequest;
  readonly updates: UpdateQueue;
  readonly #issuer: Issuer;
  readonly #startedAt = performance.now();

  constructor(issuer: Issuer, request: ClientRequest, signal: AbortSignal) {
    this.signal = signal;
    this.clock = issuer.map.clock;
    this.issuedAt = this.clock.now();
    this.request = request;
    this.updates = issuer.updates;
    this.#issuer = issuer;
  }

  get repairedAt(): number {
    return this.#issuer.map.repairedAt;
  }

  get attempt(): number | undefined {
    return this.request.attempt;
  }

  get arrivalTime(): number {
    return this.clock.now() - this.request.elapsedMs;
  }

  async confirm([{ key, timestamp }]: WriteRun, { record, isDegraded }: Found): Promise<void> {
    const { overdue, events } = this.#issuer;
    const request = this.request;
    const firstPhase = { durationMs: performance.now() - this.#startedAt, isDegraded };
    // A timestamp already keeps a late write from undoing a newer one.
    const mayBeOverdue = timestamp === undefined;

    if (mayBeOverdue && record !== undefined && overdue.mayMissHangUp(request, record.version)) {
      await nextPoll();
    }
    if (this.signal.aborted || (mayBeOverdue && overdue.isCancelled(request))) {
      // Stop, because the client has given up and may have made another write since. If the record
      // is that later write, continuing would give this one a greater version, and overwrite it.
      const message = `Cannot write ${JSON.stringify(key)}: timed out reading its current version`;
      throw new DndError("timeout", message, { outcome: "not-applied" });
    }

    const refusal = mayBeOverdue && record && overdue.refusalOf(request, record, firstPhase);
    if (refusal instanceof DndError) {
      events.emit("overdueWrite");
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
    const { request, signal } = this;
    return this.#issuer.limits.runLoad(bytes, load, { request, signal });
  }
}
