import { DndError, TIMEOUT_ADVICE } from "@dnd/api";
import { clearTimeout, Deadline, performance, setTimeout } from "@dnd/async";
import type { ApiRequest } from "../request.ts";
import { requestError, unreachableError } from "../request_errors.ts";
import { judgeNode, type Verdict } from "./decide.ts";
import { SILENCE_MS } from "./health_prober.ts";
import type { NodeSelector } from "./node_selector.ts";

/** The reason with which a read is taken away from a node that has fallen silent. */
const NODE_SILENT = new Error("it has stopped responding");

/**
 * One try of a request. While it waits, it has its node checked. A read ends early if the node is
 * silent and another is not. A write cannot be repeated once it was sent, so it gets all its time.
 */
export class RequestAttempt {
  readonly deadline: Deadline;
  /** When the attempt times out, by the monotonic clock. */
  readonly endsAt: number;
  /** The time that the attempt had when it began. */
  readonly timeoutMs: number;
  /** The nodes that have failed the request in this rotation, and are therefore avoided. */
  readonly failedUrls: readonly string[];
  /** The node that the request has been sent to. Until then, it cannot have had any effect. */
  url: string | undefined;
  /** Whether the response has begun. Another node would have to start its transfer over. */
  hasResponse = false;
  readonly #request: ApiRequest;
  readonly #nodes: NodeSelector;
  #sentAt = 0;
  #checkTimer: ReturnType<typeof setTimeout> | undefined;

  constructor(
    request: ApiRequest,
    nodes: NodeSelector,
    { endsAt, failedUrls }: Pick<RequestAttempt, "endsAt" | "failedUrls">,
  ) {
    this.#request = request;
    this.#nodes = nodes;
    this.endsAt = endsAt;
    this.failedUrls = failedUrls;
    this.timeoutMs = endsAt - performance.now();
    this.deadline = new Deadline({ timeoutMs: this.timeoutMs, signal: request.signal });
    this.deadline.abortWith(nodes.closing);
  }

  markSent(url: string): void {
    this.url = url;
    this.#sentAt = performance.now();
    if (this.#nodes.urls.length > 1 && this.#checkTimer === undefined) {
      this.#scheduleCheck(url);
    }
  }

  /** For an attempt that a batch has returned without any effect. */
  markUnsent(): void {
    this.url = undefined;
    this.hasResponse = false;
    this.#stopChecks();
  }

  /** Frees the timers, and tells the selector about the node. */
  end(verdict: Verdict): void {
    const { url, failedUrls } = this;
    this.deadline.release();
    this.#stopChecks();
    if (url !== undefined) {
      this.#nodes.report(url, verdict, { action: this.#request.action, failedUrls });
    }
  }

  /** Ends the attempt, and returns its error. Throws the reason if the caller has given up. */
  fail(cause: unknown): DndError {
    const { signal } = this.#request;
    const error = signal?.aborted === true ? undefined : this.toError(cause);
    const waitedMs = performance.now() - this.#sentAt;
    this.end(judgeNode(this.#request, { error, waitedMs, hasResponse: this.hasResponse }));
    if (error === undefined) {
      throw signal?.reason;
    }
    return error;
  }

  toError(cause: unknown): DndError {
    const { url, deadline } = this;
    const request = this.#request;
    const outcome = url === undefined ? "not-applied" : "unknown";
    if (cause instanceof DndError && !deadline.hasExpired) {
      return cause;
    }
    if (this.#nodes.closing.aborted) {
      const reason = "the client was closed during the request";
      return requestError(request, { code: "closed", reason, outcome });
    }
    if (url === undefined) {
      const reason = `it timed out before it was sent, behind earlier calls. ${TIMEOUT_ADVICE}`;
      return requestError(request, { code: "timeout", reason, outcome });
    }
    if (deadline.hasExpired) {
      const reason = `the request to ${url} timed out. ${TIMEOUT_ADVICE}`;
      return requestError(request, { code: "timeout", reason, outcome });
    }
    return unreachableError(request, { url, cause });
  }

  #scheduleCheck(url: string): void {
    const delayMs = Math.min(SILENCE_MS, this.timeoutMs / 2);
    this.#checkTimer = setTimeout(() => void this.#checkNode(url, delayMs), delayMs);
  }

  async #checkNode(url: string, delayMs: number): Promise<void> {
    const timer = this.#checkTimer;
    const { isWrite } = this.#request;
    // A read with a short timeout cannot wait for a whole check, or no time would be left to move.
    const timeoutMs = isWrite || this.hasResponse ? undefined : (this.timeoutMs - delayMs) / 2;
    const standIn = await this.#nodes.leaveIfUnhealthy(url, { mustBeReady: false, timeoutMs });
    if (this.#checkTimer !== timer) {
      return;
    }

    if (standIn === undefined) {
      this.#scheduleCheck(url);
    } else if (!isWrite) {
      this.deadline.abort(NODE_SILENT);
    }
  }

  #stopChecks(): void {
    clearTimeout(this.#checkTimer);
    this.#checkTimer = undefined;
  }
}
