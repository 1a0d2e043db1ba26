// Folds the updates of one key into shared consensus rounds, as group commit folds writes into one
// fsync. A node has one round per key in progress, and the updates that arrive in the meantime form
// the next. A hot key therefore costs a few rounds, however busy it is.
//
// A batch is fixed before its first Prepare, and all of its results wait for its commit. Its
// updates are thus concurrent, and no client can tell that the states between them were never
// stored.
import { DndError, hasCode } from "@dnd/api";
import {
  batched,
  type BatchQueue,
  DEFERRED,
  InFlightMap,
  type ItemResult,
  offAbort,
  onAbort,
} from "@dnd/async";
import type { Entry } from "@dnd/protocol";
import type { Claim } from "../gate/bulkhead.ts";
import type { ClientRequest } from "../gate/client_request.ts";
import type { RoundSize } from "../gate/concurrency_limits.ts";
import type { NodeContext } from "../context.ts";
import { isBlocked } from "../coordinator/blocked.ts";
import { atLevel } from "../coordinator/levels.ts";
import { findCurrent } from "../coordinator/read.ts";
import { valueSizeOf } from "../replica/replica.ts";
import type { UpdateRequest } from "./change.ts";
import type { PendingUpdate, CommandResult, Decided } from "./evaluate.ts";
import { propose } from "./proposer.ts";
import { tryReadOnly } from "./read_only_update.ts";
import { needsReceipt } from "./recorded_response.ts";

/** More than a server buffers for all its clients, so that only an embedded caller can reach it. */
const MAX_QUEUED_BYTES = 256 * 1024 * 1024;

/** The result of one update, and the commit that it was part of. */
export interface CommittedResult extends CommandResult {
  committed: Entry;
  acked: number;
}

interface SubmitOptions {
  signal: AbortSignal;
  /** Is asked whenever the update leaves a queue. Default: the update is never refused. */
  clientRequest?: ClientRequest | undefined;
}

interface QueuedCommand extends PendingUpdate, Omit<SubmitOptions, "signal"> {
  /** Fails the update while its batch carries on. */
  abandon(reason: unknown): void;
}

interface KeyQueue {
  enqueue: BatchQueue<QueuedCommand, CommittedResult>;
  /** The commands that are waiting or in progress. */
  pendingCount: number;
}

type BatchResults = ItemResult<CommittedResult>[];

/** The updates that this node coordinates, with one queue for each key that has any. */
export class UpdateQueue {
  readonly #context: NodeContext;
  readonly #queues = new InFlightMap<string, KeyQueue>();

  constructor(context: NodeContext) {
    this.#context = context;
  }

  /** @throws {DndError} with the outcome `unknown` if the update may still take effect */
  async submit(request: UpdateRequest, options: SubmitOptions): Promise<CommittedResult> {
    const { signal } = options;
    const command: QueuedCommand = { request, wasProposed: false, abandon: () => {}, ...options };

    try {
      return await new Promise((resolve, reject) => {
        command.abandon = reject;
        this.#enqueue(command).then(resolve, reject);
      });
    } catch (cause) {
      const outcome = command.wasProposed ? "unknown" : "not-applied";
      if (signal.aborted && cause === signal.reason) {
        const message = `Cannot update ${JSON.stringify(request.key)}: timed out`;
        throw new DndError("timeout", message, { outcome });
      }
      const isRefusal = hasCode(cause, "too-many-requests") && !command.wasProposed;
      throw cause instanceof DndError && !isRefusal
        ? new DndError(cause.code, cause.message, { outcome })
        : cause;
    }
  }

  async #enqueue(command: QueuedCommand): Promise<CommittedResult> {
    const { key } = command.request;
    const queue = this.#queues.get(key) ?? this.#createQueue(key);
    if (queue.pendingCount > 0) {
      command.clientRequest?.trace?.recordQueuePosition?.(queue.pendingCount);
    }
    queue.pendingCount++;

    try {
      return await queue.enqueue(command, { signal: command.signal });
    } finally {
      if (--queue.pendingCount === 0) {
        this.#queues.delete(key);
      }
    }
  }

  #createQueue(key: string): KeyQueue {
    const enqueue = batched((commands: QueuedCommand[]) => this.#runBatch(key, commands), {
      name: "the queue of the key",
      sizeOf: ({ request }) => request.inputBytes ?? 0,
      maxQueuedBytes: MAX_QUEUED_BYTES,
    });
    const queue: KeyQueue = { enqueue, pendingCount: 0 };
    this.#queues.set(key, queue);
    return queue;
  }

  #runBatch(key: string, commands: QueuedCommand[]): Promise<BatchResults> {
    // If all commands share one abort signal, as is usual, reuse it. Creating one is expensive.
    const { signal } = commands[0] as QueuedCommand;
    return commands.every((command) => command.signal === signal)
      ? this.#run(key, commands, signal)
      : this.#runWhileAwaited(key, commands);
  }

  /**
   * Runs a batch until it ends or all its commands have aborted. A command that aborts earlier
   * fails on its own.
   */
  async #runWhileAwaited(key: string, commands: QueuedCommand[]): Promise<BatchResults> {
    const batch = new AbortController();
    const signals = new Set(commands.map(({ signal }) => signal));
    const handleAbort = () => {
      const aborted = commands.filter(({ signal }) => signal.aborted);
      if (aborted.length === commands.length) {
        batch.abort();
      } else {
        aborted.forEach((command) => command.abandon(command.signal.reason));
      }
    };
    signals.forEach((signal) => onAbort(signal, handleAbort));

    try {
      return await this.#run(key, commands, batch.signal);
    } finally {
      signals.forEach((signal) => offAbort(signal, handleAbort));
    }
  }

  #run(key: string, commands: QueuedCommand[], signal: AbortSignal): Promise<BatchResults> {
    const size: RoundSize = {
      inputBytes: commands.map(({ request }) => request.inputBytes ?? 0),
      documentCount: commands.filter(({ request }) => request.returnsDocument).length,
      // A replica needs the header for the round anyway, and then finds it in its cache. If the
      // lookup fails, assume a small value: the round reports the error if it persists.
      measureValue: () =>
        findCurrent(this.#context, key, atLevel("one", signal)).then(
          (record) => (record === undefined ? 0 : valueSizeOf(record)),
          () => 0,
        ),
    };
    // Exempt a round with a proposed command from the allowance, because it cannot be refused.
    const mayBeRefused = !commands.some(({ wasProposed }) => wasProposed);
    const claim: Claim = {
      signal,
      inputBytes: mayBeRefused ? size.inputBytes.reduce((sum, bytes) => sum + bytes, 0) : 0,
      isBlocked: (stage) =>
        isBlocked(this.#context, { key, kind: "update", level: "quorum" }, stage),
      onOverload() {
        // The commands share one place in the queue, so give it up only if none of them wants it.
        const refusals = commands.map((command) => refusalOf(command, "shedIfRetryable"));
        if (!refusals.includes(undefined)) {
          throw refusals[0] as Error;
        }
      },
    };
    return this.#context.limits.runRound(size, () => this.#start(key, commands, signal), claim);
  }

  /** Decides the commands that their callers still want, now that their wait has ended. */
  async #start(key: string, commands: QueuedCommand[], signal: AbortSignal): Promise<BatchResults> {
    const refusals = commands.map((command) => refusalOf(command, "start"));
    const wanted = commands.filter((_, position) => refusals[position] === undefined);
    if (wanted.length === 0) {
      return refusals as Error[];
    }

    const { entry: committed, results, acked } = await this.#decide(key, wanted, signal);
    for (const { clientRequest } of wanted) {
      clientRequest?.trace?.recordValue?.(committed.value?.length ?? 0);
    }
    const decided = results.map((result) =>
      result.status === "deferred" ? DEFERRED : { committed, acked, ...result },
    );
    return refusals.map((refusal) => refusal ?? (decided.shift() as BatchResults[number]));
  }

  async #decide(
    key: string,
    commands: readonly QueuedCommand[],
    signal: AbortSignal,
  ): Promise<Decided> {
    // Try to decide the batch with a quorum read, which can neither find nor leave a receipt.
    const isLikelyWrite = commands.some(({ request }) => request.likelyEffect === "write");
    const needsReceipts = commands.some(({ request }) => needsReceipt(request.copy));
    if (!isLikelyWrite && !needsReceipts) {
      const decided = await tryReadOnly(this.#context, key, commands, signal);
      if (decided !== undefined) {
        return decided;
      }
    }

    const onContention = () =>
      commands.forEach(({ clientRequest }) => clientRequest?.markContended());
    const onRetry = () => {
      onContention();
      commands.forEach(({ clientRequest }) => clientRequest?.trace?.recordConflict?.());
    };
    return propose(this.#context, key, commands, signal, { onRetry, onContention });
  }
}

/** Asks an update's request whether to go on, unless it has been proposed and may take effect. */
function refusalOf(
  { clientRequest, wasProposed }: QueuedCommand,
  step: "start" | "shedIfRetryable",
): Error | undefined {
  try {
    if (!wasProposed) {
      clientRequest?.[step]();
    }
    return undefined;
  } catch (error) {
    return error as Error;
  }
}
