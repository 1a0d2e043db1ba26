// The sizes that depend on each other. A large write buffer makes LevelDB rewrite its tables far
// less often, but a full disk must still have room to flush and compact it. All of them therefore
// follow from the buffer, and the buffer from the volume.

export const MIB: number = 1024 * 1024;

export interface Sizes {
  writeBufferBytes: number;
  tableBytes: number;
  /** The largest size of the reserve file, which is deleted to free space on a full disk. */
  maxReserveBytes: number;
  /** The free space below which values are rejected, so that compactions can go on. */
  headroomBytes: number;
}

/** Returns the sizes for a volume. The buffer is 4 MiB up to 1 GiB, and 32 MiB from 8 GiB. */
export function sizesFor(volumeBytes: number): Sizes {
  const writeBufferBytes = Math.min(Math.max(Math.floor(volumeBytes / 256), 4 * MIB), 32 * MIB);
  return {
    writeBufferBytes,
    tableBytes: Math.max(Math.floor(writeBufferBytes / 4), 2 * MIB),
    // Reserve enough to open the database. That writes one buffer to a table, which may start a
    // compaction of four such tables with level 1, where the previous output may still be.
    maxReserveBytes: 10 * writeBufferBytes,
    // Allow for the eight buffers that pile up under a heavy load before LevelDB slows the writes.
    headroomBytes: 224 * MIB + 8 * writeBufferBytes,
  };
}

/** The memory that an open table takes for its index and its Bloom filter, per byte. */
const MEMORY_PER_TABLE_BYTE = 0.013;

/**
 * Returns how many tables LevelDB may keep open: as many as fit into a quarter of the memory.
 * A read of any other table must first load that table's whole index.
 */
export function maxOpenTablesFor({ tableBytes }: Sizes, memoryBytes: number): number {
  return Math.floor(memoryBytes / 4 / (MEMORY_PER_TABLE_BYTE * tableBytes));
}
