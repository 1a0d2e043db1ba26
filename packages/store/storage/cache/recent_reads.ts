// The recent hits and misses of the cache. A read only increments a total. The moving averages need
// the clock, so the store's periodic maintenance updates them from those totals.
import type { CacheStatus } from "@dnd/api";
import { EwmaRate } from "@dnd/async";

/** Below this rate per second, the reads are too long ago to describe the cache. */
const MIN_RATE = 0.01;

const OUTCOMES = ["hits", "misses", "largeMisses"] as const;

type Totals = Record<(typeof OUTCOMES)[number], number>;

export class RecentReads {
  readonly #sampled: Totals = { hits: 0, misses: 0, largeMisses: 0 };
  readonly #rates = { hits: new EwmaRate(), misses: new EwmaRate(), largeMisses: new EwmaRate() };

  /** Each ratio is absent if there is nothing recent to divide by. */
  get ratios(): Pick<CacheStatus, "hitRatio" | "largeMissRatio"> {
    const hits = this.#rates.hits.perSecond;
    const misses = this.#rates.misses.perSecond;
    const largeMisses = this.#rates.largeMisses.perSecond;
    return {
      ...(hits + misses >= MIN_RATE && { hitRatio: ratioOf(hits, hits + misses) }),
      ...(misses >= MIN_RATE && { largeMissRatio: ratioOf(largeMisses, misses) }),
    };
  }

  /** Counts the reads since the last call as if they had just happened. */
  sample(totals: Totals): void {
    for (const outcome of OUTCOMES) {
      this.#rates[outcome].record(totals[outcome] - this.#sampled[outcome]);
      this.#sampled[outcome] = totals[outcome];
    }
  }
}

function ratioOf(part: number, whole: number): number {
  return Math.round((1000 * part) / whole) / 1000;
}
