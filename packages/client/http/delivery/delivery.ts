// Gets the calls of one request answered, in one or more *sends* (Dean and Barroso, "The Tail at
// Scale", 2013). The whole of failover is:
//
// 1. A call that fails, or has no response after the hedge delay, goes to the next node as well.
// 2. The first final answer wins, and a tag keeps the other sends of a write from counting.
// 3. If a later send wins, the client leaves the earlier nodes, and repeats their pending calls.
// 4. Only one of a node's requests is hedged in each delay, which grows with the latency. If a
//    request is too costly or unsafe to repeat, a small read is hedged as its *stand-in*.
// 5. The client returns to a node once that has passed its health checks (ejections.ts).
// 6. A degraded answer counts as a failure, unless no node has a majority (majority_search.ts).
// 7. Once every node has failed, a call waits, and tries them all again (rotations.ts).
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
import { Rotations } from "./rotations.ts";
import { openSend, passAnswers, selectCalls, type Send, transmitSend } from "./send.ts";
import { createTags } from "../failover/tags.ts";

/** How often a small read may stand in for the overdue requests of a node. */
const STAND_IN_INTERVAL_MS = 500;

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
    // request ends first, or the stand-in would take an idle connection that a timeout closes.
    if (this.#endIfSettled(hasTimedOut)) {
      this.#sendStandIns(this.#open);
    }
  }

  get #isStandIn(): boolean {
    return this.#plan.suspect !== undefined;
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

    const endpoint =
      (this.#attempt === 0 ? this.#plan.suspect : undefined) ?? this.#nextEndpoint([]);
    if (endpoint === undefined) {
      this.#backOff();
    } else {
      void this.#send(endpoint, calls);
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

  async #send(endpoint: Endpoint, calls: readonly C[]): Promise<void> {
    const delayMs = this.#context.delay.ms;
    const attempt = this.#beginAttempt(calls);
    const send = openSend({ endpoint, calls, attempt }, () => this.#moveAway(send));
    if (!this.#isStandIn) {
      this.#context.delay.recordCalls(calls.length, { isHedge: this.#open.length > 0 });
    }
    // A stand-in counts as a second send. If it loses, all the calls of its node are repeated.
    this.#hedgeAfter(delayMs * 2 ** (this.#open.length + (this.#isStandIn ? 1 : 0)));
    this.#open.push(send);

    const answers = await transmitSend(send, this.#plan.transmit);
    if (this.#state !== "ended") {
      this.#receive(send, answers, delayMs);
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
  #receive(send: Send<C>, answers: readonly Answer[], delayMs: number): void {
    const earlier = this.#open.slice(0, this.#open.indexOf(send));
    const wasLatestHedge = earlier.length > 0 && this.#open.at(-1) === send;
    this.#open = this.#open.filter((each) => each !== send);
    this.#context.nodes.recordResponder(send.endpoint, send.nodeId);
    if (send.nodeId !== undefined) {
      this.#nodeIds.add(send.nodeId);
    }

    const verdict = passAnswers(send, answers, {
      mayBeResend: this.#context.mayResend,
      mayFindMajority: (call) => this.#mayFindMajority(call),
    });
    if (verdict.hasSettledForLess) {
      // A write that cannot be repeated will not show whether another node does better.
      this.#sendStandIns([send]);
    }
    this.#plan.calls.forEach((call) => call.failIfPointless());

    if (send.hasResponse && !send.isSilent && !this.#isStandIn) {
      // Count the wait for an earlier node too, or the delay would never learn of slow responses,
      // and the client would flap. Behind a balancer, leaving one connection after another is fine.
      const { sentAt } = earlier.find(({ endpoint }) => endpoint.url !== send.endpoint.url) ?? send;
      this.#context.delay.addSample(performance.now() - sentAt, delayMs);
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
      const race = { winner: send, earlier, failures, isStandIn: this.#isStandIn, isRouted };
      this.#sendStandIns(leaveLosers(race, this.#context));
    } else if (wasLatestHedge && failure === undefined) {
      // The hedge was answered, but has decided no call, and so cannot show who is silent.
      this.#sendStandIns(earlier);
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

    const { isCheap, group, sendStandIn } = this.#plan;
    const { delay } = this.#context;
    const callCount = selectCalls(this.#plan.calls, mayHedge).length;
    const isCostly = overdue.isTransferring || !delay.canAfford(callCount);
    // Without a stand-in, only a repeat can show that the node is silent.
    const mayRepeat = isCheap && callCount > 0 && (!isCostly || sendStandIn === undefined);
    const endpoint = this.#nextEndpoint(this.#open);
    if (!mayRepeat || endpoint === undefined) {
      this.#sendStandIns(this.#open);
      return this.#hedgeAfter(STAND_IN_INTERVAL_MS);
    }

    const waitMs = this.#isStandIn ? 0 : overdue.takeTurn(group, delay.ms);
    if (waitMs > 0) {
      this.#hedgeAfter(waitMs);
    } else {
      this.#repeatAt(endpoint);
    }
  }

  #repeatAt(endpoint: Endpoint | undefined): void {
    const calls = selectCalls(this.#plan.calls, mayHedge);
    if (endpoint !== undefined && calls.length > 0) {
      void this.#send(endpoint, calls);
    }
  }

  #sendStandIns(sends: readonly Send[]): void {
    const { sendStandIn } = this.#plan;
    for (const { endpoint } of sends.filter(({ isSilent }) => !isSilent)) {
      if (sendStandIn !== undefined && endpoint.takeTurn("stand-in", STAND_IN_INTERVAL_MS) === 0) {
        sendStandIn(endpoint);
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
      .syncClock((calls[0] as C).limit.remainingMs)
      .catch((error: DndError) => calls.forEach((call) => call.fail(error)))
      .then(() => this.#resume());
  }

  #backOff(): void {
    const delayMs = this.#rotations.end(this.#plan.calls, this.#firstPending.limit);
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
