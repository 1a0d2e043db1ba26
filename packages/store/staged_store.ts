// The receiving side of a snapshot. Its blocks are verified before LevelDB sees them, and its rows
// before anything changes them. A damaged snapshot is never repaired in place: dropping a row can
// reveal a deleted value in a store that then looks undamaged. See salvage.ts instead.
import { EventEmitter } from "node:events";
import { DndError, invalidArgument } from "@dnd/api";
import { Pacer, TaskList } from "@dnd/async";
import {
  BUCKETS_PER_PARTITION,
  type Entry,
  type EntryHeader,
  isInternalKey,
  isRecordKey,
  PARTITION_COUNT,
  partitionOf,
} from "@dnd/protocol";
import type { Database } from "./database.ts";
import { type Level, openDatabase } from "./leveldb/open_database.ts";
import { Clock } from "./model/clock.ts";
import { tombstoneOf } from "./model/header.ts";
import { hasSoundFiles } from "./model/health.ts";
import { assertInvariant } from "./model/invariant.ts";
import type { StorePosition } from "./model/position.ts";
import type { Digests } from "./storage/digests.ts";
import type { MapEvents } from "./storage/map_events.ts";
import { RowCheck } from "./storage/integrity/row_check.ts";
import { StorageEngine } from "./storage/storage_engine.ts";
import type { Mutation } from "./storage/write_group.ts";

interface OpenOptions {
  /**
   * Whether the files are `StagedFiles`. Their blocks were verified as they arrived, and their swap
   * flushes all commits. Default: false.
   */
  isIncoming?: boolean;
  /** Paces the check of the rows. Default: it runs at full speed. */
  pacer?: Pacer;
  /** Receives the number of rows in each checked page. It may throw to give up. */
  onProgress?: (rowCount: number) => void;
}

/**
 * A received snapshot that is being prepared for use. It neither expires values nor purges
 * tombstones, because its clock is not confirmed. All changes are commits, which keep the digests
 * right. Any sign of lost data fails {@linkcode open} or {@linkcode verify}.
 */
export class StagedStore {
  readonly witness: Database["witness"];
  readonly #engine: StorageEngine;
  #sourceRepairedAt = 0;
  #hasCorruption = false;

  private constructor(database: Database) {
    const events = new EventEmitter<MapEvents>().on(
      "corruption",
      () => (this.#hasCorruption = true),
    );
    const work = { pacer: new Pacer(), tasks: new TaskList() };
    this.#engine = new StorageEngine(database, new Clock(), events, { ...work, cacheBytes: 0 });
    this.witness = database.witness;
  }

  /**
   * Verifies every table of a snapshot that has never been opened, opens it, and checks every row.
   *
   * @param location where its files are
   */
  static async open(location: string | Level, options: OpenOptions = {}): Promise<StagedStore> {
    const { isIncoming = false, pacer = new Pacer(), onProgress } = options;
    const expectedSnapshot = isIncoming ? "verified" : "unverified";
    const database = await openDatabase(location, {
      sync: !isIncoming,
      expectedSnapshot,
      hasReserve: false,
    });
    const store = new StagedStore(database);

    try {
      const digests = await store.#load();
      const rowCheck = new RowCheck(database, digests.serialize(), pacer);
      if ((await rowCheck.finish(onProgress)) !== undefined) {
        throw damagedError("a row is corrupted or missing");
      }
      return store;
    } catch (error) {
      await store.close();
      throw error;
    }
  }

  /** Creates an empty store in a new directory, to be filled with the values of other stores. */
  static async create(directory: string): Promise<StagedStore> {
    const store = new StagedStore(await openDatabase(directory, { hasReserve: false }));
    await store.#load().catch(async (error: unknown) => {
      await store.close();
      throw error;
    });
    return store;
  }

  /** The `repairedAt` that the snapshot came with. */
  get sourceRepairedAt(): number {
    return this.#sourceRepairedAt;
  }

  /** The number of keys with a value, expired or not. */
  get size(): number {
    return this.#engine.keyCounter.counts.values;
  }

  /**
   * Removes the keys outside `partitions`, and the state that is valid only in the source's
   * cluster: the time of its last repair pass, and its internal keys. A stale Paxos proposal could
   * otherwise be committed after the tombstone of its key has gone.
   *
   * @param partitions those to keep
   * @param remove removes a page of keys, for a caller that paces this work
   */
  async retain(
    partitions: ReadonlySet<number>,
    remove: (keys: string[]) => Promise<void> = (keys) =>
      this.overwrite(keys.map((key) => ({ key }))),
  ): Promise<void> {
    const { reader, writer, digestTracker } = this.#engine;
    const removeAll = async (pages: AsyncIterable<{ key: string }[]>) => {
      for await (const page of pages) {
        await remove(page.map(({ key }) => key));
      }
    };

    await removeAll(reader.scanInternalEntries());
    for (let partition = 0; partition < PARTITION_COUNT; partition++) {
      if (!partitions.has(partition) && digestTracker.digests?.partitions[partition] !== 0n) {
        await removeAll(this.#scanPartition(partition));
      }
    }
    await writer.saveRepairedAt(0);
  }

  /**
   * Copies the values of some partitions, of which this store must have no record. It skips
   * tombstones, because this store has no older value for them to suppress.
   */
  async copyFrom(
    source: StagedStore,
    partitions: ReadonlySet<number>,
    onCopied: (keyCount: number) => void,
  ): Promise<void> {
    for await (const page of source.#engine.reader.scanValues()) {
      const entries = page.filter(
        ({ key }) => !isInternalKey(key) && partitions.has(partitionOf(key)),
      );
      await this.overwrite(entries.map((entry) => ({ key: entry.key, entry })));
      onCopied(entries.length);
    }
    source.verify();
  }

  /** Copies the tombstones of clients' keys, for a caller that will add older entries. */
  async copyTombstonesFrom(source: StagedStore, partitions: ReadonlySet<number>): Promise<void> {
    for (const partition of partitions) {
      for await (const page of source.#scanPartition(partition)) {
        const deleted = page.filter(({ key, size }) => size === undefined && !isRecordKey(key));
        const tombstones = deleted.map((header) => tombstoneOf(header));
        await this.overwrite(tombstones.map((entry) => ({ key: entry.key, entry })));
      }
    }
    source.verify();
  }

  /** Returns the version of each key's value or tombstone. */
  async versionsOf(keys: string[]): Promise<(string | undefined)[]> {
    const headers = await this.#engine.reader.readAll(keys, "header");
    return headers.map((header) => header?.version);
  }

  /** Replaces all rows of each key, whatever their version. A key without an entry is removed. */
  overwrite(records: readonly { key: string; entry?: Entry | undefined }[]): Promise<void> {
    const mutations = records.map(({ key, entry }): Mutation => ({
      key,
      decide: () => (entry === undefined ? { action: "purge" } : { action: "restore", entry }),
    }));
    return this.#engine.writer.applyAllOrThrow(mutations);
  }

  /** Moves the write-ahead log to a table, so that the next open need not replay all changes. */
  flushLog(): Promise<void> {
    return this.#engine.database.flushLog();
  }

  /**
   * Takes the identity of the store that this one will replace, closes, and returns its digests.
   */
  async adoptIdentity(position: StorePosition, repairedAt: number): Promise<Digests> {
    const { database, writer, digestTracker } = this.#engine;
    await writer.saveRepairedAt(repairedAt);
    await database.adoptIdentity(position);
    await this.close();

    this.verify();
    if (digestTracker.digests === undefined || !hasSoundFiles(database.recovery.health)) {
      throw new DndError("storage-failed", "Cannot prepare a snapshot: I/O error");
    }
    return digestTracker.digests;
  }

  /** @throws {DndError} `invalid-argument` if the store has lost any data so far */
  verify(): void {
    const { dataLoss } = this.#engine.database.recovery;
    if (dataLoss !== undefined || this.#hasCorruption) {
      throw damagedError(dataLoss?.description ?? "a key is corrupted");
    }
  }

  close(): Promise<void> {
    return this.#engine.close();
  }

  #scanPartition(partition: number): AsyncGenerator<EntryHeader[]> {
    const firstBucket = partition * BUCKETS_PER_PARTITION;
    return this.#engine.reader.scanHeaderPages(firstBucket, firstBucket + BUCKETS_PER_PARTITION);
  }

  /** Loads the engine, and returns the snapshot's digests, or else those rebuilt from its index. */
  async #load(): Promise<Digests> {
    const { writer, digestTracker } = this.#engine;
    this.verify();
    await this.#engine.load({ isSnapshot: true });
    await digestTracker.ready;
    this.verify();

    this.#sourceRepairedAt = writer.repairedAt;
    assertInvariant(digestTracker.digests !== undefined, "an undamaged store has digests");
    return digestTracker.digests;
  }
}

function damagedError(reason: string): DndError {
  return invalidArgument(`The store in the snapshot is damaged: ${reason}. Use another backup`);
}
