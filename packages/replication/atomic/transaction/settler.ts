// Ends transactions: this node's own, and those whose intents it meets (paxos/transaction.ts). The
// requests that wait for the same transaction share that work, which outlasts each of them.
import { DndError } from "@dnd/api";
import { InFlightMap, performance, sleep, withTimeout } from "@dnd/async";
import { ballotOfRecord, type Decision, type Intent, type PaxosMessage } from "@dnd/protocol";
import type { Clock } from "@dnd/store/replica";
import type { StrictReplicas } from "../../coordinator/strict_replicas.ts";
import type { ReplicationEmitter } from "../../events.ts";
import type { Shrinker } from "../../paxos/shrinking.ts";
import {
  decodeDecision,
  entriesOf,
  findOutcome,
  type KeyDecision,
  outcomeFor,
  receiptsOf,
  remainingPatience,
  type Settler,
  tombstoneFor,
} from "../../paxos/transaction.ts";
import { Ballots } from "../ballots.ts";
import { mapInChunks } from "./in_chunks.ts";

/** Enough to move the largest decision across a narrow link. A lost quorum ends the work sooner. */
const SETTLE_TIMEOUT_MS = 120_000;
const RELEASE_TIMEOUT_MS = 10_000;
const RELEASE_TIMEOUT_PER_KEY_MS = 2;

const FIRST_POLL_DELAY_MS = 1;
const MAX_POLL_DELAY_MS = 32;

/** The reports of an intent follow its resolution only briefly. */
const MAX_ENDED_RECORDS = 1_000;

/** Few transactions are settled, and their intents are replaced soon afterwards. */
const MAX_SETTLED_RECORDS = 100;

/** The calls that a settler makes to the members. */
interface Calls {
  /** Returns replicas that ignore intents, and that a signal stops. */
  replicasFor: (signal: AbortSignal) => StrictReplicas;
  /** Asks a peer whether it is running a transaction. False if the member is no peer. */
  probe: (memberId: string, record: string, timeoutMs: number) => Promise<boolean>;
  shrinker: Shrinker;
}

export class RecordSettler implements Settler {
  readonly #clock: Clock;
  readonly #events: ReplicationEmitter;
  readonly #replicasFor: Calls["replicasFor"];
  readonly #probe: Calls["probe"];
  readonly #shrinker: Shrinker;
  /** The records of this node's own attempts, in steps 2 to 5 and in step 6. */
  readonly #running = new Set<string>();
  readonly #releasing = new Set<string>();
  readonly #waits = new InFlightMap<string, Promise<void>>();
  readonly #rounds = new InFlightMap<string, Promise<Decision | undefined>>();
  readonly #ended = new Set<string>();
  /** Without these, each intent of a transaction would move its whole decision again. */
  readonly #settledReceipts = new Map<string, readonly KeyDecision[]>();

  constructor(clock: Clock, events: ReplicationEmitter, { replicasFor, probe, shrinker }: Calls) {
    this.#clock = clock;
    this.#events = events;
    this.#replicasFor = replicasFor;
    this.#probe = probe;
    this.#shrinker = shrinker;
  }

  async awaitEnd(intent: Intent, signal: AbortSignal): Promise<void> {
    if (!this.#ended.has(intent.record)) {
      const wait = share(this.#waits, intent.record, (own) => this.#awaitEnd(intent, own));
      await withTimeout(wait, { signal });
    }
  }

  settle(record: string, signal: AbortSignal): Promise<Decision | undefined> {
    const round = share(this.#rounds, record, (own) => this.#settle(record, own));
    return withTimeout(round, { signal });
  }

  async findReceipts(record: string, signal: AbortSignal): Promise<readonly KeyDecision[]> {
    // Every key of the transaction may be waiting here, so they must not each search the decision.
    const decision = this.#settledReceipts.has(record)
      ? undefined
      : await this.settle(record, signal);
    return this.#settledReceipts.get(record) ?? receiptsOf(decision);
  }

  run<T>(record: string, steps: () => Promise<T>): Promise<T> {
    this.#running.add(record);
    return steps().finally(() => this.#running.delete(record));
  }

  isRunning(record: string): boolean {
    return this.#running.has(record) || this.#releasing.has(record);
  }

  release(record: string, resolutions: readonly PaxosMessage[]): void {
    this.#recordEnd(record);
    this.#releasing.add(record);
    const send = (signal: AbortSignal) => {
      const replicas = this.#replicasFor(signal);
      const tombstone = tombstoneFor(record, ballotOfRecord(record));
      // The tombstone goes last, or others would replace intents whose resolutions are on the way.
      const sends = [
        ...resolutions.map((each) => () => replicas.poll(each)),
        () => replicas.store(tombstone),
      ];
      return mapInChunks(sends, (chunk) => chunk.map((each) => Promise.allSettled([each()])));
    };
    // Ignoring a failure is safe: a replica that keeps an intent replaces it (intent_watchdog.ts).
    const forget = () => this.#releasing.delete(record);
    const timeoutMs = Math.max(RELEASE_TIMEOUT_MS, resolutions.length * RELEASE_TIMEOUT_PER_KEY_MS);
    withTimeout(send, { timeoutMs }).then(forget, forget);
  }

  /** Looks for the record's tombstone for as long as the intent asks, then forces the outcome. */
  async #awaitEnd(intent: Intent, signal: AbortSignal): Promise<void> {
    const { record } = intent;
    const replicas = this.#replicasFor(signal);
    const forcedAt = performance.now() + remainingPatience(intent, this.#clock.earliest());

    for (let delayMs = FIRST_POLL_DELAY_MS; !this.#ended.has(record); delayMs *= 2) {
      // Probe first. A coordinator that has just finished has left the tombstone by then.
      const isAbandoned = await this.#isAbandoned(intent, forcedAt - performance.now());
      if ((await replicas.lookUp(record, "version")).record !== undefined) {
        this.#recordEnd(record);
      } else if (isAbandoned || performance.now() >= forcedAt) {
        await this.settle(record, signal);
      } else {
        await sleep(Math.min(delayMs, MAX_POLL_DELAY_MS), signal);
      }
    }
  }

  /** Whether an intent asks for probes, and its coordinator fails to confirm the transaction. */
  async #isAbandoned(intent: Intent, remainingMs: number): Promise<boolean> {
    const { record, coordinatorId, silenceMs = 0 } = intent;
    if (coordinatorId === undefined || remainingMs <= 0 || this.isRunning(record)) {
      return false;
    }
    const probe = this.#probe(coordinatorId, record, Math.min(silenceMs, remainingMs));
    // Take any failure for the coordinator's death. If it is alive, it only has to start again.
    return !(await probe.catch(() => false));
  }

  async #settle(record: string, signal: AbortSignal): Promise<Decision | undefined> {
    const replicas = this.#replicasFor(signal);
    const ballots = new Ballots(this.#clock, signal);
    ballots.exceed(ballotOfRecord(record));

    while (true) {
      signal.throwIfAborted();
      const ballot = ballots.next();
      const votes = await replicas.poll({ key: record, ballot });
      if (ballots.isOutbid(votes)) {
        await ballots.backOff();
        continue;
      }

      // Propose the decision again, or else an abort, which a later settler must find too.
      const { decision: encoded, hasEnded } = findOutcome(votes);
      if (ballots.isOutbid(await replicas.poll(outcomeFor(record, ballot, encoded)))) {
        await ballots.backOff();
        continue;
      }

      const decision = encoded && decodeDecision(encoded);
      if (!hasEnded) {
        const entries = decision === undefined ? [] : entriesOf(decision);
        await mapInChunks(entries, (chunk) => chunk.map((entry) => replicas.store(entry)));
        this.#events.emit("transactionSettled", decision === undefined ? "aborted" : "committed");
      }
      await replicas.store(tombstoneFor(record, ballot));
      this.#recordEnd(record);
      if (this.#settledReceipts.size >= MAX_SETTLED_RECORDS) {
        this.#settledReceipts.clear();
      }
      const receipts = receiptsOf(decision);
      this.#settledReceipts.set(record, receipts);
      if (encoded !== undefined) {
        this.#shrinker.shrinkRecord({ record, ballot, receipts }, encoded.length);
      }
      return decision;
    }
  }

  #recordEnd(record: string): void {
    if (this.#ended.size >= MAX_ENDED_RECORDS) {
      this.#ended.clear();
    }
    this.#ended.add(record);
  }
}

/** Starts work on a record, unless it is already running. */
function share<T>(
  running: InFlightMap<string, Promise<T>>,
  record: string,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const result =
    running.get(record) ??
    withTimeout(work, { timeoutMs: SETTLE_TIMEOUT_MS })
      .catch(hideKeys)
      .finally(() => running.delete(record));
  running.set(record, result);
  return result;
}

/** The failure may name any key of the transaction, which the waiting caller may not know of. */
function hideKeys(cause: unknown): never {
  if (!(cause instanceof DndError)) {
    throw cause;
  }
  const message =
    "A transaction has locked the key, and too few replicas can store its outcome. " +
    "See dnd status, and retry";
  throw new DndError(cause.code, message, { cause });
}
