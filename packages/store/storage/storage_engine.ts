// Assembles the parts behind a `VersionedMap`, and keeps them consistent with its rows:
//
//     RecordReader         the read path
//     GroupCommit          the write path, which also updates the KeyCounter and the DigestTracker
//     RecordCache          the records in memory, shared by both paths
//     CacheLoader          fills that cache in the background
//     PrefixCache          the keys of recently scanned prefixes
//     IndexScanner         scans that prove which keys are absent, for the record cache
//     GarbageCollector     expiry and tombstone purging
//     Scrubber             the background search for corruption
//     Snapshots            copies of the files, for backups and new replicas
//     Maintenance          runs the background work of all these
import type { EventEmitter } from "node:events";
import process from "node:process";
import { DndError } from "@dnd/api";
import { setImmediate, type WorkContext } from "@dnd/async";
import { partitionOf } from "@dnd/protocol";
import type { Database, StagedFiles } from "../database.ts";
import type { Clock } from "../model/clock.ts";
import { hasSoundFiles, isUnrecoverable, mayHaveLostRows } from "../model/health.ts";
import { assertInvariant } from "../model/invariant.ts";
import { closedError } from "../store_error.ts";
import { CacheLoader } from "./cache/cache_loader.ts";
import { RecordCache } from "./cache/record_cache.ts";
import { DigestTracker } from "./digest_tracker.ts";
import type { Digests } from "./digests.ts";
import { GarbageCollector } from "./garbage_collector.ts";
import { GroupCommit } from "./group_commit.ts";
import { IndexLookup } from "./index_lookup.ts";
import { IndexScanner } from "./index_scanner.ts";
import { KeyCounter } from "./key_counter.ts";
import { repairKey } from "./integrity/key_repair.ts";
import { Maintenance } from "./maintenance.ts";
import type { BackgroundTask, MapEvents } from "./map_events.ts";
import { PrefixCache } from "./prefix_cache.ts";
import { RecordReader } from "./record_reader.ts";
import { mismatchedPartitions, RowCheck } from "./integrity/row_check.ts";
import type { KeyChange } from "./row_layout.ts";
import { Scrubber } from "./integrity/scrubber.ts";
import { Snapshots } from "./snapshots.ts";

/** Why rows may have changed outside a commit. `digestCache` is absent if the swap failed. */
type RowChange = { cause: "reopen" | "loss" } | { cause: "swap"; digestCache?: Uint8Array };

/** Stores versioned records in an open database. */
export class StorageEngine {
  readonly database: Database;
  readonly reader: RecordReader;
  readonly writer: GroupCommit;
  readonly keyCounter: KeyCounter;
  readonly digestTracker: DigestTracker;
  readonly snapshots: Snapshots;
  readonly cache: RecordCache;
  readonly cacheLoader: CacheLoader;
  readonly prefixCache: PrefixCache;
  readonly maintenance: Maintenance;
  /** Receives each commit's changes. A change that bypasses this advances the digests' epoch. */
  onWritten: ((changes: KeyChange[]) => void) | undefined;
  readonly #garbageCollector: GarbageCollector;
  readonly #scrubber: Scrubber;
  readonly #events: EventEmitter<MapEvents>;
  readonly #work: WorkContext;
  /** The partitions in whose index a scan has missed rows, since the database was opened. */
  readonly #mismatchedPartitions = new Set<number>();
  readonly #closing = new AbortController();
  #isSwapping = false;
  #closed: Promise<void> | undefined;

  constructor(
    database: Database,
    clock: Clock,
    events: EventEmitter<MapEvents>,
    { cacheBytes, ...work }: WorkContext & { cacheBytes: number },
  ) {
    const repair = (key: string, evidence?: object) =>
      repairKey(key, { database, writer: this.writer, ...evidence });
    const isIndexReliable = () =>
      !this.#isSwapping &&
      !this.digestTracker.needsScrub &&
      hasSoundFiles(database.recovery.health);
    const betweenCommits = <T>(run: () => Promise<T>) => this.writer.betweenCommits(run);
    const recordCount = () => this.keyCounter.recordCount;
    const cache = new RecordCache(cacheBytes, { isIndexReliable, recordCount });

    this.cache = cache;
    this.#events = events;
    this.#work = work;
    this.database = database;
    database.onError = (error) => events.emit("storageError", error);
    this.reader = new RecordReader(database, {
      cache,
      pacer: work.pacer,
      isIndexReliable,
      repairKey: repair,
    });
    this.keyCounter = new KeyCounter(database);

    this.digestTracker = new DigestTracker({
      scanIndex: (onSkip) => {
        // Clear the cache, because the scan skips a corrupted row. If its header stayed cached, a
        // commit would remove it from digests that never included it.
        cache.clear();
        return this.reader.scanIndex(onSkip);
      },
      startTask: () => work.tasks.start("digest-rebuild", this.keyCounter.recordCount),
      betweenCommits,
      scrubAll: () => this.#scrubber.scrubAll(),
      verify: (digests) => this.#verifyRebuiltDigests(digests),
      onError: (error) => this.#reportFailure("recovery", error),
      onRebuilt: (counts) => {
        // Restored digests lack the count of transactions.
        this.keyCounter.counts = { ...this.keyCounter.counts, ...counts };
      },
    });

    const scanner = new IndexScanner(database, {
      reader: this.reader,
      digestTracker: this.digestTracker,
      isIndexReliable,
      betweenCommits,
      onMismatch: (partitions) => this.#reportIndexMismatch(partitions),
    });
    this.prefixCache = new PrefixCache(this.reader, this.digestTracker);

    this.writer = new GroupCommit(database, {
      pacer: work.pacer,
      cache,
      keyCounter: this.keyCounter,
      digestTracker: this.digestTracker,
      clock,
      index: new IndexLookup(database, this.digestTracker),
      isIndexReliable,
      onReopened: () => {
        this.#discardDerivedState({ cause: "reopen" });
        return this.keyCounter.load();
      },
      onWritten: (changes) => {
        scanner.recordChanges(changes);
        this.prefixCache.recordChanges(changes);
        this.#scrubber.recordChanges(changes);
        this.onWritten?.(changes);
      },
      // Emit copies, so that a listener cannot change the entries that the writers replicate.
      onChange: (entries) =>
        events.emit(
          "change",
          entries.map((entry) => ({ ...entry })),
        ),
      onCommit: (commit) => {
        if (commit.mutationCount > 0) {
          this.#garbageCollector.recordCommit();
        }
        events.emit("commit", commit);
      },
      onCorruption: (key) => {
        // A loss that affects the whole store has been reported once already. Do not report each
        // damaged key that the scrub finds afterwards.
        if (!this.digestTracker.needsScrub) {
          events.emit("corruption", partitionOf(key));
        }
      },
    });

    const { reader, writer, keyCounter, digestTracker } = this;
    const { signal } = this.#closing;
    const parts = { ...work, database, reader, writer, keyCounter, digestTracker, clock, signal };
    this.#garbageCollector = new GarbageCollector(parts);
    this.snapshots = new Snapshots({ ...parts, onLoss: (lost) => this.#reportLoss(lost) });
    this.cacheLoader = new CacheLoader(cache, {
      ...parts,
      scanner,
      repairKey: (key) => repair(key),
    });
    this.#scrubber = new Scrubber(database, {
      ...parts,
      onEarlyExpiry: (key) => {
        this.digestTracker.recordLoss(key, { isIndexRowLost: false });
        events.emit("earlyExpiry", partitionOf(key));
      },
    });
    this.maintenance = new Maintenance({
      ...parts,
      snapshots: this.snapshots,
      cacheLoader: this.cacheLoader,
      garbageCollector: this.#garbageCollector,
      scrubber: this.#scrubber,
      onTick: () => {
        cache.sampleReads();
        this.prefixCache.evict();
        this.digestTracker.retry();
      },
      onFailure: (task, error) => this.#reportFailure(task, error),
    });
  }

  /**
   * Loads the size, and restores the digests or starts rebuilding them.
   *
   * @param options.isSnapshot keeps the saved digests in any case, to check the rows against them
   */
  async load({ isSnapshot = false }: { isSnapshot?: boolean } = {}): Promise<void> {
    await this.keyCounter.load();
    await this.writer.loadRepairedAt();
    await this.#scrubber.load();

    const { digestCache } = this.database;
    const needsRecount = this.keyCounter.counts.transactions === undefined && !isSnapshot;
    if (digestCache === undefined || needsRecount) {
      this.digestTracker.clear({ mayHaveLostRows: mayHaveLostRows(this.database.recovery.health) });
    } else {
      this.digestTracker.restore(digestCache);
    }

    this.database.recovery.onCorruption = () => {
      // Discard the digests before emitting the event. They still include the lost entries, so a
      // listener that compared them with a peer's would find nothing to repair.
      this.#discardDerivedState({ cause: "loss" });
      this.#reportCorruption();
    };
    if (mayHaveLostRows(this.database.recovery.health)) {
      // Defer the event, so that the caller of `open()` can add a listener first.
      setImmediate(() => this.#reportCorruption());
    }
  }

  /** Replaces the database's files and digests with a snapshot's. Commits must be paused. */
  async swap(files: StagedFiles, digestCache: Uint8Array): Promise<void> {
    assertInvariant(this.writer.isPaused, "the files are swapped between two commits");
    const { epoch } = this.digestTracker;
    // Stop the cache from reporting keys as absent. Reads resume on the new files, which have more
    // keys, before the cache is cleared.
    this.#isSwapping = true;
    try {
      await this.database.swap(files);
      await this.keyCounter.load();
      if (epoch !== this.digestTracker.epoch) {
        throw new DndError("storage-failed", "Cannot install a snapshot: its files were damaged");
      }
    } catch (error) {
      this.#discardDerivedState({ cause: "swap" });
      throw error;
    } finally {
      this.#isSwapping = false;
    }
    this.#discardDerivedState({ cause: "swap", digestCache });
  }

  /** @throws {DndError} `closed` from the moment at which `close()` is called */
  assertOpen(): void {
    if (this.#closed !== undefined) {
      throw closedError();
    }
  }

  /** Commits the queued writes, rejects later ones, and closes the database. Idempotent. */
  close(): Promise<void> {
    this.#closed ??= this.#close();
    return this.#closed;
  }

  /** Discards the in-memory state derived from the rows, after a change outside a commit. */
  #discardDerivedState(change: RowChange): void {
    this.cache.clear();
    if (change.cause !== "loss") {
      this.#mismatchedPartitions.clear();
    }
    if (change.cause === "swap" && change.digestCache !== undefined) {
      this.digestTracker.replace(change.digestCache);
    } else {
      this.digestTracker.clear({ mayHaveLostRows: change.cause === "loss" });
    }
    if (change.cause !== "reopen") {
      this.#scrubber.restart();
      this.#garbageCollector.restart();
    }
  }

  /** Reports partitions that have lost unknown rows, and starts a scrub to find their keys. */
  #reportLoss(partitions: ReadonlySet<number>): void {
    this.#discardDerivedState({ cause: "loss" });
    partitions.forEach((partition) => this.#events.emit("corruption", partition));
  }

  /**
   * Handles a scan of the index that has missed rows. The first time, a scrub may restore them. If
   * a partition fails again, a misplaced row must be hiding them, which no scrub can cure.
   */
  #reportIndexMismatch(partitions: ReadonlySet<number>): void {
    if (partitions.values().some((partition) => this.#mismatchedPartitions.has(partition))) {
      this.database.recovery.record("rows-hidden");
    }
    partitions.forEach((partition) => this.#mismatchedPartitions.add(partition));
    this.#reportLoss(partitions);
  }

  /**
   * Checks all rows if a rebuild has found fewer values in the index than the commits have counted,
   * and reports any damage. The count alone proves nothing: an earlier loss can leave it too high.
   */
  async #verifyRebuiltDigests(digests: Digests): Promise<void> {
    const { database, digestTracker } = this;
    const hasAllValues = digests.counts.values >= this.keyCounter.counts.values;
    if (hasAllValues || isUnrecoverable(database.recovery.health)) {
      return;
    }

    const { epoch } = digestTracker;
    const damage = await this.writer.betweenCommits(() =>
      new RowCheck(database, digests.serialize(), this.#work.pacer).finish(),
    );
    const partitions = damage && mismatchedPartitions(damage);
    if (partitions !== undefined && partitions.size > 0 && epoch === digestTracker.epoch) {
      this.#reportIndexMismatch(partitions);
    }
  }

  /** Emits `corruption` for the whole store, or a process warning if there is no listener. */
  #reportCorruption(): void {
    if (!this.#events.emit("corruption", undefined)) {
      const { description } = this.database.recovery.dataLoss ?? {};
      process.emitWarning(`A store is corrupted and may have lost data: ${description}`, {
        code: "DND_DATA_LOSS",
      });
    }
  }

  /** Emits the failure of a background task, unless closing caused it. */
  #reportFailure(task: BackgroundTask, error: Error): void {
    if (!this.writer.isClosed) {
      this.#events.emit("backgroundError", { task, error });
    }
  }

  async #close(): Promise<void> {
    const finishing = this.maintenance.stop();
    // Await only unfinished work. Otherwise the writer closes in this tick.
    if (finishing !== undefined) {
      await finishing;
    }
    this.#closing.abort(closedError());
    await this.writer.close();
    await this.#scrubber.close();
    await this.snapshots.close();
    this.cache.release();

    // Serialize the digests after the last commit, so that the digest cache matches the files.
    await this.database.close(this.digestTracker.digests?.serialize());
  }
}
