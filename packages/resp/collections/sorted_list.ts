// A sorted list with access by rank. In a single array, each insert or removal would shift all the
// later items, and emptying a collection one member at a time would take quadratic time. The items
// are therefore kept in chunks, which are few enough to be counted one by one.
import assert from "node:assert/strict";

/** A chunk is split when it reaches twice this length. */
const CHUNK_LENGTH = 512;

type Compare<Item> = (a: Item, b: Item) => number;

export class SortedList<Item> {
  /** None of them is empty. */
  readonly #chunks: Item[][] = [];
  readonly #compare: Compare<Item>;
  #length: number;

  /** @param sorted distinct items, in ascending order */
  constructor(sorted: readonly Item[], compare: Compare<Item>) {
    this.#compare = compare;
    this.#length = sorted.length;
    for (let start = 0; start < sorted.length; start += CHUNK_LENGTH) {
      this.#chunks.push(sorted.slice(start, start + CHUNK_LENGTH));
    }
  }

  get length(): number {
    return this.#length;
  }

  at(rank: number): Item | undefined {
    let offset = rank;
    for (const chunk of this.#chunks) {
      if (offset < chunk.length) {
        return chunk[offset];
      }
      offset -= chunk.length;
    }
    return undefined;
  }

  /** Returns the items from the rank `start`, up to but not including `end`. */
  slice(start = 0, end: number = this.#length): Item[] {
    const items: Item[] = [];
    let firstRank = 0;
    for (const chunk of this.#chunks) {
      if (firstRank >= end) {
        break;
      }
      if (firstRank + chunk.length > start) {
        items.push(...chunk.slice(Math.max(start - firstRank, 0), end - firstRank));
      }
      firstRank += chunk.length;
    }
    return items;
  }

  /** Counts the items before a boundary. */
  countWhile(isBefore: (item: Item) => boolean): number {
    const { chunkIndex, offset } = this.#locate(isBefore);
    return this.#chunks.slice(0, chunkIndex).reduce((sum, { length }) => sum + length, offset);
  }

  /** The item must not be in the list. */
  insert(item: Item): void {
    const { chunk, chunkIndex, offset } = this.#locate((each) => this.#compare(each, item) < 0);
    chunk.splice(offset, 0, item);
    this.#length++;

    if (this.#chunks.length === 0) {
      this.#chunks.push(chunk);
    } else if (chunk.length >= 2 * CHUNK_LENGTH) {
      this.#chunks.splice(chunkIndex + 1, 0, chunk.splice(CHUNK_LENGTH));
    }
  }

  /** The item must be in the list. */
  remove(item: Item): void {
    const { chunk, chunkIndex, offset } = this.#locate((each) => this.#compare(each, item) < 0);
    const [removed] = chunk.splice(offset, 1);
    assert(removed !== undefined && this.#compare(removed, item) === 0, "the item was in the list");
    this.#length--;

    if (chunk.length === 0) {
      this.#chunks.splice(chunkIndex, 1);
    }
  }

  /** Finds the first item after a boundary, or else the end of the last chunk. */
  #locate(isBefore: (item: Item) => boolean) {
    const chunksBefore = bisect(this.#chunks, (chunk) => isBefore(chunk.at(-1) as Item));
    const chunkIndex = Math.max(Math.min(chunksBefore, this.#chunks.length - 1), 0);
    const chunk = this.#chunks[chunkIndex] ?? [];
    return { chunk, chunkIndex, offset: bisect(chunk, isBefore) };
  }
}

function bisect<Item>(items: readonly Item[], isBefore: (item: Item) => boolean): number {
  let low = 0;
  let high = items.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isBefore(items[middle] as Item)) {
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  return low;
}
