// The encodings that LevelDB's manifest and tables share.
import { createRequire } from "node:module";
import portableCrc32c from "crc-32/crc32c.js";

const CHECKSUM_MASK = 0xa282ead8;

type Crc32c = (bytes: Uint8Array) => number;

const crc32c = loadCrc32c();

/** Loads the native CRC-32C if possible, because copying a store is mostly checksumming it. */
function loadCrc32c(): Crc32c {
  try {
    return (createRequire(import.meta.url)("@node-rs/crc32") as { crc32c: Crc32c }).crc32c;
  } catch {
    // Fall back to JavaScript. The addon has no build for this platform, or npm has omitted it.
    return (bytes) => portableCrc32c.buf(bytes);
  }
}

/** Computes a checksum as LevelDB stores it: a CRC-32C that is rotated and offset. */
export function maskedChecksum(bytes: Uint8Array): number {
  const crc = crc32c(bytes);
  return (((crc >>> 15) | (crc << 17)) + CHECKSUM_MASK) >>> 0;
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
