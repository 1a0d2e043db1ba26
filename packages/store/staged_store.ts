// The receiving side of a snapshot. Its files are verified before LevelDB sees them, and are never
// salvaged: dropping a block can reveal deleted values in a store that then looks undamaged.
import { EventEmitter } from "node:events";
import { invalidArgument } from "@dnd/api";
import { Pacer, TaskList } from "@dnd/async";
import { BUCKETS_PER_PARTITION, isInternalKey, PARTITION_COUNT, partitionOf } from "@dnd/protocol";
import type { Database } from "./database.ts";
import { isSnapshotFile, openDatabase, verifySnapshotFile } from "./leveldb/open_database.ts";
import { Clock } from "./model/clock.ts";
import type { MapEvents } from "./storage/map_events.ts";
import { StorageEngine } from "./storage/storage_engine.ts";
import type { Mutation } from "./storage/write_group.ts";

/** Whether a received file has a name that a snapshot can have, and only intact blocks. */
export function isValidSnapshotFile(name: string, content: Buffer): boolean {
  try {
    return isSnapshotFile(name) && [...verifySnapshotFile(name, content)].every(Boolean);
  } catch {
    // A forged index can have a valid checksum, and point outside the table.
    return false;
  }
}

/**
 * A received snapshot that is being prepared for use. It neither expires values nor purges
 * tombstones, because its clock is not confirmed. All changes are commits, which keep the digests
 * right. Any sign of lost data fails {@linkcode open} or {@linkcode verify}.
 */
export class StagedStore {
  readonly witness: Database["witness"];
  readonly #engine: StorageEngine;
  #hasCorruption = false;

  private constructor(database: Database) {
    const events = new EventEmitter<MapEvents>().on(
      "corruption",
      () => (this.#hasCorruption = true),
    );
    const work = { pacer: new Pacer(), tasks: new TaskList() };
    this.#engine = new StorageEngine(database, new Clock(), events, work);
    this.witness = database.witness;
  }

  /** Verifies every block of a snapshot that has never been opened, and then opens it. */
  static async open(directory: string): Promise<StagedStore> {
    const store = new StagedStore(await openDatabase(directory, { sync: true }));
    try {
      store.verify();
      await store.#engine.load();
      await store.#engine.digestTracker.ready;
      return store;
    } catch (error) {
      await store.close();
      throw error;
    }
  }

  /** The number of keys with a value, expired or not. */
  get size(): number {
    return this.#engine.keyCounter.counts.values;
  }

  /**
   * Removes all other partitions, and what held only in the source's cluster: the time of its last
   * repair pass, and its internal keys. A stale Paxos proposal could otherwise be committed after
   * the tombstone of its key has gone.
   */
  async retain(partitions: ReadonlySet<number>): Promise<void> {
    const { reader, writer, digestTracker } = this.#engine;
    await this.#purge(reader.scanInternalEntries());
    for (let partition = 0; partition < PARTITION_COUNT; partition++) {
      if (!partitions.has(partition) && digestTracker.digests?.partitions[partition] !== 0n) {
        const firstBucket = partition * BUCKETS_PER_PARTITION;
        await this.#purge(reader.scanHeaderPages(firstBucket, firstBucket + BUCKETS_PER_PARTITION));
      }
    }
    await writer.saveRepairedAt(0);
  }

  /**
   * Copies the values of some partitions, of which this store must have no record. Their tombstones
   * would have nothing to overrule here.
   */
  async copyFrom(
    source: StagedStore,
    partitions: ReadonlySet<number>,
    onCopied: (keyCount: number) => void,
  ): Promise<void> {
    for await (const page of source.#engine.reader.scanValues()) {
      const mutations = page
        .filter(({ key }) => !isInternalKey(key) && partitions.has(partitionOf(key)))
        .map((entry): Mutation => ({
          key: entry.key,
          decide: () => ({ action: "restore", entry }),
        }));
      await this.#engine.writer.applyAllOrThrow(mutations);
      onCopied(mutations.length);
    }
    source.verify();
  }

  /** @throws {DndError} `invalid-argument` if the store has lost any data so far */
  verify(): void {
    const { dataLoss } = this.#engine.database.recovery;
    if (dataLoss !== undefined || this.#hasCorruption) {
      const reason = dataLoss?.description ?? "a key is corrupted";
      throw invalidArgument(`The store in the snapshot is damaged: ${reason}. Use another backup`);
    }
  }

  close(): Promise<void> {
    return this.#engine.close();
  }

  async #purge(pages: AsyncIterable<{ key: string }[]>): Promise<void> {
    for await (const page of pages) {
      const mutations = page.map(({ key }): Mutation => ({
        key,
        decide: () => ({ action: "purge" }),
      }));
      await this.#engine.writer.applyAllOrThrow(mutations);
    }
  }
}
