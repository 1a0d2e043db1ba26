// Consistent hashing with fixed, equal-sized partitions ("strategy 3" in section 6.2 of the Dynamo
// paper). Every node and every data directory depends on this mapping, so it cannot change within a
// protocol revision.
import { hash } from "node:crypto";
import { BUCKETS_PER_PARTITION, hashKey, PARTITION_COUNT } from "@dnd/api";
import { isRecordKey, ownerOf, partitionOfRecord } from "./internal_key.ts";

export { BUCKETS_PER_PARTITION, PARTITION_COUNT };

/** The number of buckets in all partitions. */
export const BUCKET_COUNT: number = PARTITION_COUNT * BUCKETS_PER_PARTITION;

/** The number of scan positions in a bucket. */
export const POSITIONS_PER_BUCKET: number = 2 ** 32;

/**
 * The buckets of recent keys. Each step of a batch asks for the same keys again, and encoding a key
 * for its hash takes a native call. A key replaces the one in its slot, because inserting it into a
 * `Map` would cost more than the hash.
 */
const RECENT_SLOT_COUNT = 256;
const recentKeys = new Array<string | undefined>(RECENT_SLOT_COUNT).fill(undefined);
const recentBuckets = new Uint16Array(RECENT_SLOT_COUNT);

/**
 * About how many characters choose a slot. They are spread, as keys share prefixes and suffixes.
 */
const SLOT_CHARACTERS = 12;

/**
 * Returns the bucket of a key, from 0 to 65,535, as {@linkcode hashKey} computes it. Buckets are
 * numbered across all partitions, so partition `p` has buckets `64p` to `64p + 63`. An internal key
 * is in the bucket of its owner, and a record in the partition that it names.
 */
export function bucketOf(key: string): number {
  const slot = recentSlotOf(key);
  if (recentKeys[slot] !== key) {
    recentBuckets[slot] = bucketOfOwner(ownerOf(key));
    recentKeys[slot] = key;
  }
  return recentBuckets[slot] as number;
}

function recentSlotOf(key: string): number {
  let slot = key.length;
  const stride = Math.ceil(key.length / SLOT_CHARACTERS);
  for (let index = key.length - 1; index >= 0; index -= stride) {
    slot = (31 * slot + key.charCodeAt(index)) % RECENT_SLOT_COUNT;
  }
  return slot;
}

function bucketOfOwner(owner: string): number {
  if (!isRecordKey(owner)) {
    return hashKey(owner);
  }
  const partition = partitionOfRecord(owner) % PARTITION_COUNT;
  return partition * BUCKETS_PER_PARTITION + (hashKey(owner) % BUCKETS_PER_PARTITION);
}

/**
 * Returns the partition of a key, from 0 to 1,023.
 *
 * @example
 * ```ts
 * import { partitionOf } from "@dnd/protocol";
 *
 * console.log(partitionOf("123456789")); // 796
 * ```
 */
export function partitionOf(key: string): number {
  return Math.floor(bucketOf(key) / BUCKETS_PER_PARTITION);
}

/**
 * Returns the place of a key in a scan, from 0 to 2^48 - 1: its bucket, followed by the first 32
 * bits of the SHA-256 of its UTF-8 bytes. A longer CRC would not do, because any number of keys
 * with the same CRC can be constructed, and a page cannot end between them.
 *
 * @example
 * ```ts
 * import { positionOf } from "@dnd/protocol";
 *
 * console.log(positionOf("123456789").toString(16)); // c70c15e2b0d3
 * ```
 */
export function positionOf(key: string): number {
  const offset = Number.parseInt(hash("sha256", key).slice(0, 8), 16);
  return bucketOf(key) * POSITIONS_PER_BUCKET + offset;
}
