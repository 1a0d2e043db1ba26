// How the cache lays out what it knows about one key, as an *item* in a buffer:
//
//     fixed fields | key | version | content type | value | padding to a multiple of 8 bytes
//
// The content type and the value are last, so that an eviction can cut them off and keep the rest.
import type { Entry, EntryHeader } from "@dnd/protocol";

export const ALIGNMENT_BYTES = 8;

/** The offsets of the fixed fields. */
export const FIELD = {
  hash: 0,
  /** The size of the whole item. */
  itemBytes: 4,
  flags: 6,
  partition: 8,
  keyBytes: 10,
  versionBytes: 12,
  contentTypeBytes: 14,
  /** The size in the header, which is set even if the item lacks the value. */
  valueBytes: 16,
  expiresAt: 20,
  receivedAt: 26,
  key: 32,
} as const;

/** The size of a time field. Whole milliseconds before the year 5000 fit into 48 bits. */
const TIME_BYTES = 6;

export const FLAG = {
  /** The item has been replaced or removed, and only takes up space. */
  garbage: 0x001,
  /** The item has answered a read since the last sweep. */
  used: 0x002,
  indexed: 0x004,
  hasHeader: 0x008,
  hasContent: 0x010,
  hasContentType: 0x020,
  hasSize: 0x040,
  hasExpiresAt: 0x080,
  hasReceivedAt: 0x100,
  shortTombstone: 0x200,
  lacksValueRow: 0x400,
} as const;

/** The part of an entry that its header lacks. */
export type Content = Pick<Entry, "contentType"> & { value: Uint8Array };

/** An item without its content. */
export interface Item {
  /** Undefined if the key has neither a value nor a tombstone. */
  header: EntryHeader | undefined;
  /** Whether the header is from the index or a commit. Otherwise it only describes a value row. */
  isIndexed: boolean;
  /** For a key without a header: whether a read has shown that it has no value row either. */
  lacksValueRow?: boolean;
}

/** Returns the size of an item whose key has been encoded into `keyBytes` bytes. */
export function sizeOfItem(keyBytes: number, { header }: Item, content?: Content): number {
  const contentBytes =
    content && Buffer.byteLength(content.contentType ?? "") + content.value.length;
  return align(FIELD.key + keyBytes + (header?.version.length ?? 0) + (contentBytes ?? 0));
}

/** Writes everything that follows the key, and all fixed fields that describe it. */
export function writeItem(buffer: Buffer, start: number, item: Item, content?: Content): void {
  const { header } = item;
  const flagIf = (condition: boolean | undefined, flag: number) => (condition === true ? flag : 0);
  const flags =
    flagIf(item.isIndexed, FLAG.indexed) |
    flagIf(item.lacksValueRow, FLAG.lacksValueRow) |
    flagIf(header !== undefined, FLAG.hasHeader) |
    flagIf(content !== undefined, FLAG.hasContent) |
    flagIf(content?.contentType !== undefined, FLAG.hasContentType) |
    flagIf(header?.size !== undefined, FLAG.hasSize) |
    flagIf(header?.expiresAt !== undefined, FLAG.hasExpiresAt) |
    flagIf(header?.receivedAt !== undefined, FLAG.hasReceivedAt) |
    flagIf(header?.shortTombstone, FLAG.shortTombstone);
  buffer.writeUInt16LE(flags, start + FIELD.flags);
  buffer.writeUInt32LE(header?.size ?? 0, start + FIELD.valueBytes);
  buffer.writeUIntLE(header?.expiresAt ?? 0, start + FIELD.expiresAt, TIME_BYTES);
  buffer.writeUIntLE(header?.receivedAt ?? 0, start + FIELD.receivedAt, TIME_BYTES);

  const version = header?.version ?? "";
  buffer.write(version, versionStart(buffer, start), "latin1");
  buffer.writeUInt16LE(version.length, start + FIELD.versionBytes);

  if (content !== undefined) {
    const typeStart = contentStart(buffer, start);
    const typeBytes = buffer.write(content.contentType ?? "", typeStart);
    buffer.writeUInt16LE(typeBytes, start + FIELD.contentTypeBytes);
    buffer.set(content.value, typeStart + typeBytes);
  }
}

export function readItem(buffer: Buffer, start: number, key: string): Item {
  const flags = flagsOf(buffer, start);
  const has = (flag: number) => (flags & flag) !== 0;
  const readTime = (field: number) => buffer.readUIntLE(start + field, TIME_BYTES);

  const header = has(FLAG.hasHeader)
    ? {
        key,
        version: buffer.toString(
          "latin1",
          versionStart(buffer, start),
          contentStart(buffer, start),
        ),
        size: has(FLAG.hasSize) ? buffer.readUInt32LE(start + FIELD.valueBytes) : undefined,
        expiresAt: has(FLAG.hasExpiresAt) ? readTime(FIELD.expiresAt) : undefined,
        shortTombstone: has(FLAG.shortTombstone),
        receivedAt: has(FLAG.hasReceivedAt) ? readTime(FIELD.receivedAt) : undefined,
      }
    : undefined;
  return { header, isIndexed: has(FLAG.indexed), lacksValueRow: has(FLAG.lacksValueRow) };
}

/** Returns a copy, which stays valid when the item moves, and which the caller may modify. */
export function readContent(buffer: Buffer, start: number): Content | undefined {
  const flags = flagsOf(buffer, start);
  if ((flags & FLAG.hasContent) === 0) {
    return undefined;
  }

  const typeStart = contentStart(buffer, start);
  const valueStart = typeStart + buffer.readUInt16LE(start + FIELD.contentTypeBytes);
  const value = Buffer.allocUnsafe(buffer.readUInt32LE(start + FIELD.valueBytes));
  buffer.copy(value, 0, valueStart, valueStart + value.length);

  const hasType = (flags & FLAG.hasContentType) !== 0;
  return {
    value,
    contentType: hasType ? buffer.toString("utf8", typeStart, valueStart) : undefined,
  };
}

export function flagsOf(buffer: Buffer, start: number): number {
  return buffer.readUInt16LE(start + FIELD.flags);
}

export function itemBytesOf(buffer: Buffer, start: number): number {
  return buffer.readUInt16LE(start + FIELD.itemBytes);
}

/** Returns the size of an item without its content, or 0 unless it has a header from the index. */
export function headerBytesOf(buffer: Buffer, start: number): number {
  const required = FLAG.indexed | FLAG.hasHeader;
  const hasIndexedHeader = (flagsOf(buffer, start) & required) === required;
  return hasIndexedHeader ? align(contentStart(buffer, start) - start) : 0;
}

function versionStart(buffer: Buffer, start: number): number {
  return start + FIELD.key + buffer.readUInt16LE(start + FIELD.keyBytes);
}

function contentStart(buffer: Buffer, start: number): number {
  return versionStart(buffer, start) + buffer.readUInt16LE(start + FIELD.versionBytes);
}

function align(bytes: number): number {
  return Math.ceil(bytes / ALIGNMENT_BYTES) * ALIGNMENT_BYTES;
}
