import type { CacheStatus } from "@dnd/api";
import { formatRate } from "../shared/format.ts";

/** Sizes are binary, like those of `--cache-size`. */
const MIB = 2 ** 20;

/** The facts about a cache, in the words that the command line and the dashboard share. */
interface CacheFacts {
  /** `26 of 32 MiB (full)` */
  size: string;
  /** `13% hits` */
  hits: string;
  /** `90% of misses above 16 KiB`, unless there are hardly any. */
  largeMisses: string | undefined;
}

export function cacheFacts(cache: CacheStatus): CacheFacts {
  const { sizeBytes, limitBytes, full, hitRatio, largeMissRatio = 0 } = cache;
  const size = `${formatRate(sizeBytes / MIB)} of ${formatRate(limitBytes / MIB)} MiB`;
  const hitPercent = hitRatio === undefined ? undefined : Math.round(100 * hitRatio);
  const largePercent = hitPercent === 100 ? 0 : Math.round(100 * largeMissRatio);

  return {
    size: full ? `${size} (full)` : size,
    hits: hitPercent === undefined ? "no recent reads" : `${hitPercent}% hits`,
    largeMisses: largePercent === 0 ? undefined : `${largePercent}% of misses above 16 KiB`,
  };
}

/** Describes a cache in one line: `26 of 32 MiB (full), 13% hits, 5% of misses above 16 KiB`. */
export function describeCache(cache: CacheStatus): string {
  const { size, hits, largeMisses } = cacheFacts(cache);
  return [size, hits, largeMisses].filter((fact) => fact !== undefined).join(", ");
}
