// A *send* is one attempt of a request, at one node. This file says which calls it may carry, makes
// it, and passes its answers to those calls.
import type { DndError } from "@dnd/api";
import { Deadline, performance } from "@dnd/async";
import { sendError } from "../request_errors.ts";
import type { Call } from "../failover/call.ts";
import { type Answer, isTransient } from "../failover/decide.ts";
import type { Endpoint, Transfer } from "../failover/endpoint.ts";

export interface Send<C extends Call = Call> extends Transfer {
  readonly endpoint: Endpoint;
  readonly calls: readonly C[];
  /** The parameter `attempt`, if the nodes need it. */
  readonly attempt: number | undefined;
  readonly sentAt: number;
  /** The hedge delay at that time. */
  readonly delayMs: number;
  /** Whether the budget has paid for it as a retry. */
  readonly isPaidRetry: boolean;
  /** Aborts the request. */
  readonly deadline: Deadline;
  isSilent: boolean;
  /** The node that has responded. */
  nodeId: string | undefined;
  /** Whether the response as a whole is degraded. A batch says that of each answer instead. */
  isDegraded: boolean;
}

/** What the answers of a send show about its node. */
export interface Verdict {
  /** Whether an answer has ended a call, and no other node could have given a better one. */
  hasWon: boolean;
  /** The last error that another node may not have. */
  failure: DndError | undefined;
  /** Whether a call goes on, because its answer is degraded. */
  seeksMajority: boolean;
  /** Whether a call has ended although another node may do better. It could not be repeated. */
  hasSettledForLess: boolean;
}

/** Returns the pending calls that qualify, except those that would overtake one of their key. */
export function selectCalls<C extends Call>(
  calls: readonly C[],
  qualifies: (call: C) => boolean,
): C[] {
  const heldKeys = new Set<string | undefined>();
  const fallbackKeys = new Set<string | undefined>();

  return calls.filter((call) => {
    const { state, description } = call;
    if (state === "settled") {
      return false;
    }
    // A tagged write could be repeated without the fallback before it, so it waits for that.
    const followsFallback = call.needsTag && fallbackKeys.has(description.key);
    if (!qualifies(call) || followsFallback || heldKeys.has(description.key)) {
      heldKeys.add(description.key);
      return false;
    }
    if (state === "fallback") {
      fallbackKeys.add(description.key);
    }
    return true;
  });
}

/** Creates a send, and counts it as open in its calls and its endpoint. */
export function openSend<C extends Call>(
  given: Pick<Send<C>, "endpoint" | "calls" | "attempt" | "delayMs" | "isPaidRetry">,
  onSilence: () => void,
): Send<C> {
  const { endpoint, calls, attempt, delayMs, isPaidRetry } = given;
  const send: Send<C> = {
    endpoint,
    calls,
    attempt,
    sentAt: performance.now(),
    delayMs,
    isPaidRetry,
    deadline: new Deadline({}),
    uploadBytes: 0,
    hasResponse: false,
    isSilent: false,
    nodeId: undefined,
    isDegraded: false,
    onSilence,
  };
  calls.forEach((call) => call.openCount++);
  endpoint.transfers.add(send);
  return send;
}

/** Makes the request of a send. If that fails as a whole, each answer has its error. */
export async function transmitSend<C extends Call>(
  send: Send<C>,
  transmit: (send: Send<C>) => Promise<Answer[]>,
): Promise<Answer[]> {
  const { endpoint, calls, deadline } = send;
  let answers: Answer[];
  try {
    answers = await deadline.wait(transmit(send));
  } catch (cause) {
    const error = sendError(cause, { url: endpoint.url, isSilent: deadline.hasExpired });
    answers = calls.map(() => ({ error }));
  }

  if (send.isDegraded) {
    answers.forEach((answer) => (answer.isDegraded = true));
  }
  deadline.release();
  endpoint.transfers.delete(send);
  return answers;
}

/** Passes each answer to its call. */
export function passAnswers(
  send: Send,
  answers: readonly Answer[],
  context: { mayBeResend: boolean; mayFindMajority: (call: Call) => boolean },
): Verdict {
  const { mayBeResend } = context;
  const isFirst = send.attempt === 1;
  const undecidedKeys = new Set<string | undefined>();
  const verdict: Verdict = {
    hasWon: false,
    failure: undefined,
    seeksMajority: false,
    hasSettledForLess: false,
  };

  for (const [position, call] of send.calls.entries()) {
    call.openCount--;
    // Ignore a read that follows an undecided write of its key, which it has to see.
    const { key } = call.description;
    if (call.isSettled || (!call.isWrite && undecidedKeys.has(key))) {
      continue;
    }

    const answer = answers[position] as Answer;
    const mayFindMajority = context.mayFindMajority(call);
    const decision = call.receive(answer, { isFirst, mayFindMajority, mayBeResend });
    const hasFailed = answer.error !== undefined && isTransient(answer.error);
    const isSecondBest = hasFailed || (answer.isDegraded === true && mayFindMajority);
    verdict.failure = hasFailed ? answer.error : verdict.failure;
    verdict.seeksMajority ||= decision === "seek-majority";
    verdict.hasWon ||= call.isSettled && !isSecondBest;
    verdict.hasSettledForLess ||= call.isSettled && isSecondBest;
    if (call.isWrite && !call.isSettled) {
      undecidedKeys.add(key);
    }
  }
  return verdict;
}
