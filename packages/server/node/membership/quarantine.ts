// What happens to the data of a member that returns after the cluster has forgotten it.
//
// Its disk may hold the only copy of some keys, but also values that were deleted in its absence.
// While the other replicas still have the tombstones, anti-entropy tells the two apart, so the data
// is merged. After the tombstone grace period (Cassandra's `gc_grace_seconds`) a deleted value
// looks like a write that the others missed, so the data is moved to a quarantine directory.
//
// A wrong clock would decide wrongly either way, so the absence is measured in confirmed time only.
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { DndError } from "@dnd/api";
import { BUCKETS_PER_PARTITION, type KeyVersion, PARTITION_COUNT } from "@dnd/protocol";
import { type Member, readBatch } from "@dnd/replication";
import { VersionedMap } from "@dnd/store";
import { TOMBSTONE_GRACE_MS, versionTime } from "@dnd/store/replica";
import type { Logger } from "../../options.ts";

/** The end of the grace period is reserved for finishing the merge, and for clock skew. */
const MERGE_MARGIN_MS = 3_600_000;
/** A longer gap between two observations of the peers means that the process was suspended. */
const MAX_OBSERVATION_GAP_MS = 600_000;
const CLOCK_POLL_INTERVAL_MS = 100;
/** Gossip calls `prepareToRejoin` again after a failure, which also logs the reason. */
const CLOCK_TIMEOUT_MS = 5_000;
const BATCH_SIZE = 500;
const BUCKET_COUNT = PARTITION_COUNT * BUCKETS_PER_PARTITION;

export interface QuarantineOptions {
  /** Undefined for an ephemeral node. */
  dataDir: string | undefined;
  /** The persisted {@linkcode Quarantine.lastInMajorityAt}. Undefined for a new node. */
  lastInMajorityAt: number | undefined;
  logger: Logger;
}

/** Tracks how long this node has been absent, and quarantines its data if that was too long. */
export class Quarantine {
  readonly #map: VersionedMap;
  readonly #options: QuarantineOptions;
  /** By the monotonic clock. Writes that this node has accepted since are not quarantined. */
  readonly #startedAt = performance.now();
  #lastInMajorityAt: number | undefined;
  #lastObservedAt: number;
  #isInProgress = false;

  constructor(map: VersionedMap, options: QuarantineOptions) {
    this.#map = map;
    this.#options = options;
    this.#lastInMajorityAt = options.lastInMajorityAt;
    this.#lastObservedAt = map.clock.now();
  }

  /**
   * When this node was last part of a live majority of its cluster, in milliseconds since the Unix
   * epoch. Its absence is measured from this time. For a new node that is its start, and undefined
   * until its time has been confirmed.
   */
  get lastInMajorityAt(): number | undefined {
    if (this.#map.clock.isConfirmed) {
      this.#lastInMajorityAt ??= this.#startTime();
    }
    return this.#lastInMajorityAt;
  }

  /**
   * Sets `lastInMajorityAt` to now if this node and its live peers form a majority. A minority is
   * not enough, since two absent members that find only each other are both still outdated.
   *
   * Call this periodically, but not at startup, when the states of the peers come from disk.
   */
  observePeers(peers: readonly Member[]): void {
    const { clock } = this.#map;
    const now = clock.now();
    const memberCount = 1 + peers.length;
    const liveCount = 1 + peers.filter(({ isAlive }) => isAlive).length;

    // Right after a suspension, the states of the peers are as old as the absence itself.
    const wasSuspended = now - this.#lastObservedAt > MAX_OBSERVATION_GAP_MS;
    this.#lastObservedAt = now;

    const isInMajority = liveCount > memberCount / 2 && !wasSuspended;
    if (isInMajority && clock.isConfirmed && !this.#isInProgress) {
      this.#lastInMajorityAt = now;
    }
  }

  /** Throws until a quarantine is decided and done. An RPC could spread outdated values. */
  assertMayReplicate(): void {
    if (this.#isInProgress) {
      throw new DndError(
        "unavailable",
        "Cannot replicate until this node has confirmed its time and checked for outdated data",
      );
    }
  }

  /** Makes the local data safe to merge. After a failure, RPCs are blocked until a retry. */
  async prepareToRejoin(): Promise<void> {
    const { dataDir, logger } = this.#options;
    const { clock } = this.#map;
    this.#isInProgress = true;
    await this.#awaitConfirmedTime();

    const startedAt = this.#startTime();
    const lastInMajorityAt = this.#lastInMajorityAt ?? startedAt;
    const absentMs = clock.now() - lastInMajorityAt;
    if (absentMs < TOMBSTONE_GRACE_MS - MERGE_MARGIN_MS) {
      this.#isInProgress = false;
      logger.warn({ absentMs }, "this node was removed while it was absent: merging its data");
      return;
    }

    // A node that was paused or cut off has kept running, so its absence began after its start.
    const cutoff = Math.max(startedAt, lastInMajorityAt);
    const directory = dataDir && join(dataDir, `quarantine-${cutoff}`);
    const count = await this.#moveEntriesBefore(cutoff, directory);
    this.#lastInMajorityAt = clock.now();
    this.#isInProgress = false;

    logger.warn(
      { absentMs, count, directory },
      "this node was absent for longer than the tombstone grace period: its data is quarantined",
    );
  }

  /** Most of the members that this node remembers may be long gone, so one peer is enough. */
  async #awaitConfirmedTime(): Promise<void> {
    const deadline = performance.now() + CLOCK_TIMEOUT_MS;
    while (!this.#map.clock.isCorroborated) {
      if (performance.now() > deadline) {
        throw new Error(
          "Cannot measure this node's absence: no member has confirmed its time. Check this " +
            "node's clock, and that it has a running member as a seed",
        );
      }
      await setTimeout(CLOCK_POLL_INTERVAL_MS, undefined, { ref: false });
    }
  }

  /** When this process started, according to the current time. */
  #startTime(): number {
    return Math.floor(this.#map.clock.now() - (performance.now() - this.#startedAt));
  }

  /** Moves the entries from before a time into a separate store, and returns their number. */
  async #moveEntriesBefore(cutoff: number, directory: string | undefined): Promise<number> {
    const quarantineStore = await VersionedMap.open(directory, { sync: true });
    let movedCount = 0;

    const isOutdated = ({ version }: KeyVersion) => versionTime(version) < cutoff;
    const move = async (keys: string[]) => {
      while (keys.length > 0) {
        const { entries, remainingKeys } = await readBatch(this.#map, keys);
        // A client may have overwritten a key since it was scanned.
        const outdated = entries.filter(isOutdated);
        await quarantineStore.merge(outdated);
        await this.#map.purge(outdated);
        movedCount += outdated.length;
        keys = remainingKeys;
      }
    };

    try {
      // An open scan keeps compacted files on disk, so each scan covers only one partition.
      const batch: string[] = [];
      for (let from = 0; from < BUCKET_COUNT; from += BUCKETS_PER_PARTITION) {
        for await (const { key } of this.#map.reader.scanHeaders(
          from,
          from + BUCKETS_PER_PARTITION,
        )) {
          batch.push(key);
          if (batch.length >= BATCH_SIZE) {
            await move(batch.splice(0));
          }
        }
      }
      await move(batch);
    } finally {
      await quarantineStore.close();
    }

    return movedCount;
  }
}
