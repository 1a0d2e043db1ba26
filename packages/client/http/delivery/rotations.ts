// A call tries the nodes in *rotations*, with a backoff between them. Failures end it after a few
// rotations. Overload (429) is expected to pass, so only the deadline ends that. A rotation also
// ends early if the budget cannot pay for its next send (retry_budget.ts).
import type { DndError } from "@dnd/api";
import { Backoff } from "@dnd/async";
import type { TimeLimit } from "../time_limit.ts";
import type { Call } from "../failover/call.ts";
import type { Failure } from "../failover/node_selector.ts";
import type { RecentLatency } from "../failover/recent_latency.ts";

const MAX_FAILED_ROTATIONS = 3;

/** The rotations of one delivery. */
export class Rotations {
  /** The nodes that the current rotation is done with. */
  failures: Failure[] = [];
  /** The error that has ended the previous rotation. */
  #previousError: DndError | undefined;
  #failedCount = 0;
  #backoff: Backoff | undefined;

  /** Whether the next send would add to the load, instead of moving it from a failed node. */
  get isNextSendExtra(): boolean {
    const error = this.failures.at(-1)?.error ?? this.#previousError;
    if (error === undefined || (error.code === "unreachable" && error.outcome === "not-applied")) {
      return false;
    }
    return error.status === 429 || this.#previousError !== undefined;
  }

  /**
   * Ends a rotation, and gives up the calls that have no time for another.
   *
   * @param limit that of the first pending call
   * @returns the delay before the next rotation, or undefined if there is none
   */
  end(calls: readonly Call[], limit: TimeLimit, latency: RecentLatency): number | undefined {
    const failed = this.failures.map(({ error }) => error);
    const errors = failed.length > 0 ? failed : [this.#previousError as DndError];
    const overload = errors.findLast(({ status }) => status === 429);
    const error = (overload ?? errors.at(-1)) as DndError;
    this.failures = [];
    this.#previousError = error;
    this.#failedCount += overload === undefined ? 1 : 0;
    this.#backoff ??= new Backoff(limit.overloadTimeoutMs ?? limit.remainingMs);

    const mayRetry = this.#failedCount < MAX_FAILED_ROTATIONS;
    const delayMs = mayRetry ? this.#backoff.nextDelayMs(error.retryAfterMs) : undefined;
    if (overload !== undefined && delayMs !== undefined) {
      limit.extendForOverload(delayMs);
    }
    for (const call of calls) {
      const isIdle = !call.isSettled && call.openCount === 0;
      const neededMs = overload === undefined ? 0 : latency.neededMs(call.limit);
      if (isIdle && (delayMs ?? Infinity) + neededMs >= call.limit.remainingMs) {
        call.fail(overload ?? call.error ?? error);
      }
    }
    return delayMs;
  }
}
