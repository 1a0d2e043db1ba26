// Finds the index rows that a commit compares its mutations with. Clients' writes wait meanwhile,
// and a point read for each key would take most of the time of a purge or a transfer of tombstones.
// Those go bucket by bucket. The rows of their keys are adjacent, so one scan finds them, or shows
// that there are none.
//
// Damage can hide rows from a scan. A key is therefore taken for absent only if the rows that were
// scanned add up to the digest of its bucket.
import { bucketOf } from "@dnd/protocol";
import type { Database, Row } from "../database.ts";
import type { DigestTracker } from "./digest_tracker.ts";
import { hashOfVersion } from "./digests.ts";
import { decodeRow, indexRange, indexRow } from "./row_layout.ts";

const MIN_KEYS_PER_SCAN = 8;

/** A scan stops after this many rows per wanted key, because point reads are then cheaper. */
const MAX_SCANNED_ROWS_PER_KEY = 4;

export class IndexLookup {
  readonly #database: Database;
  readonly #digestTracker: DigestTracker;

  constructor(database: Database, digestTracker: DigestTracker) {
    this.#database = database;
    this.#digestTracker = digestTracker;
  }

  /** Returns index rows by key. A key without one is absent, or maps to undefined. */
  async read(keys: readonly string[]): Promise<Map<string, Buffer | undefined>> {
    const contents = new Map<string, Buffer | undefined>();
    if (keys.length >= MIN_KEYS_PER_SCAN) {
      const groups = groupAdjacent(keys).filter(({ length }) => length >= MIN_KEYS_PER_SCAN);
      await Promise.all(groups.map((group) => this.#scanInto(contents, group)));
    }

    const rest = keys.filter((key) => !contents.has(key));
    if (rest.length > 0) {
      const rows = await this.#database.getEach(rest.map(indexRow));
      rest.forEach((key, position) => contents.set(key, rows[position]));
    }
    return contents;
  }

  /** Scans the buckets of adjacent keys, and adds their rows, or undefined if proven absent. */
  async #scanInto(contents: Map<string, Buffer | undefined>, keys: string[]): Promise<void> {
    const buckets = keys.map(bucketOf);
    const range = indexRange(buckets[0] as number, (buckets.at(-1) as number) + 1);
    const limit = MAX_SCANNED_ROWS_PER_KEY * keys.length;

    const scanned: Row[] = [];
    for await (const rows of this.#database.scan({ ...range, limit, extent: "short" })) {
      scanned.push(...rows);
    }

    const found = new Map(scanned);
    let scannedDigests: Map<number, bigint> | undefined;
    const hasWholeBucket = (bucket: number) => {
      scannedDigests ??= bucketDigestsOf(scanned);
      const expected = this.#digestTracker.digests?.ofBucket(bucket);
      return (scannedDigests.get(bucket) ?? 0n) === expected;
    };

    for (const key of keys) {
      const content = found.get(indexRow(key));
      if (content !== undefined || hasWholeBucket(bucketOf(key))) {
        contents.set(key, content);
      }
    }
  }
}

/** Returns the digest of the intact index rows in each bucket that has any. */
function bucketDigestsOf(rows: Row[]): Map<number, bigint> {
  const digests = new Map<number, bigint>();
  for (const { kind, record } of rows.map(decodeRow)) {
    if (kind === "index") {
      const bucket = bucketOf(record.key);
      digests.set(bucket, (digests.get(bucket) ?? 0n) ^ hashOfVersion(record));
    }
  }
  return digests;
}

/** Splits keys into runs in which each key is in the previous key's bucket, or the next bucket. */
function groupAdjacent(keys: readonly string[]): string[][] {
  const groups: string[][] = [];
  let previous = -Infinity;
  for (const key of keys) {
    const bucket = bucketOf(key);
    if (bucket !== previous && bucket !== previous + 1) {
      groups.push([]);
    }
    groups.at(-1)?.push(key);
    previous = bucket;
  }
  return groups;
}
