// Consistent hashing with fixed, equal-sized partitions ("strategy 3" in section 6.2 of the Dynamo
// paper). Every node and every data directory depends on this mapping, so it cannot change within a
// protocol version.
import { crc32 } from "node:zlib";
import { ownerOf } from "./internal_key.ts";

/** The number of partitions. A partition is the unit of placement and rebalancing. */
export const PARTITION_COUNT = 1024;

/**
 * The number of buckets in a partition. Anti-entropy compares buckets to narrow down a difference.
 */
export const BUCKETS_PER_PARTITION = 64;

/**
 * Returns the bucket of a key, from 0 to 65,535: the upper 16 bits of the CRC-32 of its UTF-8
 * bytes. Buckets are numbered across all partitions, so partition `p` has buckets `64p` to `64p +
 * 63`. An internal key is in the bucket of its owner.
 */
export function bucketOf(key: string): number {
  return crc32(ownerOf(key)) >>> 16;
}

/**
 * Returns the partition of a key, from 0 to 1,023.
 *
 * @example
 * ```ts
 * import { partitionOf } from "@dnd/protocol";
 *
 * console.log(partitionOf("123456789")); // 815
 * ```
 */
export function partitionOf(key: string): number {
  return Math.floor(bucketOf(key) / BUCKETS_PER_PARTITION);
}
