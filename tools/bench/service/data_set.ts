// The permanent keys and their values. A value names its key and its write, and has a checksum,
// so a reply can be checked without a copy of the data.
import { hash, randomFillSync, randomInt } from "node:crypto";
import { crc32 } from "node:zlib";

/** In databases of their own, keys that come and go do not upset the count of the others. */
export const DATABASES = { permanent: 0, expiring: 1, churn: 2, missed: 3 };

export const VALUE_BYTES = 1000;
/** The shares of realistic values that are below 100 bytes, 1 kB, 10 kB, 100 kB and 1 MB. */
const SIZE_QUANTILES = [0.3, 0.85, 0.99, 0.999, 1];
const HEADER_BYTES = 16;
const OFFSETS = { checksum: 0, index: 4, writeId: 8 };

/** INCR needs keys that hold numbers, so the data set also has counters. */
export const SESSIONS_PER_COUNTER = 100;

/** No session expires sooner, so a missing one is always an error. */
export const MIN_TTL_SECONDS = 30 * 24 * 3600;

export function sessionKey(index: number): string {
  return `${hash("md5", `session ${index}`)}:session`;
}

export function counterKey(index: number): string {
  return `${hash("md5", `counter ${index}`)}:counter`;
}

export function countCounters(sessionCount: number): number {
  return Math.ceil(sessionCount / SESSIONS_PER_COUNTER);
}

export function randomTtlSeconds(): number {
  return randomInt(MIN_TTL_SECONDS, 2 * MIN_TTL_SECONDS);
}

/** Returns a size between 10 bytes and 1 MB. The mean is about 1.5 kB. */
export function randomValueBytes(): number {
  const quantile = Math.random();
  const decade = SIZE_QUANTILES.findIndex((share) => quantile < share);
  return Math.round(10 ** (1 + decade + Math.random()));
}

/** Returns an index below `count`, with a probability about inversely proportional to its rank. */
export function zipfianIndex(count: number): number {
  return Math.floor((count + 1) ** Math.random()) - 1;
}

/** Returns an incompressible value for a session. */
export function createValue(index: number, writeId = 0, bytes = VALUE_BYTES): Buffer {
  const value = randomFillSync(Buffer.allocUnsafe(Math.max(bytes, HEADER_BYTES)));
  value.writeUInt32BE(index, OFFSETS.index);
  value.writeDoubleBE(writeId, OFFSETS.writeId);
  value.writeUInt32BE(checksumOf(value), OFFSETS.checksum);
  return value;
}

/** Returns undefined if the value is damaged. */
export function parseValue(value: Buffer): { index: number; writeId: number } | undefined {
  if (value.length < HEADER_BYTES || value.readUInt32BE(OFFSETS.checksum) !== checksumOf(value)) {
    return undefined;
  }
  return { index: value.readUInt32BE(OFFSETS.index), writeId: value.readDoubleBE(OFFSETS.writeId) };
}

function checksumOf(value: Buffer): number {
  return crc32(value.subarray(OFFSETS.index));
}
