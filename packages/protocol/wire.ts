// What the generated codecs have in common. `scripts/emit_codecs.mjs` writes their calls.
import protobuf, { type Long, type Reader, type Writer } from "protobufjs/minimal.js";

export interface Codec {
  encode: (message: unknown, writer: Writer) => Writer;
  /** Reads up to `reader.len`, into `message` if given. `depth` counts the outer messages. */
  decode: (reader: Reader, depth: number, message?: object) => object;
}

/** The default value of a `bytes` field. */
export const NO_BYTES: Uint8Array = Buffer.alloc(0);

/** Reads a length, and then a nested message, whose fields must not extend beyond that length. */
export function readMessage(
  reader: Reader,
  decode: Codec["decode"],
  depth: number,
  previous: object | undefined,
): object {
  const outerEnd = reader.len;
  const end = reader.size() + reader.pos;
  if (end > outerEnd) {
    throw new RangeError(`index out of range: a message ends at ${end} of ${outerEnd} bytes`);
  }
  if (depth >= protobuf.Reader.recursionLimit) {
    throw new Error("max depth exceeded");
  }

  reader.len = end;
  const message = decode(reader, depth + 1, previous);
  reader.len = outerEnd;
  return message;
}

/** Converts a `uint64`. protobufjs reads it as a number only if the package `long` is missing. */
export function toNumber(value: Long | number): number {
  return typeof value === "number" ? value : (value.high >>> 0) * 2 ** 32 + (value.low >>> 0);
}
