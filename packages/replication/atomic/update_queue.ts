// Folds the updates of one key into shared consensus rounds, as group commit folds writes into one
// fsync. A node has one round per key in progress, and the updates that arrive in the meantime form
// the next. A hot key therefore costs a few rounds, however busy it is.
//
// A batch is fixed before its first Prepare, and all of its results wait for its commit. Its
// updates are thus concurrent, and no client can tell that the states between them were never
// stored.
//
// Sloppy updates are folded in the same way, but in a queue of their own, so that they do not wait
// for a round that has no majority.
import { DndError } from "@dnd/api";
import {
  batched,
  type BatchQueue,
  DEFERRED,
  InFlightMap,
  type ItemResult,
  offAbort,
  onAbort,
  withTimeout,
} from "@dnd/async";
import { type Entry, partitionOf } from "@dnd/protocol";
import type { NodeContext } from "../context.ts";
import { hasResponsiveMajority } from "../coordinator/quorum.ts";
import type { UpdateRequest } from "./change.ts";
import type { PendingUpdate, CommandResult, Decided } from "./evaluate.ts";
import { propose } from "./proposer.ts";
import { tryReadOnly } from "./read_only_update.ts";
import { RoundBudget } from "./round_budget.ts";
import { sloppyUpdate } from "./sloppy_update.ts";

/** The result of one update, and the commit that it was part of. */
export interface CommittedResult extends CommandResult {
  committed: Entry;
  acked: number;
}

interface SubmitOptions {
  signal: AbortSignal;
  /** Whether the Prepare should briefly wait for the replicas beyond a majority. Default: false. */
  awaitsAllReplicas?: boolean;
  /** Moves the update to the sloppy queue. Absent if the update requires a majority. */
  fallBack?: () => void;
}

interface QueuedCommand extends PendingUpdate, Omit<SubmitOptions, "signal"> {
  /** Fails the update while its batch carries on. */
  abandon(reason: unknown): void;
}

interface KeyQueue {
  enqueue: BatchQueue<QueuedCommand, CommittedResult>;
  /** The commands that are waiting or in progress, the oldest first, with their results. */
  pending: Map<QueuedCommand, Promise<CommittedResult>>;
}

type RunBatch = (
  key: string,
  commands: readonly QueuedCommand[],
  signal: AbortSignal,
) => Promise<Decided>;

/** The updates that this node coordinates. */
export class UpdateQueue {
  readonly #context: NodeContext;
  readonly #rounds: KeyQueues;
  readonly #sloppy: KeyQueues;

  constructor(context: NodeContext) {
    this.#context = context;
    this.#rounds = new KeyQueues(context, (...batch) => this.#runRound(...batch));
    this.#sloppy = new KeyQueues(context, (...batch) => sloppyUpdate(context, ...batch));
  }

  /** @throws {DndError} with the outcome `unknown` if the update may still take effect */
  submit(request: UpdateRequest, options: SubmitOptions): Promise<CommittedResult> {
    return this.#rounds.submit(request, options);
  }

  /** Like {@linkcode submit}, but makes a sloppy update as soon as no majority is responsive. */
  submitWithFallback(request: UpdateRequest, signal: AbortSignal): Promise<CommittedResult> {
    if (!this.#canPropose(request.key)) {
      // First move the key's waiting updates to the sloppy queue. Their round could otherwise build
      // on the same state as this update, and one result would overwrite the other.
      this.#fallBack(request.key);
      return this.#sloppy.submit(request, { signal });
    }

    if (signal.aborted) {
      return this.submit(request, { signal });
    }

    const attempt = new AbortController();
    const endAttempt = () => attempt.abort();
    onAbort(signal, endAttempt);

    return new Promise<CommittedResult>((resolve, reject) => {
      const fallBack = () => {
        endAttempt();
        resolve(this.#sloppy.submit(request, { signal }));
      };
      const options = { signal: attempt.signal, awaitsAllReplicas: true, fallBack };
      this.#rounds.submit(request, options).then(resolve, reject);
    }).finally(() => offAbort(signal, endAttempt));
  }

  hasLargeValue(key: string): boolean {
    return this.#rounds.budget.has(key) || this.#sloppy.budget.has(key);
  }

  /** Whether a round can start now: a majority is responsive, and no peer's time is awaited. */
  #canPropose(key: string): boolean {
    const { map, placement } = this.#context;
    const awaitsSecondClock = map.clock.isAlone && placement.livePeers.length > 0;
    return !awaitsSecondClock && hasResponsiveMajority(this.#context, partitionOf(key));
  }

  async #runRound(
    key: string,
    commands: readonly QueuedCommand[],
    signal: AbortSignal,
  ): Promise<Decided> {
    if (commands.some(({ fallBack }) => fallBack !== undefined)) {
      // Wait for the key's sloppy updates that are still in progress from before the majority
      // returned. The round would otherwise miss them, and overwrite them. Ignoring an abort is
      // safe, because `propose` then reports the timeout.
      const sloppyUpdates = Promise.allSettled(this.#sloppy.pendingOf(key).values());
      await withTimeout(sloppyUpdates, { signal }).catch(() => {});
    }

    // Try to decide the batch with a quorum read, unless an update waits for all replicas. Such an
    // update must see a write at `w=one` that only a minority has, which the read could miss.
    const awaitsAllReplicas = commands.some((command) => command.awaitsAllReplicas);
    if (!awaitsAllReplicas && !commands.some(({ request }) => request.alwaysChanges)) {
      const decided = await tryReadOnly(this.#context, key, commands, signal);
      if (decided !== undefined) {
        return decided;
      }
    }

    return propose(this.#context, key, commands, signal, {
      awaitsAllReplicas,
      onNoMajority: () => this.#fallBack(key),
    });
  }

  #fallBack(key: string): void {
    for (const { wasProposed, signal, fallBack } of this.#rounds.pendingOf(key).keys()) {
      // An update that has been proposed must not fall back. Another round may still finish its
      // proposal, and it would then be applied twice.
      if (!wasProposed && !signal.aborted) {
        fallBack?.();
      }
    }
  }
}

/** One queue for each key that has updates in progress. */
class KeyQueues {
  readonly #run: RunBatch;
  readonly budget = new RoundBudget();
  readonly #queues = new InFlightMap<string, KeyQueue>();

  constructor(context: NodeContext, run: RunBatch) {
    this.#run = (key, commands, signal) =>
      this.budget.run(context, key, signal, () => run(key, commands, signal));
  }

  pendingOf(key: string): ReadonlyMap<QueuedCommand, Promise<CommittedResult>> {
    return this.#queues.get(key)?.pending ?? new Map();
  }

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
      throw cause instanceof DndError
        ? new DndError(cause.code, cause.message, { outcome })
        : cause;
    }
  }

  async #enqueue(command: QueuedCommand): Promise<CommittedResult> {
    const { key } = command.request;
    const { enqueue, pending } = this.#queues.get(key) ?? this.#createQueue(key);
    const result = enqueue(command, { signal: command.signal });
    pending.set(command, result);

    try {
      return await result;
    } finally {
      pending.delete(command);
      if (pending.size === 0) {
        this.#queues.delete(key);
      }
    }
  }

  #createQueue(key: string): KeyQueue {
    const enqueue = batched((commands: QueuedCommand[]) => this.#runBatch(key, commands), {
      name: "the queue of the key",
      sizeOf: ({ request }) => request.inputBytes ?? 0,
    });
    const queue: KeyQueue = { enqueue, pending: new Map() };
    this.#queues.set(key, queue);
    return queue;
  }

  async #runBatch(key: string, commands: QueuedCommand[]): Promise<ItemResult<CommittedResult>[]> {
    // If all commands share one abort signal, as is usual, reuse it. Creating one is expensive.
    const { signal } = commands[0] as QueuedCommand;
    const {
      entry: committed,
      results,
      acked,
    } = commands.every((command) => command.signal === signal)
      ? await this.#run(key, commands, signal)
      : await this.#runWhileAwaited(key, commands);
    return results.map((result) =>
      result.status === "deferred" ? DEFERRED : { committed, acked, ...result },
    );
  }

  /**
   * Runs a batch until it ends or all its commands have aborted. A command that aborts earlier
   * fails on its own.
   */
  async #runWhileAwaited(key: string, commands: QueuedCommand[]): Promise<Decided> {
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
}
