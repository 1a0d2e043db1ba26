// Deletes the data of released partitions. That can take minutes, so it runs beside the maintenance
// loop. Whatever a failure, a restart or a cancellation leaves behind is handed off again.
import { SLICE_ENTRIES } from "@dnd/async";
import { BUCKETS_PER_PARTITION, type KeyVersion } from "@dnd/protocol";
import type { NodeContext } from "../context.ts";

export class Purger {
  readonly #context: NodeContext;
  #lastSlice: { partition: number; committed: Promise<void> } | undefined;
  #running: Promise<void> | undefined;

  constructor(context: NodeContext) {
    this.#context = context;
  }

  /**
   * Queues partitions for deletion. They must have been draining since their last sync, and their
   * release must have been saved.
   */
  add(partitions: readonly number[], signal: AbortSignal): void {
    this.#context.placement.states.startPurging(partitions);
    this.#running ??= this.#run(signal);
  }

  /** Resolves once no more entries of these partitions will be deleted. */
  async cancel(partitions: readonly number[]): Promise<void> {
    this.#context.placement.states.stopPurging(partitions);
    if (this.#lastSlice !== undefined && partitions.includes(this.#lastSlice.partition)) {
      // Wait for the last batch of deletions to commit. Otherwise a repair session could count
      // entries as present that are about to disappear.
      await Promise.allSettled([this.#lastSlice.committed]);
    }
  }

  async idle(): Promise<void> {
    await this.#running;
  }

  async #run(signal: AbortSignal): Promise<void> {
    const { placement, tasks, events } = this.#context;
    const { states } = placement;
    using task = tasks.start("purge", 0);

    try {
      while (states.purging[0] !== undefined) {
        const [partition] = states.purging;
        task.total = task.done + states.purging.length;
        await this.#purge(partition, signal);
        states.stopPurging([partition]);
        task.advance(1);
      }
    } catch (error) {
      states.stopPurging(states.purging);
      if (!signal.aborted) {
        events.emit("syncFailure", { error: error as Error });
      }
    } finally {
      this.#running = undefined;
    }
  }

  async #purge(partition: number, signal: AbortSignal): Promise<void> {
    const { map, pacer, placement } = this.#context;
    const fromBucket = partition * BUCKETS_PER_PARTITION;
    const priority = (await map.disk.isFull()) ? "unpaced" : "paced";

    const purgeBatch = async (batch: KeyVersion[]) => {
      // Stop if the purge was cancelled. The partition accepts writes again then, so the batch may
      // include a new write that only this node has.
      const isWanted = placement.states.isPurging(partition);
      if (isWanted) {
        this.#lastSlice = { partition, committed: map.purge(batch) };
        await this.#lastSlice.committed;
      }
      return isWanted;
    };
    const runSlice = (batch: KeyVersion[]) =>
      pacer.run(() => purgeBatch(batch), { priority, signal });

    for await (const page of map.reader.scanHeaderPages(
      fromBucket,
      fromBucket + BUCKETS_PER_PARTITION,
    )) {
      while (page.length > 0) {
        if (!(await runSlice(page.splice(0, SLICE_ENTRIES)))) {
          return;
        }
      }
    }
  }
}
