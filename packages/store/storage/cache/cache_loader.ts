// Fills the cache in the background: the index one partition at a time, and then the values while
// there is free room. It does nothing unless all headers should fit, because evictions would soon
// make every partition incomplete again. Reads alone fill such a cache.
import { performance, sleepInBackground, type WorkContext } from "@dnd/async";
import { BUCKETS_PER_PARTITION, type EntryHeader, PARTITION_COUNT } from "@dnd/protocol";
import type { Database } from "../../database.ts";
import { hasSoundFiles } from "../../model/health.ts";
import type { DigestTracker } from "../digest_tracker.ts";
import type { KeyCounter } from "../key_counter.ts";
import type { RecordReader } from "../record_reader.ts";
import { decodeRow, indexRange } from "../row_layout.ts";
import type { RecordCache, Scan } from "./record_cache.ts";

const MIN_BACKOFF_MS = 1_000;
const MAX_BACKOFF_MS = 5 * 60_000;

/** The load of the values ends once it has read this multiple of the cache's size. */
const MAX_SCANNED_FACTOR = 2;

const ALL_PARTITIONS = [...Array(PARTITION_COUNT).keys()];

/** Each step reads one page. */
type Steps = AsyncGenerator<void>;

interface CacheLoaderOptions extends Pick<WorkContext, "pacer"> {
  database: Database;
  reader: RecordReader;
  keyCounter: KeyCounter;
  digestTracker: DigestTracker;
  repairKey: (key: string) => Promise<void>;
  /** Aborts when the store closes. */
  signal: AbortSignal;
}

export class CacheLoader {
  readonly #cache: RecordCache;
  readonly #options: CacheLoaderOptions;
  /** The generation of the cache whose values have been loaded. */
  #loadedGeneration: number | undefined;
  #backoffMs = MIN_BACKOFF_MS;
  #retryAt = 0;

  constructor(cache: RecordCache, options: CacheLoaderOptions) {
    this.#cache = cache;
    this.#options = options;
  }

  /** Loads what is missing, unless an attempt has recently fallen short. Calls must not overlap. */
  async runIfDue(): Promise<void> {
    if (performance.now() < this.#retryAt || !this.#canLoad() || this.#isLoaded()) {
      return;
    }

    const { pacer, signal } = this.#options;
    const steps = this.#load();
    try {
      while (this.#canLoad() && (await pacer.run(() => steps.next(), { signal })).done !== true) {
        // With a read always in flight, a script that has not closed its map could not exit.
        await sleepInBackground(0);
      }
    } finally {
      await steps.return(undefined);
      const isLoaded = this.#isLoaded();
      this.#retryAt = isLoaded ? 0 : performance.now() + this.#backoffMs;
      this.#backoffMs = isLoaded ? MIN_BACKOFF_MS : Math.min(2 * this.#backoffMs, MAX_BACKOFF_MS);
    }
  }

  /** Waits for any recovery, which would clear the cache, and which loading would delay. */
  #canLoad(): boolean {
    const { database, digestTracker, keyCounter } = this.#options;
    return (
      digestTracker.digests !== undefined &&
      hasSoundFiles(database.recovery.health) &&
      this.#cache.hasRoomForHeaders(keyCounter.recordCount)
    );
  }

  #isLoaded(): boolean {
    const cache = this.#cache;
    return (
      this.#loadedGeneration === cache.generation &&
      ALL_PARTITIONS.every((partition) => cache.isComplete(partition))
    );
  }

  async *#load(): Steps {
    const cache = this.#cache;
    const { generation } = cache;
    for (const partition of ALL_PARTITIONS.filter((each) => !cache.isComplete(each))) {
      if (this.#options.digestTracker.digests?.partitions[partition] === 0n) {
        cache.completeEmptyPartition(partition);
      } else {
        yield* this.#loadPartition(partition);
      }
    }

    if (this.#loadedGeneration !== generation) {
      yield* this.#loadValues();
      this.#loadedGeneration = generation;
    }
  }

  async *#loadPartition(partition: number): Steps {
    const scan = this.#cache.beginScan(partition);
    let isComplete = false;
    try {
      isComplete = yield* this.#scanIndex(scan, partition);
    } finally {
      this.#cache.endScan(isComplete ? partition : undefined);
    }
    await Promise.all(scan.damagedKeys.map(this.#options.repairKey));
  }

  /** Returns whether the cache has received every header of the partition. */
  async *#scanIndex(scan: Scan, partition: number): AsyncGenerator<void, boolean> {
    const { database, reader } = this.#options;
    const firstBucket = partition * BUCKETS_PER_PARTITION;
    const range = indexRange(firstBucket, firstBucket + BUCKETS_PER_PARTITION);

    for await (const rows of database.scan({ ...range, extent: "short" })) {
      const headers: EntryHeader[] = [];
      for (const row of rows.map(decodeRow)) {
        if (row.kind === "corrupted") {
          await reader.repairRow(row.name, row.record);
          return false;
        }
        headers.push(row.record as EntryHeader);
      }

      if (!this.#cache.addScannedHeaders(scan, partition, headers)) {
        return false;
      }
      yield;
    }
    return true;
  }

  async *#loadValues(): Steps {
    const cache = this.#cache;
    const pages = this.#options.reader.scanValues();

    // Large values take no room, so without the second limit a store of them would be read whole.
    let scannedBytes = 0;
    while (cache.hasRoomForValues && scannedBytes < MAX_SCANNED_FACTOR * cache.maxBytes) {
      // Each page is read afresh, so only the commits during that read can be newer than it.
      const scan = cache.beginScan();
      try {
        const page = await pages.next();
        if (page.done === true) {
          return;
        }
        cache.addScannedValues(scan, page.value);
        scannedBytes += page.value.reduce((sum, { value }) => sum + (value?.length ?? 0), 0);
      } finally {
        cache.endScan();
      }

      await Promise.all(scan.damagedKeys.map(this.#options.repairKey));
      yield;
    }
  }
}
