// Takes snapshots between two commits, checks their rows (integrity/row_check.ts), and limits those
// that are being streamed to a reader.
//
// A snapshot keeps tables on disk that compactions have since replaced, so an abandoned one would
// slowly fill the disk. The store therefore revokes a stream instead of trusting its reader.
import { DndError, invalidArgument } from "@dnd/api";
import { type Pacer, performance } from "@dnd/async";
import type {
  CommitPause,
  Database,
  DatabaseSnapshots,
  SnapshotFiles,
  StagedFiles,
} from "../database.ts";
import { hasSoundFiles } from "../model/health.ts";
import { closedError } from "../store_error.ts";
import type { DigestTracker } from "./digest_tracker.ts";
import type { Digests } from "./digests.ts";
import type { GroupCommit } from "./group_commit.ts";
import type { RecordReader } from "./record_reader.ts";
import { mismatchedPartitions, RowCheck } from "./integrity/row_check.ts";

const MAX_STREAMS = 3;
const MAX_SILENCE_MS = 60_000;

/** A temporary snapshot for one reader, who must close it. */
export interface SnapshotStream {
  /** The total size of the files. */
  readonly bytes: number;
  readonly keyCount: number;
  /** For how long commits were paused. */
  readonly pauseMs: number;
  /**
   * Yields each file once its blocks are verified. Its content is overwritten when the file after
   * next is requested. The rows are known to be intact only when the iteration ends normally.
   * Throws after damage, or if the stream was revoked.
   */
  readonly files: AsyncIterable<{ name: string; content: Buffer }>;
  /** Aborts when the stream is closed or revoked. */
  readonly signal: AbortSignal;
  /** Shows that the reader is alive. After a minute without a call, the stream is revoked. */
  keepAlive(): void;
  close(): Promise<void>;
}

/** Options for `VersionedMap.streamSnapshot`. */
export interface SnapshotStreamOptions {
  /** Whether to check the rows. Turn it off only if the receiver checks them. Default: true. */
  checksRows?: boolean;
}

/** A snapshot that is being taken. Its pause of the commits fills in all fields but the epoch. */
interface Capture {
  readonly epoch: number;
  keyCount: number;
  pauseMs: number;
  rowCheck?: RowCheck | undefined;
}

interface Lease {
  readonly files: Promise<SnapshotFiles>;
  readonly capture: Capture;
  readonly revocation: AbortController;
  activeAt: number;
}

interface SnapshotsOptions {
  database: Database;
  reader: RecordReader;
  writer: GroupCommit;
  digestTracker: DigestTracker;
  pacer: Pacer;
  /** Called if partitions have lost rows, and no corrupted row shows which keys are affected. */
  onLoss: (partitions: Set<number>) => void;
}

export class Snapshots {
  readonly #options: SnapshotsOptions;
  readonly #leases = new Set<Lease>();

  constructor(options: SnapshotsOptions) {
    this.#options = options;
  }

  /** See `VersionedMap.snapshot`. */
  async write(directory: string): Promise<void> {
    await this.#options.digestTracker.ready;
    const { capture, pause } = this.#prepare({ checksRows: true });
    const verifyRows = () => this.#verifyRows(capture);
    try {
      await this.#engine.write(directory, pause, { pacer: this.#options.pacer, verifyRows });
    } finally {
      await capture.rowCheck?.close();
    }
  }

  /** See `VersionedMap.streamSnapshot`. */
  async stream({ checksRows = true }: SnapshotStreamOptions): Promise<SnapshotStream> {
    if (!(await this.#engine.hasRoom())) {
      throw lowSpaceError();
    }
    if (this.#leases.size >= MAX_STREAMS) {
      const message = `Cannot take a snapshot: ${MAX_STREAMS} others are being read. Try again later`;
      throw new DndError("too-many-requests", message);
    }

    const { capture, pause } = this.#prepare({ checksRows });
    const lease: Lease = {
      files: this.#engine.writeTemporary(pause),
      capture,
      revocation: new AbortController(),
      activeAt: performance.now(),
    };
    this.#leases.add(lease);
    const files = await lease.files.catch(async (error: unknown) => {
      this.#leases.delete(lease);
      await capture.rowCheck?.close();
      throw error;
    });

    return {
      keyCount: capture.keyCount,
      pauseMs: capture.pauseMs,
      bytes: files.bytes,
      files: this.#read(files, lease),
      signal: lease.revocation.signal,
      keepAlive: () => void (lease.activeAt = performance.now()),
      close: () => this.#revoke(lease, closedError()),
    };
  }

  /** See `VersionedMap.receiveSnapshot`. */
  stage(): Promise<StagedFiles> {
    return this.#engine.stage();
  }

  /** Revokes streams after data loss, reader inactivity or low disk space. Call it periodically. */
  async enforceLimits(): Promise<void> {
    for (const lease of this.#leases) {
      if (lease.capture.epoch !== this.#options.digestTracker.epoch) {
        await this.#revoke(lease, recoveringError());
      } else if (performance.now() - lease.activeAt > MAX_SILENCE_MS) {
        const message = `The snapshot was not read for ${MAX_SILENCE_MS / 1000} s. Read it faster`;
        await this.#revoke(lease, new DndError("timeout", message));
      } else if (!(await this.#engine.hasRoom())) {
        await this.#revoke(lease, lowSpaceError());
      }
    }
  }

  /** Revokes all streams. Ignores errors, because the next open deletes any leftover files. */
  async close(): Promise<void> {
    await Promise.allSettled([...this.#leases].map((lease) => this.#revoke(lease, closedError())));
  }

  get #engine(): DatabaseSnapshots {
    const { database, writer } = this.#options;
    if (writer.isClosed) {
      throw closedError();
    }
    if (database.snapshots === undefined) {
      throw invalidArgument(
        "Cannot take a snapshot of a database that the caller has supplied. Copy `map.entries()` instead",
      );
    }
    return database.snapshots;
  }

  /**
   * Returns the function that pauses commits for a snapshot. It fails if the epoch has changed
   * since this call, because a recovery or a swap may have replaced the files that were linked.
   */
  #prepare({ checksRows }: { checksRows: boolean }): { capture: Capture; pause: CommitPause } {
    const { database, writer, digestTracker, pacer } = this.#options;
    const capture: Capture = { epoch: digestTracker.epoch, keyCount: 0, pauseMs: 0 };
    this.#requireDigests(capture.epoch);

    const pause: CommitPause = (run) =>
      writer.whilePaused(async () => {
        const startedAt = performance.now();
        const digests = this.#requireDigests(capture.epoch);
        const digestCache = digests.serialize();
        const result = await run(digestCache);

        capture.rowCheck = checksRows ? new RowCheck(database, digestCache, pacer) : undefined;
        capture.keyCount = digests.counts.values;
        capture.pauseMs = performance.now() - startedAt;
        return result;
      });
    return { capture, pause };
  }

  /** Completes the check of a snapshot's rows. After damage, starts the repair and throws. */
  async #verifyRows({ rowCheck, epoch }: Capture, onProgress?: () => void): Promise<void> {
    const { reader, onLoss } = this.#options;
    const damage = await rowCheck?.finish(onProgress);
    // Fail without reporting the damage if the epoch has advanced. A repair may have removed it.
    this.#requireDigests(epoch);
    if (damage === undefined) {
      return;
    }

    const { corruptedRows } = damage;
    if (corruptedRows.length > 0) {
      await Promise.all(corruptedRows.map(({ name, record }) => reader.repairRow(name, record)));
    } else {
      onLoss(mismatchedPartitions(damage));
    }
    throw new DndError(
      "storage-failed",
      "Cannot take a snapshot: a row is damaged. Try again once the store has repaired itself",
    );
  }

  #requireDigests(epoch: number): Digests {
    const { database, digestTracker } = this.#options;
    const { digests } = digestTracker;
    if (
      digests === undefined ||
      digestTracker.epoch !== epoch ||
      !hasSoundFiles(database.recovery.health)
    ) {
      throw recoveringError();
    }
    return digests;
  }

  /**
   * Yields the files, and checks the rows in step with them. If the check ran before or after, the
   * reader of a large store would hear nothing for minutes.
   */
  async *#read(files: SnapshotFiles, lease: Lease): SnapshotStream["files"] {
    const { capture, revocation } = lease;
    const onProgress = () => {
      revocation.signal.throwIfAborted();
      // Renew the lease, because the reader is only silent while it waits for this check.
      lease.activeAt = performance.now();
    };

    let bytes = 0;
    try {
      for (const name of files.names) {
        const content = await files.take(name, this.#options.pacer);
        revocation.signal.throwIfAborted();
        this.#requireDigests(capture.epoch);

        bytes += content.length;
        const checked = capture.rowCheck?.advanceTo(bytes / files.bytes, onProgress);
        // Avoid an unhandled rejection if the reader has gone. Otherwise it is thrown below.
        checked?.catch(() => undefined);
        yield { name, content };
        await checked;
      }
      await this.#verifyRows(capture, onProgress);
    } catch (error) {
      // Revoking a stream deletes its files. Throw the reason, which says more than a missing file.
      revocation.signal.throwIfAborted();
      throw error;
    }
  }

  async #revoke(lease: Lease, reason: DndError): Promise<void> {
    lease.revocation.abort(reason);
    const files = await lease.files;
    await lease.capture.rowCheck?.close();
    await files.remove();
    this.#leases.delete(lease);
  }
}

function recoveringError(): DndError {
  return new DndError(
    "not-ready",
    "Cannot take a snapshot: the store has yet to recover from a crash or from damage. Try again later, or use another replica",
  );
}

function lowSpaceError(): DndError {
  return new DndError(
    "storage-full",
    "Cannot keep a snapshot: the disk is almost full. Free some space, or use `dnd export`",
  );
}
