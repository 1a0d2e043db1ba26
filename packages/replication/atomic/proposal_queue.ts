// Folds the read-modify-writes of one key into shared consensus rounds, as group commit folds
// writes into one fsync. A node has one round per key in progress, and the requests that arrive in
// the meantime form the next. A hot key therefore costs a few rounds, however busy it is.
//
// A batch is fixed before its first Prepare, and all of its results wait for its commit. Its
// requests are thus concurrent, and no client can tell that the states between them were never
// stored.
import { DndError } from "@dnd/api";
import { batched, type BatchQueue, DEFERRED, type ItemResult, offAbort, onAbort } from "@dnd/async";
import { type Entry, ModifyStatus } from "@dnd/protocol";
import type { NodeContext } from "../context.ts";
import type { Command } from "./evaluate.ts";
import type { OperationResult, Request } from "./operations.ts";
import { propose } from "./proposer.ts";

/** The result of one request, and the commit that it was part of. */
export interface CommittedResult extends OperationResult {
  committed: Entry;
  acked: number;
}

interface QueuedCommand extends Command {
  /** Fails the request while its batch carries on. */
  abandon(reason: unknown): void;
}

interface KeyQueue {
  enqueue: BatchQueue<QueuedCommand, CommittedResult>;
  /** How many commands are waiting or in progress. */
  size: number;
}

/** The requests for which this node is the proposer. */
export class ProposalQueue {
  readonly #context: NodeContext;
  readonly #queues = new Map<string, KeyQueue>();

  constructor(context: NodeContext) {
    this.#context = context;
  }

  /** @throws {DndError} with the outcome `unknown` if the request may still take effect */
  async submit(request: Request, signal: AbortSignal): Promise<CommittedResult> {
    const command: QueuedCommand = { request, signal, wasProposed: false, abandon: () => {} };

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

  #createQueue(key: string): KeyQueue {
    const enqueue = batched((commands: QueuedCommand[]) => this.#runBatch(key, commands), {
      name: "the queue of the key",
      sizeOf: ({ request }) => (request.replace?.value ?? request.mergePatch?.patch)?.length ?? 0,
    });
    const queue = { enqueue, size: 0 };
    this.#queues.set(key, queue);
    return queue;
  }

  /** A batch runs for as long as any of its clients waits. */
  async #runBatch(key: string, commands: QueuedCommand[]): Promise<ItemResult<CommittedResult>[]> {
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
      const { entry, results, acked } = await propose(this.#context, key, commands, batch.signal);
      return results.map((result) =>
        result.status === ModifyStatus.deferred ? DEFERRED : { committed: entry, acked, ...result },
      );
    } finally {
      signals.forEach((signal) => offAbort(signal, handleAbort));
    }
  }
}
