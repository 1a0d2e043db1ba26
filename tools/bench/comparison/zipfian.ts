// YCSB's request distribution (Cooper et al., "Benchmarking Cloud Serving Systems with YCSB",
// section 5.3). Ranks are drawn in constant time with the method of Gray et al., "Quickly
// Generating Billion-Record Synthetic Databases", section 3.2.
//
// As in YCSB, the ranks come from a fixed, very large range and are then hashed onto the records.
// This scatters the popular records over the key space, and leaves no record unreachable.

const THETA = 0.99;
const RANK_COUNT = 1e10;

/** The sum of `1 / n ** THETA` for n from 1 to RANK_COUNT, which takes too long to compute. */
const ZETA = 26.46902820178302;
const ZETA_OF_TWO = 1 + 0.5 ** THETA;
const ETA = (1 - (2 / RANK_COUNT) ** (1 - THETA)) / (1 - ZETA_OF_TWO / ZETA);

const FNV_OFFSET_BASIS = 0xcbf29ce484222325n;
const FNV_PRIME = 0x100000001b3n;

/** Maps a uniform number in [0, 1) to a popularity rank. Rank 0 is the most popular. */
export function zipfianRank(uniform: number): number {
  if (uniform * ZETA < 1) {
    return 0;
  }
  if (uniform * ZETA < ZETA_OF_TWO) {
    return 1;
  }
  return Math.floor(RANK_COUNT * (ETA * uniform - ETA + 1) ** (1 / (1 - THETA)));
}

/** Maps a uniform number in [0, 1) to a record index below `recordCount`. */
export function scrambledZipfian(uniform: number, recordCount: number): number {
  return Number(fnvHash(zipfianRank(uniform)) % BigInt(recordCount));
}

/** Returns the magnitude of the signed 64-bit FNV-1a hash, like YCSB's `Utils.fnvhash64`. */
function fnvHash(rank: number): bigint {
  let remaining = BigInt(rank);
  let hash = FNV_OFFSET_BASIS;

  for (let byte = 0; byte < 8; byte++) {
    hash = BigInt.asIntN(64, (hash ^ (remaining & 0xffn)) * FNV_PRIME);
    remaining >>= 8n;
  }
  return hash < 0n ? -hash : hash;
}
