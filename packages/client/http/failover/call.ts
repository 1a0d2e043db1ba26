import {
  type ConsistencyLevel,
  DndError,
  type OperationKind,
  type RepeatTag,
  unmarkedAnswerError,
  type WriteOutcome,
} from "@dnd/api";
import { isLevelOne } from "../consistency.ts";
import { errorOfCall } from "../request_errors.ts";
import type { TimeLimit } from "../time_limit.ts";
import {
  type Answer,
  decide,
  type Decision,
  isRefusedTag,
  isTransient,
  moreInformative,
  type Situation,
} from "./decide.ts";

/** With less than this share of its timeout, a write makes no further attempt to connect. */
const MIN_CONNECT_SHARE = 0.2;

const UNSENT = new DndError(
  "timeout",
  "it timed out before it was sent, behind earlier calls. Make fewer calls at once",
  { status: 0 },
);

export interface CallDescription {
  /** Completes the phrase "Cannot ..." in error messages, for example `put "user/1"`. */
  action: string;
  /** A call that is sent `once` cannot be tagged, such as an import. */
  kind: OperationKind | "once";
  /** The calls on one key keep their order. */
  key?: string;
  /** All the keys of a transaction, each once. */
  keys?: readonly string[];
  /** `r` of a read, or `w` of a write. Undefined for the node's default. */
  level?: ConsistencyLevel | undefined;
  /** For an unconditional write: the TTL that its timestamp starts. */
  ttlMs?: number | undefined;
  /** For an unconditional write: its result if a newer write has beaten it. */
  ifOverwritten?: ((timestamp: number, isDegraded: boolean) => unknown) | undefined;
  /** For a read whose result has no mark: whether it fails instead of settling for less. */
  refusesDegraded?: boolean;
}

/** What is sending a call. */
export interface Carrier {
  /** Says what the call is waiting for, if it times out. */
  describeWait(timeoutMs: number): string;
  onAbandoned(hasTimedOut: boolean): void;
}

interface SendFacts extends Pick<Situation, "isFirst" | "mayFindMajority"> {
  mayBeResend: boolean;
}

/** One call, and what its sends have shown so far. */
export class Call<Description extends CallDescription = CallDescription> {
  readonly description: Description;
  readonly limit: TimeLimit;
  /** In an explicit batch, the operation before this one on the same key. */
  previous: Call | undefined;
  carrier: Carrier | undefined;
  tag: RepeatTag | undefined;
  /** Replaces the tag if no node has a majority (tags.ts). */
  spare: { tag: RepeatTag | undefined } | undefined;
  /** The sends that have not been answered. */
  openCount = 0;
  /** The most informative error so far. */
  error: DndError | undefined;
  /** After `awaiting-earlier` and `fallback`, the call is not repeated. */
  state: "repeatable" | "awaiting-earlier" | "fallback" | "settled" = "repeatable";
  /** Whether the answer that has ended the call is degraded. That may be an absent key's error. */
  isDegraded = false;
  /** The effect of the sends that have failed. */
  #outcome: WriteOutcome = "not-applied";
  /** Whether a failed send may have been the runtime's resend of one that has taken effect. */
  #mayHaveTwin = false;
  /** Whether the spare tag has replaced one whose sends may take effect too. */
  #hasTwoTags = false;
  /** The error that has ended the call, if its caller may want to repeat it. */
  #retryableError: DndError | undefined;
  /** Ends the call unless a node with a majority answers it. */
  #degradedAnswer: Answer | undefined;
  readonly #result = Promise.withResolvers<unknown>();

  constructor(description: Description, limit: TimeLimit) {
    this.description = description;
    this.limit = limit;
  }

  get isSettled(): boolean {
    return this.state === "settled";
  }

  get isWrite(): boolean {
    return this.description.kind !== "read";
  }

  /** Whether any send is unanswered, or has failed without showing that it had no effect. */
  get isInDoubt(): boolean {
    // Nothing can keep the runtime from resending an import, so that is still retried if it fails.
    const hasTwin = this.#mayHaveTwin && this.description.kind !== "once";
    return this.openCount > 0 || this.#outcome !== "not-applied" || hasTwin;
  }

  get needsTag(): boolean {
    return this.state === "repeatable" && this.isWrite && this.description.kind !== "once";
  }

  /** Whether a send may begin while another is open. */
  get mayHedge(): boolean {
    return this.state === "repeatable" && (!this.isWrite || this.tag !== undefined);
  }

  /** Waits for the result, until the time is up, the caller aborts or the client closes. */
  wait<T>(): Promise<T> {
    return this.limit.deadline.wait(this.#result.promise).catch(() => {
      this.#abandon();
      return this.#result.promise;
    }) as Promise<T>;
  }

  /** Acts on the answer to a send, which the caller has already subtracted from `openCount`. */
  receive(answer: Answer, send: SendFacts): Decision {
    const { error, isDegraded = false } = answer;
    if (this.isWrite && error?.outcome !== "not-applied") {
      this.#outcome = this.#outcome === "partial" ? "partial" : (error?.outcome ?? "unknown");
    }
    // Any other error, such as an invalid key, would have been the answer to both sends.
    const isCircumstantial = error !== undefined && (isTransient(error) || isRefusedTag(error));
    this.#mayHaveTwin ||= this.isWrite && send.mayBeResend && isCircumstantial;

    const { level, ifOverwritten } = this.description;
    const writeMode = this.tag === undefined ? "untagged" : "tagged";
    const decision = decide(answer, {
      mode: this.isWrite ? writeMode : "read",
      isFirst: send.isFirst,
      isInDoubt: this.isInDoubt,
      isLevelOne: isLevelOne(level),
      mayFindMajority: send.mayFindMajority,
      hasSpareTag: this.spare !== undefined,
    });

    if (error?.code === "superseded" && !isDegraded) {
      // The majority has a newer version, so a degraded send of this write will not last.
      this.#degradedAnswer = undefined;
    }
    if (decision === "settle") {
      this.#accept(answer);
    } else if (decision === "seek-majority") {
      // A refusal is not kept, because it depends on the other sends. The node is asked again.
      this.#degradedAnswer ??= isCircumstantial ? undefined : answer;
    } else if (decision === "overwritten") {
      this.isDegraded = isDegraded;
      this.#settle(this.#result.resolve, ifOverwritten?.(this.tag?.timestamp ?? 0, isDegraded));
    } else if (decision === "fall-back") {
      this.state = "fallback";
      this.tag = undefined;
    } else if (decision !== "ask-again") {
      this.error = moreInformative(this.error, error as DndError);
      this.state = decision === "await-earlier" ? "awaiting-earlier" : this.state;
    }

    if (this.state === "awaiting-earlier" && this.openCount === 0) {
      if (this.isInDoubt) {
        this.fail(this.error as DndError);
      } else {
        this.state = "repeatable";
      }
    }
    return decision;
  }

  /** Gives up a tag that needs a majority, if the call itself does not. */
  useSpareTag(): void {
    if (this.spare !== undefined && this.state === "repeatable") {
      this.#hasTwoTags = this.isInDoubt;
      this.tag = this.spare.tag;
      this.state = this.tag === undefined ? "fallback" : "repeatable";
      this.spare = undefined;
    }
  }

  /** Ends the call with its degraded answer, if it has had one. */
  settleForLess(): void {
    if (this.#degradedAnswer !== undefined && !this.isSettled) {
      this.#accept(this.#degradedAnswer);
    }
  }

  #accept(answer: Answer): void {
    this.#degradedAnswer = undefined;
    const isDegraded = answer.isDegraded === true && !(answer.error && isTransient(answer.error));
    if (isDegraded && this.description.refusesDegraded === true) {
      this.fail(unmarkedAnswerError("", "entry"));
    } else if (answer.error === undefined) {
      // A write with two tags can be applied twice, and so undo what a majority has stored since.
      const { value } = answer;
      this.isDegraded = isDegraded || this.#hasTwoTags;
      const result = this.#hasTwoTags ? { ...(value as object), degraded: true } : value;
      this.#settle(this.#result.resolve, result);
    } else {
      this.isDegraded = isDegraded;
      // The state of the key, such as a failed precondition, holds whatever became of other sends.
      this.fail(answer.error, this.tag === undefined ? this.#combinedOutcome : "not-applied");
    }
  }

  /**
   * Ends the call with an error, unless it has a degraded answer. The outcome defaults to what
   * holds for all sends.
   */
  fail(error: DndError, outcome: WriteOutcome = this.#combinedOutcome): void {
    this.settleForLess();
    if (this.isSettled) {
      return;
    }
    const { action } = this.description;
    this.#retryableError = isTransient(error) || outcome !== "not-applied" ? error : undefined;
    this.#settle(
      this.#result.reject,
      errorOfCall(error, action, this.isWrite ? outcome : undefined),
    );
  }

  /** Ends a call that has waited in the client for too long. */
  failUnsent(): void {
    this.fail(UNSENT);
  }

  /** Fails a call without an open send if another send would do harm. */
  failIfPointless(): void {
    const { previous, error, limit } = this;
    const cause = previous && previous.#retryableError;
    if (cause !== undefined && !this.isSettled && this.openCount === 0) {
      // The caller can then retry both operations in their order.
      const message = `an earlier operation on the key has failed (${cause.message})`;
      this.fail(new DndError(cause.code, message, { status: cause.status }));
      this.#retryableError = cause;
    }

    // A last attempt to connect would be cut off, and make the outcome of a write unknown.
    const isUnsent = this.isWrite && !this.isInDoubt && error?.code === "unreachable";
    if (isUnsent && limit.remainingMs < limit.timeoutMs * MIN_CONNECT_SHARE) {
      this.fail(error);
    }
  }

  get #combinedOutcome(): WriteOutcome {
    const isUncertain = this.openCount > 0 || this.#mayHaveTwin;
    return this.#outcome === "not-applied" && isUncertain ? "unknown" : this.#outcome;
  }

  #abandon(): void {
    const { signal, deadline, timeoutMs } = this.limit;
    if (this.isSettled) {
      return;
    }

    if (signal?.aborted === true) {
      this.#settle(this.#result.reject, signal.reason);
    } else if (deadline.hasExpired) {
      const reason = this.carrier?.describeWait(timeoutMs);
      const timeout =
        reason === undefined ? UNSENT : new DndError("timeout", reason, { status: 0 });
      const isWaiting = this.openCount > 0;
      this.fail(isWaiting ? moreInformative(this.error, timeout) : (this.error ?? timeout));
    } else {
      this.fail(new DndError("closed", "the client is closed", { status: 0 }));
    }
    this.carrier?.onAbandoned(this.limit.hasTimedOut);
  }

  #settle(end: (result: unknown) => void, result: unknown): void {
    this.state = "settled";
    end(result);
  }
}
