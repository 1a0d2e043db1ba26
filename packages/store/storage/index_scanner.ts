// Scans the index of whole partitions, for callers that treat every key it omits as absent.
//
// The end of a scan does not prove that it has met every row. A damaged name breaks LevelDB's sort
// order, and an iterator then skips intact rows or ends early, without an error. A scan therefore
// counts as complete only if its rows add up to the digests, which the commits have maintained.
//
// Writes continue meanwhile. The version that a commit stores replaces any that the scan has found.
import { BUCKETS_PER_PARTITION, type EntryHeader, partitionOf } from "@dnd/protocol";
import type { Database } from "../database.ts";
import type { DigestTracker } from "./digest_tracker.ts";
import { hashOfVersion } from "./digests.ts";
import type { RecordReader } from "./record_reader.ts";
import { decodeRow, indexRange, type KeyChange } from "./row_layout.ts";

/** The partitions from `from` (inclusive) to `to` (exclusive). */
export interface PartitionRange {
  from: number;
  to: number;
}

interface IndexScannerOptions {
  reader: RecordReader;
  digestTracker: DigestTracker;
  /** False while the rows may differ from the digests for a known reason, such as a recovery. */
  isIndexReliable: () => boolean;
  /** Calls a function at the next moment when no commit is running. */
  betweenCommits: <T>(run: () => Promise<T>) => Promise<T>;
  /** Receives the partitions whose rows do not add up to their digests. */
  onMismatch: (partitions: ReadonlySet<number>) => void;
}

export class IndexScanner {
  readonly #database: Database;
  readonly #options: IndexScannerOptions;
  readonly #runningScans = new Set<ScannedDigests>();

  constructor(database: Database, options: IndexScannerOptions) {
    this.#database = database;
    this.#options = options;
  }

  /** Passes the changes of a commit to the running scans. Call it when the digests get them. */
  recordChanges(changes: readonly KeyChange[]): void {
    for (const scanned of this.#runningScans) {
      changes.forEach((change) => scanned.recordChange(change));
    }
  }

  /**
   * Reads one page in each step, and returns whether the scan has found every header in the range.
   * Damage is reported and repaired, and makes the result false.
   *
   * @param onPage receives the headers of a page, and returns false to end the scan
   */
  async *scan(
    range: PartitionRange,
    onPage: (headers: EntryHeader[]) => boolean,
  ): AsyncGenerator<void, boolean> {
    const { reader, digestTracker } = this.#options;
    const { epoch } = digestTracker;
    const rowRange = indexRange(
      range.from * BUCKETS_PER_PARTITION,
      range.to * BUCKETS_PER_PARTITION,
    );
    const scanned = new ScannedDigests(range);

    this.#runningScans.add(scanned);
    try {
      for await (const rows of this.#database.scan({ ...rowRange, extent: "short" })) {
        const headers: EntryHeader[] = [];
        for (const row of rows.map(decodeRow)) {
          if (row.kind === "corrupted") {
            await reader.repairRow(row.name, row.record);
            return false;
          }
          headers.push(row.record as EntryHeader);
        }

        headers.forEach((header) => scanned.addHeader(header));
        if (!onPage(headers)) {
          return false;
        }
        yield;
      }
      return await this.#verify(scanned, epoch);
    } finally {
      this.#runningScans.delete(scanned);
    }
  }

  /** Returns whether a finished scan matches the digests, and reports any that differ. */
  async #verify(scanned: ScannedDigests, epoch: number): Promise<boolean> {
    const { digestTracker, isIndexReliable, betweenCommits, onMismatch } = this.#options;

    /** Returns undefined if a recovery has made the comparison meaningless. */
    const findMismatches = () => {
      const { digests } = digestTracker;
      const isComparable = digestTracker.epoch === epoch && isIndexReliable();
      return isComparable ? digests && scanned.differingFrom(digests.partitions) : undefined;
    };

    let mismatches = findMismatches();
    if (mismatches !== undefined && mismatches.size > 0) {
      // Compare again after the running commit, whose rows reach the disk before the digests.
      mismatches = await betweenCommits(async () => findMismatches());
    }
    if (mismatches !== undefined && mismatches.size > 0) {
      onMismatch(mismatches);
    }
    return mismatches?.size === 0;
  }
}

/** The digests of a range of partitions, according to a scan and the commits since its start. */
class ScannedDigests {
  readonly #range: PartitionRange;
  readonly #digests: BigUint64Array;
  /** What each key contributes to its digest. A purged key contributes 0. */
  readonly #hashes = new Map<string, bigint>();

  constructor(range: PartitionRange) {
    this.#range = range;
    this.#digests = new BigUint64Array(range.to - range.from);
  }

  /** Adds a scanned header, unless a commit has changed its key: the row may be stale. */
  addHeader(header: EntryHeader): void {
    if (!this.#hashes.has(header.key)) {
      this.#setHash(header.key, hashOfVersion(header));
    }
  }

  recordChange({ key, after }: KeyChange): void {
    const partition = partitionOf(key);
    if (partition >= this.#range.from && partition < this.#range.to) {
      this.#setHash(key, after === undefined ? 0n : hashOfVersion(after));
    }
  }

  /** Returns the partitions of the range whose digests are not the expected ones. */
  differingFrom(expected: BigUint64Array): Set<number> {
    const differing = new Set<number>();
    for (const [offset, digest] of this.#digests.entries()) {
      const partition = this.#range.from + offset;
      if (digest !== expected[partition]) {
        differing.add(partition);
      }
    }
    return differing;
  }

  #setHash(key: string, hash: bigint): void {
    const offset = partitionOf(key) - this.#range.from;
    this.#digests[offset] = (this.#digests[offset] ?? 0n) ^ (this.#hashes.get(key) ?? 0n) ^ hash;
    this.#hashes.set(key, hash);
  }
}
