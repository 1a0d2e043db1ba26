// The I/O of a round whose commands have several keys. paxos/transaction.ts has the protocol, and
// the argument for it.
import { DndError } from "@dnd/api";
import { performance } from "@dnd/async";
import {
  type Decision,
  type Entry,
  type Intent,
  partitionOf,
  type PaxosMessage,
  recordKey,
  type Vote,
} from "@dnd/protocol";
import { supersedes } from "@dnd/store/replica";
import type { StrictReplicas } from "../../coordinator/strict_replicas.ts";
import { highestStamp } from "../../paxos/ballots.ts";
import { findCurrentState, hasOpenProposal } from "../../paxos/current_state.ts";
import { mayPrepare } from "../../paxos/proposer.ts";
import {
  entriesOf,
  intentFor,
  outcomeFor,
  patienceFor,
  type PreparedKey,
  receiptsOf,
  resolutionFor,
} from "../../paxos/transaction.ts";
import {
  type Decided,
  keysOfAll,
  type PendingUpdate,
  reportsWrite,
  type Results,
} from "../evaluate.ts";
import { hasMetTransaction, IntentWaits } from "../intent_waits.ts";
import { forbidAwait } from "../no_await.ts";
import { Proposer, type ProposerNode, type ProposerOptions } from "../proposer.ts";
import { type Evaluation, evaluateWhatFits, type VotedKey } from "./decision.ts";
import { CHUNK_KEYS, forEachKey, mapInChunks } from "./in_chunks.ts";
import { KeyBallots } from "./key_ballots.ts";

/** Applies commands to their keys, in order and atomically. The counterpart of a `Proposer`. */
export class TwoPhaseCommit {
  readonly #node: ProposerNode;
  readonly #replicas: StrictReplicas;
  /** Steps 1, 2 and 5 must not wait for intents, which may be this transaction's own. */
  readonly #ignoringIntents: StrictReplicas;
  readonly #keys: readonly string[];
  readonly #commands: readonly PendingUpdate[];
  readonly #signal: AbortSignal;
  readonly #ballots: KeyBallots;
  readonly #intentWaits: IntentWaits;
  /**
   * The results of the attempt that has sent its decision, by its ballot, until the next begins.
   */
  readonly #ownAttempts = new Map<string, Results>();
  /** The keys on which small updates or transactions have been in the way. */
  readonly #busyKeys = new Set<string>();
  #abortCount = 0;
  /** How long step 1 last took for all keys. */
  #prepareMs = 0;

  constructor(
    node: ProposerNode,
    replicas: StrictReplicas,
    commands: readonly PendingUpdate[],
    { signal, onRetry, onIntentWait }: ProposerOptions,
  ) {
    this.#node = node;
    this.#replicas = replicas;
    this.#ignoringIntents = replicas.ignoringIntents();
    this.#keys = keysOfAll(commands);
    this.#commands = commands;
    this.#signal = signal;
    this.#ballots = new KeyBallots(node.clock, signal, onRetry);
    this.#intentWaits = new IntentWaits(node.settler, signal, onIntentWait);
  }

  /** Whether a command may take effect although its caller gets an error now. */
  mayTakeEffect(command: PendingUpdate): boolean {
    const position = this.#commands.indexOf(command);
    return [...this.#ownAttempts.values()].some((results) => reportsWrite(results[position]));
  }

  /** @throws {KeyError | DndError} `quorum-unavailable`, `storage-full` or `timeout` */
  async decide(): Promise<Decided> {
    while (!this.#signal.aborted) {
      const ballot = this.#ballots.next();
      // After a long pause, a record looks aborted because its decision has been swept.
      if (!mayPrepare({ selfId: this.#node.selfId, ballot, ownAttempts: this.#ownAttempts })) {
        break;
      }
      this.#ownAttempts.clear();

      const decided = await this.#attempt(ballot).catch(hideKeys);
      if (decided !== "restart") {
        return decided;
      }
    }
    throw new DndError("timeout", "Cannot run the transaction: timed out competing with others");
  }

  async #attempt(ballot: string): Promise<Decided | "restart"> {
    const { settler, selfId } = this.#node;
    const record = recordKey(partitionOf(this.#keys[0] as string), ballot);

    // 1. Prepare.
    const startedAt = performance.now();
    const [firstKeys, laterKeys] = this.#divideKeys();
    const prepared = await this.#prepare(firstKeys);
    if (laterKeys.length === 0) {
      this.#prepareMs = performance.now() - startedAt;
    }
    if (prepared === "outbid") {
      await this.#ballots.backOff();
    }
    if (!Array.isArray(prepared)) {
      return "restart";
    }
    this.#ballots.recordPrepare();
    const patience = patienceFor({
      coordinatorId: selfId,
      keyCount: this.#keys.length,
      prepareMs: this.#prepareMs,
      inputBytes: this.#commands.reduce((sum, { request }) => sum + (request.inputBytes ?? 0), 0),
      abortCount: this.#abortCount,
    });

    return settler.run(record, () =>
      this.#placeAndCommit(ballot, prepared, laterKeys, { record, ...patience }),
    );
  }

  /**
   * Returns the keys with which steps 1 and 2 begin, and those that follow once these have intents.
   * For thousands of keys, the steps take longer than any reservation lasts, so the updates of a
   * single busy key would outbid every attempt. The few busy keys therefore go first.
   */
  #divideKeys(): [readonly string[], readonly string[]] {
    const busyKeys = this.#busyKeys;
    if (this.#keys.length <= CHUNK_KEYS || busyKeys.size === 0) {
      return [this.#keys, []];
    }
    // The first key stays first, because the record is stored with it.
    const goesFirst = (key: string, position: number) => position === 0 || busyKeys.has(key);
    return [this.#keys.filter(goesFirst), this.#keys.filter((key, at) => !goesFirst(key, at))];
  }

  /** Ignores a conflict on very many keys. It comes from one large transaction. */
  #recordBusy(keys: readonly string[]): void {
    if (keys.length <= CHUNK_KEYS) {
      keys.forEach((key) => this.#busyKeys.add(key));
    }
  }

  async #placeAndCommit(
    ballot: string,
    prepared: readonly VotedKey[],
    laterKeys: readonly string[],
    intent: Omit<Intent, "base">,
  ): Promise<Decided | "restart"> {
    const { clock, settler, shrinker } = this.#node;
    const { record } = intent;

    // 2. Place the intents, and 3. evaluate. Await nothing between that and the decision. A command
    // could time out meanwhile and be reported as `not-applied`, although it will be decided.
    let evaluation: Evaluation | undefined;
    let assertNoAwait;
    try {
      let placed = await this.#placeIntents(prepared, intent);
      if (placed !== "outbid" && laterKeys.length > 0) {
        const later = await this.#prepare(laterKeys);
        prepared = Array.isArray(later) ? [...prepared, ...later] : prepared;
        const placedLater = Array.isArray(later)
          ? await this.#placeIntents(later, intent)
          : "outbid";
        placed = placedLater === "outbid" ? placedLater : [...placed, ...placedLater];
      }
      assertNoAwait = forbidAwait("a decision is sent as soon as it is evaluated");
      if (placed !== "outbid") {
        const round = { clock, replicas: this.#replicas, commands: this.#commands };
        evaluation = evaluateWhatFits({ ...round, prepared, entries: placed });
      }
    } finally {
      if (evaluation === undefined) {
        this.#resolveIntents(record, prepared, undefined);
      }
    }
    if (evaluation === undefined) {
      await this.#ballots.backOff();
      return "restart";
    }

    // 4. Decide. From here on, a failure leaves the intents to whoever settles the transaction.
    const { decision, encoded, results, committed } = evaluation;
    this.#ownAttempts.set(ballot, results);
    assertNoAwait();
    const votes = await this.#replicas.poll(outcomeFor(record, ballot, encoded));
    if (highestStamp(votes) > ballot && !(await settler.settle(record, this.#signal))) {
      this.#resolveIntents(record, prepared, undefined);
      this.#abortCount++;
      await this.#ballots.backOff();
      return "restart";
    }

    // 5. Commit, and 6. resolve the intents.
    const acks = await mapInChunks(entriesOf(decision), (chunk) =>
      chunk.map((entry) => this.#ignoringIntents.store(entry)),
    );
    this.#resolveIntents(record, prepared, decision);
    shrinker.shrinkRecord({ record, ballot, receipts: receiptsOf(decision) }, encoded.length);
    const acked = acks.length === 0 ? 0 : Math.min(...acks.map((each) => each.acked));
    return { committed, results, acked, contendedKeys: this.#ballots.contendedKeys };
  }

  /** Step 1. Afterwards, the entry of each key is on a majority, and includes its last proposal. */
  async #prepare(keys: readonly string[]): Promise<VotedKey[] | "outbid" | "restart"> {
    const messages = keys.map((key) => ({ key, ballot: this.#ballots.of(key) }));
    const votes = await this.#poll(messages);
    if (votes === "outbid") {
      return "outbid";
    }

    const times = this.#node.times();
    const assertNoAwait = forbidAwait("all keys look for intents before any has waited for one");
    const prepared = await forEachKey(messages, async ({ key, ballot }, position) => {
      const own = votes[position] as Vote[];
      const found = findCurrentState(own, times);
      assertNoAwait();
      const current = hasMetTransaction(found)
        ? await this.#intentWaits.findBase(key, ballot, found)
        : found;
      if (current === "prepare-again") {
        return "restart";
      }
      if (hasOpenProposal(current)) {
        const options = { signal: this.#signal, after: ballot };
        await new Proposer(this.#node, this.#replicas, key, [], options).decide();
        return "restart";
      }
      if (current.partialWrite !== undefined) {
        await this.#ignoringIntents.writeBack(current.partialWrite);
      }
      return { key, ballot, current, votes: own };
    });

    const blocked = keys.filter((_, position) => prepared[position] === "restart");
    if (blocked.length > 0) {
      this.#ballots.recordWait(blocked);
      this.#recordBusy(blocked);
      return "restart";
    }
    return prepared as VotedKey[];
  }

  /** Step 2. Returns the entry of each key under its intent, which is on a majority. */
  async #placeIntents(
    prepared: readonly PreparedKey[],
    intent: Omit<Intent, "base">,
  ): Promise<(Entry | undefined)[] | "outbid"> {
    const votes = await this.#poll(prepared.map((each) => intentFor(each, intent)));
    if (votes === "outbid") {
      return "outbid";
    }

    return forEachKey(prepared, async ({ current }, position) => {
      const newest = (votes[position] as Vote[]).reduce(
        (best, { entry }) => (entry !== undefined && supersedes(entry, best) ? entry : best),
        current.entry,
      );
      if (newest !== undefined && newest !== current.entry) {
        await this.#ignoringIntents.writeBack(newest);
      }
      return newest;
    });
  }

  /** Step 6. */
  #resolveIntents(
    record: string,
    prepared: readonly PreparedKey[],
    decision: Decision | undefined,
  ): void {
    const { settler, maxReceipts } = this.#node;
    const byKey = new Map(decision?.keys.map((each) => [each.key, each]));
    const resolutions = prepared.map((each) =>
      resolutionFor(each, byKey.get(each.key), maxReceipts),
    );
    settler.release(record, resolutions);
  }

  async #poll(messages: readonly PaxosMessage[]): Promise<Vote[][] | "outbid"> {
    const votes = await forEachKey(
      messages,
      (message) => this.#replicas.poll(message),
      mapInChunks,
    );
    const outbid = messages.filter(({ key }, at) => this.#ballots.isOutbid(key, votes[at] ?? []));
    this.#recordBusy(outbid.map(({ key }) => key));
    return outbid.length > 0 ? "outbid" : votes;
  }
}

/** A failure from step 4 on may name the record, or a key of another command. It fails them all. */
function hideKeys(cause: unknown): never {
  if (!(cause instanceof DndError)) {
    throw cause;
  }
  const message =
    "Too few replicas have stored the outcome of the transaction. It is applied whole or not at " +
    "all. See dnd status, and send it again with the same idempotency key to learn which";
  throw new DndError(cause.code, message, { cause });
}
