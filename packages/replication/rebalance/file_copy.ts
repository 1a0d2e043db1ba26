// The fastest way to fill an almost empty node: it fetches the files of a replica's snapshot, as
// Cassandra and ScyllaDB stream whole tables, and installs them beneath its own records.
//
// This is only a faster first pass of the bulk copy (bulk_copy.ts). Repair sessions still end the
// bootstrap, and after any failure the node copies key by key.
//
// The danger is a key that is deleted after the snapshot was taken. Its tombstone overrules the old
// value for as long as it is kept, and a bootstrap keeps it by holding the purge horizon. The node
// therefore registers first, and installs only partitions that have been bootstrapping ever since.
import { performance } from "@dnd/async";
import type { IncomingSnapshot } from "@dnd/store";
import { HOUR_MS } from "@dnd/store/replica";
import type { NodeContext } from "../context.ts";
import type { Peer } from "../peer.ts";
import { inSyncPartitionsOf } from "../peers/remote_replica.ts";
import { ALL_PARTITIONS } from "../placement/partition_set.ts";
import { SnapshotDownload } from "./snapshot_download.ts";

/** A smaller store is copied key by key, which takes only seconds. */
const MIN_SOURCE_BYTES = 64_000_000;

/**
 * This node must want most of the source's partitions, and have few records of its own. The install
 * works key by key to remove the unwanted partitions and to carry over the local records.
 */
const MIN_WANTED_FRACTION = 2 / 3;
const MAX_OWN_FRACTION = 0.1;

/** The required free space per snapshot byte, allowing for the local records and compactions. */
const SPACE_FACTOR = 1.25;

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

interface FileCopyOptions {
  betweenCycles: BetweenCycles;
  onInstalled: (partitions: ReadonlySet<number>) => void;
}

/** The size of a peer's store, and how much of it this node could use. */
export interface SourceSize {
  bytes: number;
  recordCount: number;
  partitionCount: number;
  wantedCount: number;
  /** The partitions that this node is to inherit from a predecessor on its host. Default: 0. */
  inheritedCount?: number;
}

interface Source extends SourceSize {
  peer: Peer;
}

/** A bootstrap makes at most one attempt, and is `spent` afterwards. */
type State = { name: "idle" | "spent" } | { name: "running"; ended: Promise<void> };

/**
 * This node wants far more partitions than when the snapshot was taken, as when the member that it
 * replaces has just been forgotten. That is no failure, so the copy starts over.
 */
class OutgrownError extends Error {}

export function isWorthwhile(
  source: SourceSize,
  local: { recordCount: number; availableBytes: number },
): boolean {
  return (
    source.bytes > MIN_SOURCE_BYTES &&
    wantsMost(source.wantedCount, source) &&
    local.recordCount < MAX_OWN_FRACTION * source.recordCount &&
    local.availableBytes > SPACE_FACTOR * source.bytes
  );
}

/** Whether a partition is assigned to this node and bootstrapping, so that a copy includes it. */
export function isWanted({ placement }: NodeContext, partition: number): boolean {
  const isBootstrapping = placement.states.stateOf(partition) === "bootstrapping";
  return isBootstrapping && placement.isAssigned(partition);
}

function wantsMost(
  wantedCount: number,
  { partitionCount, inheritedCount = 0 }: Pick<SourceSize, "partitionCount" | "inheritedCount">,
): boolean {
  return wantedCount > 0 && wantedCount + inheritedCount >= MIN_WANTED_FRACTION * partitionCount;
}

/**
 * Returns the partitions that a member on this node's host has instead, although it is gone. Two
 * members on one host split a replica, so a replacement has only half until the other is forgotten.
 */
async function findInherited(context: NodeContext, signal: AbortSignal): Promise<number[]> {
  const { placement, rpc } = context;
  const { host } = placement.self;
  const unassigned = ALL_PARTITIONS.filter((partition) => !placement.isAssigned(partition));
  const inherit = async (peer: Peer) => {
    const held = unassigned.filter((each) => placement.preferenceList(each).includes(peer.id));
    if (held.length === 0 || !peer.isAlive) {
      return held;
    }
    // After a quick restart, gossip has not yet declared the predecessor dead.
    const probe = rpc.to(peer).call("GetDigests", { partitions: [0] }, { signal });
    return probe.then(() => []).catch(() => held);
  };

  const neighbours = placement.peers.filter((peer) => host !== undefined && peer.host === host);
  return [...new Set((await Promise.all(neighbours.map(inherit))).flat())];
}

export class FileCopy {
  readonly #context: NodeContext;
  readonly #options: FileCopyOptions;
  /** The peers that were too small when asked, and are not asked again in this bootstrap. */
  readonly #smallPeerIds = new Set<string>();
  #state: State = { name: "idle" };

  constructor(context: NodeContext, options: FileCopyOptions) {
    this.#context = context;
    this.#options = options;
  }

  /** While true, other bootstrap work waits, or the install would have to copy its records too. */
  get isRunning(): boolean {
    return this.#state.name === "running";
  }

  /** Starts the copy in the background if a peer qualifies as its source. */
  async startIfWorthwhile(signal: AbortSignal): Promise<void> {
    const { map, quarantine } = this.#context;
    const wanted = ALL_PARTITIONS.filter((partition) => isWanted(this.#context, partition));
    if (this.#state.name !== "running" && wanted.length === 0) {
      this.#reset();
    }

    const canInstall =
      map.snapshotBytes !== undefined && map.digests !== undefined && !map.isUnrecoverable;
    if (this.#state.name !== "idle" || wanted.length === 0 || !canInstall) {
      return;
    }

    const source = await this.#chooseSource(wanted, signal);
    // Do not start if the store is outdated, which the responses may only just have revealed. The
    // copy would fail, and use up the single attempt that is needed after the quarantine.
    if (source !== undefined && !quarantine.isOutdated) {
      this.#state = { name: "running", ended: this.#run(source, signal) };
    }
  }

  async idle(): Promise<void> {
    if (this.#state.name === "running") {
      await this.#state.ended;
    }
  }

  async #run(source: Source, signal: AbortSignal): Promise<void> {
    try {
      await new SnapshotTransfer(this.#context, source, signal).run(this.#options);
    } catch (error) {
      if (error instanceof OutgrownError) {
        this.#reset();
        return;
      }
      if (!signal.aborted) {
        this.#context.events.emit("snapshotFailure", { peer: source.peer, error: error as Error });
      }
    }
    this.#state = { name: "spent" };
  }

  #reset(): void {
    this.#state = { name: "idle" };
    this.#smallPeerIds.clear();
  }

  /** Chooses the source with the most wanted partitions, and of those the first to respond. */
  async #chooseSource(wanted: number[], signal: AbortSignal): Promise<Source | undefined> {
    const { map, placement, rpc } = this.#context;
    const availableBytes = await map.disk.availableBytes();
    const inherited = await findInherited(this.#context, signal);
    const sources: Source[] = [];
    const ask = async (peer: Peer) => {
      const registered = placement.routingTable.partitionsOf(peer.id);
      const shared = wanted.filter((partition) => registered.has(partition));
      const counts = {
        partitionCount: registered.size,
        inheritedCount: inherited.filter((partition) => registered.has(partition)).length,
      };
      if (this.#smallPeerIds.has(peer.id) || !wantsMost(shared.length, counts)) {
        return;
      }

      // Only the sizes in the response matter, so request the digests of just one partition. The
      // call also syncs the routing tables, so the peer learns of this node's registration.
      const response = await rpc.to(peer).call("GetDigests", { partitions: [0] }, { signal });
      const bytes = response.snapshotBytes ?? 0;
      if (bytes <= MIN_SOURCE_BYTES) {
        this.#smallPeerIds.add(peer.id);
      }

      const inSync = inSyncPartitionsOf(response);
      sources.push({
        peer,
        bytes,
        recordCount: response.keyCount + response.tombstoneCount,
        ...counts,
        wantedCount: shared.filter((partition) => inSync.has(partition)).length,
      });
    };
    // Skip a peer that fails. The session that follows reports it, and the next cycle asks again.
    await Promise.allSettled(placement.livePeers.map(ask));

    const local = { recordCount: map.recordCount, availableBytes };
    return sources
      .filter((source) => isWorthwhile(source, local))
      .sort((a, b) => b.wantedCount - a.wantedCount)[0];
  }
}

/** The download and installation of one snapshot. */
class SnapshotTransfer {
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

  async run(options: FileCopyOptions): Promise<void> {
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
    options: FileCopyOptions,
  ): Promise<{ pauseMs: number }> {
    const { map, tasks } = this.#context;
    const { recordCount, partitionCount } = this.#source;
    const unwantedRecords = recordCount * (1 - this.#partitions.length / partitionCount);
    // Count each record twice in the task's total, because the row check reads two rows for most.
    const total = 2 * recordCount + Math.round(unwantedRecords) + map.recordCount;
    const task = tasks.start("install", total);
    const onProgress = (count: number) => {
      task.advance(count);
      this.#revalidate();
    };

    try {
      // Prepare the snapshot again if a partition was dropped in the meantime. The loop ends,
      // because the list only shrinks, and `#revalidate` throws once it is too short.
      while (true) {
        this.#revalidate();
        const prepared = new Set(this.#partitions);
        await snapshot.prepare(prepared, onProgress);

        const result = await options.betweenCycles(() =>
          this.#tryInstall(snapshot, prepared, options),
        );
        if (result !== undefined) {
          return result;
        }
      }
    } finally {
      task.end();
    }
  }

  /** Installs the snapshot, or returns undefined if it must be prepared for fewer partitions. */
  async #tryInstall(
    snapshot: IncomingSnapshot,
    partitions: ReadonlySet<number>,
    { onInstalled }: FileCopyOptions,
  ): Promise<{ pauseMs: number } | undefined> {
    this.#revalidate();
    if (this.#hasDroppedAny(partitions)) {
      return undefined;
    }

    const result = await snapshot.install(() => this.#confirmInstall(snapshot, partitions));
    onInstalled(partitions);
    return result;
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

  #isInstallable(partition: number): boolean {
    return this.#hasKeptState(partition) && isWanted(this.#context, partition);
  }

  /** Drops the partitions that may no longer be installed, and throws if the copy must end. */
  #revalidate(): void {
    this.#partitions = this.#partitions.filter((partition) => this.#isInstallable(partition));
    this.#throwIfUnusable();
  }

  /** Throws if the snapshot must be abandoned. The snapshot checks the store's epoch itself. */
  #throwIfUnusable(): void {
    const { map, quarantine } = this.#context;
    const start = this.#start;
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
      throw new Error(
        `This node needs only ${this.#partitions.length} of the snapshot's partitions`,
      );
    }
  }
}
