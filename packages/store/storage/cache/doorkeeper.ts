import { crc32 } from "node:zlib";
import { tryAllocate } from "./try_allocate.ts";

/**
 * Remembers the keys that were read recently, in a fixed space. It lets a full cache admit only
 * what is read twice within a short time, like the doorkeeper of TinyLFU (Einziger, Friedman and
 * Manes, 2017). Each key has one slot, from which later keys displace it.
 */
export class Doorkeeper {
  readonly #slotCount: number;
  #hashes: Uint32Array | undefined;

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
    const slot = hash % this.#slotCount;
    const isRepeated = this.#hashes[slot] === hash;
    this.#hashes[slot] = hash;
    return isRepeated;
  }
}
