import { Buffer } from "node:buffer";
import { hkdfSync } from "node:crypto";

/** The size of a cluster key in bytes. */
export const KEY_BYTES = 32;

const PSK_IDENTITY_BYTES = 8;

/** A TLS 1.3 pre-shared key, in the form that the `pskCallback` option of `node:tls` returns. */
export interface Psk {
  /** Identifies the key in the handshake without revealing it: 16 hexadecimal digits. */
  readonly identity: string;
  /** The 32-byte secret. */
  readonly psk: Buffer;
}

/**
 * The shared keys of a cluster. A node encrypts with the first key and accepts all of them.
 *
 * To rotate a key without downtime, complete each step on all nodes before starting the next:
 * append the new key, move it to the first line, remove the old key.
 *
 * @example
 * ```ts
 * import { Keyring } from "@dnd/protocol";
 *
 * const keyring = Keyring.parse("# production\nq83vEjRWeJCrze8SNFZ4kKvN7xI0VniQq83vEjRWeJA=\n");
 * console.log(keyring.keys.length); // 1
 * ```
 */
export class Keyring {
  /** The cluster keys in their original order, 32 bytes each. */
  readonly keys: readonly Uint8Array[];

  /** The TLS pre-shared key derived from each cluster key, in the same order. */
  readonly psks: readonly Psk[];

  /**
   * A public name for each cluster key, in the same order: 16 hexadecimal digits. It is the key's
   * PSK identity, which every TLS handshake sends in the clear, and reveals nothing of the key.
   */
  readonly fingerprints: readonly string[];

  /**
   * @throws {RangeError} if there is no key, or a key is duplicated, is not 32 bytes long or
   * repeats a single byte. The message never contains a key.
   */
  constructor(keys: readonly Uint8Array[]) {
    if (keys.length === 0) {
      throw new RangeError("Cannot create a keyring: at least one key is required");
    }

    for (const [index, key] of keys.entries()) {
      const isDuplicate = keys.slice(0, index).some((other) => Buffer.compare(other, key) === 0);
      const problem = isDuplicate ? "is a duplicate" : findWeakness(key);
      if (problem !== undefined) {
        throw new RangeError(`Cannot create a keyring: key ${index + 1} ${problem}`);
      }
    }

    this.keys = keys;
    this.psks = keys.map((key) => ({
      identity: deriveKey(key, "dnd tls identity", PSK_IDENTITY_BYTES).toString("hex"),
      psk: deriveKey(key, "dnd tls key"),
    }));
    this.fingerprints = this.psks.map(({ identity }) => identity);
  }

  /**
   * Parses a key file, which has one base64-encoded 32-byte key per line. Blank lines and lines
   * that start with `#` are ignored.
   *
   * @throws {SyntaxError} if the file has no key or an invalid line. The message gives the number
   * of the line, but never its content.
   */
  static parse(text: string): Keyring {
    const keys: Uint8Array[] = [];
    // `trim` also removes a byte order mark.
    const lines = text.split(/\r\n?|\n/).map((line) => line.trim());

    for (const [index, line] of lines.entries()) {
      if (line === "" || line.startsWith("#")) {
        continue;
      }

      const key = Buffer.from(line, "base64");
      // Node's decoder skips invalid characters, so only a round trip proves that a line is base64.
      if (key.toString("base64") !== line) {
        throw invalidLine(index, "is not base64 (write one key per line and nothing else)");
      }

      const weakness = findWeakness(key);
      if (weakness !== undefined) {
        throw invalidLine(index, weakness);
      }

      const firstIndex = lines.indexOf(line);
      if (firstIndex < index) {
        throw invalidLine(index, `repeats line ${firstIndex + 1}`);
      }

      keys.push(key);
    }

    if (keys.length === 0) {
      throw new SyntaxError("Cannot read the key file: it contains no key");
    }
    return new Keyring(keys);
  }
}

/**
 * Derives an independent key for one purpose from a cluster key, using HKDF-SHA256 (RFC 5869) with
 * an empty salt and `purpose` as the info string.
 */
export function deriveKey(
  clusterKey: Uint8Array,
  purpose: string,
  byteLength: number = KEY_BYTES,
): Buffer {
  return Buffer.from(hkdfSync("sha256", clusterKey, "", purpose, byteLength));
}

/** Describes why a key is unsafe to use, or returns `undefined` if it is acceptable. */
function findWeakness(key: Uint8Array): string | undefined {
  if (key.length !== KEY_BYTES) {
    return `has ${key.length} bytes, not ${KEY_BYTES}`;
  }
  if (key.every((byte) => byte === key[0])) {
    return "repeats one byte";
  }
  return undefined;
}

function invalidLine(index: number, problem: string): SyntaxError {
  return new SyntaxError(`Cannot read the key file: line ${index + 1} ${problem}`);
}
