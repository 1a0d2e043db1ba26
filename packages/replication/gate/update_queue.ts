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
import type { UpdateRequest } from "../atomic/change.ts";
import type { Decided, PendingUpdate } from "../atomic/evaluate.ts";
import { Proposer, type ProposerNode } from "../atomic/proposer.ts";
import { proposerNodeOf } from "../atomic/proposer_node.ts";
import { tryReadOnly } from "../atomic/read_only_update.ts";
import { needsReceipt } from "../atomic/recorded_response.ts";
import type { CommittedResult } from "../atomic/update.ts";
import type { NodeContext } from "../context.ts";
import { One } from "../coordinator/policy/one.ts";
import { Strict } from "../coordinator/policy/strict.ts";
import { valueSizeOf } from "../replica/replica.ts";
import { isBlocked } from "./blocked.ts";
import type { Claim } from "./bulkhead.ts";
import type { ClientRequest } from "./client_request.ts";
import type { ConcurrencyLimits, RoundSize } from "./concurrency_limits.ts";

/** More than a server buffers for all its clients, so that only an embedded caller can reach it. */
const MAX_QUEUED_BYTES = 256 * 1024 * 1024;

interface QueuedCommand extends PendingUpdate {
  /** Is asked whenever the update leaves a queue. */
  readonly clientRequest: ClientRequest;
  /** The proposer of its batch, once that has begun. */
  proposer?: Proposer;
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
  readonly #node: ProposerNode;
  readonly #limits: ConcurrencyLimits;
  readonly #queues = new InFlightMap<string, KeyQueue>();

  constructor(context: NodeContext, limits: ConcurrencyLimits) {
    this.#context = context;
    this.#node = proposerNodeOf(context);
    this.#limits = limits;
  }

  /** @throws {DndError} with the outcome `unknown` if the update may still take effect */
  async submit(
    request: UpdateRequest,
    signal: AbortSignal,
    clientRequest: ClientRequest,
  ): Promise<CommittedResult> {
    const command: QueuedCommand = { request, signal, clientRequest, abandon: () => {} };

    try {
      return await new Promise((resolve, reject) => {
        command.abandon = reject;
        this.#enqueue(command).then(resolve, reject);
      });
    } catch (cause) {
      const isInDoubt = command.proposer?.mayTakeEffect(command) === true;
      const outcome = isInDoubt ? "unknown" : "not-applied";
      if (signal.aborted && cause === signal.reason) {
        const message = `Cannot update ${JSON.stringify(request.key)}: timed out`;
        throw new DndError("timeout", message, { outcome });
      }
      const isRefusal = hasCode(cause, "too-many-requests") && !isInDoubt;
      throw cause instanceof DndError && !isRefusal
        ? new DndError(cause.code, cause.message, { outcome })
        : cause;
    }
  }

  async #enqueue(command: QueuedCommand): Promise<CommittedResult> {
    const { key } = command.request;
    const queue = this.#queues.get(key) ?? this.#createQueue(key);
    if (queue.pendingCount > 0) {
      command.clientRequest.trace?.recordQueuePosition?.(queue.pendingCount);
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
    const context = this.#context;
    const size: RoundSize = {
      inputBytes: commands.map(({ request }) => request.inputBytes ?? 0),
      documentCount: commands.filter(({ request }) => request.returnsDocument).length,
      // A replica needs the header for the round anyway, and then finds it in its cache. If the
      // lookup fails, assume a small value: the round reports the error if it persists.
      async measureValue() {
        const [lookup] = new One(context, { level: "one", signal }).lookUp([key], "version");
        const record = await lookup?.then(
          (found) => found.record,
          () => undefined,
        );
        return record === undefined ? 0 : valueSizeOf(record);
      },
    };
    const claim: Claim = {
      signal,
      inputBytes: size.inputBytes.reduce((sum, bytes) => sum + bytes, 0),
      isBlocked: (stage) => isBlocked(context, key, { kind: "update", level: "quorum" }, stage),
      onOverload() {
        // The commands share one place in the queue, so give it up only if none of them wants it.
        const refusals = commands.map((command) => refusalOf(command, "shedIfRetryable"));
        if (!refusals.includes(undefined)) {
          throw refusals[0] as Error;
        }
      },
    };
    return this.#limits.runRound(size, () => this.#start(key, commands, signal), claim);
  }

  /** Decides the commands that their callers still want, now that their wait has ended. */
  async #start(key: string, commands: QueuedCommand[], signal: AbortSignal): Promise<BatchResults> {
    const refusals = commands.map((command) => refusalOf(command, "start"));
    const wanted = commands.filter((_, position) => refusals[position] === undefined);
    if (wanted.length === 0) {
      return refusals as Error[];
    }

    const {
      entry: committed,
      results,
      acked,
      isContended,
    } = await this.#decide(key, wanted, signal);
    for (const { clientRequest } of wanted) {
      clientRequest.trace?.recordValue?.(committed.value?.length ?? 0);
    }
    const decided = results.map((result) =>
      result.status === "deferred" ? DEFERRED : { committed, acked, isContended, ...result },
    );
    return refusals.map((refusal) => refusal ?? (decided.shift() as BatchResults[number]));
  }

  async #decide(
    key: string,
    commands: readonly QueuedCommand[],
    signal: AbortSignal,
  ): Promise<Decided> {
    const replicas = new Strict(this.#context, { level: "quorum", signal });

    // Try to decide the batch with a quorum read, which can neither find nor leave a receipt.
    const isLikelyWrite = commands.some(({ request }) => request.likelyEffect === "write");
    const needsReceipts = commands.some(({ request }) => needsReceipt(request.copy));
    if (!isLikelyWrite && !needsReceipts) {
      const decided = await tryReadOnly(replicas, key, commands, this.#node.clock);
      if (decided !== undefined) {
        return decided;
      }
    }

    const onRetry = () =>
      commands.forEach(({ clientRequest }) => clientRequest.trace?.recordConflict?.());
    const proposer = new Proposer(this.#node, replicas, key, commands, { signal, onRetry });
    commands.forEach((command) => (command.proposer = proposer));
    return proposer.decide();
  }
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
