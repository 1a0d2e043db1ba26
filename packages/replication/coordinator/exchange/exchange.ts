// An *exchange* is one round trip of a key to its replicas: a lookup, a write, or a phase of Paxos.
// It sends the message, is handed the responses, and ends once verdict.ts says so. The exchanges of
// all requests share their RPCs (peers/outbox.ts) and their timer (link/sweep.ts).
//
// Unlike Dynamo's sloppy quorums (section 4.5), these are strict: no fallback counts in them, so
// any two quorums of a partition intersect. That also holds during rebalancing, because a quorum is
// a majority of the members that the routing table lists for the partition, old and new, apart from
// those that have answered that they are not in sync. rebalance/transfer.ts explains how a handoff
// preserves this. While too few replicas are in sync, all replicas together are a quorum for one
// key as well (tally.ts).
//
// A quorum shrinks when a replica releases the partition, so reads and votes from before a release
// are requested again. See `RoutingTable.wasReleasedSince`.
import { hasCode } from "@dnd/api";
import { nextPoll, performance, type Recipient, toError } from "@dnd/async";
import { assertInvariant } from "@dnd/store/replica";
import { type NodeContext, type Replica, replicaOf } from "../../context.ts";
import { SILENCE_THRESHOLD_MS } from "../../link/circuit_breaker.ts";
import { OUTAGE_CONFIRMATION_MS } from "../../link/link.ts";
import type { ReplicaResponse } from "../../replica/replica.ts";
import { isAvailable } from "./availability.ts";
import { describeShortfall, hasFailed, type Wait } from "./failures.ts";
import { chooseQuorum } from "./first_choice.ts";
import type { Consistency } from "./levels.ts";
import { countInSync, type Outcome } from "./outcome.ts";
import { awaitPending, isAnyPending } from "./pending.ts";
import { decide, type Situation } from "./verdict.ts";

/** How long a coordinator waits for its first choice of replicas before it asks the others. */
export const HEDGE_DELAY_MS = 100;

const RETRY_DELAY_MS = 200;

const NOT_CONTACTED = new Error("down");

/** What an exchange asks of the replicas. */
export interface Message<T = ReplicaResponse> {
  kind: Wait["kind"];
  partition: number;
  /** How many replicas must respond. */
  required: number;
  /** Sends the message to one replica. It may be repeated. */
  send(replica: Replica, to: Recipient<T>, memberId: string): void;
  /**
   * Whether only as many replicas as needed are contacted at first, and the rest after a delay or a
   * failure (Dean and Barroso, "The Tail at Scale", 2013).
   */
  isHedged: boolean;
  /** Selects replicas to await even after a quorum, for up to 250 ms while they are responsive. */
  alsoAwaits: ((memberId: string) => boolean) | undefined;
  /** The key, if the outcome must wait for a transaction that has it pending (pending.ts). */
  awaitsIntentOn: string | undefined;
}

/**
 * Sends a message to the replicas of a partition, and waits until a quorum has responded, the level
 * gives up on one, or the signal aborts. Replicas that fail or are not in sync yet are retried, and
 * replicas that enter the routing table in the meantime are included.
 */
export function exchange<T extends ReplicaResponse>(
  context: NodeContext,
  consistency: Consistency,
  message: Message<T>,
): Promise<Outcome<T>> {
  return new Promise((resolve, reject) => {
    new Exchange(context, consistency, message, resolve, reject).advance();
  });
}

/** What has become of the message to one replica. */
class Slot<T extends ReplicaResponse> implements Recipient<T> {
  readonly id: string;
  response: T | undefined;
  /** The error of the latest attempt, if that has failed. */
  error: Error | undefined;
  /** When it may be sent again. Never while it is on its way, or after an in-sync response. */
  dueAt = Infinity;
  /** Undefined once the exchange has ended or started over. */
  exchange: Exchange<T> | undefined;

  constructor(id: string, owner: Exchange<T>) {
    this.id = id;
    this.exchange = owner;
  }

  get isWaiting(): boolean {
    return this.exchange !== undefined;
  }

  receive(outcome: T | Error): void {
    this.exchange?.record(this, outcome);
  }
}

class Exchange<T extends ReplicaResponse> implements Situation, Wait {
  readonly kind: Wait["kind"];
  readonly partition: number;
  readonly required: number;
  readonly mayDegrade: boolean;
  registered: readonly string[];
  readonly #context: NodeContext;
  readonly #consistency: Consistency;
  readonly #message: Message<T>;
  readonly #resolve: (outcome: Outcome<T> | Promise<Outcome<T>>) => void;
  readonly #reject: (error: unknown) => void;
  readonly #startedAt = performance.now();
  #slots: Slot<T>[] = [];
  #outstandingCount = 0;
  /** The replicas to contact first. Undefined once the message goes to all of them. */
  #firstChoice: readonly string[] | undefined;
  /** The `changeCount` of the routing table when the exchange began, or last started over. */
  #askedAt: number;
  /** When the sweep next reconsiders the exchange. */
  #recheckAt = this.#startedAt + HEDGE_DELAY_MS;
  #isOverdue = false;
  /** Until when stragglers are awaited, once there is a quorum. */
  #graceEndsAt: number | undefined;
  /** The progress of the second look at the sockets, which precedes a degraded answer. */
  #lastLook: "none" | "pending" | "done" = "none";
  /** A replica may respond while it is being contacted, which must not start another step. */
  #state: "waiting" | "contacting" | "ended" = "waiting";

  constructor(
    context: NodeContext,
    consistency: Consistency,
    message: Message<T>,
    resolve: (outcome: Outcome<T> | Promise<Outcome<T>>) => void,
    reject: (error: unknown) => void,
  ) {
    const { routingTable } = context.placement;
    this.kind = message.kind;
    this.partition = message.partition;
    this.required = message.required;
    this.mayDegrade = consistency.level === "prefer-quorum";
    this.registered = routingTable.replicasOf(this.partition);
    this.#context = context;
    this.#consistency = consistency;
    this.#message = message;
    this.#resolve = resolve;
    this.#reject = reject;
    this.#askedAt = routingTable.changeCount;
    this.#firstChoice = message.isHedged
      ? chooseQuorum(context, this.registered, this.required)
      : undefined;
    context.sweep.add(this);
  }

  /** Ends the exchange if it is decided, and otherwise contacts the replicas that are due. */
  advance(): void {
    try {
      while (this.#state === "waiting" && this.#step()) {
        // A replica has responded at once, so decide again.
      }
    } catch (error) {
      this.#end();
      this.#reject(error);
    }
  }

  /**
   * Records a replica's response or error, and schedules a retry unless the response is in sync.
   */
  record(slot: Slot<T>, outcome: T | Error): void {
    if (outcome instanceof Error) {
      slot.error = outcome;
    } else {
      slot.error = undefined;
      slot.response = outcome;
    }

    const counts = !(outcome instanceof Error) && outcome.isInSync;
    if (!counts) {
      slot.dueAt = performance.now() + RETRY_DELAY_MS;
      this.#firstChoice = undefined;
    }
    this.#outstandingCount--;
    this.advance();
  }

  /** Hedges, retries, and notices new replicas and the deadline. */
  check(now: number): void {
    const isDue = now >= Math.min(this.#recheckAt, this.#graceEndsAt ?? Infinity);
    if (isDue || this.#consistency.signal.aborted) {
      this.#recheckAt = now + HEDGE_DELAY_MS;
      this.#isOverdue = true;
      this.#firstChoice = undefined;
      this.advance();
    }
  }

  /** @returns whether a replica has responded during the step */
  #step(): boolean {
    const { routingTable } = this.#context.placement;
    // Discard the responses if a replica has released the partition since they were requested. That
    // replica may have handed a write to one that had already responded, and the smaller quorum
    // would miss it. A write keeps its acknowledgements, which stay valid, and which the caller
    // needs in order to report a partial write.
    if (this.kind !== "write" && routingTable.wasReleasedSince(this.partition, this.#askedAt)) {
      this.#startOver();
    }

    // A first choice is just enough responsive replicas, so there is no verdict without them all.
    const hasHeardAll = this.#slots.length > 0 && this.#outstandingCount === 0;
    if (this.#firstChoice !== undefined && !hasHeardAll && !this.#consistency.signal.aborted) {
      return this.#contact(this.#firstChoice);
    }

    this.#firstChoice = undefined;
    this.registered = routingTable.replicasOf(this.partition);
    const verdict = decide(this);
    if (verdict !== "degrade" && this.#lastLook === "done") {
      this.#lastLook = "none";
    }
    const mustWait =
      verdict === "ask" ||
      (verdict === "done" && this.#awaitsStragglers()) ||
      (verdict === "degrade" && !this.#hasLookedAgain());
    if (mustWait) {
      return this.#contact(this.registered);
    }

    const outcome = this.#outcomeOf(verdict);
    const { awaitsIntentOn: key } = this.#message;
    const mustSettle = key !== undefined && isAnyPending(outcome);
    this.#end();
    this.#resolve(
      mustSettle ? awaitPending(this.#context, this.#consistency, key, outcome) : outcome,
    );
    return false;
  }

  /**
   * Sends the message to those of some replicas that are due. Returns whether any has responded.
   */
  #contact(ids: readonly string[]): boolean {
    let expectedCount = this.#outstandingCount;
    this.#state = "contacting";
    for (const id of ids) {
      let slot = this.#slotOf(id);
      if (slot === undefined) {
        slot = new Slot(id, this);
        this.#slots.push(slot);
      } else if (slot.dueAt === Infinity || slot.dueAt > performance.now()) {
        continue;
      }
      slot.dueAt = Infinity;
      expectedCount++;
      this.#outstandingCount++;
      this.#send(slot);
    }
    this.#state = "waiting";
    return this.#outstandingCount < expectedCount;
  }

  #send(slot: Slot<T>): void {
    const replica = replicaOf(this.#context, slot.id);
    try {
      if (replica === undefined) {
        slot.receive(NOT_CONTACTED);
      } else {
        this.#message.send(replica, slot, slot.id);
      }
    } catch (error) {
      slot.receive(toError(error));
    }
  }

  /**
   * Whether the event loop has read the sockets since the verdict became `degrade`. After the loop
   * was blocked, peers look silent although their responses have arrived.
   */
  #hasLookedAgain(): boolean {
    if (this.#lastLook === "none") {
      this.#lastLook = "pending";
      void nextPoll().then(() => {
        this.#lastLook = "done";
        this.advance();
      });
    }
    return this.#lastLook === "done";
  }

  #awaitsStragglers(): boolean {
    const { alsoAwaits } = this.#message;
    if (alsoAwaits === undefined || this.isOutOfTime) {
      return false;
    }
    const isStraggler = (id: string) =>
      alsoAwaits(id) &&
      this.responseOf(id) === undefined &&
      !this.hasRefused(id) &&
      replicaOf(this.#context, id)?.isResponsive === true;
    if (!this.registered.some(isStraggler)) {
      return false;
    }

    this.#graceEndsAt ??= performance.now() + SILENCE_THRESHOLD_MS;
    return performance.now() < this.#graceEndsAt;
  }

  /** Discards the responses, including those on their way, and makes every replica due again. */
  #startOver(): void {
    this.#askedAt = this.#context.placement.routingTable.changeCount;
    this.#dropSlots();
    this.#firstChoice = undefined;
  }

  #end(): void {
    this.#state = "ended";
    this.#context.sweep.delete(this);
    this.#dropSlots();
  }

  /**
   * A slow replica may hold its slot for long, which must not keep the others' values in memory.
   */
  #dropSlots(): void {
    for (const slot of this.#slots) {
      slot.exchange = undefined;
    }
    this.#slots = [];
    this.#outstandingCount = 0;
  }

  #outcomeOf(verdict: "done" | "degrade" | "fail"): Outcome<T> {
    const responses: T[] = [];
    const memberIds: string[] = [];
    for (const { id, response } of this.#slots) {
      if (response !== undefined) {
        responses.push(response);
        memberIds.push(id);
      }
    }

    const { required } = this;
    const reachedQuorum = verdict === "done";
    if (reachedQuorum) {
      const silentCount = this.registered.filter((id) => !memberIds.includes(id)).length;
      const inSyncCount = countInSync(responses);
      const counted = silentCount === 0 ? responses.length : inSyncCount;
      assertInvariant(counted >= required, "a quorum has the required replicas");
      assertInvariant(inSyncCount > silentCount, "the silent replicas cannot form another quorum");
    }

    const context = this.#context;
    const isAccepted = verdict !== "fail";
    const isFull =
      !reachedQuorum && this.#slots.some(({ error }) => hasCode(error, "storage-full"));
    return {
      responses,
      memberIds,
      required,
      reachedQuorum,
      isAccepted,
      localError: this.errorOf(context.placement.self.id),
      shortfall: isAccepted ? "" : describeShortfall(context, this, this.#consistency.signal),
      errorCode: isFull ? "storage-full" : "quorum-unavailable",
    };
  }

  #slotOf(id: string): Slot<T> | undefined {
    for (const slot of this.#slots) {
      if (slot.id === id) {
        return slot;
      }
    }
    return undefined;
  }

  // The rest is what verdict.ts and availability.ts ask of an exchange.

  get assigned(): readonly string[] {
    return this.#context.placement.preferenceList(this.partition);
  }

  get isForOneKey(): boolean {
    return this.kind !== "page";
  }

  get waitedMs(): number {
    return performance.now() - this.#startedAt;
  }

  get isOutOfTime(): boolean {
    return this.#consistency.signal.aborted || (this.#context.rpc.isClosed && this.mayGiveUp);
  }

  get mayGiveUp(): boolean {
    const hasHeardAll = this.#outstandingCount === 0;
    return this.#isOverdue || (hasHeardAll && this.#slots.some(({ error }) => error !== undefined));
  }

  get awaitsRegistrations(): boolean {
    return this.waitedMs <= OUTAGE_CONFIRMATION_MS;
  }

  responseOf(id: string): T | undefined {
    return this.#slotOf(id)?.response;
  }

  errorOf(id: string): Error | undefined {
    return this.#slotOf(id)?.error;
  }

  hasRefused(id: string): boolean {
    return this.errorOf(id) !== undefined;
  }

  hasFailed(id: string): boolean {
    return hasFailed(this.#context, id, this);
  }

  isAvailable(id: string): boolean {
    return isAvailable(this.#context, id, this);
  }
}
