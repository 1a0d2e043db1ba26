// Redis keys are bytes in one of several databases, and the store's keys are Unicode text. Database
// `n` is the prefix `redis/n/`, and a key that is UTF-8 follows it unchanged, so that it reads the
// same over HTTP. Any other byte becomes U+FFFD and two hex digits, and U+FFFD itself is doubled.
// That can be reversed, so two keys never collide.
import { isUtf8 } from "node:buffer";

export const DATABASE_COUNT = 16;

/** The replacement character, which real keys rarely contain, unlike `%` or `\`. */
const ESCAPE = "\ufffd";
const ESCAPE_BYTES = Buffer.from(ESCAPE).toString("latin1");
const ESCAPE_SEQUENCE = new RegExp(`${ESCAPE_BYTES}(${ESCAPE_BYTES}|[89a-f][0-9a-f])`, "g");

/** The bytes of a character (RFC 3629, section 4), or else one byte that is not UTF-8. */
const NON_ASCII = new RegExp(
  [
    "[\xc2-\xdf][\x80-\xbf]",
    "(?:\xe0[\xa0-\xbf]|\xed[\x80-\x9f]|[\xe1-\xec\xee\xef][\x80-\xbf])[\x80-\xbf]",
    "(?:\xf0[\x90-\xbf]|\xf4[\x80-\x8f]|[\xf1-\xf3][\x80-\xbf])[\x80-\xbf]{2}",
    "[\x80-\xff]",
  ].join("|"),
  "g",
);

export function databasePrefix(database: number): string {
  return `redis/${database}/`;
}

/** Returns the part of the store's key that follows the prefix of the database. */
export function escapeKey(key: Buffer): string {
  if (isUtf8(key)) {
    return key.toString().replaceAll(ESCAPE, ESCAPE + ESCAPE);
  }

  const escaped = key.toString("latin1").replace(NON_ASCII, (bytes) => {
    if (bytes.length === 1) {
      return ESCAPE_BYTES + bytes.charCodeAt(0).toString(16);
    }
    return bytes === ESCAPE_BYTES ? bytes + bytes : bytes;
  });
  return Buffer.from(escaped, "latin1").toString();
}

/** Reverses `escapeKey`. A U+FFFD that starts no escape sequence stands for itself. */
export function unescapeBytes(escaped: string): Buffer {
  if (!escaped.includes(ESCAPE)) {
    return Buffer.from(escaped);
  }

  const bytes = Buffer.from(escaped)
    .toString("latin1")
    .replace(ESCAPE_SEQUENCE, (_, payload: string) =>
      payload === ESCAPE_BYTES ? payload : String.fromCharCode(parseInt(payload, 16)),
    );
  return Buffer.from(bytes, "latin1");
}

/**
 * Reverses `escapeKey` strictly. Returns undefined if no Redis key escapes to this text, which can
 * happen if an HTTP client has written the key.
 */
export function unescapeKey(escaped: string): Buffer | undefined {
  const key = unescapeBytes(escaped);
  return escapeKey(key) === escaped ? key : undefined;
}

/** Returns text that the escaped form of every key with the given prefix starts with. */
export function escapePrefix(prefix: Buffer): string {
  // The prefix may end in the middle of a character. Those bytes are escaped here, but not in a key
  // that completes the character, so only the text before the first escape is reliable.
  return escapeKey(prefix).split(ESCAPE)[0] ?? "";
}
