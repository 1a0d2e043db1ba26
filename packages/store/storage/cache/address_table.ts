// The addresses of some of the items, in a hash table with linear probing (Knuth, The Art of
// Computer Programming, section 6.4). A slot has only an address: the hash is in the item.
import type { Address } from "./item_log.ts";

const EMPTY = 0;

/** The most slots that a lookup visits. It stays short even if clients choose colliding keys. */
const MAX_PROBES = 128;

export class AddressTable {
  count = 0;
  readonly slots: Uint32Array;
  readonly #hashOf: (address: Address) => number;
  readonly #mask: number;
  readonly #maxProbes: number;

  /** @param slotCount a power of two */
  constructor(slotCount: number, hashOf: (address: Address) => number) {
    this.slots = new Uint32Array(slotCount);
    this.#hashOf = hashOf;
    this.#mask = slotCount - 1;
    this.#maxProbes = Math.min(slotCount, MAX_PROBES);
  }

  /** Returns the first address among the candidates for a hash that `matches`. */
  find(hash: number, matches: (address: Address) => boolean): Address | undefined {
    for (let probe = 0; probe < this.#maxProbes; probe++) {
      const address = this.slots[(hash + probe) & this.#mask] ?? EMPTY;
      if (address === EMPTY) {
        return undefined;
      }
      if (matches(address)) {
        return address;
      }
    }
    return undefined;
  }

  /** Returns false if there is no free slot within reach. */
  insert(address: Address): boolean {
    const slot = this.#slotWith(EMPTY, this.#hashOf(address));
    if (slot !== undefined) {
      this.slots[slot] = address;
      this.count++;
    }
    return slot !== undefined;
  }

  /** Records that an item has moved, and can be read only at its new address. */
  replace(from: Address, to: Address): void {
    this.slots[this.#slotWith(from, this.#hashOf(to)) as number] = to;
  }

  /** Removes an address, and moves later ones back into the gap, where a lookup would end. */
  delete(address: Address): void {
    let gap = this.#slotWith(address, this.#hashOf(address)) as number;
    this.slots[gap] = EMPTY;
    this.count--;

    for (let distance = 1; distance < this.#maxProbes; distance++) {
      const slot = (gap + distance) & this.#mask;
      const later = this.slots[slot] ?? EMPTY;
      if (later === EMPTY) {
        return;
      }

      const displacement = (slot - this.#hashOf(later)) & this.#mask;
      if (displacement >= distance) {
        this.slots[gap] = later;
        this.slots[slot] = EMPTY;
        gap = slot;
        distance = 0;
      }
    }
  }

  #slotWith(content: number, hash: number): number | undefined {
    for (let probe = 0; probe < this.#maxProbes; probe++) {
      const slot = (hash + probe) & this.#mask;
      if (this.slots[slot] === content) {
        return slot;
      }
    }
    return undefined;
  }
}
