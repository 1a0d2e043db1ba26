// A transaction is a two-phase commit over the Paxos that each key already has (Gray and Lamport,
// "Consensus on Transaction Commit", 2006). Its outcome is one more instance of Paxos, on a hidden
// key, the *record*. It needs no leader, and its keys may have different replicas. An attempt has
// six steps:
//
//  1. Prepare every key. An intent will replace the key's proposal, so an unfinished one is
//     finished first, and the newest entry, the *base*, is written back to a majority.
//  2. Place an *intent* on every key: an Accept of a proposal that has no entry, and names the
//     record and the base. Each vote shows the key's entry as of after the intent. A newer one is
//     written back too.
//  3. Evaluate the operations on those entries. As in an update, a new version derives from the one
//     that was read.
//  4. Decide: an Accept on the record, with all new entries and receipts. Only this attempt knows a
//     ballot as low as the record's own, so that needs no Prepare. A refusal is decided too.
//  5. Commit the entries, and respond.
//  6. Replace every intent by its *resolution*, and commit the record's tombstone, which says that
//     step 5 is done. The record then no longer needs its entries (shrinking.ts).
//
// The word "intent" is CockroachDB's. The wire format and the metrics call an intent a lock, and
// its resolution an unlock.
//
// Anybody who meets an intent can *settle* its transaction, by a round on the record with a higher
// ballot. That round finds the decision, or else prevents one. A dead coordinator therefore blocks
// a key only for the time that its intents ask others to wait. If that is long, as for large
// values, the settler also probes the coordinator, and waits only while that is alive.
//
// Why this is strictly serializable, together with all other operations:
//
// - Against updates and other transactions. An intent is a proposal, so every later Prepare of the
//   key finds it. That proposer settles the transaction and prepares again, and so builds on its
//   result. Even a round that changes nothing replaces the intent. So from step 2 to step 4, no key
//   of a transaction that is decided has been updated.
// - Against GET. Step 5 changes the keys one by one, so a reader could see one new value and then
//   one old value. A replica therefore reports a key as *pending* while it has an intent and an
//   entry that is newer than the base. The reader then waits until step 5 is done for all keys. A
//   read of the old value need not wait: it comes before the transaction.
// - Against PUT and DELETE, which ignore ballots. A replica reads the entry after it has stored a
//   intent, and looks for an intent after it has stored an entry, so one of the two sees the other.
//   Either the transaction builds on the write, or the write is pending. It then sorts after the
//   transaction's entry, and is not acknowledged before the transaction has ended.
//
// Why it is applied at most once: the record has one outcome, and a coordinator starts a new
// attempt only once it knows that the last one has none. Intents and resolutions carry the key's
// receipts on, and whoever replaces an intent adds those of the decision.
import { DndError } from "@dnd/api";
import {
  ballotOfRecord,
  countFields,
  type Decision,
  decode,
  type Entry,
  encodeUnchecked,
  type Intent,
  type PaxosMessage,
  type Vote,
} from "@dnd/protocol";
import {
  ballotOf,
  checkEntry,
  checkKey,
  compareVersions,
  versionTime,
  withBallot,
} from "@dnd/store/replica";
import type { CurrentState } from "./current_state.ts";
import { Receipts } from "./receipts.ts";

/** The least time for which an intent asks others to wait, and how it grows with step 1. */
const MIN_PATIENCE_MS = 100;
const PATIENCE_PER_PREPARE = 6;

/**
 * The rate at which a decision and then its entries are assumed to be stored. It is low, so that
 * the largest one gets a request's default time. Replicas that settled it sooner would each move it
 * again, just when they are too busy to store it once.
 */
const PATIENCE_BYTES_PER_MS = 1_500;

/** How long the coordinator of a first attempt may be silent before others take it for dead. */
const MAX_SILENCE_MS = 400;

/** Step 3 keeps a coordinator from answering. With thousands of keys, that can take longer. */
const SILENCE_PER_KEY_MS = 0.4;

/** Bounds the wait for a faulty intent. */
const MAX_PATIENCE_MS = 60_000;

/** The store's limit for a register, less some room for the rest of the proposal. */
export const MAX_DECISION_BYTES: number = 17 * 1024 * 1024 - 1024;

/** A decision on this many keys stays within the limit on its fields. */
export const MAX_DECISION_KEYS = 40_000;

/** Far more than the keys and receipts of one round have. */
const MAX_DECISION_FIELDS = 500_000;

/** Ends transactions on behalf of those who have met their intents. */
export interface Settler {
  /**
   * Resolves once step 5 of an intent's transaction is done, or will never begin.
   *
   * @throws {DndError} if the record or a key has no quorum; the reason of the signal
   */
  awaitEnd(intent: Intent, signal: AbortSignal): Promise<void>;
  /** Like `awaitEnd`, but does not wait for the coordinator, and returns the decision, if any. */
  settle(record: string, signal: AbortSignal): Promise<Decision | undefined>;
  /** Like `settle`, but returns only the receipts, which it remembers for the other keys. */
  findReceipts(record: string, signal: AbortSignal): Promise<readonly KeyDecision[]>;
  /** Runs steps 2 to 5 of an attempt. Others may wait for its record meanwhile. */
  run<T>(record: string, steps: () => Promise<T>): Promise<T>;
  /** Step 6, in the background. */
  release(record: string, resolutions: readonly PaxosMessage[]): void;
  /** Whether this node is at one of the steps 2 to 6 of an attempt. */
  isRunning(record: string): boolean;
}

/** A key after step 1. */
export interface PreparedKey {
  key: string;
  ballot: string;
  current: CurrentState;
}

/** What a coordinator knows of an attempt after step 1. */
interface Attempt {
  coordinatorId: string;
  keyCount: number;
  prepareMs: number;
  /** The size of its new values, which step 1 has not had to move. */
  inputBytes: number;
  /** How many of the earlier attempts others have aborted. */
  abortCount: number;
}

/**
 * How long a coordinator asks for, from the time of its ballot. That grows, so that a large or
 * distant transaction can finish. A long wait holds only while the coordinator answers probes.
 */
export function patienceFor(attempt: Attempt): Omit<Intent, "record" | "base"> {
  const { coordinatorId, keyCount, prepareMs, inputBytes, abortCount } = attempt;
  const grow = (ms: number) => Math.min(Math.ceil(ms * 2 ** abortCount), MAX_PATIENCE_MS);
  const workMs = PATIENCE_PER_PREPARE * prepareMs + inputBytes / PATIENCE_BYTES_PER_MS;
  const patienceMs = grow(MIN_PATIENCE_MS + workMs);
  const silenceMs = grow(Math.max(MAX_SILENCE_MS, keyCount * SILENCE_PER_KEY_MS));

  return patienceMs > MAX_SILENCE_MS ? { patienceMs, coordinatorId, silenceMs } : { patienceMs };
}

/** How much longer a settler waits for the coordinator. Safety does not depend on it. */
export function remainingPatience({ record, patienceMs }: Intent, now: number): number {
  const ageMs = Math.max(0, now - versionTime(ballotOfRecord(record)));
  return Math.min(patienceMs, MAX_PATIENCE_MS) - ageMs;
}

/** Step 2: returns the Accept that places an intent on a key. */
export function intentFor(
  { key, ballot, current }: PreparedKey,
  terms: Omit<Intent, "base">,
): PaxosMessage {
  const { entry, attempts, receipts } = current;
  const intent = { ...terms, base: entry?.version ?? "" };
  return { key, ballot, proposal: { lock: intent, attempts, receipts } };
}

/** Whether a replica that has an intent and this version of its key must report it as pending. */
export function isPending({ base }: Intent, version: string | undefined): boolean {
  return compareVersions(version ?? "", base) > 0;
}

/** Step 4: returns an Accept on a record. Without a decision, it aborts the transaction. */
export function outcomeFor(record: string, ballot: string, decision?: Uint8Array): PaxosMessage {
  const proposal = { entry: tombstoneFor(record, ballot), attempts: [], decision };
  return { key: record, ballot, proposal };
}

/** Returns the only entry of a record. Of two, the one with the higher ballot wins. */
export function tombstoneFor(record: string, ballot: string): Entry {
  const version = withBallot(ballotOfRecord(record), ballot);
  return { key: record, version, receivedAt: Math.floor(versionTime(ballot)) };
}

/**
 * Returns what the votes for a Prepare of a record show: the encoded decision that the settler must
 * propose again, if any, and whether step 5 is done.
 */
export function findOutcome(
  votes: readonly Pick<Vote, "entry" | "accepted" | "acceptedBallot">[],
): { decision: Uint8Array | undefined; hasEnded: boolean } {
  const highest = votes.reduce((a, b) => (b.acceptedBallot > a.acceptedBallot ? b : a));
  const endings = votes.flatMap(({ entry }) => (entry ? [ballotOf(entry.version)] : []));
  // A tombstone with a higher ballot shows that this decision may have lost to an abort, whose
  // proposal has since been swept.
  const isOverruled = endings.some((ballot) => ballot > highest.acceptedBallot);
  const decision = isOverruled ? undefined : highest.accepted?.decision;
  return { decision, hasEnded: endings.length > 0 };
}

/**
 * Step 6: returns the message that replaces an intent. Its ballot sorts directly after the
 * intent's, so it supersedes no later proposal, and needs no votes.
 *
 * @param decision absent if the transaction is aborted
 */
export function resolutionFor(
  { key, ballot, current }: PreparedKey,
  decision: KeyDecision | undefined,
  maxReceipts?: number,
): PaxosMessage {
  const receipts = withReceipts(current.receipts, decision, versionTime(ballot), maxReceipts);
  const unlockedVersion = (decision?.entry ?? current.entry)?.version;
  const proposal = { attempts: current.attempts, receipts, unlockedVersion };
  return { key, ballot: ballot + ballot, proposal };
}

/**
 * Returns the Accept with which a round that changes nothing replaces an intent. Like a resolution,
 * it has no entry, so that a full disk can store it. The key's entry must be on a majority.
 */
export function intentReplacementFor(prepared: PreparedKey): PaxosMessage {
  return { ...resolutionFor(prepared, undefined), ballot: prepared.ballot };
}

/** What a decision says about one of its keys. */
export type KeyDecision = Decision["keys"][number];

/** Adds the receipts of a decision to those that its intent has carried. */
export function withReceipts(
  carried: Uint8Array | undefined,
  decision: KeyDecision | undefined,
  ballotTime: number,
  maxReceipts?: number,
): Uint8Array | undefined {
  if (decision === undefined || decision.receipts.length === 0) {
    return carried;
  }
  const receipts = new Receipts(carried, ballotTime);
  decision.receipts.forEach((receipt) => receipts.add(receipt, receipt.response));
  return receipts.encode(maxReceipts);
}

/** Copies the receipts, whose bytes would otherwise keep the whole decision in memory. */
export function receiptsOf(decision: Decision | undefined): KeyDecision[] {
  const withReceipts = decision?.keys.filter(({ receipts }) => receipts.length > 0) ?? [];
  return withReceipts.map(({ key, receipts }) => ({
    key,
    receipts: receipts.map(({ idempotencyKey, isFirst, response }) => ({
      idempotencyKey: new Uint8Array(idempotencyKey),
      isFirst,
      response: new Uint8Array(response),
    })),
  }));
}

export function encodeDecision(decision: Decision): Uint8Array {
  return encodeUnchecked("Decision", decision);
}

export function entriesOf({ keys }: Decision): Entry[] {
  return keys.flatMap(({ entry }) => entry ?? []);
}

/**
 * Decodes and checks a decision. Every settler would adopt an invalid one and fail to commit it,
 * which would block its keys for good.
 */
export function decodeDecision(encoded: Uint8Array): Decision {
  const shape = { 1: { 2: {}, 3: {} } };
  if (countFields(encoded, { shape, upTo: MAX_DECISION_FIELDS }) >= MAX_DECISION_FIELDS) {
    throw new DndError("invalid-request", "A decision has too many fields");
  }

  const decision = decode("Decision", encoded);
  for (const entry of entriesOf(decision)) {
    checkKey(entry.key);
    checkEntry(entry);
  }
  return decision;
}
