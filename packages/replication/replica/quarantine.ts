// What happens to the data of a member that returns after the cluster has forgotten it.
//
// Its disk may hold the only copy of some keys, but also values that were deleted in its absence.
// While the other replicas still have the tombstones, anti-entropy tells the two apart, so the data
// is merged. After the tombstone grace period (Cassandra's `gc_grace_seconds`) a deleted value
// looks like a write that the others missed, so the data is moved to a quarantine directory.
//
// Until that is decided, neither side may exchange entries with the other: the members refuse the
// RPCs of one that has departed, and the returning member refuses all RPCs and sends none.
//
// A wrong clock would decide wrongly either way, so the absence is measured in confirmed time only.
import { DndError } from "@dnd/api";
import { sleepInBackground, SLICE_ENTRIES, type WorkContext } from "@dnd/async";
import { BUCKET_COUNT, type Entry, type KeyVersion, type RpcName } from "@dnd/protocol";
import { type Level, VersionedMap } from "@dnd/store";
import { hasValue, TOMBSTONE_GRACE_MS, tombstoneOf, versionTime } from "@dnd/store/replica";
import type { ReplicationEmitter } from "../events.ts";
import type { Peer } from "../peer.ts";

/** The end of the grace period is reserved for finishing the merge, and for clock skew. */
const MERGE_MARGIN_MS = 3_600_000;
/** A longer gap between two observations of the peers means that the process was suspended. */
const MAX_OBSERVATION_GAP_MS = 600_000;
const CLOCK_POLL_INTERVAL_MS = 100;
/**
 * The wait for the time fails after this long, so that the caller can log why before it retries.
 */
const CLOCK_TIMEOUT_MS = 5_000;

export interface QuarantineOptions {
  /** The last saved value of `quarantine.lastInMajorityAt`. Absent for a new node. */
  lastInMajorityAt?: number | undefined;
  /** Returns where to keep the entries from before a time. Default: they are discarded. */
  quarantineLocation?: (cutoff: number) => string | Level | undefined;
  /** Returns whether a member has left or was forgotten, and has not rejoined. Default: never. */
  hasDeparted?: (id: string) => boolean;
}

/** Tracks how long this node has been absent, and quarantines its data if that was too long. */
export class Quarantine {
  readonly #map: VersionedMap;
  readonly #events: ReplicationEmitter;
  readonly #options: QuarantineOptions & WorkContext;
  /** When this process started, by the monotonic clock. */
  readonly #startedAt = performance.now();
  #lastInMajorityAt: number | undefined;
  #lastObservedAt: number;
  #isInProgress = false;

  constructor(
    map: VersionedMap,
    events: ReplicationEmitter,
    options: QuarantineOptions & WorkContext,
  ) {
    this.#map = map;
    this.#events = events;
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
  observePeers(peers: readonly Peer[]): void {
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

  /**
   * Checks an RPC that this node is about to send, or has received from `senderId`.
   *
   * @throws {DndError} `unavailable` if the RPC could spread outdated values
   */
  checkRpc(name: RpcName, senderId?: string): void {
    // `GetTime` carries no entries, and a forgotten member needs it to measure its absence.
    if (name === "GetTime") {
      return;
    }

    if (this.#isInProgress) {
      throw new DndError(
        "unavailable",
        "Cannot replicate until this node has confirmed its time and checked for outdated data",
      );
    }
    // A returning member starts anti-entropy before gossip tells it of its removal, so it is the
    // receiver that has to refuse.
    if (senderId !== undefined && this.#options.hasDeparted?.(senderId) === true) {
      const message = `Member ${senderId} was removed and must rejoin before it replicates`;
      throw new DndError("unavailable", message);
    }
  }

  /** Makes the local data safe to merge. After a failure, RPCs are blocked until a retry. */
  async prepareToRejoin(): Promise<void> {
    const { clock } = this.#map;
    this.#isInProgress = true;
    await this.#awaitCorroboratedTime();

    const startedAt = this.#startTime();
    const lastInMajorityAt = this.#lastInMajorityAt ?? startedAt;
    const absentMs = clock.now() - lastInMajorityAt;
    if (absentMs < TOMBSTONE_GRACE_MS - MERGE_MARGIN_MS) {
      this.#isInProgress = false;
      this.#events.emit("rejoin", { absentMs });
      return;
    }

    // Entries that were written during the absence are new, and stay. For a node that was down,
    // those date from after its start. A node that was paused or cut off has kept running, so they
    // date from after it was last in a majority.
    const cutoff = Math.max(startedAt, lastInMajorityAt);
    const count = await this.#moveEntriesBefore(cutoff);
    this.#lastInMajorityAt = clock.now();
    this.#isInProgress = false;
    this.#events.emit("rejoin", { absentMs, quarantined: { count, cutoff } });
  }

  /**
   * Waits until at least one peer agrees with this node's time, and none disputes it. A majority is
   * not required, because most of the members that this node remembers may be long gone.
   */
  async #awaitCorroboratedTime(): Promise<void> {
    const deadline = performance.now() + CLOCK_TIMEOUT_MS;
    while (!this.#map.clock.isCorroborated) {
      if (performance.now() > deadline) {
        throw new Error(
          "Cannot measure this node's absence: no member has confirmed its time. Check this " +
            "node's clock, and that it has a running member as a seed",
        );
      }
      await sleepInBackground(CLOCK_POLL_INTERVAL_MS);
    }
  }

  /** When this process started, according to the current time. */
  #startTime(): number {
    return Math.floor(this.#map.clock.now() - (performance.now() - this.#startedAt));
  }

  /** Moves the entries from before a time into a separate store, and returns their number. */
  async #moveEntriesBefore(cutoff: number): Promise<number> {
    const location = this.#options.quarantineLocation?.(cutoff);
    const quarantineStore = await VersionedMap.open(location, { sync: true });
    const task = this.#options.tasks.start("quarantine", this.#map.size);
    const batches = scanOutdated(this.#map, cutoff);

    const moveBatch = async () => {
      const batch = await batches.next();
      if (batch.done === true) {
        return false;
      }
      await quarantineStore.merge(batch.value);
      // This keeps a key that a client has overwritten since it was scanned.
      await this.#map.purge(batch.value);
      task.advance(batch.value.length);
      return true;
    };

    try {
      while (await this.#options.pacer.run(moveBatch)) {
        // The size of the map leaves out tombstones and internal keys.
        task.total = Math.max(task.total, task.done);
      }
    } finally {
      task.end();
      await quarantineStore.close();
    }

    return task.done;
  }
}

/**
 * Yields the entries from before a time in batches, each of which the caller must purge. Tombstones
 * come last, so that a value which expires in the meantime is not missed.
 */
async function* scanOutdated({ reader }: VersionedMap, cutoff: number): AsyncGenerator<Entry[]> {
  const isOutdated = ({ version }: KeyVersion) => versionTime(version) < cutoff;

  for await (const page of reader.scanValues()) {
    while (page.length > 0) {
      yield page.splice(0, SLICE_ENTRIES).filter(isOutdated);
    }
  }

  const batch: Entry[] = [];
  let scannedCount = 0;
  for await (const header of reader.scanHeaders(0, BUCKET_COUNT)) {
    if (isOutdated(header)) {
      // A value is left only if its row is damaged, or was written behind the first scan.
      const entry = hasValue(header) ? await reader.read(header.key, "entry") : tombstoneOf(header);
      if (entry !== undefined && isOutdated(entry)) {
        batch.push(entry);
      }
    }
    if (++scannedCount % SLICE_ENTRIES === 0) {
      yield batch.splice(0);
    }
  }
  yield batch;
}
