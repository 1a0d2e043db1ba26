// Fills the cache in the background: the index one partition at a time, and then, on a node, the
// values while there is free room. It does nothing unless all headers should fit, because evictions
// would soon make every partition incomplete again. Reads alone fill such a cache.
import { performance, sleepInBackground, type Task, type WorkContext } from "@dnd/async";
import { PARTITION_COUNT } from "@dnd/protocol";
import type { Database } from "../../database.ts";
import { hasSoundFiles } from "../../model/health.ts";
import type { DigestTracker } from "../digest_tracker.ts";
import type { IndexScanner, PartitionRange } from "../index_scanner.ts";
import type { KeyCounter } from "../key_counter.ts";
import type { RecordReader } from "../record_reader.ts";
import type { RecordCache } from "./record_cache.ts";

const MIN_BACKOFF_MS = 1_000;
const MAX_BACKOFF_MS = 5 * 60_000;

/** The load of the values ends once it has read this multiple of the cache's size. */
const MAX_SCANNED_FACTOR = 2;

/** A store with fewer records ignores `postponeWhile`, because it loads quickly anyway. */
const MIN_POSTPONED_RECORDS = 20_000;

const ALL_PARTITIONS = [...Array(PARTITION_COUNT).keys()];

/** Each slice reads one page. */
type Slices = AsyncGenerator<void>;

/** Options for `VersionedMap.preload`. */
export interface PreloadOptions {
  /** While this returns true, a large map loads neither its keys nor its values. Default: never. */
  postponeWhile?: () => boolean;
}

interface CacheLoaderOptions extends Pick<WorkContext, "pacer" | "tasks"> {
  database: Database;
  scanner: IndexScanner;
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
  /** Undefined unless the values are to be loaded too. */
  #preload: PreloadOptions | undefined;
  /** The generation of the cache whose values have been loaded. */
  #loadedGeneration: number | undefined;
  #backoffMs = MIN_BACKOFF_MS;
  #retryAt = 0;

  constructor(cache: RecordCache, options: CacheLoaderOptions) {
    this.#cache = cache;
    this.#options = options;
  }

  /** See `VersionedMap.preload`. */
  preload(options: PreloadOptions): void {
    this.#preload = options;
  }

  /** Loads what is missing, unless an attempt has recently fallen short. Calls must not overlap. */
  async runIfDue(): Promise<void> {
    if (performance.now() < this.#retryAt || !this.#canLoad() || this.#isLoaded()) {
      return;
    }

    const { pacer, signal, tasks } = this.#options;
    const task = tasks.start("cache-load", this.#estimateRows());
    const slices = this.#load(task);
    try {
      while (this.#canLoad() && (await pacer.run(() => slices.next(), { signal })).done !== true) {
        // Sleep on an unreferenced timer. With a read always in flight, a script could not exit.
        await sleepInBackground(0);
      }
    } finally {
      task.end();
      await slices.return(undefined);
      const isLoaded = this.#isLoaded();
      this.#retryAt = isLoaded ? 0 : performance.now() + this.#backoffMs;
      this.#backoffMs = isLoaded ? MIN_BACKOFF_MS : Math.min(2 * this.#backoffMs, MAX_BACKOFF_MS);
    }
  }

  /** Whether all headers fit, and loading is neither postponed nor in the way of a recovery. */
  #canLoad(): boolean {
    const { database, digestTracker, keyCounter } = this.#options;
    const isPostponed =
      keyCounter.recordCount >= MIN_POSTPONED_RECORDS && this.#preload?.postponeWhile?.() === true;
    return (
      !isPostponed &&
      digestTracker.digests !== undefined &&
      hasSoundFiles(database.recovery.health) &&
      this.#cache.keepsAllHeaders()
    );
  }

  #lacksValues(): boolean {
    return this.#preload !== undefined && this.#loadedGeneration !== this.#cache.generation;
  }

  #isLoaded(): boolean {
    const isComplete = (partition: number) => this.#cache.isComplete(partition);
    return !this.#lacksValues() && ALL_PARTITIONS.every(isComplete);
  }

  /** Estimates the rows to read, as if all values had room. `#loadValues` corrects that. */
  #estimateRows(): number {
    const { recordCount } = this.#options.keyCounter;
    const incomplete = ALL_PARTITIONS.filter((partition) => !this.#cache.isComplete(partition));
    return recordCount * (incomplete.length / PARTITION_COUNT + Number(this.#lacksValues()));
  }

  async *#load(task: Task): Slices {
    const { generation } = this.#cache;
    for (const range of this.#incompleteRanges()) {
      yield* this.#loadHeaders(range, task);
    }

    if (this.#lacksValues()) {
      yield* this.#loadValues(task);
      this.#loadedGeneration = generation;
    }
  }

  /** Returns the ranges to load. An empty partition joins the next one, which saves a scan. */
  #incompleteRanges(): PartitionRange[] {
    const digests = this.#options.digestTracker.digests?.partitions;
    const ranges: PartitionRange[] = [];
    for (const partition of ALL_PARTITIONS.filter((each) => !this.#cache.isComplete(each))) {
      const last = ranges.at(-1);
      if (last?.to === partition && digests?.[partition - 1] === 0n) {
        last.to++;
      } else {
        ranges.push({ from: partition, to: partition + 1 });
      }
    }
    return ranges;
  }

  async *#loadHeaders(range: PartitionRange, task: Task): Slices {
    const cache = this.#cache;
    const scan = cache.beginScan(ALL_PARTITIONS.slice(range.from, range.to));
    let isComplete = false;
    try {
      isComplete = yield* this.#options.scanner.scan(range, (headers) => {
        task.advance(headers.length);
        return cache.addScannedHeaders(scan, headers);
      });
    } finally {
      cache.endScan({ isComplete });
    }
    await Promise.all(scan.damagedKeys.map(this.#options.repairKey));
  }

  async *#loadValues(task: Task): Slices {
    const cache = this.#cache;
    const pages = this.#options.reader.scanValues();

    // Limit the bytes read too. Large values are not cached, so they would never fill the cache.
    const maxScannedBytes = MAX_SCANNED_FACTOR * cache.maxBytes;
    const initialRoomBytes = cache.roomBytes;
    const headerRows = task.done;
    let scannedBytes = 0;
    while (!cache.isFull && scannedBytes < maxScannedBytes) {
      // Begin a scan for each page. It is read afresh, so only commits during that read are newer.
      const scan = cache.beginScan();
      try {
        const page = await pages.next();
        if (page.done === true) {
          return;
        }
        cache.addScannedValues(scan, page.value);
        scannedBytes += page.value.reduce((sum, { value }) => sum + (value?.length ?? 0), 0);
        task.advance(page.value.length);
      } finally {
        cache.endScan({ isComplete: false });
      }

      // Extrapolate to whichever ends first: the values, the room or the bytes that may be read.
      const spent = Math.max(
        1 - cache.roomBytes / initialRoomBytes,
        scannedBytes / maxScannedBytes,
      );
      const affordableRows = spent > 0 ? (task.done - headerRows) / spent : Infinity;
      task.total = headerRows + Math.min(this.#options.keyCounter.recordCount, affordableRows);

      await Promise.all(scan.damagedKeys.map(this.#options.repairKey));
      yield;
    }
  }
}
