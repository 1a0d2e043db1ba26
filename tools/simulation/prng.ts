// Random choices. They all draw from `Math.random`, which `inVirtualTime` replaces with a seeded
// generator, so the simulator and the code under test share one reproducible sequence.

/** Returns a deterministic replacement for `Math.random`. The algorithm is Mulberry32. */
export function seededRandom(seed: number): () => number {
  let state = seed;

  return () => {
    state = (state + 0x6d2b79f5) | 0;
    let mixed = Math.imul(state ^ (state >>> 15), 1 | state);
    mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed;
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32;
  };
}

/** Returns an integer from 0 to `limit - 1`. */
export function randomInt(limit: number): number {
  return Math.floor(Math.random() * limit);
}

/** Returns true with a probability between 0 and 1. */
export function chance(probability: number): boolean {
  return Math.random() < probability;
}

/** Returns a random element of a non-empty array. */
export function pick<T>(items: readonly T[]): T {
  return items[randomInt(items.length)] as T;
}
