// Where the front ends meet. The HTTP routes, the embedded node and the Redis port parse, authorize
// and format. Each creates a `ClientRequest`, and leaves the rest to the replicator.
import { type CallOptions, DndError } from "@dnd/api";
import type { Entry } from "@dnd/protocol";
import {
  ClientRequest,
  type ExecuteOptions,
  type Operation,
  type ResultOf,
  soleResult,
  valueBytesOf,
} from "@dnd/replication";
import { commandOf, Trace } from "../core/activity/trace.ts";
import type { Core } from "../core/core.ts";
import { toDndError, withTimeoutAdvice } from "./errors.ts";

/** Validates and executes one operation. It fails like {@linkcode withClientErrors}. */
export async function execute<T extends Operation>(
  { replicator, settings: { maxValueBytes } }: Core,
  operation: T,
  { r, w, request }: Pick<ExecuteOptions, "r" | "w"> & { request: ClientRequest },
): Promise<ResultOf<T>> {
  const { trace } = request;
  if (trace instanceof Trace) {
    trace.command = commandOf(operation);
  }
  // The input of a change function includes the other arguments of its Redis commands.
  trace?.recordValue?.(operation.op === "modify" ? 0 : valueBytesOf(operation));

  const run = () =>
    replicator.coordinator.executeRun([operation], { r, w, maxValueBytes, request });
  const result = soleResult(await runOnCoordinator(request, run));
  if (operation.op === "get") {
    trace?.recordValue?.((result as Entry | undefined)?.value?.length ?? 0);
  }
  return result;
}

/** Calls the coordinator, unless the time is up. It fails like {@linkcode withClientErrors}. */
export function runOnCoordinator<T>(request: ClientRequest, run: () => Promise<T>): Promise<T> {
  const { remainingMs } = request;
  if (Number.isNaN(remainingMs) || remainingMs <= 0) {
    const message = "Timed out before the operation started: use a longer timeout";
    return Promise.reject(new DndError("timeout", message, { outcome: "not-applied" }));
  }

  return run().catch((error: unknown) => {
    request.signal?.throwIfAborted();
    throw withTimeoutAdvice(toDndError(error));
  });
}

/**
 * Refuses a whole request on a node without a cluster. A batch would otherwise succeed with failed
 * operations, and a watch would stay silent, so their clients would not try another node.
 *
 * @throws {DndError} `not-ready`
 */
export async function requireCluster(
  { replicator }: Core,
  request: ClientRequest = new ClientRequest(),
): Promise<void> {
  if (!replicator.membership.hasJoined) {
    await withClientErrors(request, replicator.coordinator.awaitStart(request));
  }
}

/** Returns the request for a call that has only a timeout and a signal. */
export function requestFor({ timeoutMs, signal }: CallOptions = {}): ClientRequest {
  return new ClientRequest({ timeoutMs, signal });
}

/**
 * Runs a call that does not pass the coordinator, under the caller's timeout and abort signal.
 *
 * @throws as {@linkcode withClientErrors}; `timeout`
 */
export function withDeadline<T>(
  run: (signal: AbortSignal) => Promise<T>,
  options?: CallOptions,
): Promise<T> {
  const request = requestFor(options);
  return withClientErrors(request, request.withinDeadline(run));
}

/**
 * Waits for the result of a request, and converts its error into one for the client.
 *
 * @throws {DndError} an error of the API; `internal` for any other
 * @throws the reason of the request's signal, if that has aborted
 */
export async function withClientErrors<T>(request: ClientRequest, result: Promise<T>): Promise<T> {
  try {
    return await result;
  } catch (error) {
    request.signal?.throwIfAborted();
    throw toDndError(error);
  }
}
