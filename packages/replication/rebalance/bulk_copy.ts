// Copies large amounts of data to a bootstrapping node. Values lie in key order, so a repair
// session, which goes partition by partition, reads and writes them at random. In a *bulk copy*, a
// replica instead scans its values once, and sends those of the wanted partitions.
//
// A copy does not make a partition in sync: the bootstrap ends only after the repair sessions that
// follow it, which also bring the tombstones. The copy starts only after this node has registered,
// so that the node misses no delete.
//
// A copy consists of *copy passes*, each with one source. The sessions of a cycle choose the next
// pass, and wait while it runs. The cursor is a key, so after a failure another replica can
// continue. It is saved with the placement, so a node that restarts continues as well.
//
// An almost empty node first tries to fetch a replica's files instead. See file_copy.ts.
import { performance, SLICE_ENTRIES, type Task } from "@dnd/async";
import { type Entry, partitionOf } from "@dnd/protocol";
import type { SyncResult } from "../anti_entropy/sync.ts";
import type { NodeContext } from "../context.ts";
import { displayName, type Peer } from "../peer.ts";
import { inSyncPartitionsOf } from "../peers/remote_replica.ts";
import { ALL_PARTITIONS, PartitionSet } from "../placement/partition_set.ts";
import { mergeReplicated } from "../replica/write.ts";
import { FileCopy } from "./file_copy.ts";
import { type BetweenCycles, isWanted } from "./snapshot_transfer.ts";

/**
 * A copy pass needs this many missing keys, both in number and as a fraction of the source's keys.
 * Below either limit, repair sessions are cheaper.
 */
const MIN_MISSING_KEYS = 1_000;
const MIN_PART_OF_SOURCE = 0.05;

/**
 * A copy pass stops at this multiple of the expected keys, and leaves the rest to repair sessions.
 * Otherwise it would never end while clients write ascending keys faster than it copies them.
 */
const MAX_GROWTH_FACTOR = 2;

/** How often the cursors are saved. A crash repeats the work since, but each save costs fsyncs. */
const SAVE_INTERVAL_MS = 250;

interface CopyPass {
  source: Peer;
  partitions: number[];
  after: string | undefined;
  /** An estimate of the keys in each partition. */
  keysPerPartition: number;
  /** An estimate of the keys that this pass and the later ones have to bring. */
  remainingKeys: number;
}

export class BulkCopy {
  readonly files: FileCopy;
  readonly #context: NodeContext;
  /** The key after which each partition's copy resumes. A stored `undefined` means complete. */
  readonly #cursors = new Map<number, string | undefined>();
  #savedAt = -Infinity;
  #waiting = new Set<number>();
  #failedSourceId: string | undefined;
  #task: Task | undefined;
  #running: Promise<void> | undefined;

  constructor(context: NodeContext, betweenCycles: BetweenCycles) {
    this.#context = context;
    // Record installed files as a complete copy pass. They lack the Paxos registers, which could
    // otherwise count as enough missing keys to start a scan of all values.
    const onInstalled = (partitions: ReadonlySet<number>) =>
      partitions.forEach((partition) => this.#cursors.set(partition, undefined));
    this.files = new FileCopy(context, { betweenCycles, onInstalled });
    for (const { partitions, after } of context.placement.copyCursors) {
      for (const partition of PartitionSet.fromBytes(partitions).toArray()) {
        this.#cursors.set(partition, after);
      }
    }
  }

  /** Whether the sessions of a partition should wait for the copy. */
  delaysSessionsOf(partition: number): boolean {
    if (this.files.isRunning) {
      // Include the partitions that were assigned during this cycle, and are not registered yet.
      return this.#context.placement.isAssigned(partition);
    }
    return this.#waiting.has(partition) && this.#isWanted(partition);
  }

  /** Starts the next copy pass in the background, if the sessions show enough missing keys. */
  startIfWorthwhile(sessions: ReadonlyMap<string, SyncResult>, signal: AbortSignal): void {
    if (this.#running !== undefined) {
      return;
    }
    for (const partition of this.#cursors.keys()) {
      if (!this.#isWanted(partition)) {
        this.#cursors.delete(partition);
      }
    }
    this.#publishCursors();

    const wanted = ALL_PARTITIONS.filter(
      (partition) => this.#isWanted(partition) && !this.#isCopied(partition),
    );
    const pass = this.#chooseCopyPass(wanted, sessions);
    if (pass === undefined) {
      this.#task?.end();
      this.#task = undefined;
      return;
    }

    this.#task ??= this.#context.tasks.start("copy", Math.round(pass.remainingKeys));
    this.#waiting = new Set(wanted);
    this.#running = this.#run(pass, this.#task, signal).finally(() => {
      this.#waiting.clear();
      this.#running = undefined;
    });
  }

  async idle(): Promise<void> {
    await Promise.all([this.#running, this.files.idle()]);
  }

  #isCopied(partition: number): boolean {
    return this.#cursors.has(partition) && this.#cursors.get(partition) === undefined;
  }

  /** Makes the cursors part of the next saved placement. */
  #publishCursors(): void {
    const byCursor = Map.groupBy(this.#cursors.keys(), (partition) => this.#cursors.get(partition));
    this.#context.placement.copyCursors = Array.from(byCursor, ([after, partitions]) => ({
      partitions: PartitionSet.of(partitions).toBytes(),
      after,
    }));
  }

  #isWanted(partition: number): boolean {
    return isWanted(this.#context, partition) && !this.files.isRunning;
  }

  /** Chooses the source with the most wanted partitions, and avoids one that has just failed. */
  #chooseCopyPass(
    wanted: number[],
    sessions: ReadonlyMap<string, SyncResult>,
  ): CopyPass | undefined {
    const passes: CopyPass[] = [];

    for (const [id, { outcomes, size }] of sessions) {
      const source = this.#context.placement.findPeer(id);
      const available = wanted.filter((partition) => outcomes[partition]?.isPeerInSync);
      if (source === undefined) {
        continue;
      }

      for (const [after, partitions] of Map.groupBy(available, (each) => this.#cursors.get(each))) {
        const missingKeys = (size.missingKeys * partitions.length) / wanted.length;
        if (missingKeys >= Math.max(MIN_MISSING_KEYS, MIN_PART_OF_SOURCE * size.peerKeys)) {
          const { keysPerPartition } = size;
          const remainingKeys =
            after === undefined ? keysPerPartition * wanted.length : size.missingKeys;
          passes.push({ source, partitions, after, keysPerPartition, remainingKeys });
        }
      }
    }

    const rank = ({ source, partitions }: CopyPass) =>
      source.id === this.#failedSourceId ? 0 : partitions.length;
    // On a tie, prefer a source that is leaving, because it is not busy receiving partitions.
    const isLeaving = ({ source }: CopyPass) => Number(source.isLeaving === true);
    return passes.sort((a, b) => rank(b) - rank(a) || isLeaving(b) - isLeaving(a))[0];
  }

  async #run(pass: CopyPass, task: Task, signal: AbortSignal): Promise<void> {
    try {
      await this.#copy(pass, task, signal);
    } catch (error) {
      this.#failedSourceId = pass.source.id;
      task.error = error as Error;
      if (!signal.aborted) {
        this.#context.events.emit("syncFailure", { peer: pass.source, error: task.error });
      }
    }
  }

  async #copy(
    { source, partitions, after, keysPerPartition }: CopyPass,
    task: Task,
    signal: AbortSignal,
  ): Promise<void> {
    const { pacer, placement, rpc } = this.#context;
    const maxDone = task.done + MAX_GROWTH_FACTOR * keysPerPartition * partitions.length;
    const fetchPage = () => {
      const request = { partitions: PartitionSet.of(partitions).toBytes(), after };
      const page = rpc.to(source).call("Copy", request, { signal });
      // Avoid an unhandled rejection of a prefetched page. Awaiting the page still throws.
      page.catch(() => undefined);
      return page;
    };

    for (let nextPage = fetchPage(); partitions.length > 0;) {
      const page = await nextPage;
      const { entries, nextCursor } = page;
      if (nextCursor !== undefined && nextCursor === after) {
        throw new Error(`${displayName(source)} returned a page of values that makes no progress`);
      }

      const covered = inSyncPartitionsOf(page);
      partitions = partitions.filter(
        (partition) => covered.has(partition) && this.#isWanted(partition),
      );
      after = task.done < maxDone ? nextCursor : undefined;
      if (after !== undefined) {
        nextPage = fetchPage();
      }

      for (let start = 0; start < entries.length; start += SLICE_ENTRIES) {
        const slice = entries.slice(start, start + SLICE_ENTRIES);
        await pacer.run(() => this.#store(slice), { signal });
        task.advance(slice.length);
      }

      partitions.forEach((partition) => this.#cursors.set(partition, after));
      this.#publishCursors();
      if (after === undefined || performance.now() - this.#savedAt >= SAVE_INTERVAL_MS) {
        await placement.save();
        this.#savedAt = performance.now();
      }
      if (after === undefined) {
        return;
      }
    }
  }

  async #store(entries: Entry[]): Promise<void> {
    // Skip the entries of partitions that were reassigned after the page was requested.
    const wanted = entries.filter(({ key }) => this.#isWanted(partitionOf(key)));
    const stored = await mergeReplicated(this.#context, wanted);
    this.#context.events.emit("entriesRepaired", { direction: "pulled", count: stored.length });
  }
}
