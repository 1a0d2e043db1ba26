// What happens to a store that the cluster has not waited for: that of a forgotten member, or a
// restored copy of a data directory.
//
// It may be the only one with some keys, but also values that were deleted in its absence. While
// the other replicas still have the tombstones, anti-entropy tells the two apart, so the data is
// merged. Afterwards, a deleted value looks like a write that the others missed, so the old entries
// are moved to a quarantine directory. Tombstones go in two ways, and so there are two checks:
//
// - A store is *outdated* once the purge horizon has reached its `repairedAt`. It may not know that
//   horizon yet, so every push and every response states `repairedAt`, and the other side refuses
//   it.
// - A forgotten member may have been absent for the whole grace period. Until it has measured its
//   absence, in confirmed time, the members refuse its RPCs, and it refuses theirs. The first check
//   does not cover this: tombstones also go after a week while the horizon is held, and
//   `repairedAt` cannot measure the absence, because it stands still on a running member whose
//   repair pass is blocked.
import { DndError } from "@dnd/api";
import {
  performance,
  Semaphore,
  sleepInBackground,
  SLICE_ENTRIES,
  type Task,
  type WorkContext,
} from "@dnd/async";
import {
  BUCKET_COUNT,
  type Entry,
  type EntryHeader,
  isInternalKey,
  partitionOf,
  type RpcName,
} from "@dnd/protocol";
import { type Level, VersionedMap } from "@dnd/store";
import { hasValue, TOMBSTONE_GRACE_MS, tombstoneOf } from "@dnd/store/replica";
import type { ReplicationEmitter } from "../events.ts";
import { originTime } from "../paxos/registers.ts";
import type { Peer } from "../peer.ts";
import { requiredRepairedAt } from "../placement/horizon_state.ts";
import type { PartitionSet } from "../placement/partition_set.ts";
import { carriesEntries, RPCS } from "../rpc/catalog.ts";
import { purgeHorizonOf, type ReplicaContext } from "./replica.ts";

export const OUTDATED_MESSAGE: string =
  "This node's data is older than the purge horizon, and may include deleted keys. It serves " +
  "again once it has reached a replica of every partition, and has quarantined its old entries";

/** Shortens the absence that needs no quarantine, to allow for the merge and for clock skew. */
const MERGE_MARGIN_MS = 3_600_000;
/** A longer gap between two observations of the peers means that the process was suspended. */
const MAX_OBSERVATION_GAP_MS = 600_000;
const POLL_INTERVAL_MS = 100;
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

/** Keeps entries that may have outlived their tombstones from spreading, and sets them aside. */
export class Quarantine {
  readonly #map: VersionedMap;
  readonly #replica: Pick<ReplicaContext, "map" | "placement">;
  readonly #events: ReplicationEmitter;
  readonly #options: QuarantineOptions & WorkContext;
  /** When this process started, by the monotonic clock. */
  readonly #startedAt = performance.now();
  /** Lets one repair session at a time open the quarantine store, which locks its directory. */
  readonly #storeMutex = new Semaphore(1);
  #lastInMajorityAt: number | undefined;
  #lastObservedAt: number;
  #isRejoining = false;
  #readersInFlight = 0;

  constructor(
    { map, placement }: Pick<ReplicaContext, "map" | "placement">,
    events: ReplicationEmitter,
    options: QuarantineOptions & WorkContext,
  ) {
    this.#map = map;
    this.#replica = { map, placement };
    this.#events = events;
    this.#options = options;
    this.#lastInMajorityAt = options.lastInMajorityAt;
    this.#lastObservedAt = map.clock.now();
  }

  /** The store's `repairedAt`, which this node sends with its pushes and responses. */
  get repairedAt(): number {
    return this.#map.repairedAt;
  }

  /** Whether this node was forgotten, and has yet to make its data safe to merge. */
  get isRejoining(): boolean {
    return this.#isRejoining;
  }

  get isOutdated(): boolean {
    return this.#precedesHorizon(this.repairedAt);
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

    // Ignore the first observation after a suspension. The peers' states date from before it, so
    // they could show a majority and hide this node's absence.
    const wasSuspended = now - this.#lastObservedAt > MAX_OBSERVATION_GAP_MS;
    this.#lastObservedAt = now;

    const isInMajority = liveCount > memberCount / 2 && !wasSuspended;
    if (isInMajority && clock.isConfirmed && !this.#isRejoining) {
      this.#lastInMajorityAt = now;
    }
  }

  /**
   * Checks an RPC that this node is about to send, or has received from `senderId`.
   *
   * @throws {DndError} `unavailable` if the RPC could spread outdated values
   */
  checkRpc(name: RpcName, senderId?: string): void {
    // Always allow diagnostic RPCs. A forgotten member needs `GetTime` to measure its absence.
    if (RPCS[name].access === "diagnostic") {
      return;
    }

    if (this.#isRejoining) {
      throw new DndError(
        "unavailable",
        "Cannot replicate until this node has confirmed its time and checked for outdated data",
      );
    }
    // On an outdated node, refuse only the RPCs that carry entries. The node needs the others to
    // learn the horizon, and to find replicas from which it can restore its data.
    if (this.isOutdated && carriesEntries(name)) {
      throw new DndError("unavailable", OUTDATED_MESSAGE);
    }
    // Refuse RPCs from a removed member. The sender cannot check this itself, because it starts
    // anti-entropy before gossip tells it of its removal.
    if (senderId !== undefined && this.#options.hasDeparted?.(senderId) === true) {
      const message = `Member ${senderId} was removed and must rejoin before it replicates`;
      throw new DndError("unavailable", message);
    }
  }

  /**
   * Checks the `repairedAt` that a request or a response states, if any.
   *
   * @throws {DndError} `unavailable` if its entries come from an outdated store
   */
  checkSource(name: RpcName, repairedAt: number | undefined): void {
    if (repairedAt !== undefined && this.#precedesHorizon(repairedAt) && carriesEntries(name)) {
      const message =
        "A replica is older than the purge horizon, and must quarantine its data first";
      throw new DndError("unavailable", message);
    }
  }

  /**
   * Runs work that reads local entries and passes them on. A quarantine waits for it, or the work
   * could send an old entry afterwards, when the peers accept this node's entries again.
   *
   * @throws {DndError} `not-ready` if the store is outdated
   */
  async guard<T>(work: () => Promise<T>): Promise<T> {
    this.beginWork();
    try {
      return await work();
    } finally {
      this.endWork();
    }
  }

  /** The first half of {@linkcode guard}. Unless it throws, the caller must call `endWork`. */
  beginWork(): void {
    this.checkCurrent();
    this.#readersInFlight++;
  }

  endWork(): void {
    this.#readersInFlight--;
  }

  /**
   * Call it again after a read. One at `r=one` may have learned a newer horizon from a peer, and
   * then fallen back to this store, whose value may have been deleted.
   *
   * @throws {DndError} `not-ready` if the store is outdated
   */
  checkCurrent(): void {
    if (this.isOutdated) {
      throw new DndError("not-ready", OUTDATED_MESSAGE);
    }
  }

  /** Resolves once no work is running under {@linkcode guard}. */
  async awaitReaders(signal: AbortSignal): Promise<void> {
    while (this.#readersInFlight > 0) {
      signal.throwIfAborted();
      await sleepInBackground(POLL_INTERVAL_MS);
    }
  }

  /**
   * Quarantines the entries from before the horizon, after which the store is no longer outdated.
   *
   * @param restorable the partitions to clear. In the others, old data is better than none.
   */
  async moveOutdated(restorable: PartitionSet, signal: AbortSignal): Promise<void> {
    const horizon = purgeHorizonOf(this.#replica);
    await this.#moveEntriesBefore(horizon, { partitions: restorable, signal });
    await this.#map.saveRepairedAt(requiredRepairedAt(horizon));
  }

  /** Quarantines values that damage has revealed. See suspect_values.ts. */
  async moveSuspects(suspects: readonly Entry[]): Promise<void> {
    const cutoff = purgeHorizonOf(this.#replica);
    await this.#storeMutex.run(async () => {
      const store = await this.#openStore(cutoff);
      await store.merge(suspects).finally(() => store.close());
    });
    await this.#map.purge(suspects);
    this.#events.emit("quarantine", { count: suspects.length, cutoff });
  }

  /** Makes the local data safe to merge. After a failure, RPCs are blocked until a retry. */
  async prepareToRejoin(): Promise<void> {
    const { clock } = this.#map;
    this.#isRejoining = true;
    await this.#awaitCorroboratedTime();

    const startedAt = this.#startTime();
    const lastInMajorityAt = this.#lastInMajorityAt ?? startedAt;
    const absentMs = clock.now() - lastInMajorityAt;
    if (absentMs >= TOMBSTONE_GRACE_MS - MERGE_MARGIN_MS) {
      // Quarantine only the entries from before the cutoff, so that new writes stay. For a node
      // that was down, the cutoff is its start. For one that was paused or cut off, and has kept
      // running, it is when the node was last in a majority.
      const cutoff = Math.max(startedAt, lastInMajorityAt);
      await this.#moveEntriesBefore(cutoff);
      this.#lastInMajorityAt = clock.now();
    }
    this.#isRejoining = false;
    this.#events.emit("rejoin", { absentMs });
  }

  #openStore(cutoff: number): Promise<VersionedMap> {
    return VersionedMap.open(this.#options.quarantineLocation?.(cutoff), { sync: true });
  }

  #precedesHorizon(repairedAt: number): boolean {
    // Compare with the stored horizon first: every request runs this check, and `purgeHorizonOf`
    // reads the clock.
    const { time } = this.#replica.placement.routingTable.horizon;
    return repairedAt < requiredRepairedAt(time) && purgeHorizonOf(this.#replica) > 0;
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
      await sleepInBackground(POLL_INTERVAL_MS);
    }
  }

  /** When this process started, according to the current time. */
  #startTime(): number {
    return Math.floor(this.#map.clock.now() - (performance.now() - this.#startedAt));
  }

  /** Moves the entries from before a time into a separate store. Default: of all partitions. */
  async #moveEntriesBefore(
    cutoff: number,
    { partitions, signal }: { partitions?: PartitionSet; signal?: AbortSignal } = {},
  ): Promise<void> {
    const task = this.#options.tasks.start("quarantine", this.#map.recordCount);
    const isOld = (entry: Entry | EntryHeader) =>
      originTime(entry) < cutoff && partitions?.has(partitionOf(entry.key)) !== false;
    const batches = scanOutdated(this.#map, isOld, task);
    let quarantineStore: VersionedMap | undefined;
    let movedCount = 0;

    const moveBatch = async () => {
      const batch = await batches.next();
      if (batch.done === true) {
        return false;
      }
      if (batch.value.length > 0) {
        quarantineStore ??= await this.#openStore(cutoff);
        await quarantineStore.merge(batch.value);
      }
      // Remove only the scanned versions, so that a key overwritten since the scan is kept.
      await this.#map.purge(batch.value);
      movedCount += batch.value.length;
      return true;
    };

    try {
      while (await this.#options.pacer.run(moveBatch, { signal })) {
        // Keep the progress within its total, because clients may have added keys since the start.
        task.total = Math.max(task.total, task.done);
      }
    } finally {
      task.end();
      if (movedCount > 0) {
        this.#events.emit("quarantine", { count: movedCount, cutoff });
      }
      await quarantineStore?.close();
    }
  }
}

/**
 * Yields the outdated entries in batches, each of which the caller must purge. Tombstones
 * come last, so that a value which expires in the meantime is not missed. Each record advances
 * the task once: when its value is moved, or else in the scan of the index.
 */
async function* scanOutdated(
  { reader }: VersionedMap,
  isOutdated: (entry: Entry | EntryHeader) => boolean,
  task: Task,
): AsyncGenerator<Entry[]> {
  for await (const page of reader.scanValues()) {
    while (page.length > 0) {
      const outdated = page.splice(0, SLICE_ENTRIES).filter(isOutdated);
      yield outdated;
      task.advance(outdated.length);
    }
  }

  for await (const page of reader.scanHeaderPages(0, BUCKET_COUNT)) {
    while (page.length > 0) {
      const headers = page.splice(0, SLICE_ENTRIES);
      // Read the whole entry of an old value or a Paxos register. Such a value remains only if its
      // row is damaged, or was written after the first scan had passed its key. A register is read
      // at any age, because its header does not show the age of the entry inside it.
      const entries = await Promise.all(
        headers
          .filter((header) => isOutdated(header) || isInternalKey(header.key))
          .map(async (header) =>
            hasValue(header) ? reader.read(header.key, "entry") : tombstoneOf(header),
          ),
      );
      task.advance(headers.length);
      yield entries.filter((entry) => entry !== undefined).filter(isOutdated);
    }
  }
}
