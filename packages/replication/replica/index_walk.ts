// Reading the index in hash order. It has a row for every value, tombstone and register, and the
// values may be a tiny part of those. A cost is therefore derived from `map.recordCount`, and a
// number of keys from `map.size`.
import {
  BUCKET_COUNT,
  BUCKETS_PER_PARTITION,
  type EntryHeader,
  PARTITION_COUNT,
} from "@dnd/protocol";
import type { VersionedMap } from "@dnd/store";
import { isCounted } from "@dnd/store/replica";
import { mayHaveData } from "./digests.ts";
import { MAX_SCANNED_ENTRIES } from "./list_page.ts";
import type { ReplicaContext } from "./replica.ts";

/** About how many index rows one slice of the pacer can read. */
export const INDEX_ROWS_PER_SLICE = 2_000;

/** The most rows to plan for one range, because the store reads each row of a long range twice. */
export const MAX_RANGE_ROWS = 1_000;

/** The rows to plan for a walk's first range. It is small, because many walks end early. */
const FIRST_RANGE_ROWS = 150;

/** The sample size that `estimateCount` aims for. */
const SAMPLE_VALUES = 1_000;

/** How many buckets of this node's partitions one index row stands for, on average. */
export function bucketsPerRow({ map, placement }: ReplicaContext): number {
  const { registered, purging } = placement.states;
  const partitionCount = Math.max(registered.size + purging.length, 1);
  return (partitionCount * BUCKETS_PER_PARTITION) / (map.recordCount + 1);
}

/** Yields the headers from a bucket to the end of the index, in pages. */
export async function* walkIndex(
  context: ReplicaContext,
  fromBucket: number,
): AsyncGenerator<EntryHeader[]> {
  let plannedRows = FIRST_RANGE_ROWS;

  for (let from = fromBucket; from < BUCKET_COUNT;) {
    // Skip empty partitions. Scanning them would keep doubling the range, which would then cover
    // far too many rows in the next partition with data.
    const partition = Math.floor(from / BUCKETS_PER_PARTITION);
    if (!mayHaveData(context.map, partition)) {
      from = (partition + 1) * BUCKETS_PER_PARTITION;
      continue;
    }

    const to = from + Math.ceil(plannedRows * bucketsPerRow(context));
    let isEmpty = true;
    for await (const headers of context.map.reader.scanHeaderPages(from, to)) {
      isEmpty = false;
      yield headers;
    }

    // After an empty range, double the size without a limit. Empty partitions cannot be skipped
    // while the digests are being rebuilt, and would otherwise take many scans to cross.
    plannedRows = isEmpty ? 2 * plannedRows : Math.min(2 * plannedRows, MAX_RANGE_ROWS);
    from = to;
  }
}

/** Extrapolates the local values with a prefix from the headers of a walk. */
export class PrefixSample {
  rowCount = 0;
  valueCount = 0;
  readonly #map: VersionedMap;
  readonly #prefix: string;
  #matchCount = 0;
  #matchBytes = 0;

  constructor(map: VersionedMap, prefix: string) {
    this.#map = map;
    this.#prefix = prefix;
  }

  /**
   * Estimates the local keys with the prefix. It counts one extra match, or a sample of only
   * tombstones would suggest that there are none.
   */
  get estimatedKeys(): number {
    return (this.#map.size * (this.#matchCount + 1)) / (this.valueCount + 1);
  }

  get estimatedBytes(): number {
    return (this.estimatedKeys * this.#matchBytes) / Math.max(this.#matchCount, 1);
  }

  /** Adds a header to the sample. Returns whether it is a client's value with the prefix. */
  add(header: EntryHeader): boolean {
    this.rowCount++;
    if (!isCounted(header)) {
      return false;
    }

    this.valueCount++;
    const isMatch = header.key.startsWith(this.#prefix);
    if (isMatch) {
      this.#matchCount++;
      this.#matchBytes += header.size ?? 0;
    }
    return isMatch;
  }
}

/** Extrapolates the cluster's keys with a prefix from the first local ones in hash order. */
export async function estimateCount(context: ReplicaContext, prefix: string): Promise<number> {
  const { map, pacer, placement } = context;
  const [firstPartition = 0] = placement.states.inSync.toArray();
  const pages = walkIndex(context, firstPartition * BUCKETS_PER_PARTITION);
  const sample = new PrefixSample(map, prefix);

  while (sample.valueCount < SAMPLE_VALUES && sample.rowCount < MAX_SCANNED_ENTRIES) {
    const page = await pacer.run(() => pages.next());
    if (page.done === true) {
      break;
    }
    page.value.forEach((header) => sample.add(header));
  }

  const localShare = Math.max(placement.states.registered.size, 1) / PARTITION_COUNT;
  return Math.round(sample.estimatedKeys / localShare);
}
