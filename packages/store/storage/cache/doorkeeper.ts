import { crc32 } from "node:zlib";
import { tryAllocate } from "./try_allocate.ts";

/** A key can be in any of this many adjacent slots. */
const WINDOW_SLOTS = 4;

/** The golden ratio, whose multiples have evenly spread fractions that never repeat. */
const GOLDEN_RATIO = (1 + Math.sqrt(5)) / 2;

/**
 * Remembers the keys that were read recently, in a fixed space. It lets a full cache admit only
 * what is read twice within a short time, like the doorkeeper of TinyLFU (Einziger, Friedman and
 * Manes, 2017). A new key displaces a pseudorandom one in its window of slots. With a fixed slot,
 * two keys that are read in turns would keep each other out forever.
 */
export class Doorkeeper {
  readonly #slotCount: number;
  #hashes: Uint32Array | undefined;
  /** A fraction from 0 to 1, which selects the slot for the next new key. */
  #choice = 0;

  constructor(maxBytes: number) {
    this.#slotCount = Math.floor(maxBytes / Uint32Array.BYTES_PER_ELEMENT);
  }

  get allocatedBytes(): number {
    return this.#hashes?.byteLength ?? 0;
  }

  /** Records a read, and returns whether the key has had another one recently. */
  recordRead(key: string): boolean {
    this.#hashes ??= tryAllocate(() => new Uint32Array(this.#slotCount));
    if (this.#hashes === undefined) {
      return false;
    }

    const hash = crc32(key);
    for (let offset = 0; offset < WINDOW_SLOTS; offset++) {
      if (this.#hashes[(hash + offset) % this.#slotCount] === hash) {
        return true;
      }
    }

    this.#choice = (this.#choice + GOLDEN_RATIO) % 1;
    this.#hashes[(hash + Math.floor(this.#choice * WINDOW_SLOTS)) % this.#slotCount] = hash;
    return false;
  }
}
