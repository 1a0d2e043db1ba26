// The background work of a store. Every second, it starts each job whose previous run has ended.
import {
  clearInterval,
  nextIteration,
  Pacer,
  performance,
  resultWithin,
  Semaphore,
  setInterval,
  sleepInBackground,
  SLICE_MS,
  type WorkContext,
} from "@dnd/async";
import type { Database } from "../database.ts";
import { needsRecovery } from "../model/health.ts";
import type { CacheLoader } from "./cache/cache_loader.ts";
import type { DigestTracker } from "./digest_tracker.ts";
import type { GarbageCollector } from "./garbage_collector.ts";
import type { GroupCommit } from "./group_commit.ts";
import type { BackgroundTask } from "./map_events.ts";
import type { Scrubber } from "./integrity/scrubber.ts";
import type { Snapshots } from "./snapshots.ts";

const MAINTENANCE_INTERVAL_MS = 1000;

/** How long `close()` waits for the maintenance of a map that may be short-lived. */
const MAX_CLOSING_WORK_MS = 1000;

/** The largest store that the first pass compacts. A larger one would outlast that wait. */
const MAX_FIRST_COMPACTION_BYTES = 32 * 1024 * 1024;

type Job = BackgroundTask | "expire" | "purge" | "watch";

interface Parts extends WorkContext {
  database: Database;
  writer: GroupCommit;
  digestTracker: DigestTracker;
  snapshots: Snapshots;
  cacheLoader: CacheLoader;
  garbageCollector: GarbageCollector;
  scrubber: Scrubber;
  /** Does the work of each second that needs no job, because it never waits. */
  onTick: () => void;
  onFailure: (task: BackgroundTask, error: Error) => void;
}

export class Maintenance {
  readonly #parts: Parts;
  readonly #runningJobs = new Map<Job, Promise<void>>();
  /** Two runs of the same method of the garbage collector must not overlap. */
  readonly #collections = { expire: new Semaphore(1), purge: new Semaphore(1) };
  #timer: NodeJS.Timeout | undefined;
  /** The maintenance that runs right after the open. Set only for a map that may be short-lived. */
  #firstPass: Promise<void> | undefined;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /**
   * @param options.mayBeShortLived whether the map could be closed before the first periodic run
   *   every time, as in a command-line tool. It then makes a first pass at once.
   */
  start({ mayBeShortLived }: { mayBeShortLived: boolean }): void {
    if (mayBeShortLived) {
      this.#parts.garbageCollector.expectShortLife();
      this.#firstPass = this.#runFirstPass();
    }
    this.#timer = setInterval(() => this.#startJobs(), MAINTENANCE_INTERVAL_MS).unref();
  }

  /** Collects garbage, and completes the scrub if one is due. */
  async runNow(): Promise<void> {
    await this.#collectGarbage("expire");
    await this.#collectGarbage("purge");
    await this.#runTask("scrub", async () => {
      while (await this.#parts.scrubber.runSliceIfDue()) {
        await nextIteration();
      }
    });
  }

  /** Starts no further job. Returns the closing work of a map that may be short-lived. */
  stop(): Promise<void> | undefined {
    clearInterval(this.#timer);
    return this.#firstPass && resultWithin(this.#finishMaintenance(), MAX_CLOSING_WORK_MS);
  }

  #startJobs(): void {
    const { database, writer, snapshots, cacheLoader, onTick } = this.#parts;
    const startTask = (task: BackgroundTask, run: () => Promise<void>) =>
      void this.#runJob(task, () => this.#runTask(task, run));

    onTick();
    startTask("recovery", async () => {
      if (!(await database.areRecentWritesIntact())) {
        await writer.flush();
      }
    });
    void this.#runJob("watch", () => database.watchCompaction());
    startTask("garbage-collection", () => snapshots.enforceLimits());
    // Run these as separate jobs, because each can take minutes and would delay the others.
    void this.#runJob("expire", async () => {
      await this.#collectGarbage("expire");
      void this.#runJob("purge", () => this.#collectGarbage("purge"));
    });
    startTask("cache-load", () => cacheLoader.runIfDue());
    void this.#runJob("scrub", () => this.#scrubInBackground());
    startTask("compaction", async () => {
      // Rotate the manifest and then compact. In parallel, the reopen would stop the compaction.
      await database.rotateManifestIfDue((run) => writer.whilePaused(run));
      await database.reclaimSpace(this.#parts);
    });
  }

  /** Starts a job, unless its previous run is still going on. Resolves when the job has ended. */
  #runJob(name: Job, run: () => Promise<void>): Promise<void> {
    // Ignore a failure: the job has emitted `backgroundError`, and its next run tries again.
    const end = () => void this.#runningJobs.delete(name);
    return this.#runningJobs.getOrInsertComputed(name, () => run().then(end, end));
  }

  /** Runs a background task. A failure is reported and rethrown. */
  async #runTask(task: BackgroundTask, run: () => Promise<void>): Promise<void> {
    try {
      await run();
    } catch (error) {
      this.#parts.onFailure(task, error as Error);
      throw error;
    }
  }

  /** Frees what has expired or was deleted in earlier runs of the application. */
  async #runFirstPass(): Promise<void> {
    const { database, tasks } = this.#parts;
    await this.#runJob("expire", () => this.#collectGarbage("expire"));

    if ((database.snapshots?.estimatedBytes ?? 0) <= MAX_FIRST_COMPACTION_BYTES) {
      // Use a new pacer, which sees no requests and never pauses. `close()` would wait for pauses.
      const compact = () => database.reclaimSpace({ tasks, pacer: new Pacer() });
      await this.#runJob("compaction", () => this.#runTask("compaction", compact));
    }
  }

  /**
   * Purges long overdue tombstones as a short-lived map closes. Such a map never has the hour of
   * uptime that other purges wait for, so that the application can replicate tombstones first.
   */
  async #finishMaintenance(): Promise<void> {
    await this.#firstPass;
    this.#parts.garbageCollector.allowPurgeOfOverdue();
    await this.#collectGarbage("purge");
  }

  #collectGarbage(method: "expire" | "purge"): Promise<void> {
    const { database, writer, garbageCollector } = this.#parts;
    return this.#collections[method].run(async () => {
      // Trigger a pending recovery with an empty commit. Only commits run the recovery, and a node
      // that is not ready receives no writes, so it would otherwise never recover.
      if (needsRecovery(database.recovery.health)) {
        await this.#runTask("recovery", () => writer.flush());
      }
      await this.#runTask("garbage-collection", () => garbageCollector[method]());
    });
  }

  async #scrubInBackground(): Promise<void> {
    const { database, digestTracker, scrubber, pacer, onFailure } = this.#parts;
    // Suspend the scrub during a recovery, or it would delay the node's readiness.
    const isRecovering = () =>
      digestTracker.isRebuilding || needsRecovery(database.recovery.health);
    const startedAt = performance.now();
    try {
      while (!isRecovering() && (await scrubber.runSliceIfDue())) {
        const isHousekeeping = scrubber.priority === "housekeeping";
        const pauseMs = isHousekeeping ? pacer.pauseAfterHousekeeping(SLICE_MS) : 0;
        // Sleep even for 0 ms, on a timer that does not keep the process alive. With a read always
        // in flight, a script that has not closed its map could not exit.
        await sleepInBackground(pauseMs);
      }
    } catch (error) {
      onFailure("scrub", error as Error);
      // Back off for as long as this run took. File verification starts over after a failure, so
      // immediate retries would read a failing disk continuously.
      await sleepInBackground(performance.now() - startedAt);
    }
  }
}
