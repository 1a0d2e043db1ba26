// The decisions of failover, without timers or I/O. They follow five rules:
//
// - A node that has stopped answering is left, whatever ended the calls.
// - A request that no node can have received is tried elsewhere, within its time.
// - The failure of one key is not the failure of its node.
// - The caller gets the most informative error.
// - A healthy cluster fails no call, whatever the application did between its calls.
//
// A call tries the URLs in *rotations*, with a backoff between them. Failures end it after a few
// rotations. Overload (429) is expected to pass, so only the deadline ends that.
import type { DndError } from "@dnd/api";
import { mayNeedAllReplicas } from "../consistency.ts";
import type { ApiRequest } from "../request.ts";
import { SILENCE_MS } from "./health_prober.ts";

const MAX_FAILED_ROTATIONS = 3;

/** The timeout of a larger write may be due to its transfer, and says little about the node. */
const SMALL_BODY_BYTES = 16 * 1024;

/** With these, a proxy refuses the size of one request, although its node may be working. */
const TOO_LARGE_STATUSES = new Set([413, 414, 431]);

/**
 * What an attempt has shown about its node:
 *
 * - `served`: it has answered as any healthy node would.
 * - `unanswered`: it has not answered yet. It is left if a check finds it silent.
 * - `suspect`: it or another replica may be at fault. It is left unless a check finds it ready.
 * - `failed-key`: it or the key is at fault. It is suspect, and is left after a few such keys.
 * - `failed`: it is left at once.
 */
export type Verdict = "served" | "unanswered" | "suspect" | "failed-key" | "failed";

/** How an attempt that was sent to a node has failed. */
export interface Failure {
  /** Absent if the caller has given up. */
  error: DndError | undefined;
  waitedMs: number;
  /** Whether the response had begun. */
  hasResponse: boolean;
}

export function judgeNode(
  { isWrite, path, body = "" }: ApiRequest,
  { error, waitedMs, hasResponse }: Failure,
): Verdict {
  const hasWaited = waitedMs >= SILENCE_MS;
  if (error === undefined ? !hasWaited : error.code === "closed") {
    return "unanswered";
  }
  if (error !== undefined && isFinal(error)) {
    return "served";
  }
  if (error !== undefined && TOO_LARGE_STATUSES.has(error.status)) {
    return "suspect";
  }
  if (error !== undefined && isNodeDown(error)) {
    return "failed";
  }
  if (error?.code === "quorum-unavailable" || mayNeedAllReplicas(path)) {
    return "suspect";
  }

  // A working node responds before the client's timeout, if only to report its own. A check would
  // take too long for the renewal of a short lease, and may pass although no call is answered.
  const hasTimedOut = error?.code === "timeout" && !hasResponse;
  const owedResponse = isWrite ? body.length <= SMALL_BODY_BYTES : hasWaited;
  return hasTimedOut && owedResponse ? "failed" : "failed-key";
}

/** What the failed attempts of a call have shown. */
export interface RetryState {
  failedRotations: number;
  /** The nodes that this rotation is done with. */
  failedUrls: readonly string[];
  /** The nodes that have not answered a check, and that all further rotations skip. */
  silentUrls: readonly string[];
  /** The error to report, if no attempt succeeds and none may have had an effect. */
  bestError?: DndError;
  /** The last 429 of this rotation. */
  overload?: DndError | undefined;
}

export const FIRST_ATTEMPT: RetryState = { failedRotations: 0, failedUrls: [], silentUrls: [] };

export interface Outcome {
  url: string;
  error: DndError;
  isWrite: boolean;
  /** Whether the call's time is up. */
  hasExpired: boolean;
  urlCount: number;
  /** The answer to the decision `probe`. */
  silentUrls?: readonly string[];
}

export type Decision =
  | { action: "fail"; error: DndError }
  /** Find the silent ones among the other nodes, and decide again. */
  | { action: "probe"; exceptUrls: readonly string[] }
  | { action: "next-node"; state: RetryState }
  /** Back off and begin a rotation, or fail with the error if there is no time for that. */
  | { action: "back-off"; state: RetryState; error: DndError; retryAfterMs: number | undefined };

/** Decides how a call goes on after a failed attempt. */
export function decideRetry(state: RetryState, outcome: Outcome): Decision {
  const { url, error, isWrite, hasExpired, urlCount } = outcome;
  if (isFinal(error) || (isWrite && error.outcome !== "not-applied")) {
    return { action: "fail", error };
  }

  const { bestError: earlier = error } = state;
  const bestError = informativeness(earlier) > informativeness(error) ? earlier : error;
  if (hasExpired) {
    return { action: "fail", error: bestError };
  }

  // Without a quorum, some nodes are out of reach. If they hang, a write that is sent there ends
  // with an unknown outcome.
  const failedUrls = [...state.failedUrls, url, ...(outcome.silentUrls ?? [])];
  if (error.code === "quorum-unavailable" && outcome.silentUrls === undefined) {
    return { action: "probe", exceptUrls: failedUrls };
  }

  const silentUrls = [...state.silentUrls, ...(outcome.silentUrls ?? [])];
  const overload = error.status === 429 ? error : state.overload;
  if (failedUrls.length < urlCount) {
    return {
      action: "next-node",
      state: { ...state, failedUrls, silentUrls, bestError, overload },
    };
  }

  const failedRotations = state.failedRotations + (overload === undefined ? 1 : 0);
  if (failedRotations >= MAX_FAILED_ROTATIONS) {
    return { action: "fail", error: bestError };
  }
  return {
    action: "back-off",
    state: { failedRotations, failedUrls: silentUrls, silentUrls, bestError },
    error: overload ?? bestError,
    retryAfterMs: (overload ?? error).retryAfterMs,
  };
}

/** Whether another attempt would fail in the same way. */
function isFinal({ code, status }: DndError): boolean {
  // The status of a proxy's own response says nothing about what a node would answer.
  const isNodeAnswer = status > 0 && code !== "invalid-response";
  return code === "closed" || (isNodeAnswer && status < 500 && status !== 429);
}

/** Whether no dnd node is listening at a URL, even if a proxy is. */
function isNodeDown({ code, status }: DndError): boolean {
  return code === "unreachable" || (code === "invalid-response" && status !== 429);
}

/** A node's own answer describes the cluster, while a failed connection concerns only one node. */
function informativeness({ code, status }: DndError): number {
  if (code === "unreachable") {
    return 0;
  }
  if (status === 0 || code === "invalid-response") {
    return 1;
  }
  // A node that is starting or stopping knows less than one that has tried the key's replicas.
  return code === "not-ready" ? 2 : 3;
}
