import { PARTITION_COUNT } from "@dnd/protocol";

/** Every partition number, in ascending order. */
export const ALL_PARTITIONS: readonly number[] = Array.from(
  { length: PARTITION_COUNT },
  (_, partition) => partition,
);

const BITMAP_BYTES = PARTITION_COUNT / 8;

/** How many bits are set in each byte. */
const BIT_COUNTS = Array.from({ length: 256 }, (_, byte) => byte.toString(2).split("1").length - 1);

/** An immutable set of partitions. On the wire it is a bitmap, least significant bit first. */
export class PartitionSet {
  readonly #bitmap = new Uint8Array(BITMAP_BYTES);
  #size: number | undefined;

  static of(partitions: Iterable<number>): PartitionSet {
    const set = new PartitionSet();
    for (const partition of partitions) {
      const index = partition >>> 3;
      set.#bitmap[index] = (set.#bitmap[index] ?? 0) | (1 << (partition & 7));
    }
    return set;
  }

  /** Decodes a bitmap. Missing bytes count as zero, and surplus bytes are ignored. */
  static fromBytes(bitmap: Uint8Array | undefined): PartitionSet {
    const set = new PartitionSet();
    if (bitmap !== undefined) {
      set.#bitmap.set(bitmap.subarray(0, BITMAP_BYTES));
    }
    return set;
  }

  get size(): number {
    this.#size ??= this.#bitmap.reduce((sum, byte) => sum + (BIT_COUNTS[byte] ?? 0), 0);
    return this.#size;
  }

  get isEmpty(): boolean {
    return this.size === 0;
  }

  has(partition: number): boolean {
    return hasPartition(this.#bitmap, partition);
  }

  intersection(other: PartitionSet): PartitionSet {
    if (other === this || other === EVERY_PARTITION) {
      return this;
    }
    const common = this.#bitmap.map((byte, index) => byte & (other.#bitmap[index] ?? 0));
    return PartitionSet.fromBytes(common);
  }

  toArray(): number[] {
    return this.isEmpty ? [] : ALL_PARTITIONS.filter((partition) => this.has(partition));
  }

  /** Returns the bitmap itself, which the caller must not modify. */
  toBytes(): Uint8Array {
    return this.#bitmap;
  }
}

/** Tests one bit of a bitmap from the wire, which is cheaper than decoding it. */
export function hasPartition(bitmap: Uint8Array | undefined, partition: number): boolean {
  const byte = bitmap?.[partition >>> 3] ?? 0;
  return ((byte >>> (partition & 7)) & 1) === 1;
}

export const EVERY_PARTITION: PartitionSet = PartitionSet.of(ALL_PARTITIONS);
