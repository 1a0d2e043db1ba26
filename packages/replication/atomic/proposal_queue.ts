// Folds the read-modify-writes of one key into shared consensus rounds, as group commit folds
// writes into one fsync. A node has one round per key in progress, and the requests that arrive in
// the meantime form the next. A hot key therefore costs a few rounds, however busy it is.
//
// A batch is fixed before its first Prepare, and all of its results wait for its commit. Its
// requests are thus concurrent, and no client can tell that the states between them were never
// stored.
//
// Change functions at the level `one` are folded in the same way (see compare_and_set.ts).
import { DndError } from "@dnd/api";
import { batched, type BatchQueue, DEFERRED, type ItemResult, offAbort, onAbort } from "@dnd/async";
import { type Entry, ModifyStatus } from "@dnd/protocol";
import type { NodeContext } from "../context.ts";
import type { ChangeRequest } from "./change.ts";
import { compareAndSet } from "./compare_and_set.ts";
import type { Command } from "./evaluate.ts";
import type { OperationResult, Request } from "./operations.ts";
import { propose } from "./proposer.ts";

/** The result of one request, and the commit that it was part of. */
export interface CommittedResult extends OperationResult {
  committed: Entry;
  acked: number;
}

interface QueuedCommand<R> extends Command<R> {
  /** Fails the request while its batch carries on. */
  abandon(reason: unknown): void;
}

interface KeyQueue<R, Result> {
  enqueue: BatchQueue<QueuedCommand<R>, Result>;
  /** How many commands are waiting or in progress. */
  size: number;
}

/** Applies a batch of commands to a key, and returns one result for each. */
type Protocol<R, Result> = (
  key: string,
  commands: readonly Command<R>[],
  signal: AbortSignal,
) => Promise<Result[]>;

/** The requests that this node evaluates itself. */
export class ProposalQueue {
  readonly #consensus: KeyQueues<Request | ChangeRequest, CommittedResult>;
  readonly #primary: KeyQueues<ChangeRequest, OperationResult>;

  constructor(context: NodeContext) {
    this.#consensus = new KeyQueues(async (key, commands, signal) => {
      const { entry, results, acked } = await propose(context, key, commands, signal);
      return results.map((result) => ({ committed: entry, acked, ...result }));
    });
    this.#primary = new KeyQueues((...batch) => compareAndSet(context, ...batch));
  }

  /** @throws {DndError} with the outcome `unknown` if the request may still take effect */
  submit(request: Request | ChangeRequest, signal: AbortSignal): Promise<CommittedResult> {
    return this.#consensus.submit(request, signal);
  }

  /** Like {@linkcode submit}, at the level `one`. */
  submitToPrimary(request: ChangeRequest, signal: AbortSignal): Promise<OperationResult> {
    return this.#primary.submit(request, signal);
  }
}

/** One queue for each key that has requests in progress. */
class KeyQueues<R extends Request | ChangeRequest, Result extends OperationResult> {
  readonly #protocol: Protocol<R, Result>;
  readonly #queues = new Map<string, KeyQueue<R, Result>>();

  constructor(protocol: Protocol<R, Result>) {
    this.#protocol = protocol;
  }

  async submit(request: R, signal: AbortSignal): Promise<Result> {
    const command: QueuedCommand<R> = { request, signal, wasProposed: false, abandon: () => {} };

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

  async #enqueue(command: QueuedCommand<R>): Promise<Result> {
    const { key } = command.request;
    const queue = this.#queues.get(key) ?? this.#createQueue(key);
    queue.size++;

    try {
      return await queue.enqueue(command, { signal: command.signal });
    } finally {
      if (--queue.size === 0) {
        this.#queues.delete(key);
      }
    }
  }

  #createQueue(key: string): KeyQueue<R, Result> {
    const enqueue = batched((commands: QueuedCommand<R>[]) => this.#runBatch(key, commands), {
      name: "the queue of the key",
      sizeOf: ({ request }) => inputBytes(request),
    });
    const queue = { enqueue, size: 0 };
    this.#queues.set(key, queue);
    return queue;
  }

  /** A batch runs for as long as any of its clients waits. */
  async #runBatch(key: string, commands: QueuedCommand<R>[]): Promise<ItemResult<Result>[]> {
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
      const results = await this.#protocol(key, commands, batch.signal);
      return results.map((result) => (result.status === ModifyStatus.deferred ? DEFERRED : result));
    } finally {
      signals.forEach((signal) => offAbort(signal, handleAbort));
    }
  }
}

/** The memory that a function holds is unknown, so its caller has to limit that. */
function inputBytes(request: Request | ChangeRequest): number {
  if ("change" in request) {
    return 0;
  }
  return (request.replace?.value ?? request.mergePatch?.patch)?.length ?? 0;
}
