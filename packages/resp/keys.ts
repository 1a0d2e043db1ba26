// Redis keys are bytes in one of several databases, and the store's keys are Unicode text. Database
// `n` is the prefix `redis/n/`, and a key that is UTF-8 follows it unchanged, so that it reads the
// same over HTTP. Any other byte becomes U+FFFD and two hex digits, and U+FFFD itself is doubled.
// That can be reversed, so two keys never collide.
import { isUtf8 } from "node:buffer";
import type { Host } from "./host.ts";

export const DATABASE_COUNT = 16;

/** The replacement character, which real keys rarely contain, unlike `%` or `\`. */
const ESCAPE = "\ufffd";
const ESCAPE_BYTES = Buffer.from(ESCAPE);
const MAX_ESCAPED_LENGTH = ESCAPE_BYTES.length + 2;

const HEX_DIGITS = Buffer.from("0123456789abcdef");
/** The value of each byte as a hex digit, or -1. */
const HEX_VALUES = Int8Array.from({ length: 256 }, (_, byte) => HEX_DIGITS.indexOf(byte));

export function databasePrefix(database: number): string {
  return `redis/${database}/`;
}

/** Returns the prefixes of the databases that a port serves. Redis Cluster has only database 0. */
export function databasePrefixesOf({ clusterState }: Host): string[] {
  const length = clusterState === undefined ? DATABASE_COUNT : 1;
  return Array.from({ length }, (_, database) => databasePrefix(database));
}

/** Returns the part of the store's key that follows the prefix of the database. */
export function escapeKey(key: Buffer): string {
  const text = key.toString();
  return text.includes(ESCAPE) ? escapeBytes(key).toString() : text;
}

/** Like `escapeKey`, but returns the text as UTF-8. That may be the given buffer. */
export function escapeBytes(bytes: Buffer): Buffer {
  if (isUtf8(bytes) && !bytes.includes(ESCAPE_BYTES)) {
    return bytes;
  }

  const escaped = Buffer.allocUnsafe(bytes.length * MAX_ESCAPED_LENGTH);
  let length = 0;
  for (let at = 0; at < bytes.length;) {
    const byte = bytes[at] as number;
    if (byte < 0x80) {
      escaped[length++] = byte;
      at++;
      continue;
    }

    const end = at + characterLengthAt(bytes, at);
    if (end === at || isEscapeAt(bytes, at)) {
      escaped[length++] = 0xef;
      escaped[length++] = 0xbf;
      escaped[length++] = 0xbd;
    }
    if (end === at) {
      escaped[length++] = HEX_DIGITS[byte >> 4] as number;
      escaped[length++] = HEX_DIGITS[byte & 0xf] as number;
      at++;
    }
    while (at < end) {
      escaped[length++] = bytes[at++] as number;
    }
  }
  return escaped.subarray(0, length);
}

/**
 * Reverses `escapeBytes`, and overwrites its argument. A U+FFFD that starts no escape sequence
 * stands for itself.
 */
export function unescapeBytes(bytes: Buffer): Buffer {
  let length = bytes.indexOf(ESCAPE_BYTES);
  if (length === -1) {
    return bytes;
  }

  for (let at = length; at < bytes.length;) {
    if (isEscapeAt(bytes, at)) {
      const payloadAt = at + ESCAPE_BYTES.length;
      const high = HEX_VALUES[bytes[payloadAt] ?? 0] as number;
      const low = HEX_VALUES[bytes[payloadAt + 1] ?? 0] as number;
      if (high >= 8 && low >= 0) {
        bytes[length++] = (high << 4) | low;
        at += MAX_ESCAPED_LENGTH;
        continue;
      }
      if (isEscapeAt(bytes, payloadAt)) {
        at = payloadAt;
      }
    }
    bytes[length++] = bytes[at++] as number;
  }
  // A view would retain the whole buffer, while a reply is charged only for its own length.
  return Buffer.from(bytes.subarray(0, length));
}

function isEscapeAt(bytes: Buffer, at: number): boolean {
  return bytes[at] === 0xef && bytes[at + 1] === 0xbf && bytes[at + 2] === 0xbd;
}

/** Returns the length of a multibyte character (RFC 3629, section 4), or 0 if there is none. */
function characterLengthAt(bytes: Buffer, at: number): number {
  const first = bytes[at] as number;
  const second = bytes[at + 1] ?? 0;
  const lowest = first === 0xe0 ? 0xa0 : first === 0xf0 ? 0x90 : 0x80;
  const highest = first === 0xed ? 0x9f : first === 0xf4 ? 0x8f : 0xbf;
  if (first < 0xc2 || first > 0xf4 || second < lowest || second > highest) {
    return 0;
  }

  const length = first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
  for (let offset = 2; offset < length; offset++) {
    if (((bytes[at + offset] ?? 0) & 0xc0) !== 0x80) {
      return 0;
    }
  }
  return length;
}

/**
 * Reverses `escapeKey` strictly. Returns undefined if no Redis key escapes to this text, which can
 * happen if an HTTP client has written the key.
 */
export function unescapeKey(escaped: string): Buffer | undefined {
  const key = unescapeBytes(Buffer.from(escaped));
  return escapeKey(key) === escaped ? key : undefined;
}

/** Returns text that the escaped form of every key with the given prefix starts with. */
export function escapePrefix(prefix: Buffer): string {
  // The prefix may end in the middle of a character. Those bytes are escaped here, but not in a key
  // that completes the character, so only the text before the first escape is reliable.
  return escapeKey(prefix).split(ESCAPE)[0] ?? "";
}
