// Computes the next state of a round's keys from its *commands*, which are updates and
// transactions.
import type { DndError, LikelyEffect } from "@dnd/api";
import { performance } from "@dnd/async";
import type { Entry } from "@dnd/protocol";
import type { Receipts } from "../paxos/receipts.ts";
import { MAX_MESSAGE_BYTES } from "../rpc/transport.ts";
import type { UpdateRequest } from "./change.ts";
import type { CommandResult, KeyState } from "./key_state.ts";
import { needsReceipt, recordResponse, refusalOf, replayResponse } from "./recorded_response.ts";
import {
  evaluateSteps,
  type KeyStates,
  type TransactionRequest,
} from "./transaction/evaluate_steps.ts";
import { recordSteps, replaySteps } from "./transaction/recorded_steps.ts";

/** How long an evaluation may block the event loop before it defers the remaining commands. */
const TIME_SLICE_MS = 50;

export type Command = UpdateRequest | TransactionRequest;

/** A command in a batch. */
export interface PendingUpdate {
  readonly request: Command;
  /** Aborts when the command no longer waits for this batch. */
  readonly signal: AbortSignal;
}

/** One for each command. A deferred command was not evaluated, and joins the next batch. */
export type Results = (CommandResult | { status: "deferred" })[];

/** The outcome of some commands, all of which have taken effect or are known not to. */
export interface Decided {
  /** The state of each key after the last command. */
  committed: ReadonlyMap<string, Entry>;
  results: Results;
  /** How many replicas have acknowledged each new state, or 0 if nothing was written. */
  acked: number;
  /** The keys that another node is changing too. */
  contendedKeys: ReadonlySet<string>;
}

export function keysOf(command: Command): readonly string[] {
  return "steps" in command ? command.keys : [command.key];
}

/** Returns each key of some commands once, in their order. */
export function keysOfAll(commands: readonly PendingUpdate[]): readonly string[] {
  const { request } = commands[0] as PendingUpdate;
  return commands.length === 1 && !("steps" in request)
    ? [request.key]
    : [...new Set(commands.flatMap((command) => keysOf(command.request)))];
}

/** A transaction probably writes if it has only steps that do. */
export function likelyEffectOf(command: Command): LikelyEffect | undefined {
  if (!("steps" in command) || typeof command.steps === "function") {
    return command.likelyEffect;
  }
  return command.steps.every(({ likelyEffect }) => likelyEffect === "write") ? "write" : undefined;
}

/**
 * Evaluates commands one after the other.
 *
 * @param options.stopsAtChange defers the commands after the first that is applied. Default: false.
 */
export function evaluateAll(
  states: KeyStates,
  commands: readonly PendingUpdate[],
  { stopsAtChange = false }: { stopsAtChange?: boolean } = {},
): Results {
  let startedAt = performance.now();
  let isOver = false;
  let processedBytes = 0;
  // The signals of the runs in which a command was refused. Its client will send it again, and the
  // rest of its run must not take effect before that (update.ts withdraws it).
  let interrupted: Set<AbortSignal> | undefined;

  return commands.map(({ request, signal }): Results[number] => {
    // Skip a command whose client has given up: the state may include that client's later writes,
    // which the command would overwrite. Also defer commands beyond the round's size or time limit.
    if (signal.aborted || isOver || interrupted?.has(signal) === true) {
      return { status: "deferred" };
    }

    const ownStates = keysOf(request).map((key) => states.get(key) as KeyState);
    const [first] = ownStates as [KeyState];
    const hadParsed = first.hasParsedDocument;
    const result = evaluateAtMostOnce(request, ownStates, states);
    if (result.status === "refused" && request.send?.isFollowed === true) {
      interrupted ??= new Set();
      interrupted.add(signal);
    }

    if (!hadParsed && first.hasParsedDocument) {
      // Restart the time slice after the first patch has parsed the document. Parsing a large one
      // could otherwise use up the slice, and each patch would need its own round.
      startedAt = performance.now();
    }
    processedBytes += ownStates.reduce((sum, state) => sum + state.takeProcessedBytes(), 0);
    isOver =
      processedBytes > MAX_MESSAGE_BYTES ||
      performance.now() - startedAt > TIME_SLICE_MS ||
      (stopsAtChange && isApplied(result));
    return result;
  });
}

/** @param ownStates the states of the command's keys */
function evaluateAtMostOnce(
  request: Command,
  ownStates: readonly KeyState[],
  states: KeyStates,
): CommandResult {
  const { send } = request;
  const [first] = ownStates as [KeyState];
  const isTransaction = "steps" in request;
  const evaluate = () => (isTransaction ? evaluateSteps(request, states) : first.update(request));
  if (send === undefined || first.receipts === undefined) {
    return evaluate();
  }

  // Look on every key, because an earlier send may have had other keys, or another order.
  const holders = receiptHoldersOf(ownStates);
  let refusal: DndError | undefined;
  for (const state of ownStates) {
    const lookup = (state.receipts as Receipts).lookUp(send);
    if (lookup.kind === "repeat") {
      const response = isTransaction
        ? { outcome: replaySteps(request, lookup.response, states), entry: first.entry }
        : replayResponse(send, lookup.response, first.entry);
      return { status: "repeated", ...response };
    }
    if (lookup.kind !== "new" && holders.includes(state)) {
      refusal ??= refusalOf(state.entry.key, send, lookup, state.clock.now());
    }
  }
  if (refusal !== undefined) {
    return first.refuse(refusal);
  }

  const result = evaluate();
  if (result.status === "refused" || (result.status === "unchanged" && !needsReceipt(send))) {
    return result;
  }
  const response = isTransaction ? recordSteps(send, result.outcome) : recordResponse(send, result);
  holders.forEach((state) => state.addReceipt(send, response));
  return result.status === "unchanged" ? { ...result, status: "recorded" } : result;
}

/**
 * Returns the keys that get a command's receipt. Every order of the same operations has the same
 * least key. The first key gets it too, because the protocol lets a member look only there.
 */
function receiptHoldersOf(ownStates: readonly KeyState[]): KeyState[] {
  const [first] = ownStates as [KeyState];
  const least = ownStates.reduce((a, b) => (b.entry.key < a.entry.key ? b : a));
  return least === first ? [least] : [least, first];
}

export function isApplied(result: Results[number] | undefined): boolean {
  return result?.status === "applied";
}

/** Whether a result is final only once a majority has accepted it. */
export function needsDecision(result: Results[number] | undefined): boolean {
  const status = result?.status;
  return status === "applied" || status === "recorded" || status === "repeated";
}

/** Whether a result reports a write, which is an earlier send's if it is `repeated`. */
export function reportsWrite(result: Results[number] | undefined): boolean {
  const isRepeatedWrite = result?.status === "repeated" && result.outcome.status === "fulfilled";
  return isApplied(result) || isRepeatedWrite;
}
