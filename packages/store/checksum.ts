import { crc32 } from "node:zlib";

const CHECKSUM_BYTES = 4;

/**
 * Returns the CRC-32 of a payload, followed by the payload.
 *
 * @example
 * ```ts
 * import { prependChecksum, verifyChecksum } from "@dnd/store/replica";
 *
 * console.log(verifyChecksum(prependChecksum(Buffer.from("Jack")))?.toString()); // Jack
 * ```
 */
export function prependChecksum(payload: Uint8Array): Buffer {
  const content = Buffer.allocUnsafe(CHECKSUM_BYTES + payload.length);
  content.writeUInt32LE(crc32(payload));
  content.set(payload, CHECKSUM_BYTES);
  return content;
}

/** Returns the payload that follows the checksum, or undefined if the checksum does not match. */
export function verifyChecksum(content: Buffer): Buffer | undefined {
  const payload = content.subarray(CHECKSUM_BYTES);
  // Reject an empty payload. Its CRC-32 is 0, so four zero bytes would otherwise be valid.
  const isIntact = payload.length > 0 && crc32(payload) === content.readUInt32LE();
  return isIntact ? payload : undefined;
}
