// Takes snapshots between two commits, and limits those that are being streamed to a reader.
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
   * Yields each file once it is verified. Throws if it is damaged, or the stream was revoked. Its
   * content is overwritten when the file after next is requested.
   */
  readonly files: AsyncIterable<{ name: string; content: Buffer }>;
  /** Aborts when the stream is closed or revoked. */
  readonly signal: AbortSignal;
  /** Shows that the reader is alive. After a minute without a call, the stream is revoked. */
  keepAlive(): void;
  close(): Promise<void>;
}

interface Lease {
  readonly files: Promise<SnapshotFiles>;
  readonly epoch: number;
  readonly revocation: AbortController;
  activeAt: number;
}

interface SnapshotsOptions {
  database: Database;
  writer: GroupCommit;
  digestTracker: DigestTracker;
  pacer: Pacer;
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
    await this.#engine.write(directory, this.#preparePause(), this.#options.pacer);
  }

  /** See `VersionedMap.streamSnapshot`. */
  async stream(): Promise<SnapshotStream> {
    if (!(await this.#engine.hasRoom())) {
      throw lowSpaceError();
    }
    if (this.#leases.size >= MAX_STREAMS) {
      const message = `Cannot take a snapshot: ${MAX_STREAMS} others are being read. Try again later`;
      throw new DndError("too-many-requests", message);
    }

    const figures = { keyCount: 0, pauseMs: 0 };
    const lease: Lease = {
      files: this.#engine.writeTemporary(this.#preparePause(figures)),
      epoch: this.#options.digestTracker.epoch,
      revocation: new AbortController(),
      activeAt: performance.now(),
    };
    this.#leases.add(lease);
    const files = await lease.files.catch((error: unknown) => {
      this.#leases.delete(lease);
      throw error;
    });

    return {
      ...figures,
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
      if (lease.epoch !== this.#options.digestTracker.epoch) {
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
   * Returns a function that pauses commits for a snapshot. It fails if the epoch has changed since
   * this call, because a recovery or a swap may have replaced the files that were linked.
   */
  #preparePause(figures = { keyCount: 0, pauseMs: 0 }): CommitPause {
    const { writer, digestTracker } = this.#options;
    const { epoch } = digestTracker;
    this.#requireDigests(epoch);

    return (run) =>
      writer.whilePaused(async () => {
        const startedAt = performance.now();
        const digests = this.#requireDigests(epoch);
        const result = await run(digests.serialize());
        figures.keyCount = digests.counts.values;
        figures.pauseMs = performance.now() - startedAt;
        return result;
      });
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

  async *#read(files: SnapshotFiles, { revocation, epoch }: Lease): SnapshotStream["files"] {
    for (const name of files.names) {
      // If the stream was revoked, throw the reason. Revoking deletes the files, so the reader
      // would otherwise see only a missing file.
      const content = await files
        .take(name, this.#options.pacer)
        .finally(() => revocation.signal.throwIfAborted());
      this.#requireDigests(epoch);
      yield { name, content };
    }
  }

  async #revoke(lease: Lease, reason: DndError): Promise<void> {
    lease.revocation.abort(reason);
    await (await lease.files).remove();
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
