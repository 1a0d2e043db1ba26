// Reads LevelDB's manifest, which lists the files of a database, without opening the database. The
// manifest is a log (doc/log_format.md in LevelDB) of edits to that list (db/version_edit.cc).
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { readIfExists } from "../../directory/durable_files.ts";
import { encodeVarint, FieldReader, maskedChecksum } from "./encoding.ts";

export const CURRENT_FILE = "CURRENT";
/** LevelDB's diagnostic messages. It has no data, unlike the files whose names end in `.log`. */
export const DIAGNOSTIC_FILE = "LOG";
const CURRENT_PATTERN = /^(MANIFEST-\d+)\n$/;

const BLOCK_BYTES = 32 * 1024;
const BYTES_PER_STEP = 64 * BLOCK_BYTES;

/** A fragment starts with a checksum (4 bytes), its length (2) and its type (1). */
const HEADER_BYTES = 7;
const LENGTH_OFFSET = 4;
const TYPE_OFFSET = 6;
const FULL_FRAGMENT = 1;
const LAST_FRAGMENT = 4;

const TAG = {
  comparator: 1,
  logNumber: 2,
  nextNumber: 3,
  lastSequence: 4,
  compactPointer: 5,
  deletedTable: 6,
  newTable: 7,
};

/** LevelDB never compacts the tables of this level by itself. */
const LAST_LEVEL = 6;

export interface Manifest {
  /** The size in bytes of each table, by file name. */
  tables: Map<string, number>;
  /** The oldest log whose rows are not in a table yet. Absent if the database has no log yet. */
  log?: string;
}

/** Applies the edits of a manifest, up to the first one that is torn or damaged. */
export function parseManifest(bytes: Buffer): Manifest {
  const manifest: Manifest = { tables: new Map() };
  for (const edit of readRecords(bytes)) {
    applyEdit(manifest, new FieldReader(edit));
  }
  return manifest;
}

function applyEdit(manifest: Manifest, fields: FieldReader): void {
  const skipLevel = () => fields.readVarint();

  while (!fields.isAtEnd) {
    switch (fields.readVarint()) {
      case TAG.comparator:
        fields.skipString();
        break;
      case TAG.logNumber: {
        const logNumber = fields.readVarint();
        manifest.log = logNumber === 0 ? undefined : fileName(logNumber, "log");
        break;
      }
      case TAG.compactPointer:
        skipLevel();
        fields.skipString();
        break;
      case TAG.deletedTable:
        skipLevel();
        manifest.tables.delete(fileName(fields.readVarint(), "ldb"));
        break;
      case TAG.newTable:
        skipLevel();
        manifest.tables.set(fileName(fields.readVarint(), "ldb"), fields.readVarint());
        // Skip the names of the table's first and last rows.
        fields.skipString();
        fields.skipString();
        break;
      default:
        // Skip any other field. Each of them is a single number.
        fields.readVarint();
    }
  }
}

/** Returns the manifest of a database with up to 1,000 empty tables, given by rising numbers. */
export function encodeManifest(tableNumbers: readonly number[], tableBytes: number): Buffer {
  const fields = [TAG.logNumber, 0, TAG.lastSequence, 0];
  fields.push(TAG.nextNumber, ...encodeVarint((tableNumbers.at(-1) ?? 1) + 1));
  for (const number of tableNumbers) {
    // The ranges of the tables must not overlap, so each is named after its number. A name is
    // preceded by its length, and followed by 8 bytes for its type and sequence number.
    const name = [10, number >> 8, number & 0xff, ...new Uint8Array(8)];
    fields.push(TAG.newTable, LAST_LEVEL, ...encodeVarint(number), ...encodeVarint(tableBytes));
    fields.push(...name, ...name);
  }

  const fragment = Buffer.from([...new Uint8Array(TYPE_OFFSET), FULL_FRAGMENT, ...fields]);
  fragment.writeUInt16LE(fields.length, LENGTH_OFFSET);
  fragment.writeUInt32LE(maskedChecksum(fragment.subarray(TYPE_OFFSET)));
  return fragment;
}

/** Checks a manifest or a write-ahead log in short steps. Yields false for damage. */
export function* verifyLog(bytes: Buffer): Generator<boolean> {
  for (let start = 0; start < bytes.length; start += BYTES_PER_STEP) {
    const blocks = bytes.subarray(start, start + BYTES_PER_STEP);
    const intactBytes = [...readFragments(blocks)].at(-1)?.end ?? 0;
    yield blocks.length - intactBytes < HEADER_BYTES;
  }
}

/**
 * Recomputes a log's checksums in place, so that LevelDB accepts damaged fragments. It would
 * otherwise drop a block of commits for one flipped bit, whereas a row's checksum costs one row.
 */
export function renewLogChecksums(bytes: Buffer): void {
  for (let blockStart = 0; blockStart < bytes.length; blockStart += BLOCK_BYTES) {
    const block = bytes.subarray(blockStart, blockStart + BLOCK_BYTES);
    for (let offset = 0; offset + HEADER_BYTES <= block.length;) {
      const end = offset + HEADER_BYTES + block.readUInt16LE(offset + LENGTH_OFFSET);
      block.writeUInt32LE(maskedChecksum(block.subarray(offset + TYPE_OFFSET, end)), offset);
      offset = end;
    }
  }
}

function* readRecords(bytes: Buffer): Generator<Buffer> {
  const parts: Buffer[] = [];
  for (const { type, start, end } of readFragments(bytes)) {
    parts.push(bytes.subarray(start, end));
    if (type === FULL_FRAGMENT || type === LAST_FRAGMENT) {
      yield Buffer.concat(parts.splice(0));
    }
  }
}

/** Yields the fragments before the first damaged one. None crosses the end of a block. */
function* readFragments(bytes: Buffer): Generator<{ type: number; start: number; end: number }> {
  let offset = 0;

  while (offset + HEADER_BYTES <= bytes.length) {
    const end = offset + HEADER_BYTES + bytes.readUInt16LE(offset + LENGTH_OFFSET);
    if (
      end > bytes.length ||
      maskedChecksum(bytes.subarray(offset + TYPE_OFFSET, end)) !== bytes.readUInt32LE(offset)
    ) {
      return;
    }

    yield { type: bytes.readUInt8(offset + TYPE_OFFSET), start: offset + HEADER_BYTES, end };

    const bytesLeftInBlock = BLOCK_BYTES - (end % BLOCK_BYTES);
    offset = bytesLeftInBlock < HEADER_BYTES ? end + bytesLeftInBlock : end;
  }
}

export function fileName(number: number, extension: string): string {
  return `${String(number).padStart(6, "0")}.${extension}`;
}

/** Returns undefined if the manifest, or the pointer to it, is missing. */
export async function readManifest(directory: string): Promise<Manifest | undefined> {
  const file = await readManifestFile(directory);
  return file && parseManifest(file.bytes);
}

export async function readManifestFile(
  directory: string,
): Promise<{ name: string; bytes: Buffer } | undefined> {
  const name = await readManifestName(directory);
  if (name === undefined) {
    return undefined;
  }
  const bytes = await readIfExists(join(directory, name));
  return bytes && { name, bytes };
}

export async function readManifestName(directory: string): Promise<string | undefined> {
  const current = await readIfExists(join(directory, CURRENT_FILE));
  return CURRENT_PATTERN.exec(current?.toString() ?? "")?.[1];
}

/** Returns the names of the numbered files that have a suffix, oldest first. */
export async function listByNumber(directory: string, suffix: string): Promise<string[]> {
  const names = (await readdir(directory)).filter((name) => /^\d+\./.test(name));
  return names.filter((name) => name.endsWith(suffix)).sort((a, b) => parseInt(a) - parseInt(b));
}
