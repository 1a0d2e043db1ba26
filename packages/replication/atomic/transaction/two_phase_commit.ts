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
import { diskFullError, supersedes, versionTime } from "@dnd/store/replica";
import type { StrictReplicas } from "../../coordinator/replicas.ts";
import { highestStamp } from "../../paxos/ballots.ts";
import { findCurrentState, hasOpenProposal } from "../../paxos/current_state.ts";
import { mayPrepare } from "../../paxos/proposer.ts";
import { Receipts } from "../../paxos/receipts.ts";
import {
  encodeDecision,
  entriesOf,
  intentFor,
  MAX_DECISION_BYTES,
  MAX_DECISION_KEYS,
  outcomeFor,
  patienceFor,
  type PreparedKey,
  receiptsOf,
  resolutionFor,
} from "../../paxos/transaction.ts";
import {
  type Decided,
  evaluateAll,
  isApplied,
  keysOf,
  needsDecision,
  type PendingUpdate,
  reportsWrite,
  type Results,
} from "../evaluate.ts";
import { type CommandResult, KeyState } from "../key_state.ts";
import { IntentWaits } from "../intent_waits.ts";
import { Proposer, type ProposerNode, type ProposerOptions } from "../proposer.ts";
import { decidedBytesOf, decisionTooLargeError, MAX_TRANSACTION_BYTES } from "./evaluate_steps.ts";
import { CHUNK_KEYS, mapInChunks } from "./in_chunks.ts";
import { KeyBallots } from "./key_ballots.ts";

/** The failure of some keys, before anything was decided. Commands without them can start again. */
export class KeyError extends Error {
  readonly causes: ReadonlyMap<string, unknown>;

  constructor(causes: ReadonlyMap<string, unknown>) {
    super("Some keys of the round have failed");
    this.causes = causes;
  }
}

interface VotedKey extends PreparedKey {
  votes: Vote[];
}

/** What step 3 has computed. */
interface Evaluation {
  decision: Decision;
  encoded: Uint8Array;
  results: Results;
  /** The entry of each key once the decision is committed. */
  committed: Map<string, Entry>;
}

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
    this.#keys = [...new Set(commands.flatMap(({ request }) => keysOf(request)))];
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
    const { settler, shrinker } = this.#node;
    const { record } = intent;

    // 2. Place the intents, and 3. evaluate. Do not await anything between that and the decision. A
    //    command
    // could time out meanwhile and be reported as `not-applied`, although it will be decided.
    let evaluation: Evaluation | undefined;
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
      evaluation = placed === "outbid" ? undefined : this.#evaluateWhatFits(prepared, placed);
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
    const votes = await this.#replicas.poll(outcomeFor(record, ballot, encoded));
    if (highestStamp(votes) > ballot && !(await settler.settle(record, this.#signal))) {
      this.#resolveIntents(record, prepared, undefined);
      this.#abortCount++;
      await this.#ballots.backOff();
      return "restart";
    }

    // 5. Commit, and 6. resolve the intents.
    const acks = await mapInChunks(entriesOf(decision), (chunk) =>
      this.#ignoringIntents.store(chunk),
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
    const prepared = await forEachKey(messages, async ({ key, ballot }, position) => {
      const own = votes[position] as Vote[];
      const current = await this.#intentWaits.findBase(key, ballot, findCurrentState(own, times));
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

  /**
   * Step 3. The replicas would refuse a decision that is too large, leaving its outcome unknown.
   * The first command is then evaluated alone, and refused if it still does not fit.
   */
  #evaluateWhatFits(
    prepared: readonly VotedKey[],
    entries: readonly (Entry | undefined)[],
  ): Evaluation {
    let evaluation = this.#evaluate(prepared, entries, this.#commands);
    if (evaluation.encoded.length > MAX_DECISION_BYTES && this.#commands.length > 1) {
      evaluation = this.#evaluate(prepared, entries, this.#commands.slice(0, 1));
    }
    if (evaluation.encoded.length <= MAX_DECISION_BYTES) {
      return evaluation;
    }

    const reason = decisionTooLargeError(evaluation.encoded.length);
    const refusal = { status: "unchanged", outcome: { status: "rejected", reason } } as const;
    const { entry } = evaluation.results[0] as CommandResult;
    const nothing = this.#evaluate(prepared, entries, []);
    return { ...nothing, results: nothing.results.with(0, { ...refusal, entry }) };
  }

  /** Evaluates the first commands, and defers the others. */
  #evaluate(
    prepared: readonly VotedKey[],
    entries: readonly (Entry | undefined)[],
    commands: readonly PendingUpdate[],
  ): Evaluation {
    const { clock } = this.#node;
    const states = new Map<string, KeyState>();
    prepared.forEach(({ key, ballot, current }, position) => {
      const receipts = new Receipts(current.receipts, versionTime(ballot));
      states.set(key, new KeyState(key, entries[position], { ballot, clock, receipts }));
    });
    const bytesOf = (key: string) => decidedBytesOf((states.get(key) as KeyState).entry);
    const fitting = commands.slice(0, countThatFit(commands, bytesOf));
    const evaluated = evaluateAll(states, fitting);
    const results = this.#commands.map(
      (_, at) => evaluated[at] ?? ({ status: "deferred" } as const),
    );

    // An update commits the state that it reports, even if unchanged, as in a round of its own.
    // That supersedes whatever an earlier send of it has proposed to a minority.
    const restated = new Set(
      this.#commands.flatMap(({ request }, position) =>
        keysOf(request).length === 1 && needsDecision(results[position]) ? keysOf(request) : [],
      ),
    );

    // A restore needs to know what the commands have read, but only if they have written anything.
    const readKeys = new Set(
      this.#commands.flatMap(({ request }, position) =>
        results[position]?.status === "deferred" ? [] : keysOf(request),
      ),
    );
    const hasEntries = restated.size > 0 || results.some(isApplied);

    const decision: Decision = { keys: [] };
    const committed = new Map<string, Entry>();
    const failures = new Map<string, unknown>();
    prepared.forEach(({ key, votes }, position) => {
      const state = states.get(key) as KeyState;
      const entry = state.isChanged || restated.has(key) ? state.finish() : undefined;
      // The record is on the disks of the first key, and needs space for all values.
      for (const each of entry?.value === undefined ? [] : [{ key, votes }, prepared[0]]) {
        if (each !== undefined && !this.#replicas.hasSpace(each.key, each.votes)) {
          failures.set(each.key, diskFullError());
        }
      }
      const isRead = entry === undefined && hasEntries && readKeys.has(key);
      const readVersion = isRead ? entries[position]?.version : undefined;
      if (entry !== undefined || readVersion !== undefined || state.addedReceipts.length > 0) {
        decision.keys.push({ key, entry, readVersion, receipts: state.addedReceipts });
      }
      const final = entry ?? entries[position];
      if (final !== undefined) {
        committed.set(key, final);
      }
    });
    if (failures.size > 0) {
      throw new KeyError(failures);
    }
    return { decision, encoded: encodeDecision(decision), results, committed };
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

/** Counts the first commands whose entries cannot exceed one decision. One alone checks its own. */
export function countThatFit(
  commands: readonly PendingUpdate[],
  bytesOf: (key: string) => number,
): number {
  const counted = new Set<string>();
  let bytes = 0;
  const firstExcess = commands.findIndex(({ request }) => {
    bytes += request.inputBytes ?? 0;
    for (const key of keysOf(request).filter((each) => !counted.has(each))) {
      counted.add(key);
      bytes += bytesOf(key);
    }
    // Leave room for the receipts, and for results that exceed their input.
    return bytes > MAX_TRANSACTION_BYTES / 2 || counted.size > MAX_DECISION_KEYS;
  });
  return firstExcess === -1 ? commands.length : Math.max(firstExcess, 1);
}

/**
 * Runs a step for all keys, by default at once. It finds all that fail, or each would cost another
 * round.
 */
async function forEachKey<Item extends { key: string }, T>(
  items: readonly Item[],
  step: (item: Item, position: number) => Promise<T>,
  map: typeof mapInChunks = (all, start) => Promise.all(start(all)),
): Promise<T[]> {
  const failures = new Map<string, unknown>();
  const results = await map([...items.entries()], (chunk) =>
    chunk.map(([position, item]) =>
      step(item, position).catch((error: unknown) => void failures.set(item.key, error)),
    ),
  );
  if (failures.size > 0) {
    throw new KeyError(failures);
  }
  return results as T[];
}
