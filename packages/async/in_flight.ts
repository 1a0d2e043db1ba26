// When a `Map` replaces its table, V8 links the old table to the new one, for the sake of open
// iterators. Once one table of a long-lived map has reached the old generation, that chain keeps
// every later table and its entries alive until a full garbage collection. A map with an entry per
// request would therefore make each request survive, which costs more than serving it.

/** The map is copied after this many deletions, and at least as many as it has entries. */
const MIN_DELETIONS_PER_COPY = 64;

/**
 * A `Map` for a long-lived owner whose entries come and go with requests. It ends the chain of
 * tables by moving to a new `Map` now and then, in amortized constant time.
 *
 * @example
 * ```ts
 * import { InFlightMap } from "@dnd/async";
 *
 * const startedAt = new InFlightMap<string, number>();
 * startedAt.set("request 1", performance.now());
 * startedAt.delete("request 1");
 * console.log(startedAt.size); // 0
 * ```
 */
export class InFlightMap<Key, Value> {
  #map = new Map<Key, Value>();
  #deletionCount = 0;

  get size(): number {
    return this.#map.size;
  }

  has(key: Key): boolean {
    return this.#map.has(key);
  }

  get(key: Key): Value | undefined {
    return this.#map.get(key);
  }

  set(key: Key, value: Value): void {
    this.#map.set(key, value);
  }

  /** Returns whether the key was present. */
  delete(key: Key): boolean {
    if (!this.#map.delete(key)) {
      return false;
    }
    if (++this.#deletionCount >= Math.max(MIN_DELETIONS_PER_COPY, this.#map.size)) {
      this.#map = new Map(this.#map);
      this.#deletionCount = 0;
    }
    return true;
  }

  clear(): void {
    this.#map = new Map();
  }

  /** Yields the entries, oldest first. Those that are added in the meantime may be left out. */
  *[Symbol.iterator](): Generator<[Key, Value]> {
    for (const entry of this.#map) {
      // After a copy, this loop continues over the previous map, which misses later deletions.
      if (this.#map.has(entry[0])) {
        yield entry;
      }
    }
  }
}
