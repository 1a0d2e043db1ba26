import { type CallOptions, DndError, isError } from "@dnd/api";
import type { Trace } from "../core/activity/trace.ts";
import type { Core } from "../core/core.ts";
import type { OperationCounts } from "../metrics/operation_metrics.ts";
import { isServerFailure } from "../metrics/traffic_history.ts";
import { EMBEDDED_CALLER } from "../services/audit.ts";
import { toDndError } from "../services/errors.ts";

interface Call<T> extends Pick<CallOptions, "signal"> {
  /** The number of operations in the call. Default: 1. */
  count?: number;
  /** Counts the operations that have failed although the call has a result. */
  countFailures?: (result: T) => number;
  /** Lets the call be listed if it is slow. */
  trace?: Trace;
}

/**
 * Counts the calls of the embedded API, and logs their failures. The host of an adapter may hide an
 * error, as a Redis library does, so the operator has to learn of it from the node.
 */
export class CallRecorder {
  readonly #counts: OperationCounts;
  readonly #failures: Core["failures"];
  readonly #activity: Core["activity"];

  constructor(counts: OperationCounts, { failures, activity }: Core) {
    this.#counts = counts;
    this.#failures = failures;
    this.#activity = activity;
  }

  async record<T>(
    call: Promise<T>,
    { signal, count = 1, countFailures, trace }: Call<T> = {},
  ): Promise<T> {
    // An embedded call skips admission. It starts again if it waits in the coordinator.
    trace?.recordStart();
    try {
      const result = await call;
      this.#counts.add(count, countFailures?.(result) ?? 0);
      return result;
    } catch (error) {
      this.#counts.add(count, 0);
      this.#recordError(error, signal, count);
      throw error;
    } finally {
      if (trace !== undefined) {
        this.#activity.record(trace, { api: "embedded", client: EMBEDDED_CALLER }, trace.elapsedMs);
      }
    }
  }

  async *recordStream<T>(
    stream: AsyncIterable<T>,
    { signal }: CallOptions,
  ): AsyncGenerator<T, void> {
    try {
      yield* stream;
    } catch (error) {
      this.#recordError(error, signal, 1);
      throw error;
    } finally {
      this.#counts.add(1, 0);
    }
  }

  #recordError(thrown: unknown, signal: AbortSignal | undefined, count: number): void {
    const error = errorOfNode(thrown, signal);
    if (error === undefined) {
      return;
    }

    this.#counts.add(0, isServerFailure(error.status) ? count : 0);
    this.#failures.recordIfRefusal(error);
    if (error.status >= 500) {
      this.#failures.report("embedded call", error);
    }
  }
}

/** Returns undefined if the application has cancelled the call, or its own code has thrown. */
function errorOfNode(thrown: unknown, signal: AbortSignal | undefined): DndError | undefined {
  if (signal?.aborted === true) {
    const isTimeout = isError(thrown) && thrown.name === "TimeoutError";
    return isTimeout ? new DndError("timeout", "The caller's signal has timed out") : undefined;
  }
  return thrown instanceof DndError && thrown.code !== "closed" ? toDndError(thrown) : undefined;
}
