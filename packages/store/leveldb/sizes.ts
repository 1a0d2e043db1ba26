// The sizes that depend on each other. A large write buffer makes LevelDB rewrite its tables far
// less often, but a full disk must still have room to flush and compact it. All of them therefore
// follow from the buffer, and the buffer from the volume.

export const MIB: number = 1024 * 1024;

export interface Sizes {
  writeBufferBytes: number;
  tableBytes: number;
  /** The most space that is kept for a disk that another program has filled. */
  maxReserveBytes: number;
  /** The free space below which values are rejected, so that compactions can go on. */
  headroomBytes: number;
}

/** The buffer has 4 MiB on volumes of up to 1 GiB, and 32 MiB from 8 GiB. */
export function sizesFor(volumeBytes: number): Sizes {
  const writeBufferBytes = Math.min(Math.max(Math.floor(volumeBytes / 256), 4 * MIB), 32 * MIB);
  return {
    writeBufferBytes,
    tableBytes: Math.max(Math.floor(writeBufferBytes / 4), 2 * MIB),
    // Opening the database writes one buffer to a table, which may start a compaction of four such
    // tables with level 1. That level can hold the whole output of the previous such compaction.
    maxReserveBytes: 10 * writeBufferBytes,
    // Under a heavy load, eight buffers pile up before LevelDB slows the writes down.
    headroomBytes: 224 * MIB + 8 * writeBufferBytes,
  };
}
