// Digests let two replicas find their differences without exchanging keys. They play the role of
// Dynamo's Merkle trees (section 4.7 of the paper), with two fixed levels: partitions and buckets.
//
// A digest is the XOR of a 64-bit hash of every (key, version) pair in its range, tombstones
// included. XOR is commutative and its own inverse, so the digest does not depend on the order of
// writes, and a write updates it in constant time without reading other keys.
//
// Each bucket has a second digest, of only the clients' values. A replica purges its tombstones and
// internal keys by itself, and meanwhile nearly all of its other digests differ from a peer's.
import { hash } from "node:crypto";
import {
  BUCKET_COUNT,
  bucketOf,
  BUCKETS_PER_PARTITION,
  type Entry,
  type EntryHeader,
  type KeyVersion,
  PARTITION_COUNT,
} from "@dnd/protocol";
import { addToCounts, emptyCounts, kindOf, type RecordCounts } from "../model/header.ts";

const COUNT_WORDS = 3;

const hashBytes = new DataView(new ArrayBuffer(BigUint64Array.BYTES_PER_ELEMENT));

/** Digests that cover every key of a map. Commits update them for as long as its epoch lasts. */
export type CompleteDigests = Pick<Digests, "partitions" | "bucketsOf">;

/** Returns what one version of a key contributes to a digest. */
export function hashOfVersion({ key, version }: KeyVersion): bigint {
  // Take the hash as text. Allocating a buffer, or parsing hex, costs as much as the hash itself.
  const text = hash("sha1", version + key, "binary");
  for (let index = 0; index < hashBytes.byteLength; index++) {
    hashBytes.setUint8(index, text.charCodeAt(index));
  }
  return hashBytes.getBigUint64(0);
}

/** The partition and bucket digests of a set of entries. */
export class Digests {
  /** One digest per partition, of its keys and versions. Updated in place: do not modify it. */
  readonly partitions: BigUint64Array = new BigUint64Array(PARTITION_COUNT);
  counts: RecordCounts = emptyCounts();
  readonly #buckets = new BigUint64Array(BUCKET_COUNT);
  readonly #valueBuckets = new BigUint64Array(BUCKET_COUNT);

  /**
   * Returns a copy of the bucket digests of one partition.
   *
   * @param options.valuesOnly leaves out tombstones and internal keys. Default: false.
   */
  bucketsOf(partition: number, { valuesOnly }: { valuesOnly?: boolean } = {}): BigUint64Array {
    const buckets = valuesOnly === true ? this.#valueBuckets : this.#buckets;
    const firstBucket = partition * BUCKETS_PER_PARTITION;
    return buckets.slice(firstBucket, firstBucket + BUCKETS_PER_PARTITION);
  }

  /** Returns the digest of one bucket. Buckets are numbered across all partitions. */
  ofBucket(bucket: number): bigint {
    return this.#buckets[bucket] ?? 0n;
  }

  /** Returns the buckets in which two sets differ. See {@linkcode bucketsOf} for the option. */
  differingBuckets(other: Digests, { valuesOnly }: { valuesOnly?: boolean } = {}): Set<number> {
    const differing = new Set<number>();
    for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) {
      if (
        this.#valueBuckets[bucket] !== other.#valueBuckets[bucket] ||
        (valuesOnly !== true && this.#buckets[bucket] !== other.#buckets[bucket])
      ) {
        differing.add(bucket);
      }
    }
    return differing;
  }

  add(entry: Entry | EntryHeader): void {
    this.#toggle(entry);
    addToCounts(this.counts, entry, 1);
  }

  remove(entry: Entry | EntryHeader): void {
    this.#toggle(entry);
    addToCounts(this.counts, entry, -1);
  }

  /**
   * Encodes the counts, the partition digests and the bucket digests as 64-bit words. Snapshots fix
   * this format, which has no count of transactions.
   */
  serialize(): Uint8Array {
    const { values, tombstones, internal } = this.counts;
    const counts = BigUint64Array.from([values, tombstones, internal], BigInt);
    const sections = [counts, this.partitions, this.#buckets, this.#valueBuckets];
    return Buffer.concat(sections.map(({ buffer }) => new Uint8Array(buffer)));
  }

  /** Replaces the state with the output of {@linkcode Digests.serialize}. */
  restore(serialized: Uint8Array): void {
    // Copy the bytes, because a BigUint64Array must start at a multiple of 8 in its buffer.
    const words = new BigUint64Array(new Uint8Array(serialized).buffer);
    const bucketsOffset = COUNT_WORDS + PARTITION_COUNT;

    const [values, tombstones, internal] = words;
    this.counts = {
      values: Number(values),
      tombstones: Number(tombstones),
      internal: Number(internal),
    };
    this.partitions.set(words.subarray(COUNT_WORDS, bucketsOffset));
    this.#buckets.set(words.subarray(bucketsOffset, bucketsOffset + BUCKET_COUNT));
    this.#valueBuckets.set(words.subarray(bucketsOffset + BUCKET_COUNT));
  }

  #toggle(entry: Entry | EntryHeader): void {
    const entryHash = hashOfVersion(entry);
    const bucket = bucketOf(entry.key);
    const partition = Math.floor(bucket / BUCKETS_PER_PARTITION);

    this.partitions[partition] = (this.partitions[partition] ?? 0n) ^ entryHash;
    this.#buckets[bucket] = (this.#buckets[bucket] ?? 0n) ^ entryHash;
    if (kindOf(entry) === "values") {
      this.#valueBuckets[bucket] = (this.#valueBuckets[bucket] ?? 0n) ^ entryHash;
    }
  }
}
