// Folds the updates of one key into shared consensus rounds, as group commit folds writes into one
// fsync. A node has one round per key in progress, and the updates that arrive in the meantime form
// the next. A hot key therefore costs a few rounds, however busy it is.
//
// A transaction waits in the queues of all its keys (key_queues.ts). The commands that share a key
// share a round (round.ts), even if they have several keys together. A counter that every
// transaction increments would otherwise limit them to one at a time.
//
// A batch is fixed before its first Prepare, and all of its results wait for its commit. Its
// updates are thus concurrent, and no client can tell that the states between them were never
// stored.
import { DndError, hasCode } from "@dnd/api";
import { DEFERRED } from "@dnd/async";
import type { NodeContext } from "../context.ts";
import { type Command, keysOf, keysOfAll } from "./evaluate.ts";
import { KeyQueues, type QueuedItem } from "./key_queues.ts";
import {
  type BatchResults,
  type CommittedResult,
  type RoundCommand,
  Rounds,
  type RoundTrace,
} from "./round.ts";

/** What a command needs of its client's request (gate/client_request.ts). */
export interface Requester {
  readonly trace: (RoundTrace & { recordQueuePosition?(position: number): void }) | undefined;
  /** Is called when the command has stopped waiting. It throws to refuse the command. */
  start(): void;
  /** Like `start`, before the command joins an overloaded queue. */
  shedIfRetryable(): void;
}

interface QueuedCommand extends RoundCommand, QueuedItem {
  readonly requester: Requester;
}

/** Commands that have left the queues of their keys together. */
export interface Batch {
  readonly commands: readonly QueuedCommand[];
  /** Each key once. */
  readonly keys: readonly string[];
  readonly signal: AbortSignal;
}

/** Starts the round of a batch once the node has the memory for it. */
type AdmitRound = (batch: Batch, round: () => Promise<BatchResults>) => Promise<BatchResults>;

/** A shared round with more keys looks up the sizes of their values before it loads them. */
const MAX_SMALL_ROUND_KEYS = 32;

/** The updates that this node coordinates, with one queue for each key that has any. */
export class UpdateQueue {
  readonly #rounds: Rounds;
  readonly #admit: AdmitRound;
  readonly #queues = new KeyQueues((commands: QueuedCommand[], signal) =>
    this.#runBatch(batchOf(commands, signal)),
  );

  constructor(context: NodeContext, admit: AdmitRound) {
    this.#rounds = new Rounds(context);
    this.#admit = admit;
  }

  /** @throws {DndError} with the outcome `unknown` if the update may still take effect */
  submit(request: Command, signal: AbortSignal, requester: Requester): Promise<CommittedResult> {
    const { trace } = requester;
    const keys = keysOf(request);
    const aheadCount = keys.reduce((most, key) => Math.max(most, this.#queues.countOf(key)), 0);
    if (aheadCount > 0) {
      trace?.recordQueuePosition?.(aheadCount);
    }

    const bytes = request.inputBytes ?? 0;
    const command = { request, keys, bytes, signal, requester, trace, proposer: undefined };
    return this.#queues.add(command).catch((cause: unknown) => {
      throw withOutcome(cause, command);
    });
  }

  #runBatch(batch: Batch): Promise<BatchResults> {
    return batch.commands.length > 1 && batch.keys.length > MAX_SMALL_ROUND_KEYS
      ? this.#runThoseThatFit(batch)
      : this.#run(batch);
  }

  /** Defers the commands that a round would defer only after placing intents on their keys. */
  async #runThoseThatFit({ commands, keys, signal }: Batch): Promise<BatchResults> {
    const count = await this.#rounds.countThatFit(commands, keys, signal);
    const results = await this.#run(batchOf(commands.slice(0, count), signal));
    return commands.map((_, position) => results[position] ?? DEFERRED);
  }

  /** Starts a round for the commands that their callers still want once their wait has ended. */
  #run(batch: Batch): Promise<BatchResults> {
    return this.#admit(batch, () =>
      this.#rounds.decideRest(batch.commands, refusalsOf(batch, "start"), batch.signal),
    );
  }
}

/** Asks the request of each command whether to go on. */
export function refusalsOf(
  { commands }: Batch,
  question: "start" | "shedIfRetryable",
): (Error | undefined)[] {
  return commands.map(({ requester }) => {
    try {
      requester[question]();
      return undefined;
    } catch (error) {
      return error as Error;
    }
  });
}

function batchOf(commands: readonly QueuedCommand[], signal: AbortSignal): Batch {
  return { commands, keys: keysOfAll(commands), signal };
}

/** Returns the error of a command, which says whether it may still take effect. */
function withOutcome(cause: unknown, command: QueuedCommand): unknown {
  const { request, signal, proposer } = command;
  const isInDoubt = proposer?.mayTakeEffect(command) === true;
  const outcome = isInDoubt ? "unknown" : "not-applied";
  if (signal.aborted && cause === signal.reason) {
    const action =
      "steps" in request ? "run the transaction" : `update ${JSON.stringify(request.key)}`;
    return new DndError("timeout", `Cannot ${action}: timed out`, { outcome });
  }

  const isRefusal = hasCode(cause, "too-many-requests") && !isInDoubt;
  return cause instanceof DndError && !isRefusal
    ? new DndError(cause.code, cause.message, { outcome })
    : cause;
}
