// What a node knows of the requests that it has coordinated, for its status and its metrics.
import { type DegradedRequests, hasCode, type OperationKind } from "@dnd/api";
import { EwmaRate, performance, type Priority } from "@dnd/async";
import { partitionOf } from "@dnd/protocol";
import type { NodeContext } from "../context.ts";
import type { RunResult } from "../coordinator/operation.ts";

/** What every result says of itself. */
export type Answer = Omit<RunResult<unknown>, "results">;

/** The part of a `ClientRequest` that is counted. */
interface Request {
  readonly priority: Priority;
  readonly attempt: number | undefined;
  recordAnswer(answer: Answer): void;
}

export class RequestStats {
  /**
   * How many single-key client operations this node has coordinated, split by whether it was an
   * in-sync replica of the key.
   */
  readonly operationCounts = { replica: 0, "non-replica": 0 };
  readonly #context: NodeContext;
  readonly #readRate = new EwmaRate();
  readonly #writeRate = new EwmaRate();
  #degradedCount = 0;
  #lastDegradedAt = 0;

  constructor(context: NodeContext) {
    this.#context = context;
  }

  /** The requests that this node has coordinated, averaged over the last few seconds. */
  get rates(): { readsPerSecond: number; writesPerSecond: number } {
    return { readsPerSecond: this.#readRate.perSecond, writesPerSecond: this.#writeRate.perSecond };
  }

  /** The requests that this node has answered without a quorum. Undefined if there are none. */
  get degraded(): DegradedRequests | undefined {
    const latestAgeMs = Math.round(performance.now() - this.#lastDegradedAt);
    return this.#degradedCount === 0 ? undefined : { count: this.#degradedCount, latestAgeMs };
  }

  countPage(): void {
    this.#readRate.record();
  }

  countOperations(
    { priority, attempt = 1 }: Request,
    kind: OperationKind,
    key: string,
    count: number,
  ): void {
    const { placement, events } = this.#context;
    (kind === "read" ? this.#readRate : this.#writeRate).record(count);
    if (attempt > 1) {
      events.emit("repeat", count);
    }
    if (priority === "client") {
      const isReplica = placement.states.isInSync(partitionOf(key));
      this.operationCounts[isReplica ? "replica" : "non-replica"] += count;
    }
  }

  /** Passes on what an answer says of itself, to its request and to the metrics. */
  recordAnswer(request: Request, kind: OperationKind, answer: Answer): void {
    const { events } = this.#context;
    const { isDegraded, repeatCount = 0 } = answer;
    request.recordAnswer(answer);
    if (repeatCount > 0) {
      events.emit("repeat", repeatCount);
    }
    if (isDegraded) {
      this.#degradedCount++;
      this.#lastDegradedAt = performance.now();
      events.emit("degraded", kind === "read" ? "read" : "write");
    }
  }

  recordFailure(kind: OperationKind, error: unknown): void {
    if (hasCode(error, "quorum-unavailable")) {
      this.#context.events.emit("quorumFailure", kind === "read" ? "read" : "write");
    }
  }
}
