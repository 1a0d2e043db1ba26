// Step 3 of a two-phase commit (paxos/transaction.ts): evaluates the commands on the entries under
// their intents, and computes the decision. It does no I/O.
import type { Decision, Entry, Vote } from "@dnd/protocol";
import { type Clock, diskFullError, versionTime } from "@dnd/store/replica";
import type { StrictReplicas } from "../../coordinator/strict_replicas.ts";
import { Receipts } from "../../paxos/receipts.ts";
import {
  encodeDecision,
  MAX_DECISION_BYTES,
  MAX_DECISION_KEYS,
  type PreparedKey,
} from "../../paxos/transaction.ts";
import {
  evaluateAll,
  isApplied,
  keysOf,
  needsDecision,
  type PendingUpdate,
  type Results,
} from "../evaluate.ts";
import { type CommandResult, KeyState } from "../key_state.ts";
import { decidedBytesOf, decisionTooLargeError, MAX_TRANSACTION_BYTES } from "./evaluate_steps.ts";
import { KeyError } from "./in_chunks.ts";

export interface VotedKey extends PreparedKey {
  votes: Vote[];
}

/** A round that has an intent on each of its keys. */
interface HeldRound {
  clock: Clock;
  replicas: Pick<StrictReplicas, "hasSpace">;
  commands: readonly PendingUpdate[];
  prepared: readonly VotedKey[];
  /** The entry of each prepared key under its intent. */
  entries: readonly (Entry | undefined)[];
}

export interface Evaluation {
  decision: Decision;
  encoded: Uint8Array;
  results: Results;
  /** The entry of each key once the decision is committed. */
  committed: Map<string, Entry>;
}

/**
 * The replicas would refuse a decision that is too large, leaving its outcome unknown.
 * The first command is then evaluated alone, and refused if it still does not fit.
 */
export function evaluateWhatFits(round: HeldRound): Evaluation {
  let evaluation = evaluate(round, round.commands.length);
  if (evaluation.encoded.length > MAX_DECISION_BYTES && round.commands.length > 1) {
    evaluation = evaluate(round, 1);
  }
  if (evaluation.encoded.length <= MAX_DECISION_BYTES) {
    return evaluation;
  }

  const reason = decisionTooLargeError(evaluation.encoded.length);
  const refusal = { status: "unchanged", outcome: { status: "rejected", reason } } as const;
  const { entry } = evaluation.results[0] as CommandResult;
  const nothing = evaluate(round, 0);
  return { ...nothing, results: nothing.results.with(0, { ...refusal, entry }) };
}

/** Evaluates the first commands, and defers the others. */
function evaluate(round: HeldRound, count: number): Evaluation {
  const { clock, replicas, commands, prepared, entries } = round;
  const states = new Map<string, KeyState>();
  prepared.forEach(({ key, ballot, current }, position) => {
    const receipts = new Receipts(current.receipts, versionTime(ballot));
    states.set(key, new KeyState(key, entries[position], { ballot, clock, receipts }));
  });
  const bytesOf = (key: string) => decidedBytesOf((states.get(key) as KeyState).entry);
  const fitting = commands.slice(0, Math.min(count, countThatFit(commands, bytesOf)));
  const evaluated = evaluateAll(states, fitting);
  const results = commands.map((_, at) => evaluated[at] ?? ({ status: "deferred" } as const));

  // An update commits the state that it reports, even if unchanged, as in a round of its own.
  // That supersedes whatever an earlier send of it has proposed to a minority.
  const restated = new Set(
    commands.flatMap(({ request }, position) =>
      keysOf(request).length === 1 && needsDecision(results[position]) ? keysOf(request) : [],
    ),
  );

  // A restore needs to know what the commands have read, but only if they have written anything.
  const readKeys = new Set(
    commands.flatMap(({ request }, position) =>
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
      if (each !== undefined && !replicas.hasSpace(each.key, each.votes)) {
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
