// Verifies the checksums of a LevelDB table (doc/table_format.md in LevelDB). LevelDB writes them,
// but classic-level has no option to check them. One flipped bit can therefore hide rows, expose
// older ones, or abort the process.
//
//     data blocks | Bloom filter | metaindex, which locates the filter | index | footer
import { uncompress } from "snappyjs";
import { FieldReader, maskedChecksum } from "./encoding.ts";

const FOOTER_BYTES = 48;
const MAGIC = Buffer.from("57fb808b247547db", "hex");

/** A block is followed by its type of compression (1 byte) and its checksum (4). */
const TRAILER_BYTES = 5;
const SNAPPY = 1;
const WORD_BYTES = 4;

const BYTES_PER_STEP = 2 * 1024 * 1024;

/** The position of a block, including its trailer. */
interface Block {
  start: number;
  end: number;
}

interface Layout {
  dataBlocks: Block[];
  filter: Block;
  metaindex: Block;
}

/** A table is `unusable` if its index is lost, so that its blocks cannot be found. */
export type TableCondition = "intact" | "salvaged" | "unusable";

/** Checks a table in memory in short steps. Yields false, and ends, if it finds damage. */
export function* verifyTable(table: Buffer): Generator<boolean> {
  const layout = readLayout(table);
  if (layout === undefined) {
    yield false;
    return;
  }

  let stepStart = 0;
  for (const block of [...layout.dataBlocks, layout.filter, layout.metaindex]) {
    if (!isIntact(table, block)) {
      yield false;
      return;
    }
    if (block.end - stepStart >= BYTES_PER_STEP) {
      stepStart = block.end;
      yield true;
    }
  }
  yield true;
}

/** Checks a table in memory, and replaces each damaged block with a valid, empty one. */
export function salvageTable(table: Buffer): TableCondition {
  const layout = readLayout(table);
  if (layout === undefined) {
    return "unusable";
  }

  const { dataBlocks, filter, metaindex } = layout;
  const damaged = dataBlocks.filter((block) => !isIntact(table, block));

  // If the Bloom filter or the metaindex is damaged, empty both, so that LevelDB finds no filter.
  // An emptied filter that it did find would report every row as absent.
  if (!isIntact(table, filter) || !isIntact(table, metaindex)) {
    damaged.push(filter, metaindex);
  }

  for (const { start, end } of damaged) {
    const content = table.subarray(start, end - WORD_BYTES).fill(0);
    table.writeUInt32LE(maskedChecksum(content), end - WORD_BYTES);
  }
  return damaged.length === 0 ? "intact" : "salvaged";
}

/** Returns a table without rows. One empty block serves as both its index and its metaindex. */
export function encodeEmptyTable(): Buffer {
  // The block has only its array of offsets, with a single 0, and the length of that array.
  const blockBytes = 2 * WORD_BYTES;
  const table = Buffer.alloc(blockBytes + TRAILER_BYTES + FOOTER_BYTES);
  table.writeUInt32LE(1, WORD_BYTES);
  table.writeUInt32LE(maskedChecksum(table.subarray(0, blockBytes + 1)), blockBytes + 1);
  table.set([0, blockBytes, 0, blockBytes], blockBytes + TRAILER_BYTES);
  table.set(MAGIC, table.length - MAGIC.length);
  return table;
}

/** Returns undefined if the footer or the index is damaged. */
function readLayout(table: Buffer): Layout | undefined {
  const footer = readFooter(table);
  if (footer === undefined || !isIntact(table, footer.index)) {
    return undefined;
  }

  const { metaindex, index } = footer;
  const dataBlocks = readIndex(table.subarray(index.start, index.end));
  const filter = { start: dataBlocks.at(-1)?.end ?? 0, end: metaindex.start };
  return { dataBlocks, filter, metaindex };
}

/** Parses the footer. Lacking a checksum, it is valid if its two blocks directly precede it. */
function readFooter(table: Buffer): { metaindex: Block; index: Block } | undefined {
  const footerStart = table.length - FOOTER_BYTES;
  if (footerStart < 0 || !table.subarray(-MAGIC.length).equals(MAGIC)) {
    return undefined;
  }

  try {
    const fields = new FieldReader(table.subarray(footerStart));
    const [metaindex, index] = [readPosition(fields), readPosition(fields)];
    const areAdjacent = metaindex.end === index.start && index.end === footerStart;
    return areAdjacent ? { metaindex, index } : undefined;
  } catch {
    // A damaged number runs past the end of the footer.
    return undefined;
  }
}

/** Returns the data blocks that an intact index lists. */
function readIndex(block: Buffer): Block[] {
  const stored = block.subarray(0, -TRAILER_BYTES);
  const content = block[stored.length] === SNAPPY ? uncompress(stored) : stored;

  // The entries are followed by an array of offsets, and by the length of that array.
  const offsetCount = content.readUInt32LE(content.length - WORD_BYTES);
  const fields = new FieldReader(content.subarray(0, -WORD_BYTES * (offsetCount + 1)));

  const blocks: Block[] = [];
  while (!fields.isAtEnd) {
    const [, nameBytes] = [fields.readVarint(), fields.readVarint(), fields.readVarint()];
    fields.skip(nameBytes);
    blocks.push(readPosition(fields));
  }
  return blocks;
}

function readPosition(fields: FieldReader): Block {
  const start = fields.readVarint();
  return { start, end: start + fields.readVarint() + TRAILER_BYTES };
}

function isIntact(table: Buffer, { start, end }: Block): boolean {
  const checksumStart = end - WORD_BYTES;
  return maskedChecksum(table.subarray(start, checksumStart)) === table.readUInt32LE(checksumStart);
}
