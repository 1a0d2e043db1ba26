// Row-level access to LevelDB. A failed read or write passes through `#fail`, which records
// corruption for `recovery/database_recovery.ts` and converts the error into a DndError.
import { join } from "node:path";
import { DndError } from "@dnd/api";
import { performance, type TaskList, type WorkContext } from "@dnd/async";
import { ClassicLevel } from "classic-level";
import type {
  Database,
  DatabaseSnapshots,
  Row,
  RowRange,
  RowWrite,
  ScanRange,
  SnapshotScanOptions,
  StagedFiles,
  WhilePaused,
  WriteSizes,
} from "../database.ts";
import { consumeDigestCache, saveDigestCache } from "../directory/digest_cache.ts";
import { directorySize } from "../directory/directory_size.ts";
import { SNAPSHOTS_DIRECTORY, type StoreDirectory } from "../directory/store_directory.ts";
import type { TemporaryDirectory } from "../directory/temporary_directory.ts";
import { hasSoundFiles, needsRecovery } from "../model/health.ts";
import { assertInvariant } from "../model/invariant.ts";
import type { StorePosition, WitnessStorage } from "../model/position.ts";
import { closedError } from "../store_error.ts";
import { CompactionWatch } from "./compaction_watch.ts";
import { CompactionScheduler } from "./space/compaction_scheduler.ts";
import { assertWritable, compact, flushWriteBuffer, pauseAfterChunk } from "./space/compactor.ts";
import { DiskSpace } from "./space/disk_space.ts";
import { linkTables, LONG_SCAN_MS } from "./space/table_links.ts";
import {
  AFTER_ALL_ROWS,
  BEFORE_ALL_ROWS,
  getRowSync,
  isCorruptionError,
  type Level,
  ROW_ENCODING,
  writeBatch,
} from "./level.ts";
import { LevelSnapshots } from "./snapshots/level_snapshots.ts";
import { LogTracker } from "./log_tracker.ts";
import { ManifestRotation } from "./manifest_rotation.ts";
import { PointReader } from "./point_reader.ts";
import { DatabaseRecovery, type DatabaseRecoveryOptions } from "./recovery/database_recovery.ts";
import { verifyTables } from "./recovery/file_check.ts";
import { Witness } from "./recovery/witness.ts";
import { scanPages, scanSnapshot } from "./scan.ts";
import type { Sizes } from "./sizes.ts";
import { completeSwap } from "./snapshots/staged_files.ts";
import { preventMappings } from "./unmapped_reads.ts";

/** For this long after a commit, a write skips its test for a stalled disk. See `write`. */
const RECENT_COMMIT_MS = 5;

/** Where the data lives. Free space is managed only for a `directory`. */
export type DatabaseLocation =
  | { type: "directory"; directory: StoreDirectory }
  | { type: "temporary"; directory: TemporaryDirectory }
  | {
      type: "caller-supplied";
      witness?: WitnessStorage | undefined;
      snapshots?: DatabaseSnapshots | undefined;
    };

export interface DatabaseOptions extends Pick<DatabaseRecoveryOptions, "expectedSnapshot"> {
  location: DatabaseLocation;
  /** Whether to fsync every write. */
  sync: boolean;
  sizes: Sizes;
}

/** A LevelDB database that survives a full disk and corrupted files. See `openDatabase`. */
export class LevelDatabase implements Database {
  readonly recovery: DatabaseRecovery;
  onError: ((error: DndError) => void) | undefined;
  readonly witness: Witness;
  readonly snapshots: DatabaseSnapshots | undefined;
  digestCache: Uint8Array | undefined;
  hasUncheckedFiles = false;
  readonly #compactions = new CompactionScheduler(this);
  readonly #level: Level;
  readonly #location: DatabaseLocation;
  readonly #sync: boolean;
  readonly #sizes: Sizes;
  readonly #pointReader: PointReader;
  readonly #directory: StoreDirectory | undefined;
  readonly #diskSpace: DiskSpace | undefined;
  readonly #logTracker: LogTracker | undefined;
  readonly #compactionWatch: CompactionWatch | undefined;
  /** Each promise resolves when its scan has released the tables that it reads. */
  readonly #openScans = new Set<Promise<void>>();
  readonly #rotation: ManifestRotation | undefined;
  /** Resolves when the running swap or rotation has reopened the database, or has failed to. */
  #reopening: Promise<void> | undefined;
  /** Set once the database is large. */
  #unmappedReads: Promise<AsyncDisposable> | undefined;
  #swapCount = 0;
  #lastCommitAt = -Infinity;
  #isWriting = false;
  #isMeasuring = false;
  #isClosed = false;

  constructor(level: Level, { location, sync, sizes, expectedSnapshot }: DatabaseOptions) {
    this.#level = level;
    this.#location = location;
    this.#sync = sync;
    this.#sizes = sizes;
    this.#pointReader = new PointReader(level);

    if (location.type === "directory" && level instanceof ClassicLevel) {
      this.#directory = location.directory;
      this.#diskSpace = new DiskSpace(this.#directory.path, sizes, () => level.status === "closed");
      this.#logTracker = new LogTracker(location.directory, sizes, () => this.#flushWriteBuffer());
    }
    if (location.type === "caller-supplied") {
      this.snapshots = location.snapshots;
    } else {
      const snapshots = new LevelSnapshots(this, location.directory.path, sizes);
      this.snapshots = snapshots;
      this.#compactionWatch = new CompactionWatch(location.directory.path);
      this.#rotation = new ManifestRotation(location.directory.path, snapshots, {
        canReopen: () =>
          this.#openScans.size === 0 &&
          this.#reopening === undefined &&
          hasSoundFiles(this.recovery.health),
        flushLog: () => this.flushLog(),
        releaseLog: () => this.#releaseLog(),
        reopen: () => this.#delayReads(this.recovery.reopen()).catch((error) => this.#fail(error)),
      });
    }

    this.witness = new Witness(
      location.type === "caller-supplied" ? location.witness : this.#directory?.witnessFile,
    );
    this.recovery = new DatabaseRecovery(level, {
      witness: this.witness,
      sync,
      directory: this.#directory?.path,
      diskSpace: this.#diskSpace,
      expectedSnapshot,
    });
  }

  get path(): string | undefined {
    return this.#directory?.path;
  }

  get estimatedBytes(): number {
    return this.#diskSpace?.estimatedDataBytes ?? this.#pointReader.tableBytes;
  }

  /** Changes when a repair or a swap replaces the files, so that work on the old ones can stop. */
  get filesId(): string {
    return `${this.witness.position.id}/${this.#swapCount}`;
  }

  /** Checks the database, repairs it if necessary, and opens it. */
  async open(): Promise<void> {
    if (this.snapshots instanceof LevelSnapshots) {
      await this.snapshots.removeAbandoned();
    }
    await this.#completeSwap();
    this.hasUncheckedFiles = (await this.recovery.open()).hasUncheckedFiles;
    await this.#rotation?.recordOpen();
    await this.#compactions.load();
    await this.#measureData({ isLogEmpty: true });
    if (this.#directory !== undefined) {
      this.digestCache = await consumeDigestCache(this.#directory.path, this.witness.position);
    }
  }

  getSync(rowName: string): Buffer | undefined {
    try {
      const standIn = this.#reopening && this.#rotation?.standIn;
      return standIn === undefined ? getRowSync(this.#level, rowName) : standIn.getSync(rowName);
    } catch (error) {
      this.#fail(error);
    }
  }

  getEach(rowNames: string[]): Promise<(Buffer | undefined)[]> {
    return this.#read(() => this.#pointReader.read(rowNames));
  }

  getTogether(rowNames: string[]): Promise<(Buffer | undefined)[]> {
    return this.#read(() => this.#pointReader.readTogether(rowNames));
  }

  scan(range: ScanRange): AsyncGenerator<Row[]> {
    return scanPages(this.#level, range, (read) => this.#read(read));
  }

  async *scanSnapshot(range: RowRange, options: SnapshotScanOptions): AsyncGenerator<Row[]> {
    // Await only during a reopen. Otherwise take the snapshot in this tick, before the next commit.
    while (this.#reopening !== undefined) {
      await this.#reopening;
    }

    const { promise: closed, resolve: onClosed } = Promise.withResolvers<void>();
    this.#openScans.add(closed);

    const startedAt = performance.now();
    let removeLinks: (() => Promise<void>) | undefined;
    try {
      for await (const rows of scanSnapshot(this.#level, range, options)) {
        const isLong = this.#pointReader.isLarge && performance.now() - startedAt > LONG_SCAN_MS;
        if (isLong && this.path !== undefined) {
          removeLinks ??= await linkTables(this.path);
        }
        yield rows;
      }
    } catch (error) {
      this.#fail(error);
    } finally {
      this.#openScans.delete(closed);
      onClosed();
      if (removeLinks !== undefined) {
        // A flush makes LevelDB delete the replaced tables. If it fails, so does the next write.
        void this.#flushWriteBuffer().then(removeLinks, removeLinks);
      }
    }
  }

  async write(rowWrites: RowWrite[], sizes: WriteSizes): Promise<void> {
    assertInvariant(!this.#isWriting, "writes are numbered, and so run one at a time");
    const counterRows = this.#compactions.recordWrite(sizes);
    this.#diskSpace?.recordWrite(sizes.addedBytes);
    // Pass encodings only to a caller's database, whose defaults may differ. They slow every row.
    const rowOptions = this.#location.type === "caller-supplied" ? ROW_ENCODING : undefined;

    this.#isWriting = true;
    try {
      // If this write may start a new log, test the disk first by writing the witness. LevelDB
      // holds its mutex while it creates a log. If the disk stalled at that moment, synchronous
      // reads would wait for the mutex and freeze the event loop.
      const wasIdle = performance.now() - this.#lastCommitAt > RECENT_COMMIT_MS;
      if (wasIdle && this.#logTracker?.mayStartNewLog === true) {
        await this.witness.touch();
      }

      const rows = [...rowWrites, ...counterRows, ...this.witness.nextCommitRows()];
      this.#rotation?.standIn?.recordWrites(rows);
      await writeBatch(this.#level, rows, { sync: this.#sync, rowOptions });
      await this.#logTracker?.verify(rows);
      this.witness.recordCommit();
      this.#lastCommitAt = performance.now();
    } catch (error) {
      this.recovery.record("write-failed");
      this.#fail(error);
    } finally {
      this.#isWriting = false;
      this.#compactionWatch?.reset();
    }
  }

  get compactedAt(): number {
    return this.#compactionWatch?.progressAt ?? -Infinity;
  }

  async watchCompaction(): Promise<void> {
    if (this.#isWriting) {
      await this.#compactionWatch?.sample();
    }
  }

  async areRecentWritesIntact(): Promise<boolean> {
    return (await this.#logTracker?.isIntact()) ?? true;
  }

  async flushLog(): Promise<void> {
    if (this.#location.type === "caller-supplied") {
      return;
    }
    await this.#flushWriteBuffer().catch(async (error: unknown) => {
      // If a swap or a rotation has closed the database, await the reopen, which flushes the log.
      if (this.#reopening !== undefined) {
        return this.#reopening;
      }
      this.recovery.record("write-failed");
      this.#fail(error);
    });
  }

  async adoptIdentity(position: StorePosition): Promise<void> {
    const rows = this.witness.successorRows(position);
    await writeBatch(this.#level, rows, { sync: true, rowOptions: ROW_ENCODING });
    await this.#logTracker?.verify(rows);
  }

  async swap(files: StagedFiles): Promise<void> {
    this.#swapCount++;
    // Assume a failure until the database is open again, so that the next commit would reopen it.
    this.recovery.record("write-failed");
    await this.#delayReads(this.#recover(() => files.swap()));
    await this.#compactions.load();
    await this.#measureData({ isLogEmpty: true });
  }

  async recoverIfNeeded(): Promise<boolean> {
    this.#assertOpen();
    if (!needsRecovery(this.recovery.health)) {
      await this.#verifyLog();
    }
    if (!needsRecovery(this.recovery.health) && this.#compactions.hasUnsavedDebt) {
      // Save the debt with an empty write. A failure is recorded, and leads to the recovery below.
      await this.write([], { addedBytes: 0, obsoleteBytes: 0 }).catch(() => undefined);
    }
    if (!needsRecovery(this.recovery.health)) {
      return false;
    }

    await this.#recover(() => this.#completeSwap());
    return true;
  }

  async availableBytes({ allowsRecent }: { allowsRecent?: boolean } = {}): Promise<number> {
    if (this.#diskSpace === undefined) {
      return Infinity;
    }
    this.#assertOpen();

    const recent = allowsRecent === true ? this.#diskSpace.recentAmpleBytes("commit") : undefined;
    return recent ?? this.#diskSpace.measure().catch((error: unknown) => this.#fail(error));
  }

  async isFull(): Promise<boolean> {
    const recent = this.#diskSpace?.recentAmpleBytes("background");
    return (recent ?? (await this.availableBytes())) === 0;
  }

  async diskUsage(): Promise<number> {
    const location = this.#location;
    if (location.type === "caller-supplied") {
      return 0;
    }
    this.#assertOpen();

    return directorySize(location.directory.path).catch((error: unknown) => this.#fail(error));
  }

  async reserveBytes(): Promise<number> {
    return (await this.#diskSpace?.reserveFileBytes()) ?? 0;
  }

  reclaimSpace(context: WorkContext): Promise<void> {
    void this.#measureData({ isLogEmpty: false });
    return this.#compactions.runIfDue(context);
  }

  async rotateManifestIfDue(whilePaused: WhilePaused): Promise<void> {
    await this.#rotation?.runIfDue(whilePaused);
  }

  /** Like {@linkcode Database.diskUsage}, but without the reserve file. */
  async dataBytes(): Promise<number> {
    const reserveBytes = await this.reserveBytes();
    return (await this.diskUsage()) - reserveBytes;
  }

  /**
   * Frees the space of deleted and overwritten rows. Stops early if the database is closed, fails
   * or has too little free space. A caller-supplied database is left to its owner.
   *
   * @returns whether the compaction was completed
   */
  async compact(work: WorkContext, { rewriteAll }: { rewriteAll: boolean }): Promise<boolean> {
    const level = this.#level;
    if (this.#location.type === "caller-supplied" || !(level instanceof ClassicLevel)) {
      return false;
    }

    const { filesId } = this;
    try {
      const isComplete = await compact(level as ClassicLevel, {
        rewriteAll,
        sizes: this.#sizes,
        tasks: work.tasks,
        availableBytes: () => this.availableBytes(),
        pauseAfter: (durationMs) =>
          pauseAfterChunk(work, durationMs, async () => this.#isClosed || this.isFull()),
        mayContinue: async () =>
          filesId === this.filesId && this.#canCompact(level as ClassicLevel),
        waitForOpenScans: () => Promise.all(this.#openScans),
      });
      await this.#measureData({ isLogEmpty: isComplete });
      return isComplete;
    } catch (error) {
      // Do not report an error that a close or a recovery has caused by interrupting a step.
      if (this.#isClosed || needsRecovery(this.recovery.health)) {
        return false;
      }
      this.recovery.record("write-failed");
      this.#fail(error);
    }
  }

  async *verifyFiles(tasks: TaskList): AsyncGenerator<void> {
    if (this.#directory === undefined) {
      return;
    }

    const { filesId } = this;
    await this.#reopening;
    for await (const isIntact of verifyTables(this.#directory.path, tasks)) {
      this.#assertOpen();
      if (filesId !== this.filesId) {
        return;
      }
      if (!isIntact) {
        this.recovery.record("corruption-found");
        return;
      }
      yield;
    }
  }

  async close(digestCache?: Uint8Array): Promise<void> {
    // Ignore a second call, because another store may have opened the files since the first.
    if (this.#isClosed) {
      return;
    }

    this.#isClosed = true;
    await this.#rotation?.ended;
    await this.#releaseLog();
    const isHealthy = hasSoundFiles(this.recovery.health);
    await this.#level.close();
    await (await this.#unmappedReads)?.[Symbol.asyncDispose]();

    await this.#recordCleanShutdown(isHealthy ? digestCache : undefined);
    await this.#directory?.close();
    if (this.#location.type === "temporary") {
      await this.#location.directory.remove();
    }
  }

  /** Waits for a swap or a rotation, and repeats a read that one of them has interrupted. */
  #read<T>(read: () => Promise<T>): Promise<T> {
    if (this.#reopening !== undefined) {
      return this.#reopening.then(() => this.#read(read));
    }
    return read().catch((error: unknown) =>
      this.#reopening === undefined ? this.#fail(error) : this.#read(read),
    );
  }

  #delayReads(reopened: Promise<void>): Promise<void> {
    const resume = () => (this.#reopening = undefined);
    this.#reopening = reopened.then(resume, resume);
    return reopened;
  }

  async #recover(whileClosed: () => Promise<void>): Promise<void> {
    assertInvariant(!this.#isWriting, "the database is reopened only between writes");
    this.#rotation?.abandon();
    await this.#releaseLog();
    await this.recovery.recover(whileClosed).catch((error: unknown) => this.#fail(error));
    await this.#rotation?.recordOpen();
  }

  async #completeSwap(): Promise<void> {
    if (this.#location.type !== "caller-supplied") {
      await completeSwap(this.#location.directory.path);
    }
  }

  /**
   * Saves the commits of a log that another program has changed. That program may have damaged
   * other files too, so the database is then due to be reopened, which checks them.
   */
  async #verifyLog(): Promise<void> {
    await this.#logTracker?.verify([]).catch((cause: unknown) => {
      this.recovery.record("write-failed");
      this.#report(cause);
    });
  }

  async #flushWriteBuffer(): Promise<void> {
    // Make room for the new table first. This flush may be saving a log that a cleanup job has
    // deleted, and such jobs tend to run when the disk is full.
    await this.#diskSpace?.freeSpaceForCompaction();
    await flushWriteBuffer(this.#level as ClassicLevel);
  }

  /** Stops tracking the log. It first saves a damaged log's rows, which closing would discard. */
  async #releaseLog(): Promise<void> {
    if (!(await this.areRecentWritesIntact())) {
      await this.#verifyLog();
    }
    await this.#logTracker?.release();
  }

  /** Flushes the logs, then saves the witness and the digest cache. Never rejects. */
  async #recordCleanShutdown(digestCache: Uint8Array | undefined): Promise<void> {
    try {
      await this.#logTracker?.syncAll();
      await this.witness.stop();
    } catch {
      // Give up without a digest cache. The next open treats this shutdown as a crash.
      return;
    }

    if (this.#directory !== undefined && digestCache !== undefined) {
      await saveDigestCache(this.#directory.path, this.witness.position, digestCache);
    }
  }

  /** Updates what depends on the amount of data: the read path and the reserve. Never rejects. */
  async #measureData({ isLogEmpty }: { isLogEmpty: boolean }): Promise<void> {
    const level = this.#level;
    // Skip a periodic measurement while another runs, or they would pile up on a stalled disk.
    if (!(level instanceof ClassicLevel) || (this.#isMeasuring && !isLogEmpty)) {
      return;
    }

    this.#isMeasuring = true;
    try {
      const tableBytes = await level.approximateSize(BEFORE_ALL_ROWS, AFTER_ALL_ROWS, ROW_ENCODING);
      this.#pointReader.tableBytes = tableBytes;
      this.#diskSpace?.recordTableSize(tableBytes, { isLogEmpty });
      if (
        this.#pointReader.isLarge &&
        this.#location.type !== "caller-supplied" &&
        !this.#isClosed
      ) {
        const parent = join(this.#location.directory.path, SNAPSHOTS_DIRECTORY);
        await (this.#unmappedReads ??= preventMappings(parent));
      }
    } catch {
      // Keep the last measurement. The database is being closed or reopened.
    } finally {
      this.#isMeasuring = false;
    }
  }

  async #canCompact(level: ClassicLevel): Promise<boolean> {
    const hasSpace = this.#isClosed ? false : await this.#diskSpace?.freeSpaceForCompaction();
    const isHealthy = hasSoundFiles(this.recovery.health);
    if (this.#isClosed || !isHealthy) {
      return false;
    }

    if (hasSpace === false) {
      // Test whether one of LevelDB's own compactions has taken the space and failed. An idle store
      // would otherwise never notice, and never reopen the database to get that space back.
      await assertWritable(level);
    }
    return hasSpace !== false;
  }

  #assertOpen(): void {
    if (this.#isClosed) {
      throw closedError();
    }
  }

  #fail(cause: unknown): never {
    if (cause instanceof DndError) {
      throw cause;
    }
    this.#assertOpen();

    if (isCorruptionError(cause)) {
      this.recovery.record("corruption-found");
    }
    throw this.#report(cause);
  }

  /** Wraps an I/O error for `onError`. Remote clients see the message, so it has no file path. */
  #report(cause: unknown): DndError {
    const error = new DndError("storage-failed", "Cannot access the store: I/O error", { cause });
    this.onError?.(error);
    return error;
  }
}
