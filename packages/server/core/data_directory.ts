// The data directory of a persistent node contains:
//
//   node.json          the format version, node and store ids, members and decommission mark
//   placement.pb       the routing table, and the partitions for which this node is in sync
//   map/               the store
//   DATA-LOSS          a report for the operator, if any (see data_loss_report.ts)
//   quarantine-<time>/ outdated entries, if any (see quarantine.ts in @dnd/replication)
//   restore.partial/   exists until `dnd snapshot restore` has finished
//
// A lock file ensures that only one node uses the directory at a time.
import { existsSync, readdirSync, renameSync, rmdirSync, rmSync } from "node:fs";
import { readdir, readFile, rm } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import { DndError, invalidArgument } from "@dnd/api";
import { batched } from "@dnd/async";
import {
  checkFormat,
  createDirectories,
  type DirectoryLock,
  LOCK_FILE,
  lockDirectory,
  PRIVATE_FILE_MODE,
  readIfExists,
  replaceFile,
  syncDirectory,
} from "@dnd/store/directory";
import { newNodeState, type NodeState, parseNodeState, serializeNodeState } from "./node_state.ts";

const NODE_STATE_FILE = "node.json";
const PLACEMENT_FILE = "placement.pb";
const RESTORE_DIRECTORY = "restore.partial";

/** The root of a new volume has this folder, and still counts as empty. */
const LOST_AND_FOUND = "lost+found";

/** Returns the location of the store within a data directory. */
export function storePath(dataDir: string): string {
  return join(dataDir, "map");
}

export function restorePath(dataDir: string): string {
  return join(dataDir, RESTORE_DIRECTORY);
}

/** A data directory that this node has locked. */
export class DataDirectory {
  readonly path: string;
  readonly #lock: DirectoryLock;
  /** The outermost directory that `open()` created. Undefined if the data directory is not new. */
  readonly #createdRoot: string | undefined;
  /** Replaces placement.pb. The calls during a write share the next one, of the newest content. */
  readonly writePlacement = batched<Uint8Array, void>(async (queued) => {
    await this.#replace(PLACEMENT_FILE, queued.at(-1) as Uint8Array);
    // `batched` expects one result per call.
    return queued.map(() => undefined);
  });

  private constructor(
    path: string,
    { lock, createdRoot }: { lock: DirectoryLock; createdRoot: string | undefined },
  ) {
    this.path = path;
    this.#lock = lock;
    this.#createdRoot = createdRoot;
  }

  /**
   * Creates the directory if necessary, and locks it.
   *
   * @throws {DndError} `invalid-argument` if node.json is corrupted or has an unsupported format,
   *   or if the node was decommissioned and `rejoin` is not set. Nothing is modified in that case.
   * @throws {DndError} `unsupported-format` if the store has one. Nothing is modified either.
   * @throws {DndError} `in-use` or `storage-failed`
   */
  static async open(path: string, { rejoin = false } = {}): Promise<DataDirectory> {
    if (existsSync(restorePath(path))) {
      throw invalidArgument(
        `Cannot use ${path}: a restore into it has not finished. If that was interrupted, empty the directory and restore again`,
      );
    }
    await checkNodeState(path, { rejoin });
    // The store checks its format too, but the node may have changed its own files by then.
    if (existsSync(storePath(path))) {
      await checkFormat(storePath(path));
    }

    // If this fails, so does lockDirectory(), with a better message.
    const createdRoot = await createDirectories(path).catch(() => undefined);
    const lock = await lockDirectory(path);

    // Another node may have stored data here between the creation and the lock. The directory then
    // does not count as new, so that a failed start does not delete that data.
    const isNew = await containsOnlyLockFile(path);
    return new DataDirectory(path, { lock, createdRoot: isNew ? createdRoot : undefined });
  }

  /** Like {@linkcode open}, but refuses a directory that is not absent or empty. */
  static async openEmpty(path: string): Promise<DataDirectory> {
    const assertEmpty = () => {
      if (path === "" || (existsSync(path) && listContents(path).length > 0)) {
        throw invalidArgument(
          `Cannot restore into ${JSON.stringify(path)}: it is in use or not empty. Name a new directory, or stop its node and move its files away`,
        );
      }
    };

    // Check before the lock, which creates a file, and again in case a node has just been running.
    assertEmpty();
    const directory = await DataDirectory.open(path);
    try {
      assertEmpty();
    } catch (error) {
      directory.unlock();
      throw error;
    }
    return directory;
  }

  /**
   * Reads node.json, or returns the state of a new node if the file does not exist.
   *
   * @throws {DndError} `storage-failed`, or `invalid-argument` if the file is unusable or belongs
   *   to another cluster
   */
  async readNodeState(cluster: string): Promise<NodeState> {
    const file = join(this.path, NODE_STATE_FILE);
    const content = await readStateFile(file);
    const state = content ? parseNodeState(content.toString(), file) : newNodeState(cluster);
    if (state.cluster !== cluster) {
      throw invalidArgument(
        `Cannot use ${this.path}: it belongs to the cluster ${JSON.stringify(state.cluster)}, ` +
          `not ${JSON.stringify(cluster)}`,
      );
    }
    return state;
  }

  /** Replaces node.json. The caller must not start a write before the previous one has ended. */
  writeNodeState(state: NodeState): Promise<void> {
    return this.#replace(NODE_STATE_FILE, serializeNodeState(state));
  }

  /** Reads the replicator's saved placement. Returns undefined if there is none. */
  readPlacement(): Promise<Uint8Array | undefined> {
    return readStateFile(join(this.path, PLACEMENT_FILE));
  }

  async removePlacement(): Promise<void> {
    await rm(join(this.path, PLACEMENT_FILE), { force: true });
    await syncDirectory(this.path);
  }

  /** Undoes a failed start by removing the directories that `open()` created, if any. */
  removeIfNew(): void {
    if (this.#createdRoot !== undefined) {
      this.clear();
    }
  }

  /**
   * Deletes all contents, and the directories that `open()` created. It is safe in a signal's
   * listener.
   */
  clear(): void {
    // Remove the mark of a restore and the lock file last, because a node can start without them.
    let directory = resolve(this.path);
    const names = listContents(directory).filter((name) => name !== RESTORE_DIRECTORY);
    for (const name of [...names, RESTORE_DIRECTORY, LOCK_FILE]) {
      // Rename it first, so that a write in flight cannot create another file inside it.
      if (existsSync(join(directory, name))) {
        const discarded = join(directory, `${name}.discarded`);
        renameSync(join(directory, name), discarded);
        rmSync(discarded, { recursive: true, force: true });
      }
    }

    try {
      while (this.#createdRoot !== undefined && directory.startsWith(this.#createdRoot)) {
        rmdirSync(directory);
        directory = dirname(directory);
      }
    } catch {
      // This fails, as it should, if another node has put its data there.
    }
  }

  unlock(): void {
    this.#lock.release();
  }

  #replace(name: string, content: string | Uint8Array): Promise<void> {
    return replaceFile(join(this.path, name), content, { mode: PRIVATE_FILE_MODE });
  }
}

function listContents(directory: string): string[] {
  return readdirSync(directory).filter((name) => name !== LOCK_FILE && name !== LOST_AND_FOUND);
}

function readStateFile(file: string): Promise<Buffer | undefined> {
  return readIfExists(file).catch((cause: Error) => {
    throw new DndError("storage-failed", `Cannot start: ${cause.message}`, { cause });
  });
}

/**
 * Validates node.json before the directory is locked, since locking already writes to it. Reading
 * without the lock is safe because the file is only ever replaced atomically.
 */
async function checkNodeState(dataDir: string, { rejoin }: { rejoin: boolean }): Promise<void> {
  const file = join(dataDir, NODE_STATE_FILE);
  // The file is read again under the lock, and any I/O error is reported then.
  const text = await readFile(file, "utf8").catch(() => undefined);
  const state = text === undefined ? undefined : parseNodeState(text, file);

  if (state?.isDecommissioned === true && !rejoin) {
    throw invalidArgument(
      `Cannot use ${dataDir}: its node was decommissioned and has left the cluster. To join ` +
        "again, start it once with --rejoin (DND_REJOIN=1, or the option `rejoin`)",
    );
  }
}

async function containsOnlyLockFile(directory: string): Promise<boolean> {
  try {
    const names = await readdir(directory);
    return names.every((name) => name === LOCK_FILE);
  } catch {
    // An unreadable directory may contain data, so it must not be treated as new.
    return false;
  }
}

/** Where a node sets aside its entries from before a time, in milliseconds since the Unix epoch. */
export function quarantinePath(dataDir: string, cutoff: number): string {
  return join(dataDir, `quarantine-${cutoff}`);
}
