// Digests let two replicas find their differences without exchanging keys. They play the role of
// Dynamo's Merkle trees (section 4.7 of the paper), with two fixed levels: partitions and buckets.
//
// A digest is the XOR of a 64-bit hash of every (key, version) pair in its range, tombstones
// included. XOR is commutative and its own inverse, so the digest does not depend on the order of
// writes, and a write updates it in constant time without reading other keys.
import { hash } from "node:crypto";
import {
  BUCKET_COUNT,
  bucketOf,
  BUCKETS_PER_PARTITION,
  type Entry,
  type EntryHeader,
  PARTITION_COUNT,
} from "@dnd/protocol";
import { isCounted } from "../model/header.ts";

const HASH_HEX_DIGITS = 16;

/** Digests that cover every key of a map. Commits update them for as long as its epoch lasts. */
export type CompleteDigests = Pick<Digests, "partitions" | "bucketsOf">;

/** The partition and bucket digests of a set of entries. */
export class Digests {
  /** One digest per partition, of its keys and versions. Updated in place: do not modify it. */
  readonly partitions: BigUint64Array = new BigUint64Array(PARTITION_COUNT);
  readonly #buckets = new BigUint64Array(BUCKET_COUNT);
  #valueCount = 0;

  /** How many of the entries have a value, as opposed to being tombstones. */
  get valueCount(): number {
    return this.#valueCount;
  }

  /** Returns a copy of the bucket digests of one partition. */
  bucketsOf(partition: number): BigUint64Array {
    const firstBucket = partition * BUCKETS_PER_PARTITION;
    return this.#buckets.slice(firstBucket, firstBucket + BUCKETS_PER_PARTITION);
  }

  add(entry: Entry | EntryHeader): void {
    this.#toggle(entry);
    if (isCounted(entry)) {
      this.#valueCount++;
    }
  }

  remove(entry: Entry | EntryHeader): void {
    this.#toggle(entry);
    if (isCounted(entry)) {
      this.#valueCount--;
    }
  }

  /** Encodes the value count, the partition digests and the bucket digests as 64-bit words. */
  serialize(): Uint8Array {
    const sections = [BigUint64Array.of(BigInt(this.#valueCount)), this.partitions, this.#buckets];
    return Buffer.concat(sections.map(({ buffer }) => new Uint8Array(buffer)));
  }

  /** Replaces the state with the output of {@linkcode Digests.serialize}. */
  restore(serialized: Uint8Array): void {
    // Copying aligns the bytes to a word boundary.
    const words = new BigUint64Array(new Uint8Array(serialized).buffer);
    const bucketsOffset = 1 + PARTITION_COUNT;

    this.#valueCount = Number(words[0]);
    this.partitions.set(words.subarray(1, bucketsOffset));
    this.#buckets.set(words.subarray(bucketsOffset));
  }

  #toggle({ key, version }: Entry | EntryHeader): void {
    const entryHash = BigInt(`0x${hash("sha1", version + key).slice(0, HASH_HEX_DIGITS)}`);
    const bucket = bucketOf(key);
    const partition = Math.floor(bucket / BUCKETS_PER_PARTITION);

    this.partitions[partition] = (this.partitions[partition] ?? 0n) ^ entryHash;
    this.#buckets[bucket] = (this.#buckets[bucket] ?? 0n) ^ entryHash;
  }
}
