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
import { type Command, keysOf } from "./evaluate.ts";
import { KeyQueues, type QueuedItem } from "./key_queues.ts";
import type { CommittedResult, Requester, RoundCommand, Rounds } from "./round.ts";

type QueuedCommand = RoundCommand & QueuedItem;

/** The updates that this node coordinates, with one queue for each key that has any. */
export class UpdateQueue {
  readonly #queues: KeyQueues<QueuedCommand, CommittedResult>;

  constructor(rounds: Rounds) {
    this.#queues = new KeyQueues((commands, signal) => rounds.run(commands, signal));
  }

  /** @throws {DndError} with the outcome `unknown` if the update may still take effect */
  submit(request: Command, signal: AbortSignal, requester: Requester): Promise<CommittedResult> {
    const keys = keysOf(request);
    const aheadCount = keys.reduce((most, key) => Math.max(most, this.#queues.countOf(key)), 0);
    if (aheadCount > 0) {
      requester.trace?.recordQueuePosition?.(aheadCount);
    }

    const bytes = request.inputBytes ?? 0;
    const command = { request, keys, bytes, signal, requester, proposer: undefined };
    return this.#queues.add(command).catch((cause: unknown) => {
      throw withOutcome(cause, command);
    });
  }
}

/** Returns the error of a command, which says whether it may still take effect. */
function withOutcome(cause: unknown, command: RoundCommand): unknown {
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
