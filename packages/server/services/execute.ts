// Where the front ends meet. The HTTP routes, the embedded node and the Redis port parse, authorize
// and format, and leave the rest of an operation to the replicator, under one deadline.
import { type BatchOptions, type CallOptions, DEFAULT_TIMEOUT_MS, DndError } from "@dnd/api";
import { Deadline, SharedDeadlines } from "@dnd/async";
import { type Operation, type ResultOf, soleResult, STILL_TRANSFERRING } from "@dnd/replication";
import type { Core } from "../core/core.ts";
import { toDndError } from "./errors.ts";

/**
 * Time for an aborted operation to fail with its own, more precise error, such as one that says
 * how many replicas acknowledged a write.
 */
export const GRACE_MS = 250;

/** The options of a call whose timeout measures silence. */
export interface TransferOptions extends CallOptions {
  /** Called while the call waits for bytes that are moving between nodes. */
  onTransfer?: () => void;
}

const deadlines = new SharedDeadlines({ timeoutMs: DEFAULT_TIMEOUT_MS, graceMs: GRACE_MS });

/** Validates and executes one operation. It fails like {@linkcode withDeadline}. */
export async function execute<T extends Operation>(
  { replicator, settings: { maxValueBytes } }: Core,
  operation: T,
  options: BatchOptions & TransferOptions,
): Promise<ResultOf<T>> {
  const { r, w, onTransfer, timeoutMs = DEFAULT_TIMEOUT_MS } = options;
  if (Number.isNaN(timeoutMs) || timeoutMs <= 0) {
    const message = "Timed out before the operation started: use a longer timeout";
    throw new DndError("timeout", message, { outcome: "not-applied" });
  }

  const run = (signal: AbortSignal) =>
    replicator.executeRun([operation], { r, w, maxValueBytes, signal, onTransfer });
  const limitTime = replicator.mayTransferLong(operation, r) ? withSilenceTimeout : withDeadline;
  try {
    return soleResult(await limitTime(run, options));
  } catch (error) {
    if (operation.op !== "get" || (error as Error | null)?.cause !== STILL_TRANSFERRING) {
      throw error;
    }
  }

  // A read of an unknown size begins under a shared deadline, which no transfer can extend.
  // Its second attempt joins the transfer of the first.
  return soleResult(await withSilenceTimeout(run, options));
}

/**
 * Refuses a whole request on a node without a cluster. A batch would otherwise succeed with failed
 * operations, and a watch would stay silent, so their clients would not try another node.
 *
 * @throws {DndError} `not-ready`
 */
export async function requireCluster({ replicator }: Core, options?: CallOptions): Promise<void> {
  if (!replicator.hasJoined) {
    await withDeadline((signal) => replicator.awaitStart(signal), options);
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

/** Like {@linkcode withDeadline}, but the timeout starts again while bytes move between nodes. */
export async function withSilenceTimeout<T>(
  run: (signal: AbortSignal) => Promise<T>,
  { timeoutMs = DEFAULT_TIMEOUT_MS, signal, onTransfer }: TransferOptions = {},
): Promise<T> {
  signal?.throwIfAborted();
  const deadline = new Deadline({ timeoutMs, signal, graceMs: GRACE_MS });
  deadline.measureSilence(onTransfer);

  try {
    return await deadline.wait(run(deadline.signal));
  } catch (error) {
    signal?.throwIfAborted();
    throw toDndError(error);
  } finally {
    deadline.release();
  }
}
