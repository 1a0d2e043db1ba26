// Folds the updates of one key into shared consensus rounds, as group commit folds writes into one
// fsync. A node has one round per key in progress, and the updates that arrive in the meantime form
// the next. A hot key therefore costs a few rounds, however busy it is.
//
// A transaction waits in the queues of all its keys (key_queues.ts). The commands that share a key
// share a round, which is a transaction itself if they have several keys together. A counter that
// every transaction increments would otherwise limit them to one at a time.
//
// A batch is fixed before its first Prepare, and all of its results wait for its commit. Its
// updates are thus concurrent, and no client can tell that the states between them were never
// stored.
import { DndError, hasCode } from "@dnd/api";
import { DEFERRED, type ItemResult, offAbort, onAbort } from "@dnd/async";
import {
  type Command,
  type Decided,
  keysOf,
  likelyEffectOf,
  type PendingUpdate,
} from "../atomic/evaluate.ts";
import { Proposer, type ProposerNode } from "../atomic/proposer.ts";
import { proposerNodeOf } from "../atomic/proposer_node.ts";
import { tryReadOnly } from "../atomic/read_only_update.ts";
import { needsReceipt } from "../atomic/recorded_response.ts";
import { countThatFit, KeyError, TwoPhaseCommit } from "../atomic/transaction/two_phase_commit.ts";
import { mapInChunks } from "../atomic/transaction/in_chunks.ts";
import type { CommittedResult } from "../atomic/update.ts";
import type { NodeContext } from "../context.ts";
import { One } from "../coordinator/policy/one.ts";
import { Strict } from "../coordinator/policy/strict.ts";
import { valueSizeOf } from "../replica/replica.ts";
import { isBlocked } from "./blocked.ts";
import type { Claim } from "./bulkhead.ts";
import type { ClientRequest } from "./client_request.ts";
import type { ConcurrencyLimits, RoundSize } from "./concurrency_limits.ts";
import { KeyQueues, type QueuedItem } from "./key_queues.ts";

interface QueuedCommand extends PendingUpdate, QueuedItem {
  /** Is asked whenever the update leaves a queue. */
  readonly clientRequest: ClientRequest;
  /** The proposer of its batch, once that has begun. */
  proposer?: Proposer | TwoPhaseCommit;
  /** Fails the update while its batch carries on. */
  abandon(reason: unknown): void;
}

/** A shared round with more keys looks up the sizes of their values before it loads them. */
const MAX_SMALL_ROUND_KEYS = 32;

type BatchResults = ItemResult<CommittedResult>[];

/** The updates that this node coordinates, with one queue for each key that has any. */
export class UpdateQueue {
  readonly #context: NodeContext;
  readonly #node: ProposerNode;
  readonly #limits: ConcurrencyLimits;
  readonly #queues = new KeyQueues((commands: QueuedCommand[]) => this.#runBatch(commands));

  constructor(context: NodeContext, limits: ConcurrencyLimits) {
    this.#context = context;
    this.#node = proposerNodeOf(context);
    this.#limits = limits;
  }

  /** @throws {DndError} with the outcome `unknown` if the update may still take effect */
  async submit(
    request: Command,
    signal: AbortSignal,
    clientRequest: ClientRequest,
  ): Promise<CommittedResult> {
    const keys = keysOf(request);
    const bytes = request.inputBytes ?? 0;
    const command: QueuedCommand = { request, keys, bytes, signal, clientRequest, abandon() {} };
    const aheadCount = Math.max(...keys.map((key) => this.#queues.countOf(key)));
    if (aheadCount > 0) {
      clientRequest.trace?.recordQueuePosition?.(aheadCount);
    }

    try {
      return await new Promise((resolve, reject) => {
        command.abandon = reject;
        this.#queues.add(command).then(resolve, reject);
      });
    } catch (cause) {
      const isInDoubt = command.proposer?.mayTakeEffect(command) === true;
      const outcome = isInDoubt ? "unknown" : "not-applied";
      if (signal.aborted && cause === signal.reason) {
        const action =
          "steps" in request ? "run the transaction" : `update ${JSON.stringify(keys[0])}`;
        const message = `Cannot ${action}: timed out`;
        throw new DndError("timeout", message, { outcome });
      }
      const isRefusal = hasCode(cause, "too-many-requests") && !isInDoubt;
      throw cause instanceof DndError && !isRefusal
        ? new DndError(cause.code, cause.message, { outcome })
        : cause;
    }
  }

  #runBatch(commands: QueuedCommand[]): Promise<BatchResults> {
    // If all commands share one abort signal, as is usual, reuse it. Creating one is expensive.
    const { signal } = commands[0] as QueuedCommand;
    return commands.every((command) => command.signal === signal)
      ? this.#run(commands, signal)
      : this.#runWhileAwaited(commands);
  }

  /**
   * Runs a batch until it ends or all its commands have aborted. A command that aborts earlier
   * fails on its own.
   */
  async #runWhileAwaited(commands: QueuedCommand[]): Promise<BatchResults> {
    const batch = new AbortController();
    const signals = new Set(commands.map(({ signal }) => signal));
    const handleAbort = () => {
      const aborted = commands.filter(({ signal }) => signal.aborted);
      if (aborted.length === commands.length) {
        // A wait for an intent fails with this reason, which the callers get.
        batch.abort(new DndError("timeout", "Timed out waiting for the transaction on a key"));
      } else {
        aborted.forEach((command) => command.abandon(command.signal.reason));
      }
    };
    signals.forEach((signal) => onAbort(signal, handleAbort));

    try {
      return await this.#run(commands, batch.signal);
    } finally {
      signals.forEach((signal) => offAbort(signal, handleAbort));
    }
  }

  #run(commands: QueuedCommand[], signal: AbortSignal): Promise<BatchResults> {
    const keys = keysOfAll(commands);
    return commands.length > 1 && keys.length > MAX_SMALL_ROUND_KEYS
      ? this.#runThoseThatFit(commands, keys, signal)
      : this.#runRound(commands, keys, signal);
  }

  /**
   * Defers the commands that a round would defer only after loading their keys and placing intents.
   */
  async #runThoseThatFit(
    commands: QueuedCommand[],
    keys: readonly string[],
    signal: AbortSignal,
  ): Promise<BatchResults> {
    const sizes = await measure(this.#context, keys, signal);
    const fitting = commands.slice(
      0,
      countThatFit(commands, (key) => sizes.get(key) ?? 0),
    );
    const results = await this.#runRound(fitting, keysOfAll(fitting), signal);
    return commands.map((_, position) => results[position] ?? DEFERRED);
  }

  #runRound(
    commands: QueuedCommand[],
    keys: readonly string[],
    signal: AbortSignal,
  ): Promise<BatchResults> {
    const context = this.#context;
    const size: RoundSize = {
      keys,
      inputBytes: commands.map(({ bytes }) => bytes),
      documentCount: commands.filter(
        ({ request }) => "change" in request && request.returnsDocument,
      ).length,
      async measureValue() {
        const sizes = await measure(context, keys, signal);
        return [...sizes.values()].reduce((sum, bytes) => sum + bytes, 0);
      },
    };
    const claim: Claim = {
      signal,
      inputBytes: size.inputBytes.reduce((sum, bytes) => sum + bytes, 0),
      isBlocked: (stage) =>
        keys.some((key) => isBlocked(context, key, { kind: "update", level: "quorum" }, stage)),
      onOverload() {
        // The commands share one place in the queue, so give it up only if none of them wants it.
        const refusals = commands.map((command) => refusalOf(command, "shedIfRetryable"));
        if (!refusals.includes(undefined)) {
          throw refusals[0] as Error;
        }
      },
    };
    return this.#limits.runRound(size, () => this.#start(commands, signal), claim);
  }

  /** Decides the commands that their callers still want, now that their wait has ended. */
  #start(commands: QueuedCommand[], signal: AbortSignal): Promise<BatchResults> {
    const refusals = commands.map((command) => refusalOf(command, "start"));
    return this.#decideRest(commands, refusals, signal);
  }

  /**
   * Decides the commands that have no failure. If some keys fail, the other commands start again in
   * the same batch. In a new one, they could meet newcomers with such keys forever.
   */
  async #decideRest(
    commands: readonly QueuedCommand[],
    failures: readonly (Error | undefined)[],
    signal: AbortSignal,
  ): Promise<BatchResults> {
    const rest = commands.filter((_, position) => failures[position] === undefined);
    if (rest.length === 0) {
      return failures as Error[];
    }

    const results = await this.#decide(rest, signal).then(
      (decided) => {
        decided.results.filter(isOverdue).forEach(() => this.#context.events.emit("overdueWrite"));
        return resultsOf(rest, decided);
      },
      (error: unknown) => this.#decideRest(rest, failuresOf(rest, error), signal),
    );
    return failures.map((failure) => failure ?? (results.shift() as BatchResults[number]));
  }

  async #decide(commands: readonly QueuedCommand[], signal: AbortSignal): Promise<Decided> {
    const onIntentWait = (key: string, ended: Promise<unknown>) =>
      commands.forEach(({ clientRequest }) => clientRequest.trace?.recordLockWait?.(key, ended));
    const trace = { recordLockWait: onIntentWait };
    const replicas = new Strict(this.#context, { level: "quorum", signal, trace });
    const key = commands[0]?.keys[0] as string;
    const hasOneKey = commands.every(({ keys }) => keys.length === 1 && keys[0] === key);

    // Try to decide the batch with a quorum read, which can neither find nor leave a receipt.
    const isLikelyWrite = commands.some(({ request }) => likelyEffectOf(request) === "write");
    const needsReceipts = commands.some(({ request }) => needsReceipt(request.send));
    if (hasOneKey && !isLikelyWrite && !needsReceipts) {
      const decided = await tryReadOnly(replicas, key, commands, this.#node.clock);
      if (decided !== undefined) {
        return decided;
      }
    }

    const onRetry = () => {
      for (const { request, clientRequest } of commands) {
        clientRequest.trace?.recordConflict?.();
        if ("steps" in request) {
          this.#context.events.emit("transactionConflict");
        }
      }
    };
    const options = { signal, onRetry, onIntentWait };
    const proposer = hasOneKey
      ? new Proposer(this.#node, replicas, key, commands, options)
      : new TwoPhaseCommit(this.#node, replicas, commands, options);
    commands.forEach((command) => (command.proposer = proposer));
    return proposer.decide();
  }
}

function keysOfAll(commands: readonly QueuedCommand[]): string[] {
  return [...new Set(commands.flatMap(({ keys }) => keys))];
}

/**
 * Looks up the size of each key's value. A replica needs the header for the round anyway, and then
 * finds it in its cache. A failed lookup is left out: the round reports the error if it persists.
 */
async function measure(
  context: NodeContext,
  keys: readonly string[],
  signal: AbortSignal,
): Promise<Map<string, number>> {
  const replicas = new One(context, { level: "one", signal });
  const found = await mapInChunks(keys, (chunk) =>
    replicas.lookUp(chunk, "version").map((lookup) => lookup.catch(() => undefined)),
  );
  const records = found.flatMap((each) => each?.record ?? []);
  return new Map(records.map((record) => [record.key, valueSizeOf(record)]));
}

function resultsOf(commands: readonly QueuedCommand[], decided: Decided): BatchResults {
  const { committed, results, acked, contendedKeys } = decided;
  for (const { keys, clientRequest } of commands) {
    const sizes = keys.map((key) => committed.get(key)?.value?.length ?? 0);
    clientRequest.trace?.recordValue?.(sizes.reduce((sum, bytes) => sum + bytes, 0));
  }
  return results.map((result) =>
    result.status === "deferred" ? DEFERRED : { committed, acked, contendedKeys, ...result },
  );
}

/** A command is refused either by its ticket, or because its idempotency key is outdated. */
function isOverdue(result: Decided["results"][number]): boolean {
  return (
    result.status === "refused" &&
    !hasCode((result.outcome as PromiseRejectedResult).reason, "outdated")
  );
}

/** Fails the commands of a round, except those that need none of the keys that have failed. */
function failuresOf(commands: readonly QueuedCommand[], error: unknown): (Error | undefined)[] {
  const toError = (cause: unknown) => (cause instanceof Error ? cause : new Error(String(cause)));
  if (!(error instanceof KeyError)) {
    return commands.map(() => toError(error));
  }
  return commands.map(({ keys }) => {
    const failedKey = keys.find((key) => error.causes.has(key));
    return failedKey === undefined ? undefined : toError(error.causes.get(failedKey));
  });
}

/** Asks an update's request whether to go on. */
function refusalOf(
  { clientRequest }: QueuedCommand,
  step: "start" | "shedIfRetryable",
): Error | undefined {
  try {
    clientRequest[step]();
    return undefined;
  } catch (error) {
    return error as Error;
  }
}
