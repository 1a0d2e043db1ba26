// Assembles the parts behind a `VersionedMap`, and owns their lifecycle and background work:
//
//     RecordReader         the read path
//     GroupCommit          the write path, which also updates the KeyCounter and the DigestTracker
//     RecordCache          recently used rows, shared by both paths
//     GarbageCollector     expiry and tombstone purging
//     Scrubber             the background search for corruption
//     Snapshots            copies of the files, for backups and new replicas
import type { EventEmitter } from "node:events";
import process from "node:process";
import { DndError } from "@dnd/api";
import {
  clearInterval,
  performance,
  setImmediate,
  setInterval,
  sleepInBackground,
  SLICE_MS,
  type WorkContext,
} from "@dnd/async";
import { partitionOf } from "@dnd/protocol";
import type { Database, StagedFiles } from "../database.ts";
import type { Clock } from "../model/clock.ts";
import { mayHaveLostRows, needsRecovery } from "../model/health.ts";
import { closedError } from "../store_error.ts";
import { DigestTracker } from "./digest_tracker.ts";
import { GarbageCollector } from "./garbage_collector.ts";
import { GroupCommit } from "./group_commit.ts";
import { IndexLookup } from "./index_lookup.ts";
import { KeyCounter } from "./key_counter.ts";
import { repairKey } from "./key_repair.ts";
import type { BackgroundTask, MapEvents } from "./map_events.ts";
import { RecordCache } from "./record_cache.ts";
import { RecordReader } from "./record_reader.ts";
import type { KeyChange } from "./row_layout.ts";
import { Scrubber } from "./scrubber.ts";
import { Snapshots } from "./snapshots.ts";

const MAINTENANCE_INTERVAL_MS = 1000;

type CollectorStep = "expire" | "purge";

/** Why the rows may have changed outside a commit. A swap that has failed brings no digests. */
type RowChange = { cause: "reopen" | "loss" } | { cause: "swap"; digestCache?: Uint8Array };

type Job = BackgroundTask | CollectorStep | "snapshots";

/** Stores versioned records in an open database. */
export class StorageEngine {
  readonly database: Database;
  readonly reader: RecordReader;
  readonly writer: GroupCommit;
  readonly keyCounter: KeyCounter;
  readonly digestTracker: DigestTracker;
  readonly snapshots: Snapshots;
  /** Receives the changes of every commit, for as long as the epoch lasts. */
  onWritten: ((changes: KeyChange[]) => void) | undefined;
  readonly #cache = new RecordCache();
  readonly #index: IndexLookup;
  readonly #garbageCollector: GarbageCollector;
  readonly #scrubber: Scrubber;
  readonly #events: EventEmitter<MapEvents>;
  readonly #work: WorkContext;
  readonly #closing = new AbortController();
  readonly #runningJobs = new Set<Job>();
  readonly #lastCollection = { expire: Promise.resolve(), purge: Promise.resolve() };
  #maintenanceTimer: NodeJS.Timeout | undefined;
  #closed: Promise<void> | undefined;

  constructor(
    database: Database,
    clock: Clock,
    events: EventEmitter<MapEvents>,
    work: WorkContext,
  ) {
    const repair = (key: string, evidence?: object) =>
      repairKey(key, { database, writer: this.writer, ...evidence });
    const cache = this.#cache;

    this.#events = events;
    this.#work = work;
    this.database = database;
    database.onError = (error) => events.emit("storageError", error);
    this.reader = new RecordReader(database, { cache, pacer: work.pacer, repairKey: repair });
    this.#index = new IndexLookup(database);
    this.keyCounter = new KeyCounter(database);

    this.digestTracker = new DigestTracker({
      scanIndex: (onSkip) => this.reader.scanIndex(onSkip),
      startTask: () => work.tasks.start("digest-rebuild", this.keyCounter.recordCount),
      betweenCommits: (run) => this.writer.betweenCommits(run),
      scrubAll: () => this.#scrubber.scrubAll(),
      onError: (error) => this.#reportFailure("recovery", error),
      onRebuilt: (counts) => {
        this.keyCounter.counts = counts;
      },
    });

    this.writer = new GroupCommit(database, {
      pacer: work.pacer,
      cache,
      keyCounter: this.keyCounter,
      digestTracker: this.digestTracker,
      clock,
      index: this.#index,
      onReopened: () => {
        this.#discardDerivedState({ cause: "reopen" });
        return this.keyCounter.load();
      },
      onWritten: (changes) => {
        this.#scrubber.recordChanges(changes);
        this.onWritten?.(changes);
      },
      onChange: (entries) => events.emit("change", entries),
      onCommit: (commit) => {
        this.#garbageCollector.recordCommit();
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

    const shared = { ...work, writer: this.writer, clock, signal: this.#closing.signal };
    this.#garbageCollector = new GarbageCollector({
      ...shared,
      database,
      digestTracker: this.digestTracker,
    });
    this.snapshots = new Snapshots({ ...shared, database, digestTracker: this.digestTracker });
    this.#scrubber = new Scrubber(database, {
      ...shared,
      reader: this.reader,
      keyCounter: this.keyCounter,
      onEarlyExpiry: (key) => {
        this.digestTracker.recordLoss(key, { isIndexRowLost: false });
        events.emit("earlyExpiry", partitionOf(key));
      },
    });
  }

  /** Loads the size, and restores the digests or starts rebuilding them. */
  async load(): Promise<void> {
    await this.keyCounter.load();
    await this.writer.loadRepairedAt();
    await this.#scrubber.load();

    const { digestCache } = this.database;
    if (digestCache === undefined) {
      this.digestTracker.clear({ mayHaveLostRows: mayHaveLostRows(this.database.recovery.health) });
    } else {
      this.digestTracker.restore(digestCache);
    }

    this.database.recovery.onCorruption = () => {
      // The listeners must not compare the old digests, which include the lost entries.
      this.#discardDerivedState({ cause: "loss" });
      this.#reportCorruption();
    };
    if (mayHaveLostRows(this.database.recovery.health)) {
      // Deferred, so that the caller of `open()` can add a listener first.
      setImmediate(() => this.#reportCorruption());
    }
  }

  startMaintenance(): void {
    this.#maintenanceTimer = setInterval(() => {
      this.digestTracker.retry();
      this.#startJob("recovery", () => this.#runTask("recovery", () => this.#checkRecentWrites()));
      this.#startJob("snapshots", () =>
        this.#runTask("garbage-collection", () => this.snapshots.enforceLimits()),
      );
      // Each of these can take minutes, so they run side by side.
      this.#startJob("expire", async () => {
        await this.#collectGarbage("expire");
        this.#startJob("purge", () => this.#collectGarbage("purge"));
      });
      this.#startJob("scrub", () => this.#scrubInBackground());
      this.#startJob("compaction", () =>
        this.#runTask("compaction", () => this.database.reclaimSpace(this.#work)),
      );
    }, MAINTENANCE_INTERVAL_MS);
    this.#maintenanceTimer.unref();
  }

  /** Collects garbage, and completes the scrub if one is due. */
  async runMaintenance(): Promise<void> {
    await this.#collectGarbage("expire");
    await this.#collectGarbage("purge");
    await this.#runTask("scrub", async () => {
      while (await this.#scrubber.runSliceIfDue()) {
        await new Promise((resolve) => setImmediate(resolve));
      }
    });
  }

  /** Continues on other files, which have these digests. Commits must be paused. */
  async swap(files: StagedFiles, digestCache: Uint8Array): Promise<void> {
    const { epoch } = this.digestTracker;
    try {
      await this.database.swap(files);
      if (epoch !== this.digestTracker.epoch) {
        throw new DndError("storage-failed", "Cannot install a snapshot: its files were damaged");
      }
    } catch (error) {
      this.#discardDerivedState({ cause: "swap" });
      throw error;
    }
    this.#discardDerivedState({ cause: "swap", digestCache });
  }

  /** Commits the queued writes, rejects later ones, and closes the database. Idempotent. */
  close(): Promise<void> {
    this.#closed ??= this.#close();
    return this.#closed;
  }

  /** Discards all that memory holds about the rows, because they have changed outside a commit. */
  #discardDerivedState(change: RowChange): void {
    this.#cache.clear();
    this.#index.dropFilter();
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

  async #checkRecentWrites(): Promise<void> {
    if (!(await this.database.areRecentWritesIntact())) {
      await this.writer.flush();
    }
  }

  /** Starts a periodic job, unless its previous run is still going on. */
  #startJob(name: Job, run: () => Promise<void>): void {
    if (!this.#runningJobs.has(name)) {
      this.#runningJobs.add(name);
      // A failure has been emitted as an event, and the next run repeats the work.
      const end = () => this.#runningJobs.delete(name);
      run().then(end, end);
    }
  }

  #collectGarbage(step: CollectorStep): Promise<void> {
    // A failure of the previous run has been reported to that run's caller.
    const previousRun = this.#lastCollection[step].catch(() => undefined);

    this.#lastCollection[step] = previousRun.then(async () => {
      // Recovery runs at the start of a commit. A node that is not ready receives no writes, so
      // without this empty commit it would never recover.
      if (needsRecovery(this.database.recovery.health)) {
        await this.#runTask("recovery", () => this.writer.flush());
      }
      await this.#runTask("garbage-collection", () => this.#garbageCollector[step]());
    });
    return this.#lastCollection[step];
  }

  async #scrubInBackground(): Promise<void> {
    // The node is not ready until it has recovered, and the scrub would compete with that.
    const isRecovering = () =>
      this.digestTracker.isRebuilding || needsRecovery(this.database.recovery.health);
    const startedAt = performance.now();
    try {
      while (!isRecovering() && (await this.#scrubber.runSliceIfDue())) {
        const isHousekeeping = this.#scrubber.priority === "housekeeping";
        const pauseMs = isHousekeeping ? this.#work.pacer.pauseAfterHousekeeping(SLICE_MS) : 0;
        // Even a pause of 0 matters: with a read always in flight, a script that has not closed its
        // map could not exit.
        await sleepInBackground(pauseMs);
      }
    } catch (error) {
      this.#reportFailure("scrub", error as Error);
      // The check of the files starts over, and would otherwise read a failing disk all the time.
      await sleepInBackground(performance.now() - startedAt);
    }
  }

  /** A loss must not go unnoticed, so it becomes a process warning if there is no listener. */
  #reportCorruption(): void {
    if (!this.#events.emit("corruption", undefined)) {
      const { description } = this.database.recovery.dataLoss ?? {};
      process.emitWarning(`A store is corrupted and may have lost data: ${description}`, {
        code: "DND_DATA_LOSS",
      });
    }
  }

  /** Runs a background task. A failure is emitted, unless closing caused it, and rethrown. */
  async #runTask(task: BackgroundTask, run: () => Promise<void>): Promise<void> {
    try {
      await run();
    } catch (error) {
      this.#reportFailure(task, error as Error);
      throw error;
    }
  }

  #reportFailure(task: BackgroundTask, error: Error): void {
    if (!this.writer.isClosed) {
      this.#events.emit("backgroundError", { task, error });
    }
  }

  async #close(): Promise<void> {
    clearInterval(this.#maintenanceTimer);
    this.#closing.abort(closedError());
    await this.writer.close();
    await this.#scrubber.close();
    await this.snapshots.close();
    this.#cache.clear();

    // Only now, after the last commit, do the digests describe the final contents of the database.
    await this.database.close(this.digestTracker.digests?.serialize());
  }
}
