// Installs another replica's snapshot in a store that stays in use. The installation only adds the
// keys of which the store has no record, so it cannot take back an acknowledged write or a vote.
//
// It works like the live migration of a virtual machine. Every record of the live store is copied
// over the staged one. The keys that have changed meanwhile are copied again, in rounds that get
// shorter, and the last round runs while commits are paused. The staged files then take over.
//
// Records are copied as they are stored. A merge would keep the keys that have been purged since
// an earlier round, and would change a tombstone's time of arrival.
import { DndError } from "@dnd/api";
import { type Pacer, performance, SLICE_ENTRIES, type SliceOptions } from "@dnd/async";
import { BUCKET_COUNT } from "@dnd/protocol";
import type { StagedFiles } from "./database.ts";
import { hasSoundFiles } from "./model/health.ts";
import { assertInvariant } from "./model/invariant.ts";
import { StagedStore } from "./staged_store.ts";
import { decodeRows, indexRow, type KeyChange, valueRow } from "./storage/row_layout.ts";
import type { StorageEngine } from "./storage/storage_engine.ts";

/** The installation fails beyond either limit, as the store changes faster than it is copied. */
const MAX_CHANGED_KEYS = 200_000;
const MAX_ROUNDS = 20;

const SLICE_BYTES = 1024 * 1024;

/** Commits pause once the remaining changes fit in this many slices. */
const MAX_SLICES_WHILE_PAUSED = 2;

/** The size of each key's value in bytes. */
type KeySizes = Map<string, number>;

/**
 * A snapshot on its way into a map: add its files, prepare it, and install it. Every step fails if
 * the snapshot is damaged, the disk is almost full, or the map's epoch has changed. The caller must
 * close it in any case, and before the map.
 */
export class IncomingSnapshot {
  readonly #live: StorageEngine;
  readonly #files: StagedFiles;
  readonly #pacer: Pacer;
  readonly #epoch: number;
  #staged: StagedStore | undefined;
  #partitions: ReadonlySet<number> = new Set();
  /** The keys of the live store that have changed since they were last copied. */
  #changed: KeySizes = new Map();

  constructor(live: StorageEngine, files: StagedFiles, pacer: Pacer) {
    this.#live = live;
    this.#files = files;
    this.#pacer = pacer;
    this.#epoch = live.digestTracker.epoch;
  }

  /** The `repairedAt` of the source at the time of the snapshot, once that is prepared. */
  get repairedAt(): number | undefined {
    return this.#staged?.sourceRepairedAt;
  }

  /** Verifies and stores one file. */
  async addFile(name: string, content: Buffer): Promise<void> {
    await this.#checkRoom();
    this.#checkLiveStore();
    await this.#files.add(name, content, this.#pacer);
  }

  /**
   * Checks every row, reduces the snapshot to some partitions, and copies the map's own records
   * over it. It may be repeated with fewer partitions.
   *
   * @param onProgress receives the rows or records that each slice has. It may throw to give up.
   */
  async prepare(
    partitions: ReadonlySet<number>,
    onProgress: (recordCount: number) => void,
  ): Promise<void> {
    this.#staged ??= await StagedStore.open(this.#files.location, {
      isIncoming: true,
      pacer: this.#pacer,
      onProgress,
    });
    const staged = this.#staged;
    this.#partitions = partitions;
    await staged.retain(partitions, async (keys) => {
      for (let start = 0; start < keys.length; start += SLICE_ENTRIES) {
        const slice = keys.slice(start, start + SLICE_ENTRIES);
        await this.#runSlice(() => staged.overwrite(slice.map((key) => ({ key }))));
        onProgress(slice.length);
      }
    });

    this.#live.onWritten = (changes) => this.#recordChanges(changes);
    for await (const headers of this.#live.reader.scanHeaderPages(0, BUCKET_COUNT)) {
      for (const keys of toSlices(new Map(headers.map(({ key, size = 0 }) => [key, size])))) {
        await this.#runSlice(() => this.#copyRecords(staged, keys));
        onProgress(keys.length);
      }
    }
    await this.#catchUp(staged);
    await staged.flushLog();
  }

  /**
   * Replaces the map's files, and advances its epoch. Writes and asynchronous reads wait for that,
   * but an open `entries()` fails unless it has `snapshot: false`. After a crash or an error, the
   * map has either its old contents or the new ones.
   *
   * @param confirm runs at the last moment at which throwing leaves the map unchanged
   */
  async install(confirm: () => void): Promise<{ pauseMs: number }> {
    const live = this.#live;
    const staged = this.#staged;
    assertInvariant(staged !== undefined, "a snapshot is prepared before it is installed");
    await this.#catchUp(staged);

    return live.writer.whilePaused(async () => {
      const startedAt = performance.now();
      await this.#copyChanges(staged);
      const digests = await staged.adoptIdentity(
        live.database.witness.position,
        live.writer.repairedAt,
      );

      this.#checkLiveStore();
      const liveDigests = live.digestTracker.digests?.partitions;
      assertInvariant(
        digests.partitions.every(
          (digest, partition) =>
            this.#partitions.has(partition) || digest === liveDigests?.[partition],
        ),
        "a snapshot changes only the partitions for which it is installed",
      );
      confirm();
      await live.swap(this.#files, digests.serialize());
      return { pauseMs: performance.now() - startedAt };
    });
  }

  /** Deletes the staged files. */
  async close(): Promise<void> {
    this.#live.onWritten = undefined;
    try {
      await this.#staged?.close();
    } finally {
      await this.#files.remove();
    }
  }

  #recordChanges(changes: readonly KeyChange[]): void {
    // Stop recording once the limit is exceeded. The next step then fails.
    if (this.#changed.size <= MAX_CHANGED_KEYS) {
      changes.forEach(({ key, after }) => this.#changed.set(key, after?.value?.length ?? 0));
    }
  }

  async #catchUp(staged: StagedStore): Promise<void> {
    for (let round = 0; round < MAX_ROUNDS; round++) {
      await this.#copyChanges(staged);
      if (toSlices(this.#changed).length <= MAX_SLICES_WHILE_PAUSED) {
        return;
      }
    }
    throw tooBusyError();
  }

  /** Copies the keys that changed since the last round. It is unpaced, so as to outrun writes. */
  async #copyChanges(staged: StagedStore): Promise<void> {
    this.#checkLiveStore();
    const slices = toSlices(this.#changed);
    this.#changed = new Map();
    for (const keys of slices) {
      await this.#runSlice(() => this.#copyRecords(staged, keys), { priority: "unpaced" });
    }
  }

  /** Copies live records. It bypasses the reader, whose repairs would hang while commits pause. */
  async #copyRecords(staged: StagedStore, keys: string[]): Promise<void> {
    const names = keys.flatMap((key) => [valueRow(key), indexRow(key)]);
    const rows = await this.#live.database.getTogether(names);
    const records = keys.map((key, position) => {
      const record = decodeRows(key, rows[2 * position], rows[2 * position + 1]);
      if (record === undefined) {
        throw recoveringError();
      }
      return { key, entry: record.entry };
    });
    await staged.overwrite(records);
  }

  async #runSlice(slice: () => Promise<void>, options?: SliceOptions): Promise<void> {
    await this.#checkRoom();
    this.#checkLiveStore();
    await this.#pacer.run(slice, options);
  }

  async #checkRoom(): Promise<void> {
    if ((await this.#live.database.snapshots?.hasRoom()) !== true) {
      throw new DndError("storage-full", "Cannot install a snapshot: the disk is almost full");
    }
  }

  #checkLiveStore(): void {
    const { digestTracker, database } = this.#live;
    const isIntact = digestTracker.digests !== undefined && hasSoundFiles(database.recovery.health);
    if (!isIntact || digestTracker.epoch !== this.#epoch) {
      throw recoveringError();
    }
    if (this.#changed.size > MAX_CHANGED_KEYS) {
      throw tooBusyError();
    }
  }
}

function toSlices(sizes: KeySizes): string[][] {
  const slices: string[][] = [];
  let bytes = Infinity;
  for (const [key, size] of sizes) {
    if (bytes >= SLICE_BYTES || slices.at(-1)?.length === SLICE_ENTRIES) {
      slices.push([]);
      bytes = 0;
    }
    slices.at(-1)?.push(key);
    bytes += size;
  }
  return slices;
}

function recoveringError(): DndError {
  return new DndError(
    "not-ready",
    "Cannot install a snapshot: the store has found damage, or has had to recover",
  );
}

function tooBusyError(): DndError {
  return new DndError(
    "too-many-requests",
    "Cannot install a snapshot: the store changes faster than it can be copied",
  );
}
