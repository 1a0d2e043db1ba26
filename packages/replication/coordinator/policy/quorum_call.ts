// Quorums (Dynamo, section 4.5).
//
// Unlike Dynamo's sloppy quorums, these are strict: no fallback counts in them, so any two quorums
// of a partition intersect. That also holds during rebalancing, because a quorum is a majority of
// the members that the routing table lists for the partition, old and new, apart from those that
// have answered that they are not in sync. rebalance/transfer.ts explains how a handoff preserves
// this. While too few replicas are in sync, all replicas together are a quorum for one key as well
// (tally.ts).
//
// A quorum shrinks when a replica releases the partition, so reads and votes from before a release
// are requested again. See `RoutingTable.wasReleasedSince`.
//
// The keys of a request share one call, with one timer, and one choice of replicas for those that
// have the same. What they send together, the peers' queues put into one message for each replica.
// Each key keeps its own verdict.
//
// A coordinator waits only while a quorum may still form: for a response, for a transfer, or to
// learn the state of a member. Once too many replicas are known to have failed, it gives up.
import { hasCode } from "@dnd/api";
import {
  clearInterval,
  clearTimeout,
  nextPoll,
  offAbort,
  onAbort,
  performance,
  setInterval,
  setTimeout,
} from "@dnd/async";
import { assertInvariant } from "@dnd/store/replica";
import { type NodeContext, type Replica, replicaOf } from "../../context.ts";
import { SILENCE_THRESHOLD_MS } from "../../link/circuit_breaker.ts";
import type { ReplicaResponse } from "../../replica/replica.ts";
import { describeShortfall, hasFailed, type Outcomes } from "./failures.ts";
import { chooseQuorum } from "./first_choice.ts";
import { countQuorum } from "./tally.ts";

export interface QuorumResult<T = ReplicaResponse> {
  responses: T[];
  /** How many were required. */
  required: number;
  reachedQuorum: boolean;
  /** Whether the caller may go on: with a quorum, or by its compromise, even without a response. */
  isAccepted: boolean;
  /** The ids of the members that have responded, in the same order. */
  memberIds: string[];
  /** The error of this node's own replica, if that has failed. */
  localError: Error | undefined;
  /** Names the replicas that did not count, each with the reason. Empty if it is accepted. */
  shortfall: string;
  /** The code with which to report a missed quorum. */
  errorCode: "quorum-unavailable" | "storage-full";
}

/** Whether a caller settles for the responses so far. prefer_quorum.ts has the only such rule. */
export type Compromise = (context: NodeContext, call: CallState) => boolean;

/** A call that has no quorum yet. */
export interface CallState extends Outcomes {
  request: Pick<QuorumRequest, "kind" | "partition" | "required">;
  /** The members that accept writes for the partition. */
  registered: readonly string[];
  /** The members that the partition is assigned to. */
  assigned: readonly string[];
  waitedMs: number;
}

export interface QuorumRequest<T = ReplicaResponse> {
  /** A `query` reads or votes on one key, a `write` stores one, and a `page` lists many. */
  kind: "query" | "write" | "page";
  partition: number;
  /** How many replicas must respond. */
  required: number;
  /** Sends the request to one replica. It may be repeated. */
  send: (replica: Replica, memberId: string) => Promise<T>;
  /**
   * Contacts only as many replicas as needed at first, and the rest after 100 ms or a failure (Dean
   * and Barroso, "The Tail at Scale", 2013). Default: all of them at once.
   */
  isHedged?: boolean;
  /** Selects replicas to await even after a quorum, for up to 250 ms while they are responsive. */
  alsoAwaits?: ((memberId: string) => boolean) | undefined;
}

const RETRY_DELAY_MS = 200;
const RECHECK_INTERVAL_MS = 100;

const NOT_CONTACTED = new Error("down");

/** The quorums that one request is waiting for. */
export class QuorumCall {
  readonly context: NodeContext;
  readonly signal: AbortSignal;
  readonly compromise: Compromise | undefined;
  readonly #pending = new Set<{ recheck(): void }>();
  /** Advances the keys between responses, in order to hedge, retry and notice new replicas. */
  #recheckTimer: NodeJS.Timeout | undefined;
  #choice: { ids: readonly string[]; required: number; chosen: string[] | undefined } | undefined;

  /** @param compromise lets a key succeed without a quorum. Default: it fails. */
  constructor(context: NodeContext, signal: AbortSignal, compromise?: Compromise) {
    this.context = context;
    this.signal = signal;
    this.compromise = compromise;
  }

  /**
   * Sends a request to the replicas of a partition, and waits until a quorum has responded, a
   * quorum has become impossible, or the signal aborts. Replicas that fail or are not in sync yet
   * are retried, and replicas that enter the routing table in the meantime are included.
   */
  add<T extends ReplicaResponse>(request: QuorumRequest<T>): Promise<QuorumResult<T>> {
    return new Promise((resolve, reject) => {
      const firstChoice = request.isHedged === true ? this.#choose(request) : undefined;
      const quorum = new KeyQuorum(this, request, firstChoice, { resolve, reject });
      if (this.#pending.size === 0) {
        this.#recheckTimer = setInterval(this.#recheck, RECHECK_INTERVAL_MS);
        onAbort(this.signal, this.#recheck);
      }
      this.#pending.add(quorum);
      quorum.reconsider();
    });
  }

  /** Forgets a key that has its verdict. */
  remove(quorum: { recheck(): void }): void {
    if (this.#pending.delete(quorum) && this.#pending.size === 0) {
      clearInterval(this.#recheckTimer);
      offAbort(this.signal, this.#recheck);
      this.#choice = undefined;
    }
  }

  #choose({ partition, required }: QuorumRequest): string[] | undefined {
    const ids = this.context.placement.routingTable.replicasOf(partition);
    if (this.#choice?.ids !== ids || this.#choice.required !== required) {
      this.#choice = { ids, required, chosen: chooseQuorum(this.context, ids, required) };
    }
    return this.#choice.chosen;
  }

  readonly #recheck = (): void => {
    [...this.#pending].forEach((quorum) => quorum.recheck());
  };
}

interface Caller<T> {
  resolve(result: QuorumResult<T>): void;
  reject(error: unknown): void;
}

/** Sends one key's request to the replicas, and passes the responses to {@linkcode countQuorum}. */
class KeyQuorum<T extends ReplicaResponse> implements Outcomes {
  readonly responses = new Map<string, T>();
  readonly errors = new Map<string, Error>();
  readonly #call: QuorumCall;
  readonly #context: NodeContext;
  readonly #request: QuorumRequest<T>;
  /**
   * When each replica may be contacted again. `Infinity` while its request is pending, and after an
   * in-sync response.
   */
  readonly #retryAt = new Map<string, number>();
  #graceTimer: NodeJS.Timeout | undefined;
  /** Undefined once the call has ended. */
  #caller: Caller<T> | undefined;
  /** The replicas to contact first. Undefined once the request goes to all of them. */
  #firstChoice: string[] | undefined;
  /** The `changeCount` of the routing table when the call began, or last started over. */
  #askedAt: number;
  readonly #startedAt = performance.now();
  #outstanding = 0;
  /** The progress of the second look at the sockets, which precedes a compromise. */
  #lastLook: "none" | "pending" | "done" = "none";
  #isOverdue = false;
  #hasGraceEnded = false;

  constructor(
    call: QuorumCall,
    request: QuorumRequest<T>,
    firstChoice: string[] | undefined,
    caller: Caller<T>,
  ) {
    this.#call = call;
    this.#context = call.context;
    this.#request = request;
    this.#firstChoice = firstChoice;
    this.#caller = caller;
    this.#askedAt = call.context.placement.routingTable.changeCount;
  }

  /** Stops waiting for the first choice of replicas alone. */
  recheck(): void {
    this.#isOverdue = true;
    this.#firstChoice = undefined;
    this.reconsider();
  }

  reconsider(): void {
    try {
      if (this.#caller !== undefined) {
        this.#advance();
      }
    } catch (error) {
      this.#caller?.reject(error);
      this.#finish(false);
    }
  }

  /** Ends the call if it is decided, and otherwise contacts the replicas that are due. */
  #advance(): void {
    const { placement, rpc } = this.#context;
    const { signal, compromise } = this.#call;
    const { kind, partition, required } = this.#request;

    // Discard the responses if a replica has released the partition since they were requested. That
    // replica may have handed a write to one that had already responded, and the smaller quorum
    // would miss it. A write keeps its acknowledgements, which stay valid, and which the caller
    // needs in order to report a partial write.
    if (kind !== "write" && placement.routingTable.wasReleasedSince(partition, this.#askedAt)) {
      this.#startOver();
    }

    // A first choice is just enough responsive replicas, so there is no verdict without all of
    // them.
    if (this.#firstChoice !== undefined && !signal.aborted) {
      this.#contact(this.#firstChoice);
      return;
    }

    const registered = placement.routingTable.replicasOf(partition);
    const assigned = placement.preferenceList(partition);
    // Do not declare the quorum lost until the first recheck, or until all responses are in. The
    // error would otherwise list healthy replicas, whose responses are on their way, as missing.
    const mayGiveUp = this.#isOverdue || (this.errors.size > 0 && this.#outstanding === 0);
    const checksFailures = mayGiveUp && compromise === undefined;
    const checkedIds = checksFailures ? [...new Set([...registered, ...assigned])] : [];
    const failed = checkedIds.filter((id) => hasFailed(this.#context, id, this));
    const verdict = countQuorum(
      { registered, assigned, responses: this.responses, failed, isForOneKey: kind !== "page" },
      required,
    );

    const isDecided =
      verdict === "lost" || (verdict === "won" && !this.#awaitsStragglers(registered));
    if (isDecided || signal.aborted || (mayGiveUp && rpc.isClosed)) {
      this.#finish(verdict === "won");
      return;
    }
    if (verdict === "pending" && this.#isCompromiseDue(registered, assigned)) {
      this.#finish(false, { isAccepted: true });
      return;
    }
    if (verdict === "won") {
      this.#graceTimer ??= setTimeout(() => {
        this.#hasGraceEnded = true;
        this.recheck();
      }, SILENCE_THRESHOLD_MS);
    }

    this.#contact(registered);
  }

  /** Sends the request to those of some replicas that are due. */
  #contact(ids: readonly string[]): void {
    for (const id of ids) {
      const dueAt = this.#retryAt.get(id);
      if (dueAt === undefined || (dueAt !== Infinity && dueAt <= performance.now())) {
        this.#retryAt.set(id, Infinity);
        this.#outstanding++;
        const replica = replicaOf(this.#context, id);
        const response =
          replica === undefined ? Promise.resolve(NOT_CONTACTED) : this.#request.send(replica, id);
        const askedAt = this.#askedAt;
        const record = (outcome: T | Error) => this.#record(id, outcome, askedAt);
        response.then(record, (error: unknown) =>
          record(error instanceof Error ? error : new Error(String(error))),
        );
      }
    }
  }

  /**
   * Whether the compromise is due, and was so before the event loop last read the sockets. After
   * the loop was blocked, peers look silent although their responses have arrived.
   */
  #isCompromiseDue(registered: readonly string[], assigned: readonly string[]): boolean {
    const request = this.#request;
    const { compromise } = this.#call;
    if (compromise === undefined || this.#lastLook === "pending") {
      return false;
    }

    const { responses, errors } = this;
    const waitedMs = performance.now() - this.#startedAt;
    const call = { request, registered, assigned, responses, errors, waitedMs };
    if (!compromise(this.#context, call)) {
      this.#lastLook = "none";
    } else if (this.#lastLook === "none") {
      this.#lastLook = "pending";
      void nextPoll().then(() => this.#endLastLook());
    }
    return this.#lastLook === "done";
  }

  #endLastLook(): void {
    this.#lastLook = "done";
    this.reconsider();
  }

  /** Discards the responses, including those on their way, and makes every replica due again. */
  #startOver(): void {
    this.#askedAt = this.#context.placement.routingTable.changeCount;
    this.responses.clear();
    this.errors.clear();
    this.#retryAt.clear();
    this.#firstChoice = undefined;
  }

  /**
   * Records a replica's response or error, and schedules a retry unless the response is in sync.
   * Ignores the outcome of a request from before the call started over.
   */
  #record(id: string, outcome: T | Error, askedAt: number): void {
    this.#outstanding--;
    if (this.#caller === undefined || askedAt !== this.#askedAt) {
      return;
    }

    if (outcome instanceof Error) {
      this.errors.set(id, outcome);
    } else {
      this.errors.delete(id);
      this.responses.set(id, outcome);
    }

    const counts = !(outcome instanceof Error) && outcome.isInSync;
    if (!counts) {
      this.#retryAt.set(id, performance.now() + RETRY_DELAY_MS);
    }
    if (!counts || this.#outstanding === 0) {
      this.#firstChoice = undefined;
    }
    this.reconsider();
  }

  #awaitsStragglers(replicaIds: readonly string[]): boolean {
    const { alsoAwaits } = this.#request;
    if (alsoAwaits === undefined || this.#hasGraceEnded) {
      return false;
    }
    return replicaIds.some(
      (id) =>
        alsoAwaits(id) &&
        !this.responses.has(id) &&
        !this.errors.has(id) &&
        replicaOf(this.#context, id)?.isResponsive === true,
    );
  }

  #finish(reachedQuorum: boolean, { isAccepted = reachedQuorum } = {}): void {
    const { placement } = this.#context;
    const { partition, required } = this.#request;
    clearTimeout(this.#graceTimer);
    this.#call.remove(this);

    const responses = [...this.responses.values()];
    if (reachedQuorum) {
      const silent = placement.routingTable
        .replicasOf(partition)
        .filter((id) => !this.responses.has(id));
      const inSyncCount = countInSync(responses);
      const counted = silent.length === 0 ? responses.length : inSyncCount;
      assertInvariant(counted >= required, "a quorum has the required replicas");
      assertInvariant(
        inSyncCount > silent.length,
        "the silent replicas cannot form another quorum",
      );
    }

    const isFull =
      !reachedQuorum && this.errors.values().some((error) => hasCode(error, "storage-full"));
    this.#caller?.resolve({
      responses,
      required,
      reachedQuorum,
      isAccepted,
      memberIds: [...this.responses.keys()],
      localError: this.errors.get(placement.self.id),
      shortfall: isAccepted ? "" : describeShortfall(this.#call, partition, this),
      errorCode: isFull ? "storage-full" : "quorum-unavailable",
    });

    // Drop the responses, or a pending request to a slow replica would keep their values in memory.
    this.#caller = undefined;
    this.responses.clear();
  }
}

export function countInSync(responses: readonly ReplicaResponse[]): number {
  return responses.filter(({ isInSync }) => isInSync).length;
}
