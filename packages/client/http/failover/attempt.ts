import { DndError, TIMEOUT_ADVICE } from "@dnd/api";
import { clearTimeout, Deadline, MAX_TIMEOUT_MS, performance, setTimeout } from "@dnd/async";
import { needsPeers } from "../consistency.ts";
import type { ApiRequest } from "../request.ts";
import { requestError, unreachableError } from "../request_errors.ts";
import { judgeNode, type Verdict } from "./decide.ts";
import { SILENCE_MS } from "./health_prober.ts";
import type { NodeSelector } from "./node_selector.ts";

/** The reason with which a read is taken away from a node that has fallen silent. */
const NODE_SILENT = new Error("it has stopped responding");

/**
 * One try of a request. While it waits, it has its node checked. A read ends early if the node is
 * silent, or unready for a quorum. A write cannot be repeated once sent, so it gets all its time.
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
  #halfTimer: ReturnType<typeof setTimeout> | undefined;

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
    this.#stopChecks();

    const otherCount = this.#nodes.urls.length - 1;
    if (otherCount > 0) {
      this.#scheduleCheck(url);
    }
    if (otherCount > this.failedUrls.length && !this.#request.isWrite) {
      this.#scheduleHalfTimeCheck(url);
    }
  }

  /** For an attempt that a batch has returned without any effect. */
  markUnsent(): void {
    this.url = undefined;
    this.hasResponse = false;
    this.#stopChecks();
  }

  /** Frees the timers, and tells the selector about the node. */
  end(verdict: Verdict, error?: DndError): void {
    const { url, failedUrls } = this;
    this.deadline.release();
    this.#stopChecks();
    if (url !== undefined) {
      const isRefusal = error !== undefined && error.status > 0 && verdict !== "failed";
      this.#nodes.report(url, verdict, { action: this.#request.action, failedUrls, isRefusal });
    }
  }

  /** Ends the attempt, and returns its error. Throws the reason if the caller has given up. */
  fail(cause: unknown): DndError {
    const { signal } = this.#request;
    const error = signal?.aborted === true ? undefined : this.toError(cause);
    const waitedMs = performance.now() - this.#sentAt;
    this.end(judgeNode(this.#request, { error, waitedMs, hasResponse: this.hasResponse }), error);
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

  /** Checks the node until the client leaves it for a healthier one. A read then moves along. */
  #scheduleCheck(url: string): void {
    const check = async () => {
      // A node that is cut off answers its checks, but holds a quorum call until its RPCs time out.
      const mustBeReady = !this.hasResponse && needsPeers(this.#request);
      const standIn = await this.#nodes.leaveIfUnhealthy(url, { mustBeReady });
      if (this.#checkTimer !== timer) {
        return;
      }
      if (standIn === undefined) {
        this.#scheduleCheck(url);
      } else if (!this.#request.isWrite) {
        this.deadline.abort(NODE_SILENT);
      }
    };
    const timer = setTimeout(() => void check(), SILENCE_MS);
    this.#checkTimer = timer;
  }

  /** After half of its time, a read cannot wait for a whole check, or for a healthier node. */
  #scheduleHalfTimeCheck(url: string): void {
    const halfMs = Math.min((this.endsAt - this.#sentAt) / 2, MAX_TIMEOUT_MS);
    const check = async () => {
      const health = await this.#nodes.prober.check(url, this.timeoutMs / 4);
      if (health === "silent" && !this.hasResponse && this.#halfTimer === timer) {
        this.deadline.abort(NODE_SILENT);
      }
    };
    const timer = setTimeout(() => void check(), halfMs);
    this.#halfTimer = timer;
  }

  #stopChecks(): void {
    clearTimeout(this.#checkTimer);
    clearTimeout(this.#halfTimer);
    this.#checkTimer = undefined;
    this.#halfTimer = undefined;
  }
}
