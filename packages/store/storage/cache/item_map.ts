// A map from keys to items with a hard limit on its memory, which forgets items to stay within it.
// The items are in one log. Their addresses are spread over many tables, so that no resize is long.
import { randomInt } from "node:crypto";
import { MAX_KEY_BYTES } from "@dnd/api";
import { partitionOf } from "@dnd/protocol";
import { AddressTable } from "./address_table.ts";
import {
  type Content,
  FIELD,
  FLAG,
  flagsOf,
  headerBytesOf,
  type Item,
  itemBytesOf,
  readContent,
  readItem,
  sizeOfItem,
  writeItem,
} from "./item.ts";
import { type Address, ItemLog } from "./item_log.ts";
import { tryAllocate } from "./try_allocate.ts";

/** The share of the memory that is set aside for the tables, which have 2 to 8 slots per item. */
const TABLE_SHARE = 1 / 5;

/** The high bits of a hash choose the table, and the low bits the slot. */
const TABLE_BITS = 10;

const MIN_SLOTS = 4;

/** The largest table, which bounds the time of a resize. That suffices for 67 million keys. */
const MAX_SLOTS = 2 ** 17;

/** The longest key that is cached. It leaves room for the prefix of an internal key. */
const MAX_KEY_LENGTH = MAX_KEY_BYTES + 64;

/** Precedes the two bytes of a UTF-16 code unit that does not fit into one. */
const ESCAPE = 0xff;

const FNV_PRIME = 0x01000193;

/** Random, so that clients cannot choose keys that collide. */
const HASH_SEED = randomInt(2 ** 32);

/** The key that was last encoded. One operation usually looks its key up several times. */
const encoded = { key: "", bytes: new Uint8Array(3 * MAX_KEY_LENGTH), length: 0, hash: 0 };

export interface ItemMapOptions {
  /** Called when a header from the index is evicted, or finds no room. */
  onHeaderLost: (partition: number) => void;
  /** Whether an eviction removes only the value of an item that has such a header. */
  sparesHeaders: () => boolean;
  /** For tests: clears bits of every hash, so that keys collide. */
  hashMask?: number;
}

export class ItemMap {
  readonly #log: ItemLog;
  readonly #tables = new Array<AddressTable | undefined>(2 ** TABLE_BITS).fill(undefined);
  readonly #maxTableBytes: number;
  readonly #onHeaderLost: (partition: number) => void;
  readonly #hashMask: number;
  #tableBytes = 0;

  constructor(maxBytes: number, { onHeaderLost, sparesHeaders, hashMask = -1 }: ItemMapOptions) {
    this.#maxTableBytes = Math.floor(TABLE_SHARE * maxBytes);
    this.#onHeaderLost = onHeaderLost;
    this.#hashMask = hashMask;
    this.#log = new ItemLog(maxBytes - this.#maxTableBytes, {
      sparesHeaders,
      onMove: (from, to) => this.#tableAt(to)?.replace(from, to),
      onEvict: (address) => {
        this.#reportLoss(address);
        this.#tableAt(address)?.delete(address);
      },
    });
  }

  get allocatedBytes(): number {
    return this.#log.allocatedBytes + this.#tableBytes;
  }

  get usage(): Readonly<
    Pick<ItemLog, "capacityBytes" | "headerBytes" | "headerCount" | "roomBytes">
  > {
    return this.#log;
  }

  /** Returns the address of a key's item, which is valid until the next change of the map. */
  find(key: string): Address | undefined {
    if (!encode(key)) {
      return undefined;
    }
    const hash = encoded.hash & this.#hashMask;
    return this.#tables[tableOf(hash)]?.find(hash, this.#hasEncodedKey);
  }

  itemAt(address: Address, key: string): Item {
    return readItem(this.#log.bufferOf(address), this.#log.startOf(address), key);
  }

  hasContentAt(address: Address): boolean {
    return (this.#flagsAt(address) & FLAG.hasContent) !== 0;
  }

  contentAt(address: Address): Content | undefined {
    return readContent(this.#log.bufferOf(address), this.#log.startOf(address));
  }

  /** Lets an item survive the next sweep. */
  markUsed(address: Address): void {
    const position = this.#log.startOf(address) + FIELD.flags;
    this.#log.bufferOf(address).writeUInt16LE(this.#flagsAt(address) | FLAG.used, position);
  }

  /** Replaces a key's item. If there is no room, it leaves out the content, or even the item. */
  set(key: string, item: Item, content?: Content): void {
    const isStored =
      this.#trySet(key, item, content) || (content !== undefined && this.#trySet(key, item));
    if (!isStored && item.isIndexed && item.header !== undefined) {
      this.#onHeaderLost(partitionOf(key));
    }
  }

  delete(key: string): void {
    const address = this.find(key);
    if (address !== undefined) {
      this.#tableAt(address)?.delete(address);
      this.#log.remove(address);
      this.#resizeIfNeeded(tableOf(this.#hashAt(address)), 0);
    }
  }

  clear(): void {
    this.#log.clear();
    this.#tables.fill(undefined);
    this.#tableBytes = 0;
  }

  release(): void {
    this.clear();
    this.#log.release();
  }

  /** Stores a key's item. If there is no room, it returns false and the old item is gone too. */
  #trySet(key: string, item: Item, content?: Content): boolean {
    if (!encode(key)) {
      return false;
    }
    const bytes = sizeOfItem(encoded.length, item, content);
    const old = this.find(key);
    const wasUsed = old !== undefined && (this.#flagsAt(old) & FLAG.used) !== 0;
    const hasSameSize =
      old !== undefined && itemBytesOf(this.#log.bufferOf(old), this.#log.startOf(old)) === bytes;
    if (old !== undefined) {
      this.#log.remove(old);
    }
    if (old !== undefined && !hasSameSize) {
      this.#tableAt(old)?.delete(old);
    }
    const address = hasSameSize ? old : this.#insert(key, bytes);
    if (address === undefined) {
      return false;
    }

    writeItem(this.#log.bufferOf(address), this.#log.startOf(address), item, content);
    this.#log.add(address);
    if (wasUsed) {
      this.markUsed(address);
    }
    return true;
  }

  /** Makes room for the item of the key that was last encoded, and writes the key into it. */
  #insert(key: string, bytes: number): Address | undefined {
    const hash = encoded.hash & this.#hashMask;
    this.#resizeIfNeeded(tableOf(hash), 1);
    const address = this.#log.allocate(bytes);
    if (address === undefined) {
      return undefined;
    }

    const buffer = this.#log.bufferOf(address);
    const start = this.#log.startOf(address);
    buffer.writeInt32LE(hash, start + FIELD.hash);
    buffer.writeUInt16LE(bytes, start + FIELD.itemBytes);
    // The item is garbage until it is written, and stays so if its table has no room.
    buffer.writeUInt16LE(FLAG.garbage, start + FIELD.flags);
    buffer.writeUInt16LE(partitionOf(key), start + FIELD.partition);
    buffer.writeUInt16LE(encoded.length, start + FIELD.keyBytes);
    buffer.set(encoded.bytes.subarray(0, encoded.length), start + FIELD.key);
    return this.#tables[tableOf(hash)]?.insert(address) === true ? address : undefined;
  }

  /** Keeps a table between an eighth and a half full, as far as the memory allows. */
  #resizeIfNeeded(tableIndex: number, addedCount: number): void {
    const old = this.#tables[tableIndex];
    const count = (old?.count ?? 0) + addedCount;
    const oldSlotCount = old?.slots.length ?? 0;
    if (2 * count <= oldSlotCount && 8 * count > oldSlotCount) {
      return;
    }

    const wanted = Math.min(Math.max(2 ** Math.ceil(Math.log2(2 * count)), MIN_SLOTS), MAX_SLOTS);
    const slotCount = count === 0 ? 0 : wanted;
    const addedBytes = (slotCount - oldSlotCount) * Uint32Array.BYTES_PER_ELEMENT;
    if (addedBytes === 0 || this.#tableBytes + addedBytes > this.#maxTableBytes) {
      return;
    }

    let table: AddressTable | undefined;
    if (slotCount > 0) {
      table = tryAllocate(() => new AddressTable(slotCount, this.#hashAt));
      if (table === undefined) {
        return;
      }
    }
    this.#tables[tableIndex] = table;
    this.#tableBytes += addedBytes;
    for (const address of old?.slots ?? []) {
      if (address !== 0 && table?.insert(address) !== true) {
        this.#reportLoss(address);
        this.#log.remove(address);
      }
    }
  }

  #reportLoss(address: Address): void {
    if (headerBytesOf(this.#log.bufferOf(address), this.#log.startOf(address)) > 0) {
      this.#onHeaderLost(this.#partitionAt(address));
    }
  }

  #tableAt(address: Address): AddressTable | undefined {
    return this.#tables[tableOf(this.#hashAt(address))];
  }

  #flagsAt(address: Address): number {
    return flagsOf(this.#log.bufferOf(address), this.#log.startOf(address));
  }

  #partitionAt(address: Address): number {
    return this.#log.bufferOf(address).readUInt16LE(this.#log.startOf(address) + FIELD.partition);
  }

  readonly #hashAt = (address: Address): number =>
    this.#log.bufferOf(address).readInt32LE(this.#log.startOf(address) + FIELD.hash);

  readonly #hasEncodedKey = (address: Address): boolean => {
    const buffer = this.#log.bufferOf(address);
    const start = this.#log.startOf(address);
    const { bytes, length, hash } = encoded;
    if (
      buffer.readInt32LE(start + FIELD.hash) !== (hash & this.#hashMask) ||
      buffer.readUInt16LE(start + FIELD.keyBytes) !== length
    ) {
      return false;
    }

    for (let index = 0; index < length; index++) {
      if (buffer[start + FIELD.key + index] !== bytes[index]) {
        return false;
      }
    }
    return true;
  };
}

function tableOf(hash: number): number {
  return hash >>> (32 - TABLE_BITS);
}

/**
 * Encodes and hashes a key into `encoded`, or returns false if it is too long to be stored. Unlike
 * UTF-8, this encoding needs no native call, and gives every string different bytes.
 */
function encode(key: string): boolean {
  if (key === encoded.key || key.length > MAX_KEY_LENGTH) {
    return key === encoded.key;
  }

  const { bytes } = encoded;
  let length = 0;
  let hash = HASH_SEED;
  for (let index = 0; index < key.length; index++) {
    const unit = key.charCodeAt(index);
    if (unit >= ESCAPE) {
      bytes[length++] = ESCAPE;
      bytes[length++] = unit >> 8;
    }
    bytes[length++] = unit;
    // FNV-1a, with a shift that lets the high bits reach the low ones, which select the slot.
    hash = Math.imul(hash ^ unit, FNV_PRIME);
    hash ^= hash >>> 15;
  }

  encoded.key = key;
  encoded.length = length;
  encoded.hash = Math.imul(hash, FNV_PRIME) ^ (hash >>> 13);
  return true;
}
