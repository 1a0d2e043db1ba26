// Where the front ends meet. The HTTP routes, the embedded node and the Redis port parse, authorize
// and format, and leave the rest of an operation to the replicator, under one deadline.
import { type BatchOptions, type CallOptions, DEFAULT_TIMEOUT_MS, DndError } from "@dnd/api";
import { SharedDeadlines } from "@dnd/async";
import { type ExecuteOptions, type Operation, type ResultOf, soleResult } from "@dnd/replication";
import type { Core } from "../core/core.ts";
import { toDndError, withTimeoutAdvice } from "./errors.ts";

/**
 * Time for an aborted operation to fail with its own, more precise error, such as one that says
 * how many replicas acknowledged a write.
 */
export const GRACE_MS = 250;

const deadlines = new SharedDeadlines({ timeoutMs: DEFAULT_TIMEOUT_MS, graceMs: GRACE_MS });

/** Validates and executes one operation. It fails like {@linkcode withDeadline}. */
export async function execute<T extends Operation>(
  { replicator, settings: { maxValueBytes } }: Core,
  operation: T,
  options: BatchOptions & Pick<ExecuteOptions, "checkStart">,
): Promise<ResultOf<T>> {
  const { r, w, checkStart, timeoutMs = DEFAULT_TIMEOUT_MS } = options;
  if (Number.isNaN(timeoutMs) || timeoutMs <= 0) {
    const message = "Timed out before the operation started: use a longer timeout";
    throw new DndError("timeout", message, { outcome: "not-applied" });
  }

  const run = (signal: AbortSignal) =>
    replicator.coordinator.executeRun([operation], { r, w, maxValueBytes, signal, checkStart });
  try {
    return soleResult(await withDeadline(run, options));
  } catch (error) {
    options.signal?.throwIfAborted();
    throw error instanceof DndError ? withTimeoutAdvice(error) : error;
  }
}

/**
 * Refuses a whole request on a node without a cluster. A batch would otherwise succeed with failed
 * operations, and a watch would stay silent, so their clients would not try another node.
 *
 * @throws {DndError} `not-ready`
 */
export async function requireCluster({ replicator }: Core, options?: CallOptions): Promise<void> {
  if (!replicator.membership.hasJoined) {
    await withDeadline((signal) => replicator.coordinator.awaitStart(signal), options);
  }
}

/**
 * Runs a call under the caller's timeout and abort signal. The returned promise settles in time
 * even if the call ignores its signal, for example because the disk has stalled.
 *
 * @throws {DndError} the error of the call, or `timeout`
 * @throws the reason of the caller's signal, if that signal aborts
 */
export async function withDeadline<T>(
  run: (signal: AbortSignal) => Promise<T>,
  options: CallOptions = {},
): Promise<T> {
  try {
    return await deadlines.run(run, options);
  } catch (error) {
    options.signal?.throwIfAborted();
    throw toDndError(error);
  }
}
