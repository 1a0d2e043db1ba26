// Fits a batch of commands into a round, chooses how that is decided, and hands out the results:
//
//     one key, probably unchanged    a quorum read          read_only_update.ts
//     one key                        Paxos                  proposer.ts
//     several keys                   a two-phase commit     transaction/two_phase_commit.ts
//
// Only the keys of the whole batch count. A transaction on one key is thus decided by Paxos, and an
// update by a two-phase commit if it shares its round with a transaction on more keys.
import { hasCode } from "@dnd/api";
import { DEFERRED, type ItemResult } from "@dnd/async";
import type { NodeContext } from "../context.ts";
import type { IntentWaitTrace } from "../coordinator/exchange/levels.ts";
import { lookUp } from "../coordinator/lookup.ts";
import { StrictReplicas } from "../coordinator/strict_replicas.ts";
import { valueSizeOf } from "../replica/replica.ts";
import { type Decided, keysOfAll, likelyEffectOf, type PendingUpdate } from "./evaluate.ts";
import type { CommandResult } from "./key_state.ts";
import { Proposer, type ProposerNode } from "./proposer.ts";
import { proposerNodeOf } from "./proposer_node.ts";
import { tryReadOnly } from "./read_only_update.ts";
import { needsReceipt } from "./recorded_response.ts";
import { countThatFit } from "./transaction/decision.ts";
import { KeyError, mapInChunks } from "./transaction/in_chunks.ts";
import { TwoPhaseCommit } from "./transaction/two_phase_commit.ts";

/** The part of a request's trace (gate/client_request.ts) that a round reports to. */
export interface RoundTrace extends IntentWaitTrace {
  /** Records that an update has joined the queue of its key, behind this many others. */
  recordQueuePosition?(position: number): void;
  /** Records that an update starts over, because its round has lost to another node's. */
  recordConflict?(): void;
  /** Records the size of a value that the request has sent, read or updated. */
  recordValue?(bytes: number): void;
}

/** What a command needs of its client's request (gate/client_request.ts). */
export interface Requester {
  readonly trace: RoundTrace | undefined;
  /** Is called when the command has stopped waiting. It throws to refuse the command. */
  start(): void;
  /** These two decide how the round waits for its share of memory (gate/fair_queue.ts). */
  readonly clientId: string | object | undefined;
  joinQueue(queue: { isStanding: boolean }): number;
}

export interface RoundCommand extends PendingUpdate {
  readonly keys: readonly string[];
  readonly bytes: number;
  readonly requester: Requester;
  /** The proposer of its round, once that has begun. */
  proposer: Proposer | TwoPhaseCommit | undefined;
}

/** The result of one command, and the round that it was part of. */
export interface CommittedResult extends CommandResult {
  round: Omit<Decided, "results">;
}

type BatchResults = ItemResult<CommittedResult>[];

/** Commands that have left the queues of their keys together. */
export interface Batch {
  readonly commands: readonly RoundCommand[];
  /** Each key once. */
  readonly keys: readonly string[];
  readonly signal: AbortSignal;
}

/** Starts the round of a batch once the node has the memory for it. */
type AdmitRound = (batch: Batch, round: () => Promise<BatchResults>) => Promise<BatchResults>;

/** A shared round with more keys looks up the sizes of their values before it loads them. */
const MAX_SMALL_ROUND_KEYS = 32;

export class Rounds {
  readonly #context: NodeContext;
  readonly #node: ProposerNode;
  readonly #admit: AdmitRound;

  constructor(context: NodeContext, admit: AdmitRound) {
    this.#context = context;
    this.#node = proposerNodeOf(context);
    this.#admit = admit;
  }

  run(commands: readonly RoundCommand[], signal: AbortSignal): Promise<BatchResults> {
    const batch = batchOf(commands, signal);
    return commands.length > 1 && batch.keys.length > MAX_SMALL_ROUND_KEYS
      ? this.#runThoseThatFit(batch)
      : this.#start(batch);
  }

  /** Defers the commands that a round would defer only after placing intents on their keys. */
  async #runThoseThatFit({ commands, keys, signal }: Batch): Promise<BatchResults> {
    const sizes = await measureValues(this.#context, keys, signal);
    const sizeByKey = new Map(keys.map((key, at) => [key, sizes[at]]));
    const count = countThatFit(commands, (key) => sizeByKey.get(key) ?? 0);
    const results = await this.#start(batchOf(commands.slice(0, count), signal));
    return commands.map((_, position) => results[position] ?? DEFERRED);
  }

  /** Starts a round for the commands that their callers still want once their wait has ended. */
  #start(batch: Batch): Promise<BatchResults> {
    return this.#admit(batch, () =>
      this.#decideRest(batch.commands, refusalsOf(batch), batch.signal),
    );
  }

  /** Decides the commands that have no failure. */
  #decideRest(
    commands: readonly RoundCommand[],
    failures: readonly (Error | undefined)[],
    signal: AbortSignal,
  ): Promise<BatchResults> {
    const rest = commands.filter((_, position) => failures[position] === undefined);
    if (rest.length === 0) {
      return Promise.resolve(failures as Error[]);
    }

    const decided = this.#decide(rest, signal);
    return rest.length === commands.length
      ? decided
      : decided.then((results) =>
          failures.map((failure) => failure ?? (results.shift() as BatchResults[number])),
        );
  }

  async #decide(commands: readonly RoundCommand[], signal: AbortSignal): Promise<BatchResults> {
    const onIntentWait = (key: string, ended: Promise<unknown>) =>
      commands.forEach(({ requester }) => requester.trace?.recordIntentWait?.(key, ended));
    const trace = { recordIntentWait: onIntentWait };
    const replicas = new StrictReplicas(this.#context, { level: "quorum", signal, trace });
    const keys = keysOfAll(commands);
    const soleKey = keys.length === 1 ? keys[0] : undefined;

    try {
      if (soleKey !== undefined && commands.every(mayBeRead)) {
        const decided = await tryReadOnly(replicas, soleKey, commands, this.#node.clock);
        if (decided !== undefined) {
          return this.#resultsOf(commands, decided);
        }
      }

      const options = { signal, onRetry: () => this.#recordConflict(commands), onIntentWait };
      const proposer =
        soleKey === undefined
          ? new TwoPhaseCommit(this.#node, replicas, commands, options)
          : new Proposer(this.#node, replicas, soleKey, commands, options);
      commands.forEach((command) => (command.proposer = proposer));
      return this.#resultsOf(commands, await proposer.decide());
    } catch (error) {
      // If only some keys have failed, start the other commands again in the same batch. In a new
      // one, they could meet newcomers with such keys forever.
      return this.#decideRest(commands, failuresOf(commands, error), signal);
    }
  }

  #recordConflict(commands: readonly RoundCommand[]): void {
    for (const { request, requester } of commands) {
      requester.trace?.recordConflict?.();
      if ("steps" in request) {
        this.#context.events.emit("transactionConflict");
      }
    }
  }

  #resultsOf(commands: readonly RoundCommand[], round: Decided): BatchResults {
    const addSize = (sum: number, key: string) =>
      sum + (round.committed.get(key)?.value?.length ?? 0);
    for (const { keys, requester } of commands) {
      requester.trace?.recordValue?.(keys.reduce(addSize, 0));
    }

    return round.results.map((result) => {
      if (result.status === "deferred") {
        return DEFERRED;
      }
      const { status, outcome, entry } = result;
      // A command is refused either by its permit, or because its idempotency key is outdated.
      if (status === "refused" && !hasCode((outcome as PromiseRejectedResult).reason, "outdated")) {
        this.#context.events.emit("overdueWrite");
      }
      return { status, outcome, entry, round };
    });
  }
}

/** Asks the request of each command whether to go on. */
function refusalsOf({ commands }: Batch): (Error | undefined)[] {
  return commands.map(({ requester }) => {
    try {
      requester.start();
      return undefined;
    } catch (error) {
      return error as Error;
    }
  });
}

function batchOf(commands: readonly RoundCommand[], signal: AbortSignal): Batch {
  return { commands, keys: keysOfAll(commands), signal };
}

/**
 * Looks up the size of each key's value. A replica needs the header for the round anyway, and then
 * finds it in its cache. A failed lookup counts as 0: the round reports the error if it persists.
 */
export function measureValues(
  context: NodeContext,
  keys: readonly string[],
  signal: AbortSignal,
): Promise<number[]> {
  const consistency = { level: "one", signal } as const;
  const sizeOf = (key: string) =>
    lookUp(context, key, "version", consistency).then(
      ({ record }) => (record === undefined ? 0 : valueSizeOf(record)),
      () => 0,
    );
  return mapInChunks(keys, (chunk) => chunk.map(sizeOf));
}

/** Whether a quorum read may decide a command. It can neither find nor leave a receipt. */
function mayBeRead({ request }: RoundCommand): boolean {
  return likelyEffectOf(request) !== "write" && !needsReceipt(request.send);
}

/** Fails the commands of a round, except those that need none of the keys that have failed. */
function failuresOf(commands: readonly RoundCommand[], error: unknown): (Error | undefined)[] {
  const toError = (cause: unknown) => (cause instanceof Error ? cause : new Error(String(cause)));
  if (!(error instanceof KeyError)) {
    return commands.map(() => toError(error));
  }
  return commands.map(({ keys }) => {
    const failedKey = keys.find((key) => error.causes.has(key));
    return failedKey === undefined ? undefined : toError(error.causes.get(failedKey));
  });
}
