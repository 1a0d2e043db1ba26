// The encodings that LevelDB's manifest and tables share.
import zlib from "node:zlib";
import portableCrc32c from "crc-32/crc32c.js";

const CHECKSUM_MASK = 0xa282ead8;

/** Deno and Bun have no `zlib.crc32c`. */
const crc32c = zlib.crc32c ?? ((bytes: Uint8Array) => portableCrc32c.buf(bytes));

/** Computes a checksum as LevelDB stores it: a CRC-32C that is rotated and offset. */
export function maskedChecksum(bytes: Uint8Array): number {
  const crc = crc32c(bytes);
  return (((crc >>> 15) | (crc << 17)) + CHECKSUM_MASK) >>> 0;
}

export function encodeVarint(value: number): number[] {
  return value < 0x80 ? [value] : [(value & 0x7f) | 0x80, ...encodeVarint(value >>> 7)];
}

/** Reads consecutive fields. Reading a number beyond the end throws a `RangeError`. */
export class FieldReader {
  readonly #bytes: Buffer;
  #offset = 0;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
  }

  get isAtEnd(): boolean {
    return this.#offset >= this.#bytes.length;
  }

  readVarint(): number {
    let value = 0;
    for (let factor = 1; ; factor *= 0x80) {
      const byte = this.#bytes.readUInt8(this.#offset++);
      value += (byte & 0x7f) * factor;
      if (byte < 0x80) {
        return value;
      }
    }
  }

  skip(byteCount: number): void {
    this.#offset += byteCount;
  }

  /** Skips a string that is preceded by its length. */
  skipString(): void {
    this.skip(this.readVarint());
  }
}
