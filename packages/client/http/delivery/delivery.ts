// Gets the calls of one request answered, in one or more *sends* (Dean and Barroso, "The Tail at
// Scale", 2013). The whole of failover is:
//
// 1. A call that fails, or has no response after the hedge delay, goes to the next node as well.
// 2. The first final answer wins, and a tag keeps the other sends of a write from counting.
// 3. If a later send wins, the client leaves the earlier nodes, and repeats their pending calls.
// 4. Only one of a node's requests is hedged in each delay, which grows with the latency. If a
//    request is too costly or unsafe to repeat, its node is probed instead (probes.ts).
// 5. The client returns to a node once that has passed its health checks (ejections.ts).
// 6. A degraded answer counts as a failure, unless no node has a majority (majority_search.ts).
// 7. Once every node has failed, a call waits, and tries them all again (rotations.ts).
// 8. Whatever adds to the load is paid for, so overload is not multiplied (retry_budget.ts).
import { DndError, TIMEOUT_ADVICE } from "@dnd/api";
import { clearTimeout, performance, setImmediate, setTimeout } from "@dnd/async";
import type { Call, Carrier } from "../failover/call.ts";
import type { Answer } from "../failover/decide.ts";
import type { Endpoint } from "../failover/endpoint.ts";
import { MIN_DELAY_MS } from "./hedge_delay.ts";
import { leaveLosers } from "./losers.ts";
import { MajoritySearch } from "../failover/majority_search.ts";
import type { Failure } from "../failover/node_selector.ts";
import type { DeliveryContext, DeliveryPlan } from "./plan.ts";
import { PROBE_INTERVAL_MS } from "./probes.ts";
import { Rotations } from "./rotations.ts";
import { openSend, passAnswers, selectCalls, type Send, transmitSend } from "./send.ts";
import { createTags } from "../failover/tags.ts";

/** A hedge of more calls would cost a node that is merely slow too much. */
const MAX_HEDGED_CALLS = 32;

/** After this share of its timeout, a request is hedged however many calls it has. */
const STUCK_SHARE = 0.25;

/** How long a silent node may still answer. For some writes, nothing else can tell the outcome. */
const LAST_CHANCE_MS = 2_000;

/** The reasons for aborting a send. After a timeout, idle connections are distrusted as well. */
const NOT_NEEDED = new Error("The response is no longer needed");
const TIMED_OUT = new DndError("timeout", "The call has timed out");

const DEGRADED = new DndError("unavailable", "no node with a majority has answered", { status: 0 });

export class Delivery<C extends Call> implements Carrier {
  readonly #plan: DeliveryPlan<C>;
  readonly #context: DeliveryContext;
  readonly #onEnd: () => void;
  /** The unanswered sends, the oldest first. */
  #open: Send<C>[] = [];
  #attempt = 0;
  readonly #rotations = new Rotations();
  /** The nodes that have responded to a send. */
  readonly #nodeIds = new Set<string>();
  #search: MajoritySearch | "not-begun" | "failed" = "not-begun";
  #state: "active" | "paused" | "ended" = "active";
  #hedgeTimer: ReturnType<typeof setTimeout> | undefined;
  #backoffTimer: ReturnType<typeof setTimeout> | undefined;

  /** Starts at once. `onEnd` is called when all calls have settled. */
  constructor(plan: DeliveryPlan<C>, context: DeliveryContext, onEnd: () => void = () => {}) {
    this.#plan = plan;
    this.#context = context;
    this.#onEnd = onEnd;
    plan.calls.forEach((call) => (call.carrier = this));
    this.#advance();
  }

  describeWait(timeoutMs: number): string {
    const endpoints = this.#open.map(({ endpoint }) => endpoint);
    const urls = [...new Set(endpoints.map(({ url }) => url))].join(" and ") || "the nodes";
    return endpoints.some(({ isTransferring }) => isTransferring)
      ? `the request to ${urls} timed out after ${timeoutMs} ms. ${TIMEOUT_ADVICE}`
      : `timed out after ${timeoutMs} ms without a response from ${urls}`;
  }

  onAbandoned(hasTimedOut: boolean): void {
    // A caller may give up before the hedge delay, and its next call should not wait again. The
    // request ends first, or the probe would take an idle connection that a timeout closes.
    if (!this.#endIfSettled(hasTimedOut)) {
      return;
    }
    this.#probe(this.#open);

    // Learn from a timeout too. If no response ever comes in time, every request would be hedged.
    const [oldest] = this.#open;
    if (hasTimedOut && oldest !== undefined && !oldest.isSilent) {
      this.#context.delay.addSample(performance.now() - oldest.sentAt, oldest.delayMs);
    }
  }

  #mayFindMajority({ description }: Call): boolean {
    return this.#search === "not-begun"
      ? !this.#context.nodes.outages.covers(description)
      : this.#search !== "failed";
  }

  get #firstPending(): C {
    const { calls } = this.#plan;
    return calls.find(({ isSettled }) => !isSettled) ?? (calls[0] as C);
  }

  /** Sends the calls that have no open send. */
  #advance(): void {
    this.#plan.calls.forEach((call) => call.failIfPointless());
    if (this.#endIfSettled() || this.#state === "paused") {
      return;
    }
    this.#continueSearch();
    if (this.#endIfSettled()) {
      return;
    }
    const calls = selectCalls(
      this.#plan.calls,
      ({ openCount, limit }) => openCount === 0 && !limit.isOver,
    );
    if (calls.length === 0) {
      return;
    }
    if (calls.some(({ needsTag }) => needsTag) && this.#context.clock.isStale) {
      return this.#awaitClock(calls);
    }

    // A long job makes one request at a time, and must outlast an overload.
    const isLongJob = this.#firstPending.limit.overloadTimeoutMs !== undefined;
    const isPaidRetry = this.#rotations.isNextSendExtra && !isLongJob;
    const { limit } = calls[0] as C;
    const isTooLate =
      isPaidRetry && limit.remainingMs < this.#context.nodes.latency.neededMs(limit);
    const endpoint = isTooLate ? undefined : this.#nextEndpoint([]);
    if (endpoint === undefined || (isPaidRetry && !this.#context.budget.tryPay("retry"))) {
      this.#backOff();
    } else {
      void this.#send(endpoint, calls, isPaidRetry);
    }
  }

  #nextEndpoint(busy: readonly Send[], failures = this.#rotations.failures): Endpoint | undefined {
    const endpoints = busy.map(({ endpoint }) => endpoint);
    const { routing } = this.#plan;
    const search = typeof this.#search === "object" ? this.#search : undefined;
    return this.#context.nodes.next({ failures, busy: endpoints, routing, search });
  }

  #beginSearch(origin: Endpoint): void {
    const search = new MajoritySearch(origin, this.#context.nodes, this.#nodeIds);
    this.#search = search;
    this.#continueSearch();

    const latest = this.#open.at(-1);
    if (this.#search === search) {
      search.limit({
        sentAt: latest?.sentAt ?? performance.now(),
        remainingMs: this.#firstPending.limit.remainingMs,
        pending: () => this.#open.map(({ endpoint }) => endpoint),
        onNarrowed: () => this.#advance(),
      });
    }
  }

  /** Keeps a send open on a node that may have a majority, or settles for the degraded answers. */
  #continueSearch(): void {
    const search = this.#search;
    if (
      typeof search !== "object" ||
      this.#open.some(({ endpoint }) => search.isCandidate(endpoint))
    ) {
      return;
    }
    const endpoint = this.#nextEndpoint(this.#open);
    // An overloaded node may well have a majority, and is asked again after a backoff.
    const isOverloaded = ({ endpoint, error }: Failure) =>
      error.status === 429 && search.isCandidate(endpoint);
    if (
      endpoint !== undefined ||
      (this.#open.length === 0 && this.#rotations.failures.some(isOverloaded))
    ) {
      return this.#repeatAt(endpoint);
    }

    const unreachable = this.#rotations.failures.filter(
      ({ error }) => error.code === "unreachable",
    );
    search.stop();
    this.#search = "failed";
    this.#rotations.failures = [];
    const pending = this.#plan.calls.filter(({ isSettled }) => !isSettled);
    const descriptions = pending.map(({ description }) => description);
    this.#context.nodes.outages.record(descriptions, this.#nodeIds.size);
    pending.forEach((call) => call.settleForLess());
    this.#context.nodes.recordWin(search.origin, [
      ...this.#open.map(({ endpoint }) => ({ endpoint, isSilent: true })),
      ...unreachable.map(({ endpoint }) => ({ endpoint, isSilent: false })),
    ]);
  }

  async #send(endpoint: Endpoint, calls: readonly C[], isPaidRetry = false): Promise<void> {
    const delayMs = this.#context.delay.ms;
    const attempt = this.#beginAttempt(calls);
    const given = { endpoint, calls, attempt, delayMs, isPaidRetry };
    const send = openSend(given, () => this.#moveAway(send));
    this.#hedgeAfter(delayMs * 2 ** this.#open.length);
    this.#open.push(send);

    const answers = await transmitSend(send, this.#plan.transmit);
    if (this.#state !== "ended") {
      this.#receive(send, answers);
      this.#advance();
    }
  }

  /** Tags the writes of a send. Returns its number, unless that is of no use to the nodes. */
  #beginAttempt(calls: readonly C[]): number | undefined {
    const { mayResend } = this.#context;
    // If no earlier send can take effect, start afresh. New tags are less likely to be refused.
    const isFirst = !calls.some(({ isInDoubt }) => isInDoubt);
    this.#attempt = isFirst ? 1 : this.#attempt + 1;
    for (const call of calls) {
      if (call.needsTag && (isFirst || call.tag === undefined)) {
        ({ tag: call.tag, spare: call.spare } = createTags(call.description, this.#context));
      }
      if (call.spare !== undefined && !this.#mayFindMajority(call)) {
        call.useSpareTag();
      }
    }

    // A send that the runtime may repeat must not claim to be the first, as the resend would too.
    const isMarked = !mayResend && calls.some(({ tag }) => tag !== undefined);
    return !isFirst || isMarked ? this.#attempt : undefined;
  }

  /** Passes each answer to its call, and acts on what they show about the node. */
  #receive(send: Send<C>, answers: readonly Answer[]): void {
    const earlier = this.#open.slice(0, this.#open.indexOf(send));
    const wasLatestHedge = earlier.length > 0 && this.#open.at(-1) === send;
    this.#open = this.#open.filter((each) => each !== send);
    this.#context.nodes.recordResponder(send.endpoint, send.nodeId);
    if (send.nodeId !== undefined) {
      this.#nodeIds.add(send.nodeId);
    }

    const refusals = answers.filter(({ error }) => error?.status === 429);
    if (refusals.length > 0) {
      this.#context.nodes.latency.recordRefusal(performance.now() - send.sentAt);
      // The calls that wait for a retry are limited by the budget, and must not keep others back.
      const retryAfterMs = refusals[0]?.error?.retryAfterMs;
      this.#plan.slot?.release({ share: refusals.length / answers.length, retryAfterMs });
    }

    const verdict = passAnswers(send, answers, {
      mayBeResend: this.#context.mayResend,
      mayFindMajority: (call) => this.#mayFindMajority(call),
    });
    if (verdict.hasSettledForLess) {
      // A write that cannot be repeated will not show whether another node does better.
      this.#probe([send]);
    }
    this.#plan.calls.forEach((call) => call.failIfPointless());

    if (send.hasResponse && !send.isSilent && refusals.length < answers.length) {
      // Count the wait for an earlier node too, or the delay would never learn of slow responses,
      // and the client would flap. Behind a balancer, leaving one connection after another is fine.
      const { sentAt } = earlier.find(({ endpoint }) => endpoint.url !== send.endpoint.url) ?? send;
      this.#context.delay.addSample(performance.now() - sentAt, send.delayMs);
      if (this.#plan.isCheap) {
        this.#context.nodes.latency.recordAnswer(performance.now() - send.sentAt);
      }
    }
    const { hasWon, seeksMajority } = verdict;
    const failure = seeksMajority ? DEGRADED : verdict.failure;
    const failures = this.#rotations.failures;
    this.#rotations.failures = hasWon ? [] : [...failures];
    if (failure !== undefined) {
      this.#rotations.failures.push({ endpoint: send.endpoint, error: failure });
    }

    if (hasWon) {
      const isRouted = this.#plan.routing !== undefined;
      const race = { winner: send, earlier, failures, isRouted };
      this.#context.budget.recordSuccess(answers.length - refusals.length, {
        isPaidRetry: send.isPaidRetry && !failure,
      });
      this.#probe(leaveLosers(race, this.#context));
    } else if (wasLatestHedge && failure === undefined) {
      // The hedge was answered, but has decided no call, and so cannot show who is silent.
      this.#probe(earlier);
    } else if (wasLatestHedge && failure?.status !== 429) {
      // A hedge that has failed is replaced at once, unless that would add to an overload.
      this.#repeatAt(this.#nextEndpoint(this.#open));
    }
    if (seeksMajority && this.#search === "not-begun") {
      this.#beginSearch(send.endpoint);
    }
  }

  #hedgeAfter(delayMs: number): void {
    const { limit } = this.#firstPending;
    // Wait for one more poll of the sockets. If this process was blocked, the response is there.
    const hedge = () => setImmediate(() => this.#hedgeTimer === timer && this.#hedge());
    const timer = setTimeout(hedge, Math.min(delayMs, Math.max(limit.timeoutMs / 2, MIN_DELAY_MS)));
    clearTimeout(this.#hedgeTimer);
    this.#hedgeTimer = timer;
  }

  #hedge(): void {
    const overdue = this.#open.at(-1)?.endpoint;
    if (overdue === undefined || this.#state === "ended") {
      return;
    }

    const needsSpare = (call: C) => call.spare !== undefined && !this.#mayFindMajority(call);
    if (selectCalls(this.#plan.calls, mayHedge).some(needsSpare)) {
      // The open sends wait for a majority, which the spare tags do not need.
      return this.#repeatAt(this.#nextEndpoint([], []));
    }

    const { isCheap, group, probe } = this.#plan;
    const { delay, budget, nodes } = this.#context;
    const callCount = selectCalls(this.#plan.calls, mayHedge).length;
    const overdueMs = performance.now() - (this.#open[0] as Send).sentAt;
    const patienceMs = STUCK_SHARE * this.#firstPending.limit.timeoutMs;
    // A node can pass its probes and still hang on every key.
    const isStuck =
      this.#open.length === 1 && overdueMs > patienceMs && !nodes.latency.isOverloaded;
    const isCostly = overdue.isTransferring || (callCount > MAX_HEDGED_CALLS && !isStuck);
    // Without a probe, only a repeat can show that the node is silent.
    const mayRepeat = isCheap && callCount > 0 && (!isCostly || probe === undefined);
    const endpoint = mayRepeat ? this.#nextEndpoint(this.#open) : undefined;
    const waitMs = endpoint === undefined ? 0 : overdue.takeTurn(group, delay.ms);
    if (waitMs > 0) {
      return this.#hedgeAfter(waitMs);
    }
    if (endpoint !== undefined && budget.tryPay(isStuck ? "retry" : "hedge")) {
      return this.#repeatAt(endpoint);
    }

    // While all nodes seem to be slow, a probe needs a better reason.
    if (!budget.isLow || overdueMs > Math.min(nodes.checks.timeoutMs, patienceMs)) {
      this.#probe(this.#open);
    }
    this.#hedgeAfter(PROBE_INTERVAL_MS);
  }

  #repeatAt(endpoint: Endpoint | undefined): void {
    const calls = selectCalls(this.#plan.calls, mayHedge);
    if (endpoint !== undefined && calls.length > 0) {
      void this.#send(endpoint, calls);
    }
  }

  #probe(sends: readonly Send[]): void {
    const { probe, isCheap } = this.#plan;
    // If a node has found no quorum, none would have one. Look for the silent ones then.
    const lacksQuorum = this.#plan.calls.some(({ error }) => error?.code === "quorum-unavailable");
    for (const { endpoint, isSilent, delayMs } of sends) {
      if (probe !== undefined && !isSilent) {
        // The delay of long work says nothing about the time that a health check needs.
        const patienceMs = isCheap ? 2 * delayMs : PROBE_INTERVAL_MS;
        this.#context.probes.suspect(endpoint, lacksQuorum ? "alive" : probe, patienceMs);
      }
    }
  }

  /** Repeats the calls of a send whose node the client has found silent. */
  #moveAway(send: Send<C>): void {
    if (send.isSilent || !this.#open.includes(send) || this.#endIfSettled()) {
      return;
    }
    send.isSilent = true;
    // A write that never had a tag may be long work, such as an import, and keeps all its time.
    if (send.calls.every((call) => call.mayHedge || call.state !== "repeatable")) {
      send.deadline.restart(LAST_CHANCE_MS);
    }

    if (this.#open.every(({ isSilent }) => isSilent)) {
      this.#repeatAt(this.#nextEndpoint(this.#open) ?? this.#nextEndpoint(this.#open, []));
    }
  }

  #awaitClock(calls: readonly C[]): void {
    this.#state = "paused";
    void this.#context
      .syncClock((calls[0] as C).limit.timeoutMs)
      .catch((error: DndError) => calls.forEach((call) => call.fail(error)))
      .then(() => this.#resume());
  }

  #backOff(): void {
    const delayMs = this.#rotations.end(
      this.#plan.calls,
      this.#firstPending.limit,
      this.#context.nodes.latency,
    );
    if (!this.#endIfSettled()) {
      this.#state = "paused";
      this.#backoffTimer = setTimeout(() => this.#resume(), delayMs);
    }
  }

  #resume(): void {
    if (this.#state === "paused") {
      this.#state = "active";
      this.#advance();
    }
  }

  #endIfSettled(hasTimedOut = false): boolean {
    if (this.#state !== "ended" && this.#plan.calls.every(({ isSettled }) => isSettled)) {
      this.#state = "ended";
      clearTimeout(this.#hedgeTimer);
      clearTimeout(this.#backoffTimer);
      if (typeof this.#search === "object") {
        this.#search.stop();
      }
      const reason = hasTimedOut ? TIMED_OUT : NOT_NEEDED;
      this.#open.forEach(({ deadline }) => deadline.abort(reason));
      // Release no tag before all calls have ended. A node skips the calls after a refused one.
      this.#plan.calls.forEach(({ tag }) => tag && this.#context.clock.lanes.release(tag));
      this.#onEnd();
    }
    return this.#state === "ended";
  }
}

function mayHedge(call: Call): boolean {
  return call.mayHedge && !call.limit.isOver;
}
