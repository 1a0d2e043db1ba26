// What the answer to one send means for its call, without timers or I/O. An error describes only
// that send: another may still take effect, or may have done so without an answer.
import type { DndError, DndErrorCode } from "@dnd/api";

/** These report the state of a key. The receipt of a repeat makes them hold for all its sends. */
const STATE_CODES: readonly DndErrorCode[] = [
  "not-found",
  "precondition-failed",
  "wrong-type",
  "overflow",
  "out-of-range",
];

/** What a node has answered for one call. */
export type Answer = (
  { value: unknown; isUnchanged?: boolean; error?: undefined } | { error: DndError }
) & {
  /** Whether the node has settled for less than a majority. */
  isDegraded?: boolean;
};

export interface Situation {
  /**
   * - `read`, `tagged`: the call may be repeated.
   * - `untagged`: the write is sent again only if it is known not to have been applied.
   */
  mode: "read" | "tagged" | "untagged";
  /** Whether the send was marked as the first, and so may have left no receipt. */
  isFirst: boolean;
  /** Whether any send is unanswered, or has failed without showing that it had no effect. */
  isInDoubt: boolean;
  /** Whether the call has asked for the level `one`. */
  isLevelOne: boolean;
  /** Whether another node may have a majority. */
  mayFindMajority: boolean;
  /** Whether only the call's tag needs a majority, and can be exchanged if there is none. */
  hasSpareTag: boolean;
}

export type Decision =
  /** The answer ends the call. */
  | "settle"
  /** The node has failed the call, which goes to the next one. */
  | "fail-over"
  /** The answer is degraded, and counts only if no other node has a whole one. */
  | "seek-majority"
  /** The answer does not count, although the node works. */
  | "ask-again"
  /** No send can take effect, so the write is sent once more, without its tag. */
  | "fall-back"
  /** A repeat cannot tell what has happened, so only an earlier send can end the call. */
  | "await-earlier"
  /** The write has lost to a newer one, whether or not a send was applied before. */
  | "overwritten";

export function decide(answer: Answer, situation: Situation): Decision {
  const { mode, isFirst, isInDoubt, isLevelOne, mayFindMajority, hasSpareTag } = situation;
  const { error, isDegraded = false } = answer;

  const lacksMajority = isDegraded || (hasSpareTag && error?.code === "quorum-unavailable");
  if (lacksMajority && mayFindMajority && mode !== "untagged") {
    return "seek-majority";
  }

  if (error === undefined || STATE_CODES.includes(error.code)) {
    // A first send that changes nothing leaves no receipt, so another send could still be applied.
    const isUnchanged = error !== undefined || answer.isUnchanged === true;
    return mode === "tagged" && isFirst && isUnchanged && isInDoubt ? "ask-again" : "settle";
  }

  if (isRefusedTag(error)) {
    if (mode === "read") {
      // The node has skipped the read, because it has refused a write in the same request.
      return "ask-again";
    }
    if (!isInDoubt) {
      return "fall-back";
    }
    if (error.code === "outdated") {
      return "await-earlier";
    }
    if (isFirst) {
      // A node also refuses a first send that finds the version of a later send of the same write.
      return "ask-again";
    }
    // The newer write may have ended before this one began, because a timestamp can lag. Reporting
    // success would then lose an acknowledged write, which only a weak write may do.
    return isLevelOne || isDegraded ? "overwritten" : "await-earlier";
  }

  if (isTransient(error)) {
    return mode === "untagged" && isInDoubt ? "settle" : "fail-over";
  }
  // Any other error, such as a refused token, may be peculiar to this node.
  const isValueTooLarge = mode === "read" && error.code === "body-too-large";
  return isInDoubt && mode !== "untagged" && !isValueTooLarge ? "await-earlier" : "settle";
}

/** Whether another node, or a later attempt, may succeed. */
export function isTransient(error: DndError): boolean {
  return !isNodeAnswer(error) || error.status === 429 || error.status >= 500;
}

export function isRefusedTag({ code }: DndError): boolean {
  return code === "outdated" || code === "superseded";
}

/** The status of a proxy's own response says nothing about what a node would answer. */
function isNodeAnswer({ code, status }: DndError): boolean {
  return status > 0 && code !== "invalid-response";
}

/** Returns the error that says more, or else the later one. */
export function moreInformative(earlier: DndError | undefined, later: DndError): DndError {
  return earlier !== undefined && rankOf(earlier) > rankOf(later) ? earlier : later;
}

/** A node's own answer describes the cluster, while a failed connection concerns only one node. */
function rankOf(error: DndError): number {
  const { code } = error;
  // A refused tag is not the cause of a failure. That is whatever happened to the earlier send.
  if (isRefusedTag(error)) {
    return 0;
  }
  if (code === "unreachable") {
    return 1;
  }
  if (!isNodeAnswer(error)) {
    return 2;
  }
  // A node that is starting or stopping knows less than one that has tried the key's replicas.
  return code === "not-ready" ? 3 : 4;
}
