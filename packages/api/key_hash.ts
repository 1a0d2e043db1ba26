// The hash by which nodes place a key, and by which clients route it. Redis Cluster clients have it
// built in: a key's partition is its Redis slot divided by 16. Hash tags are ignored, so that they
// cannot skew the placement. Every data directory depends on this mapping.
import { MAX_KEY_BYTES } from "./limits.ts";

/** The number of partitions. A partition is the unit of placement and rebalancing. */
export const PARTITION_COUNT = 1024;

/**
 * The number of buckets in a partition. Anti-entropy compares buckets to narrow down a difference.
 */
export const BUCKETS_PER_PARTITION = 64;

/** A Redis client hashes its own key, which lacks the prefix under which the key is stored. */
const REDIS_PREFIX = "redis/0/";

/** A Redis slot is the lower 14 bits of the CRC. */
const SLOT_BITS = 14;
const CRC_BITS = 16;
const POLYNOMIAL = 0x1021;

/** The number of Redis Cluster slots. */
export const SLOT_COUNT: number = 1 << SLOT_BITS;

const OPENING_BRACE = 0x7b;
const CLOSING_BRACE = 0x7d;

/** The CRC advances by a word at a time ("slicing-by-4"), because those lookups can overlap. */
const WORD_BYTES = 4;

/** Row `n` has the CRC of each byte that is followed by `n` zero bytes. */
const CRC_TABLE = /* @__PURE__ */ Uint16Array.from({ length: WORD_BYTES * 256 }, (_, index) => {
  const row = index >> 8;
  let crc = (index & 0xff) << 8;
  for (let bit = 0; bit < 8 * (row + 1); bit++) {
    crc = (crc & 0x8000) === 0 ? crc << 1 : (crc << 1) ^ POLYNOMIAL;
  }
  return crc;
});

const encoder = /* @__PURE__ */ new TextEncoder();

/** Reused for every key, because an allocation would cost more than the CRC. */
const keyBytes = /* @__PURE__ */ new Uint8Array(MAX_KEY_BYTES);
const keyView = /* @__PURE__ */ new DataView(keyBytes.buffer);

/**
 * Returns the bucket of a client's key, from 0 to 65,535: the CRC-16/XMODEM of its UTF-8 bytes,
 * without a leading `redis/0/`, rotated so that the slot of the Redis Cluster specification comes
 * first. Bytes beyond the longest valid key are ignored.
 *
 * @example
 * ```ts
 * import { BUCKETS_PER_PARTITION, hashKey } from "@dnd/api";
 *
 * console.log(Math.floor(hashKey("123456789") / BUCKETS_PER_PARTITION)); // 796
 * ```
 */
export function hashKey(key: string): number {
  const { written } = encoder.encodeInto(key, keyBytes);
  const start = key.startsWith(REDIS_PREFIX) ? REDIS_PREFIX.length : 0;

  const crc = crc16(keyView, start, written);
  const slot = crc & (SLOT_COUNT - 1);
  return (slot << (CRC_BITS - SLOT_BITS)) | (crc >> SLOT_BITS);
}

/**
 * Returns the slot by which a Redis Cluster client routes a key, from 0 to 16,383. If the key has a
 * hash tag in braces, only that is hashed (Redis Cluster specification, "Hash tags").
 *
 * @example
 * ```ts
 * import { slotOf } from "@dnd/api";
 *
 * console.log(slotOf(new TextEncoder().encode("cart:{123456789}"))); // 12739
 * ```
 */
export function slotOf(key: Uint8Array): number {
  const tagStart = key.indexOf(OPENING_BRACE) + 1;
  const tagEnd = tagStart === 0 ? -1 : key.indexOf(CLOSING_BRACE, tagStart);
  const bytes = new DataView(key.buffer, key.byteOffset, key.length);

  const crc = tagEnd > tagStart ? crc16(bytes, tagStart, tagEnd) : crc16(bytes, 0, key.length);
  return crc & (SLOT_COUNT - 1);
}

function crc16(bytes: DataView, start: number, end: number): number {
  let crc = 0;
  let offset = start;
  for (; offset + WORD_BYTES <= end; offset += WORD_BYTES) {
    const word = bytes.getInt32(offset) ^ (crc << 16);
    crc = lookUp(3, word >> 24) ^ lookUp(2, word >> 16) ^ lookUp(1, word >> 8) ^ lookUp(0, word);
  }
  for (; offset < end; offset++) {
    crc = ((crc << 8) & 0xffff) ^ lookUp(0, (crc >> 8) ^ bytes.getUint8(offset));
  }
  return crc;
}

/** Returns the table's entry for the lowest byte of `bits`. */
function lookUp(row: number, bits: number): number {
  return CRC_TABLE[(row << 8) | (bits & 0xff)] ?? 0;
}
