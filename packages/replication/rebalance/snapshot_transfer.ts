// Downloads a peer's snapshot, and installs it beneath this node's own records. See file_copy.ts.
//
// The danger is a key that is deleted after the snapshot was taken. Its tombstone overrules the old
// value for as long as it is kept, and a bootstrap keeps it by holding the purge horizon. The node
// therefore registers first, and installs only partitions that have been bootstrapping ever since.
import { performance } from "@dnd/async";
import type { IncomingSnapshot } from "@dnd/store";
import { HOUR_MS } from "@dnd/store/replica";
import type { NodeContext } from "../context.ts";
import type { Peer } from "../peer.ts";
import { ALL_PARTITIONS } from "../placement/partition_set.ts";
import { SnapshotDownload } from "./snapshot_download.ts";

/** This node must want most of the source's partitions. The install removes the rest key by key. */
const MIN_WANTED_FRACTION = 2 / 3;

/**
 * If the number of wanted partitions grows by more than this factor, the copy starts over. A new
 * snapshot is then faster than copying the additional partitions key by key.
 */
const MAX_GAIN_FACTOR = 1.1;

/**
 * An older snapshot is abandoned. Tombstones are purged after a week even while the horizon is
 * held, so a snapshot of that age could bring deleted keys back.
 */
const MAX_AGE_MS = 24 * HOUR_MS;

/** Runs a function while no maintenance cycle does, so that no session or handoff overlaps it. */
export type BetweenCycles = <T>(run: () => Promise<T>) => Promise<T>;

export interface InstallOptions {
  betweenCycles: BetweenCycles;
  onInstalled: (partitions: ReadonlySet<number>) => void;
}

/** The size of a peer's store, and how much of it this node could use. */
export interface SourceSize {
  bytes: number;
  recordCount: number;
  partitionCount: number;
  wantedCount: number;
  /** The partitions that this node is about to get, as from a predecessor. Default: 0. */
  inheritedCount?: number;
}

export interface Source extends SourceSize {
  peer: Peer;
}

/**
 * This node wants far more partitions than when the snapshot was taken, as when the member that it
 * replaces has just been forgotten. That is no failure, so the copy starts over.
 */
export class OutgrownError extends Error {}

/**
 * This node has lost most of the snapshot's partitions to another member. That may be its own
 * predecessor, of which gossip has told it late, so it may soon need a new snapshot.
 */
export class ReassignedError extends Error {}

/** Whether a partition is assigned to this node and bootstrapping, so that a copy includes it. */
export function isWanted({ placement }: NodeContext, partition: number): boolean {
  const isBootstrapping = placement.states.stateOf(partition) === "bootstrapping";
  return isBootstrapping && placement.isAssigned(partition);
}

export function wantsMost(
  wantedCount: number,
  { partitionCount, inheritedCount = 0 }: Pick<SourceSize, "partitionCount" | "inheritedCount">,
): boolean {
  return wantedCount > 0 && wantedCount + inheritedCount >= MIN_WANTED_FRACTION * partitionCount;
}

/** The download and installation of one snapshot. */
export class SnapshotTransfer {
  readonly #context: NodeContext;
  readonly #source: Source;
  readonly #signal: AbortSignal;
  /** This node's state just before the snapshot was taken. */
  readonly #start: { at: number; time: number; repairedAt: number; sharedCount: number };
  readonly #hasKeptState: (partition: number) => boolean;
  /** The partitions to install. The list only shrinks. */
  #partitions: number[];

  constructor(context: NodeContext, source: Source, signal: AbortSignal) {
    const { clock, repairedAt } = context.map;
    this.#context = context;
    this.#source = source;
    this.#signal = signal;
    this.#start = {
      at: performance.now(),
      time: clock.now(),
      repairedAt,
      sharedCount: this.#countShared(),
    };
    this.#hasKeptState = context.placement.states.watch();
    this.#partitions = ALL_PARTITIONS.filter((partition) => isWanted(context, partition));
  }

  async run(options: InstallOptions): Promise<void> {
    const { map, events } = this.#context;
    const snapshot = await map.receiveSnapshot();
    try {
      const bytes = await this.#download(snapshot);
      const { pauseMs } = await this.#install(snapshot, options);
      const partitionCount = this.#partitions.length;
      events.emit("snapshotInstall", { peer: this.#source.peer, bytes, partitionCount, pauseMs });
    } finally {
      await snapshot.close();
    }
  }

  /** Downloads the files into `snapshot`, and returns their total size in bytes. */
  async #download(snapshot: IncomingSnapshot): Promise<number> {
    const { rpc, tasks } = this.#context;
    const download = new SnapshotDownload(rpc.to(this.#source.peer), this.#signal);
    const task = tasks.start("download", this.#source.bytes);
    let stored = Promise.resolve();

    try {
      const { bytes, covered } = await download.open();
      task.total = bytes;
      this.#partitions = this.#partitions.filter((partition) => covered.has(partition));

      const onChunk = (count: number) => {
        task.advance(count);
        this.#revalidate();
      };
      for await (const { name, content } of download.files(onChunk)) {
        await stored;
        this.#revalidate();
        // Store this file while the next one downloads. The `catch` only avoids an unhandled
        // rejection: the next `await stored` still throws.
        stored = snapshot.addFile(name, content);
        stored.catch(() => undefined);
      }
      await stored;
      return bytes;
    } finally {
      task.end();
      await Promise.allSettled([stored, download.close()]);
    }
  }

  async #install(
    snapshot: IncomingSnapshot,
    { betweenCycles, onInstalled }: InstallOptions,
  ): Promise<{ pauseMs: number }> {
    const { map, tasks } = this.#context;
    const { recordCount, partitionCount } = this.#source;
    const unwantedRecords = recordCount * (1 - this.#partitions.length / partitionCount);
    // Count each record twice in the task's total, because the row check reads two rows for most.
    const total = 2 * recordCount + Math.round(unwantedRecords) + map.recordCount;
    using task = tasks.start("install", total);
    const onProgress = (count: number) => {
      task.advance(count);
      this.#revalidate();
    };

    // Prepare the snapshot again if a partition was dropped in the meantime. The loop ends,
    // because the list only shrinks, and `#revalidate` throws once it is too short.
    while (true) {
      this.#revalidate();
      const prepared = new Set(this.#partitions);
      await snapshot.prepare(prepared, onProgress);

      const result = await betweenCycles(async () => {
        this.#revalidate();
        if (this.#hasDroppedAny(prepared)) {
          return undefined;
        }
        const installed = await snapshot.install(() => this.#confirmInstall(snapshot, prepared));
        onInstalled(prepared);
        return installed;
      });
      if (result !== undefined) {
        return result;
      }
    }
  }

  /** Runs just before the store swaps its files. Throwing here leaves the store unchanged. */
  #confirmInstall(snapshot: IncomingSnapshot, partitions: ReadonlySet<number>): void {
    const { quarantine } = this.#context;
    quarantine.checkSource("OpenSnapshot", snapshot.repairedAt);
    this.#revalidate();
    if (this.#hasDroppedAny(partitions)) {
      throw new Error("This node's partitions have changed at the last moment");
    }
  }

  #hasDroppedAny(prepared: ReadonlySet<number>): boolean {
    return this.#partitions.length < prepared.size;
  }

  /** How many of the source's partitions this node wants now. */
  #countShared(): number {
    const registered = this.#context.placement.routingTable.partitionsOf(this.#source.peer.id);
    return registered.toArray().filter((partition) => isWanted(this.#context, partition)).length;
  }

  /**
   * Drops the partitions that may no longer be installed, and throws if the snapshot must be
   * abandoned. The snapshot checks the store's epoch itself.
   */
  #revalidate(): void {
    const { map, quarantine } = this.#context;
    const start = this.#start;
    const countBefore = this.#partitions.length;
    this.#partitions = this.#partitions.filter(
      (partition) => this.#hasKeptState(partition) && isWanted(this.#context, partition),
    );
    this.#signal.throwIfAborted();

    // Give up if a quarantine is due or has happened, because the snapshot may contain keys that
    // have since been deleted. A bootstrap blocks repair passes, so only a quarantine can have
    // changed `repairedAt`.
    if (quarantine.isOutdated || quarantine.isRejoining || map.repairedAt !== start.repairedAt) {
      throw new Error("The cluster has gone on without this node since the snapshot was taken");
    }
    // Use both clocks: the monotonic one stands still while the machine is suspended.
    if (Math.max(performance.now() - start.at, map.clock.now() - start.time) > MAX_AGE_MS) {
      throw new Error("The snapshot is more than a day old");
    }
    if (this.#countShared() > MAX_GAIN_FACTOR * this.#start.sharedCount) {
      throw new OutgrownError();
    }
    if (!wantsMost(this.#partitions.length, this.#source)) {
      const message = `This node needs only ${this.#partitions.length} of the snapshot's partitions`;
      throw this.#partitions.length < countBefore
        ? new ReassignedError(message)
        : new Error(message);
    }
  }
}
