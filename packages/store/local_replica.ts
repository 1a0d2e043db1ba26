import { BUCKETS_PER_PARTITION, type Entry } from "@dnd/protocol";
import { successorOf } from "./leveldb/level.ts";
import type { Clock } from "./model/clock.ts";
import { createEntry, type KeyVersion, type NewEntryOptions } from "./model/entry.ts";
import type { EntryContent } from "./model/validation.ts";
import type { StorePosition } from "./recovery/witness.ts";
import type { RecordOptions } from "./storage/record_reader.ts";
import { indexRange, indexRow } from "./storage/row_layout.ts";
import type { StorageEngine } from "./storage/storage_engine.ts";

/**
 * The replication API of a `VersionedMap`, available as `map.replica`. Unlike the map's user API,
 * it exposes tombstones, digests and the health of the storage.
 *
 * To find where two replicas differ, compare their `partitionDigests`, then the `bucketDigests` of
 * the partitions that differ, then `scanVersions` of the buckets that differ. Send the newer side's
 * `getRecord` to the other side's `map.merge`.
 */
export interface LocalReplica {
  /**
   * One 64-bit digest per partition, of its keys and versions, including tombstones. The array is
   * updated in place and must not be modified. It is incomplete until `digestsReady` resolves.
   */
  readonly partitionDigests: BigUint64Array;

  /**
   * Resolves when the digests cover every key: immediately after a clean shutdown, otherwise after
   * a background scan. Corruption or a failed write starts a new scan, so do not cache this
   * promise. It never rejects; a scan that fails resolves it too.
   */
  readonly digestsReady: Promise<void>;

  /** Whether a write has been waiting for the disk for more than 3 seconds. */
  readonly isWriteStalled: boolean;

  /**
   * Whether the files have corruption that cannot be repaired key by key. Reads may then fail and
   * lists may omit keys, until `reset()` is called.
   */
  readonly isUnrecoverable: boolean;

  /**
   * Identifies the current contents. A claim about them that is stored elsewhere holds only while
   * the id is the same and the commit number is not lower.
   */
  readonly position: StorePosition;

  /**
   * Records that a numbered snapshot of the caller's own state is durable, so that the caller can
   * recognize an older one by `position.snapshot`. Never rejects.
   */
  recordSnapshot(snapshot: number): Promise<void>;

  /** The map's clock, which the replication layer supplies with the times of the peers. */
  readonly clock: Clock;

  /**
   * Reads a key's entry or tombstone without blocking the event loop. An expired value is returned
   * as it is stored, so that one replica's clock does not decide for all: see `applyExpiry`.
   *
   * @throws {DndError} `too-many-requests` if the read queue is full
   */
  getRecord(key: string, options?: RecordOptions): Promise<Entry | undefined>;

  /** Like `getRecord`, but returns undefined unless the answer is in the record cache. */
  peekRecord(key: string, options?: RecordOptions): { entry: Entry | undefined } | undefined;

  /** Whether the write queue would accept a value of this size now. */
  hasRoomFor(valueBytes: number): boolean;

  /**
   * Creates an entry without storing it, to be merged into this or another replica. Content without
   * a value creates a tombstone.
   *
   * @throws {DndError} `invalid-key`, `key-too-large` or `invalid-value`
   */
  newEntry(content: EntryContent, options?: NewEntryOptions): Entry;

  /** Returns a copy of the digests of the buckets in one partition. */
  bucketDigests(partition: number): BigUint64Array;

  /**
   * Yields the keys and versions from `fromBucket` (inclusive) to `toBucket` (exclusive), including
   * tombstones, ordered by bucket and then by key. Buckets are numbered across all partitions.
   *
   * @param options.after resume after this key, which must be in `fromBucket`
   */
  scanVersions(
    fromBucket: number,
    toBucket: number,
    options?: { after?: string },
  ): AsyncGenerator<KeyVersion>;

  /**
   * Returns up to `limit` keys of the given partitions, including those of tombstones. For the next
   * page, pass the last key as `after`, and start `partitions` with that key's partition.
   */
  keysInPartitions(
    partitions: readonly number[],
    page: { after?: string; limit: number },
  ): Promise<string[]>;

  /**
   * Removes keys without leaving tombstones, for example after handing them off. A key that no
   * longer has the given version is kept.
   */
  purge(versions: readonly KeyVersion[]): Promise<void>;

  /** Waits until every write that has been queued so far is committed or has failed. */
  flush(): Promise<void>;

  /**
   * Returns how many bytes of disk space remain for new values. At 0, only deletes are accepted.
   * The result is `Infinity` for a temporary map or a caller-supplied database.
   */
  availableBytes(): Promise<number>;

  /** Returns the size in bytes of the map's files, or 0 for a caller-supplied database. */
  diskUsage(): Promise<number>;

  /**
   * Moves the database files to `<directory>-corrupted` and continues with an empty map, which the
   * caller refills from other replicas. A map that was not opened on a directory keeps its data.
   */
  reset(): Promise<void>;
}

/** Implements the replication API on a storage engine. */
export class EngineReplica implements LocalReplica {
  readonly clock: Clock;
  readonly #engine: StorageEngine;

  constructor(engine: StorageEngine, clock: Clock) {
    this.#engine = engine;
    this.clock = clock;
  }

  get partitionDigests(): BigUint64Array {
    return this.#engine.digestTracker.digests.partitions;
  }

  get digestsReady(): Promise<void> {
    return this.#engine.digestTracker.ready;
  }

  get isWriteStalled(): boolean {
    return this.#engine.writer.isStalled;
  }

  get isUnrecoverable(): boolean {
    return this.#engine.database.recovery.isUnrecoverable;
  }

  get position(): StorePosition {
    return this.#engine.database.witness.position;
  }

  recordSnapshot(snapshot: number): Promise<void> {
    return this.#engine.database.witness.recordSnapshot(snapshot);
  }

  async getRecord(key: string, options: RecordOptions = {}): Promise<Entry | undefined> {
    const { reader } = this.#engine;
    const hit = reader.peekRecord(key, options);
    return hit === undefined ? reader.readRecord(key, options) : hit.entry;
  }

  peekRecord(key: string, options: RecordOptions = {}): { entry: Entry | undefined } | undefined {
    return this.#engine.reader.peekRecord(key, options);
  }

  hasRoomFor(valueBytes: number): boolean {
    return this.#engine.writer.hasRoomFor(valueBytes);
  }

  newEntry(content: EntryContent, options: NewEntryOptions = {}): Entry {
    const { requestedAt = this.clock.now() } = options;
    return createEntry(content, { ...options, requestedAt });
  }

  bucketDigests(partition: number): BigUint64Array {
    return this.#engine.digestTracker.digests.bucketsOf(partition);
  }

  async *scanVersions(
    fromBucket: number,
    toBucket: number,
    { after }: { after?: string } = {},
  ): AsyncGenerator<KeyVersion> {
    const range = indexRange(fromBucket, toBucket);
    if (after !== undefined) {
      range.gte = successorOf(indexRow(after));
    }

    for await (const records of this.#engine.reader.scanRecords(range)) {
      yield* records;
    }
  }

  async keysInPartitions(
    partitions: readonly number[],
    { after, limit }: { after?: string; limit: number },
  ): Promise<string[]> {
    const keys: string[] = [];

    for (const [position, partition] of partitions.entries()) {
      const remaining = limit - keys.length;
      if (remaining === 0) {
        break;
      }

      const firstBucket = partition * BUCKETS_PER_PARTITION;
      const range = indexRange(firstBucket, firstBucket + BUCKETS_PER_PARTITION);
      if (position === 0 && after !== undefined) {
        range.gte = successorOf(indexRow(after));
      }

      for await (const page of this.#engine.reader.scanKeys({ ...range, limit: remaining })) {
        keys.push(...page);
      }
    }
    return keys;
  }

  async purge(versions: readonly KeyVersion[]): Promise<void> {
    const purges = versions.map(({ key, version }) =>
      this.#engine.writer.apply({
        key,
        decide: (current) => ({ action: current?.version === version ? "purge" : "skip" }),
      }),
    );
    await Promise.all(purges);
  }

  flush(): Promise<void> {
    return this.#engine.writer.flush();
  }

  availableBytes(): Promise<number> {
    return this.#engine.database.availableBytes();
  }

  diskUsage(): Promise<number> {
    return this.#engine.database.diskUsage();
  }

  async reset(): Promise<void> {
    // The next commit performs the reset, so that it cannot overlap a write.
    this.#engine.database.recovery.scheduleReset();
    await this.#engine.writer.flush();
  }
}
