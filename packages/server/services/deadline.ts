import type { CallOptions } from "@dnd/api";
import { SharedDeadlines } from "@dnd/async";
import { toDndError } from "./errors.ts";

export const DEFAULT_TIMEOUT_MS = 10_000;

/**
 * Time for an aborted operation to fail with its own, more precise error, such as one that says
 * how many replicas acknowledged a write.
 */
const GRACE_MS = 250;

const deadlines = new SharedDeadlines({ timeoutMs: DEFAULT_TIMEOUT_MS, graceMs: GRACE_MS });

/**
 * Runs an API operation under the caller's timeout and abort signal. The returned promise settles
 * in time even if the operation ignores its signal, for example because the disk has stalled.
 *
 * @throws {DndError} the error of the operation, or `timeout`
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
