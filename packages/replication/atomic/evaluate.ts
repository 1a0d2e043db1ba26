// Computes a key's next state from its updates, or *commands*: step 2 of a round (proposer.ts).
import { performance } from "@dnd/async";
import type { Entry } from "@dnd/protocol";
import {
  allowsShortTombstone,
  assertInvariant,
  ballotOf,
  type Clock,
  compareVersions,
  derivedVersion,
  isLive,
  RESOLUTION_MS,
  stateForUpdate,
  versionTime,
  withBallot,
} from "@dnd/store/replica";
import { absentVersion } from "../coordinator/absent_key.ts";
import type { Receipts } from "../paxos/receipts.ts";
import { MAX_MESSAGE_BYTES } from "../rpc/transport.ts";
import { type ChangeOutcome, runChange, type UpdateRequest } from "./change.ts";
import { JsonDraft } from "./merge_patch.ts";
import { needsReceipt, recordResponse, refusalOf, replayResponse } from "./recorded_response.ts";

/** How long an evaluation may block the event loop before it defers the remaining commands. */
const TIME_SLICE_MS = 50;

/** An update in a batch for one key. */
export interface PendingUpdate {
  readonly request: UpdateRequest;
  /** Aborts when the update no longer waits for this batch. */
  readonly signal: AbortSignal;
}

/** What a command has returned, and the state of the key directly after it. */
export interface CommandResult {
  /**
   * - `applied`: it has changed the key.
   * - `unchanged`: it has not, for example because its precondition has failed.
   * - `recorded`: it has not, and has left a receipt, so that no other copy of it will.
   * - `repeated`: it has found its receipt, and has the response of an earlier copy.
   * - `refused`: it was not evaluated, because an earlier copy may have been, or it is overdue.
   */
  status: "applied" | "unchanged" | "recorded" | "repeated" | "refused";
  outcome: ChangeOutcome;
  /** After a patch that returns no document, the value may be a `JsonDraft` placeholder. */
  entry: Entry;
}

export interface Evaluated {
  /** The state after the last command. Its version contains the ballot. */
  entry: Entry;
  /** One for each command. A deferred command was not evaluated, and joins the next batch. */
  results: (CommandResult | { status: "deferred" })[];
}

/** The outcome of some commands, all of which have taken effect or are known not to. */
export interface Decided extends Evaluated {
  /** How many replicas have acknowledged the new state, or 0 if nothing was written. */
  acked: number;
  /** Whether another node is changing the key too. */
  isContended: boolean;
}

interface EvaluateOptions {
  /** Gets the new receipts. Default: idempotency keys are ignored. */
  receipts?: Receipts;
  /** Defers the commands after the first that is applied. Default: false. */
  stopsAtChange?: boolean;
}

/** Evaluates commands one after the other. Each that is applied gets a version of its own. */
export function evaluateAll(
  key: string,
  current: Entry | undefined,
  commands: readonly PendingUpdate[],
  ballot: string,
  clock: Clock,
  { receipts, stopsAtChange = false }: EvaluateOptions = {},
): Evaluated {
  let entry = underBallot(current ?? { key, version: absentVersion(clock) }, ballot);
  assertInvariant(
    compareVersions(entry.version, current?.version ?? "") >= 0,
    "a ballot never lowers a version",
  );
  let replaced = current;
  let processedBytes = 0;
  let elapsedMs = 0;
  let now = 0;
  let startedAt = performance.now();
  const draft = new JsonDraft();

  function refuse(reason: Error): CommandResult {
    return { status: "refused", outcome: { status: "rejected", reason }, entry };
  }

  function evaluate(request: UpdateRequest): CommandResult {
    // If two clocks disagree, start a TTL at the later time. The value, which may be a lock, then
    // lasts for its whole TTL by either clock.
    now = Math.max(now, Math.floor(clock.latest()));
    const state = stateForUpdate(replaced, clock);
    now = notBeforeExpiry(now, state, clock);

    // An overdue update is harmless if it changes nothing. A patch cannot be tried to find that
    // out, because it edits the draft.
    const refusal = request.guard?.refusalOf(entry);
    if (refusal !== undefined && request.returnsDocument === true) {
      return refuse(refusal);
    }
    const wasDraftEmpty = draft.isEmpty;
    const { outcome, next } = runChange(request, state, now, draft);
    if (wasDraftEmpty && !draft.isEmpty) {
      // Restart the time slice after the first patch has parsed the document. Parsing a large one
      // could otherwise use up the slice, and each patch would need its own round.
      startedAt = performance.now();
    }
    elapsedMs = performance.now() - startedAt;

    processedBytes += next?.value === state?.value ? 0 : (next?.value.length ?? 0);
    if (next === undefined) {
      return { status: "unchanged", outcome, entry };
    }
    if (refusal !== undefined) {
      return refuse(refusal);
    }

    const version = derivedVersion(clock.earliest(), entry.version);
    request.guard?.recordVersion(version);
    const shortTombstone =
      request.mayLeaveShortTombstone === true && allowsShortTombstone(next?.expiresAt, replaced);
    entry = { key, version, ...next, shortTombstone };
    replaced = entry;
    return { status: "applied", outcome, entry };
  }

  function evaluateAtMostOnce(request: UpdateRequest): CommandResult {
    const { copy } = request;
    if (copy === undefined || receipts === undefined) {
      return evaluate(request);
    }

    const lookup = receipts.lookUp(copy);
    if (lookup.kind === "repeat") {
      return { status: "repeated", ...replayResponse(copy, lookup.response, entry) };
    }
    if (lookup.kind !== "new") {
      return refuse(refusalOf(key, copy, lookup, clock.now()));
    }

    const result = evaluate(request);
    if (result.status === "refused" || (result.status === "unchanged" && !needsReceipt(copy))) {
      return result;
    }
    receipts.add(copy, recordResponse(copy, result));
    return result.status === "unchanged" ? { ...result, status: "recorded" } : result;
  }

  // The signals of the runs in which a command was refused. Its client will send it again, and the
  // rest of its run must not take effect before that (update.ts withdraws it).
  const interrupted = new Set<AbortSignal>();

  const results = commands.map(({ request, signal }): Evaluated["results"][number] => {
    // Skip a command whose client has given up: the state may include that client's later writes,
    // which the command would overwrite. Also defer commands beyond the round's size or time limit.
    if (signal.aborted || processedBytes > MAX_MESSAGE_BYTES || elapsedMs > TIME_SLICE_MS) {
      return { status: "deferred" };
    }
    const hasChanged = replaced !== current;
    if ((stopsAtChange && hasChanged) || interrupted.has(signal)) {
      return { status: "deferred" };
    }

    const result = evaluateAtMostOnce(request);
    if (result.status === "refused" && request.copy?.isFollowed === true) {
      interrupted.add(signal);
    }
    return result;
  });
  return { entry: entry.value ? { ...entry, value: draft.finish(entry.value) } : entry, results };
}

/**
 * Returns `now`, or the expiry time of an expired value if that is later. A new lease could
 * otherwise begin before the previous one ends: the value may have expired since `now` was read, or
 * on replicas whose clocks are slightly ahead. An expiry time further in the future points to a
 * wrong clock, and is ignored, because it would lengthen the next TTL by that clock's error.
 */
function notBeforeExpiry(now: number, state: Entry | undefined, clock: Clock): number {
  if (state?.expiresAt === undefined || state.value !== undefined || state.expiresAt <= now) {
    return now;
  }
  return state.expiresAt <= clock.latest() + RESOLUTION_MS ? state.expiresAt : now;
}

export function isApplied(result: Evaluated["results"][number] | undefined): boolean {
  return result?.status === "applied";
}

/** Whether a result is final only once a majority has accepted it. */
export function needsDecision({ status }: Evaluated["results"][number]): boolean {
  return status === "applied" || status === "recorded" || status === "repeated";
}

/** Whether a result reports a write, which is an earlier copy's if it is `repeated`. */
export function reportsWrite(result: Evaluated["results"][number] | undefined): boolean {
  const isRepeatedWrite = result?.status === "repeated" && result.outcome.status === "fulfilled";
  return isApplied(result) || isRepeatedWrite;
}

/**
 * Returns a state with the ballot in its version, ready to be proposed.
 *
 * A tombstone must outlast the proposals that it supersedes. The grace period of a deleted or
 * expired state therefore restarts at the ballot's time, and a short tombstone from an
 * unconditional write gets the full grace period. A short tombstone from an update stays short, or
 * every conflict between two rate limiters would leave a long-lived tombstone.
 */
function underBallot(state: Entry, ballot: string): Entry {
  const ballotTime = Math.floor(versionTime(ballot));
  const receivedAt = isLive(state, ballotTime) ? undefined : ballotTime;
  return {
    ...state,
    version: withBallot(state.version, ballot),
    shortTombstone: state.shortTombstone === true && ballotOf(state.version) !== "",
    receivedAt,
  };
}
