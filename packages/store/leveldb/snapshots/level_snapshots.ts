// Creates and stages the snapshots of one database, and reports any damage that they reveal.
import { randomUUID } from "node:crypto";
import { existsSync, realpathSync } from "node:fs";
import { mkdir, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { basename, dirname, join, sep } from "node:path";
import { DndError, invalidArgument } from "@dnd/api";
import { type Pacer, Semaphore } from "@dnd/async";
import { BufferRing } from "../../buffer_ring.ts";
import type {
  CommitPause,
  Database,
  DatabaseSnapshots,
  SnapshotFiles,
  StagedFiles,
  WhilePaused,
} from "../../database.ts";
import { directorySize } from "../../directory/directory_size.ts";
import {
  createDirectories,
  PRIVATE_DIRECTORY_MODE,
  syncDirectory,
} from "../../directory/durable_files.ts";
import { SNAPSHOTS_DIRECTORY } from "../../directory/store_directory.ts";
import { listByNumber } from "../format/manifest.ts";
import type { DatabaseRecovery } from "../recovery/database_recovery.ts";
import type { Sizes } from "../sizes.ts";
import { DamagedFileError, isSnapshotFile, verifyFile, writeSnapshot } from "./snapshot_files.ts";
import { createStagingDirectory, removeStagingDirectory, swapFiles } from "./staged_files.ts";

const NO_HARD_LINK_CODES = ["EXDEV", "EPERM", "ENOTSUP", "ENOSYS"];

/** The free space that a snapshot needs, in write buffers: for two logs, and for compactions. */
const MIN_FREE_WRITE_BUFFERS = 4;

/** The digest cache of a snapshot from `lend`. Only LevelDB opens that, and needs no digests. */
const NO_DIGEST_CACHE = new Uint8Array();

interface Source extends Pick<Database, "witness" | "availableBytes" | "flushLog"> {
  recovery: DatabaseRecovery;
  readonly estimatedBytes: number;
  readonly filesId: string;
}

export class LevelSnapshots implements DatabaseSnapshots {
  readonly #database: Source;
  readonly #path: string;
  readonly #sizes: Sizes;
  /** Snapshots are created one at a time, so that none links files during a rotation. */
  readonly #creations = new Semaphore(1);

  constructor(database: Source, path: string, sizes: Sizes) {
    this.#database = database;
    this.#path = path;
    this.#sizes = sizes;
  }

  get estimatedBytes(): number {
    return this.#database.estimatedBytes;
  }

  async hasRoom(): Promise<boolean> {
    const availableBytes = await this.#database.availableBytes({ allowsRecent: true });
    return availableBytes > MIN_FREE_WRITE_BUFFERS * this.#sizes.writeBufferBytes;
  }

  /** Deletes the snapshots that an earlier process was sending or receiving. */
  async removeAbandoned(): Promise<void> {
    await remove(join(this.#path, SNAPSHOTS_DIRECTORY));
    await removeStagingDirectory(this.#path);
  }

  async stage(): Promise<StagedFiles> {
    const location = await createStagingDirectory(this.#path);
    return {
      location,
      async add(name, content, pacer) {
        if (!isSnapshotFile(name)) {
          throw invalidArgument(`The file ${JSON.stringify(name)} is no part of a store`);
        }
        await verifyFile(name, content, pacer);
        await writeFile(join(location, name), content, { flag: "wx", flush: true });
      },
      swap: () => swapFiles(this.#path),
      remove: () => removeStagingDirectory(this.#path),
    };
  }

  async write(
    directory: string,
    pause: CommitPause,
    { pacer, verifyRows }: { pacer: Pacer; verifyRows: () => Promise<void> },
  ): Promise<void> {
    if (resolveLinks(directory).startsWith(this.#path + sep)) {
      throw invalidArgument(
        `Cannot take a snapshot in ${directory}, which is inside the store. Name a directory beside it`,
      );
    }
    await this.#create(directory, pause, async () => {
      const ring = new BufferRing(1);
      for (const name of await listByNumber(directory, ".ldb")) {
        await readVerified(directory, name, ring, pacer);
      }
      await verifyRows();
    });
  }

  writeTemporary(pause: CommitPause): Promise<SnapshotFiles> {
    const { filesId } = this.#database;
    const directory = this.#newTemporaryPath();
    const ring = new BufferRing(2);
    const take = (name: string, pacer: Pacer) =>
      readVerified(directory, name, ring, pacer)
        .finally(() => remove(join(directory, name)))
        .catch((error: unknown) => this.#fail(error, filesId));

    return this.#create(directory, pause, async () => ({
      names: (await readdir(directory)).sort(),
      bytes: await directorySize(directory),
      take,
      remove: () => remove(directory),
    }));
  }

  /** Lends a temporary snapshot to `use`, which may reopen the database. Other snapshots wait. */
  lend(whilePaused: WhilePaused, use: (directory: string) => Promise<void>): Promise<void> {
    const { filesId } = this.#database;
    const directory = this.#newTemporaryPath();
    const pause: CommitPause = (run) => whilePaused(() => run(NO_DIGEST_CACHE));

    return this.#creations.run(async () => {
      try {
        await claimDirectory(directory);
        await this.#writeFiles(directory, pause);
        await use(directory);
      } catch (error) {
        await this.#fail(error, filesId);
      } finally {
        await remove(directory);
      }
    });
  }

  #newTemporaryPath(): string {
    return join(this.#path, SNAPSHOTS_DIRECTORY, randomUUID());
  }

  #writeFiles(directory: string, pause: CommitPause): Promise<void> {
    return writeSnapshot(this.#path, directory, (measureLogs) =>
      pause(async (digestCache) => {
        await measureLogs();
        return { position: this.#database.witness.position, digestCache };
      }),
    );
  }

  /** Writes a snapshot and calls `finish`. If either fails, the directory is removed. */
  async #create<T>(directory: string, pause: CommitPause, finish: () => Promise<T>): Promise<T> {
    const { filesId } = this.#database;
    await claimDirectory(directory).catch((error: unknown) => this.#fail(error, filesId));

    try {
      await this.#creations.run(() => this.#writeFiles(directory, pause));
      return await finish();
    } catch (error) {
      await remove(directory);
      return this.#fail(error, filesId);
    }
  }

  /** Throws a snapshot's error, and handles damage. `filesId` is from when the snapshot began. */
  async #fail(cause: unknown, filesId: string): Promise<never> {
    if (!(cause instanceof DamagedFileError)) {
      throw toDndError(cause as NodeJS.ErrnoException);
    }

    // Ignore a file from before a repair or a swap. Reporting it would make that repair seem to
    // have failed, or the new files seem damaged.
    const isCurrent = filesId === this.#database.filesId;
    if (isCurrent && cause.isLog) {
      // Flush a damaged log's rows, which are still in memory. A repair would lose them.
      await this.#database.flushLog();
    } else if (isCurrent) {
      this.#database.recovery.record("corruption-found");
    }
    const message = `Cannot take a snapshot: ${cause.message}. Try again once the store has repaired itself`;
    throw new DndError("storage-failed", message, { cause });
  }
}

/** Like `realpath`, for an absolute path that need not exist. */
function resolveLinks(path: string): string {
  const isResolvable = existsSync(path) || dirname(path) === path;
  return isResolvable ? realpathSync(path) : join(resolveLinks(dirname(path)), basename(path));
}

/** Creates the directory exclusively, so that a failure deletes nothing that was there before. */
async function claimDirectory(directory: string): Promise<void> {
  await createDirectories(dirname(directory));
  await mkdir(directory, PRIVATE_DIRECTORY_MODE).catch((error: NodeJS.ErrnoException) => {
    const message = `Cannot take a snapshot in ${directory}: it exists. Name a new directory`;
    throw error.code === "EEXIST" ? invalidArgument(message) : error;
  });
  await syncDirectory(dirname(directory));
}

async function readVerified(
  directory: string,
  name: string,
  ring: BufferRing,
  pacer: Pacer,
): Promise<Buffer> {
  const content = await readFile(join(directory, name), { buffer: (bytes) => ring.next(bytes) });
  await verifyFile(name, content, pacer);
  return content;
}

function remove(path: string): Promise<void> {
  return rm(path, { recursive: true, force: true });
}

/** Converts a file system error. Remote clients may see the message, so it has no file path. */
function toDndError(cause: NodeJS.ErrnoException): DndError {
  if (cause instanceof DndError) {
    return cause;
  }
  if (cause.syscall === "link" && NO_HARD_LINK_CODES.includes(cause.code ?? "")) {
    return invalidArgument(
      "Cannot take a snapshot: it must be on the store's own file system, and that must support " +
        "hard links. Otherwise copy the entries, with `dnd export` or `map.entries()`",
      cause,
    );
  }
  return cause.code === "ENOSPC"
    ? new DndError("storage-full", "Cannot take a snapshot: the disk is full. Free some space", {
        cause,
      })
    : new DndError("storage-failed", `Cannot take a snapshot: I/O error (${cause.code})`, {
        cause,
      });
}
