// The framing of gossip datagrams:
//
//     byte 0   0xDD, which tells dnd's datagrams apart from stray traffic
//     byte 1   the revision of the protocol
//     byte 2   the encryption: 0 for none, 1 for AES-256-GCM
//     rest     a `Packet`, in plain text or as encrypted by `PacketCipher`
import { Buffer } from "node:buffer";
import { decode, encode, encodeUnchecked } from "./codec.ts";
import type { MessageInput, Packet } from "./messages.ts";
import type { PacketCipher } from "./packet_cipher.ts";
import { PROTOCOL_REVISION } from "./protocol_version.ts";

const MAGIC_BYTE = 0xdd;
const PLAINTEXT = 0;
const ENCRYPTED = 1;

/** The size of the header that precedes the packet. */
export const DATAGRAM_HEADER_BYTES = 3;

/**
 * The size that a datagram should not exceed, including its header and encryption overhead, to
 * avoid IP fragmentation. The sender must fill its packets accordingly; the codec does not enforce
 * it.
 */
export const MAX_DATAGRAM_BYTES = 1200;

/** Larger datagrams are dropped unread, which bounds the work that one of them can cause. */
const MAX_RECEIVED_BYTES = 8192;

/** Options of {@linkcode encodeDatagram} and {@linkcode decodeDatagram}. */
export interface DatagramOptions {
  /** The cipher of an encrypted cluster. By default, datagrams are not encrypted. */
  cipher?: PacketCipher | undefined;
}

/**
 * The reason why a datagram was rejected.
 *
 * - `malformed`: it is not a dnd datagram, it exceeds 8 KiB, or its packet cannot be decoded.
 * - `unsupported-version`: the sender uses another revision of the protocol.
 * - `not-encrypted`: it is in plain text, but the receiver requires encryption.
 * - `missing-key`: it is encrypted, but the receiver has no key.
 * - `wrong-key`: it was encrypted with a key that the receiver does not have, or was modified.
 */
export type DatagramErrorCode =
  "malformed" | "unsupported-version" | "not-encrypted" | "missing-key" | "wrong-key";

/** Thrown by {@linkcode decodeDatagram} for a datagram that the receiver must drop. */
export class DatagramError extends Error {
  override readonly name: string = "DatagramError";
  readonly code: DatagramErrorCode;

  constructor(code: DatagramErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}

/**
 * Encodes a gossip packet as the payload of a UDP datagram.
 * It checks the fields as {@linkcode encode} does, unless the option `unchecked` is set.
 *
 * @throws {TypeError} as {@linkcode encode}
 * @example
 * ```ts
 * import { decodeDatagram, encodeDatagram } from "@dnd/protocol";
 *
 * const datagram = encodeDatagram({ cluster: "dnd", ping: { sequence: 7 } });
 * console.log(decodeDatagram(datagram).ping?.sequence); // 7
 * ```
 */
export function encodeDatagram(
  packet: MessageInput<"Packet">,
  { cipher, unchecked = false }: DatagramOptions & { unchecked?: boolean } = {},
): Uint8Array {
  const plaintext = unchecked ? encodeUnchecked("Packet", packet) : encode("Packet", packet);
  const header = Buffer.of(MAGIC_BYTE, PROTOCOL_REVISION, cipher ? ENCRYPTED : PLAINTEXT);
  const body = cipher ? cipher.encrypt(plaintext) : plaintext;
  return Buffer.concat([header, body]);
}

/**
 * Decodes an untrusted datagram. The caller must still check the packet's `cluster`.
 *
 * @throws {DatagramError} with a {@linkcode DatagramErrorCode} that says why it was rejected
 */
export function decodeDatagram(bytes: Uint8Array, { cipher }: DatagramOptions = {}): Packet {
  const { isEncrypted } = parseHeader(bytes);
  if (!isEncrypted && cipher) {
    throw new DatagramError(
      "not-encrypted",
      "The datagram is not encrypted: give the sender this cluster's key file",
    );
  }

  if (bytes.length > MAX_RECEIVED_BYTES) {
    throw new DatagramError("malformed", `The datagram exceeds ${MAX_RECEIVED_BYTES} bytes`);
  }

  const body = bytes.subarray(DATAGRAM_HEADER_BYTES);
  const plaintext = isEncrypted ? decrypt(body, cipher) : body;

  try {
    return decode("Packet", plaintext);
  } catch (cause) {
    throw new DatagramError("malformed", "The datagram does not contain a valid packet", { cause });
  }
}

function parseHeader(bytes: Uint8Array): { isEncrypted: boolean } {
  const [magic, revision, encryption] = bytes;
  if (bytes.length < DATAGRAM_HEADER_BYTES || magic !== MAGIC_BYTE) {
    throw new DatagramError("malformed", "The datagram is not dnd gossip");
  }
  if (revision !== PROTOCOL_REVISION) {
    throw new DatagramError(
      "unsupported-version",
      `The datagram uses protocol revision ${revision}, but this node supports only revision ` +
        `${PROTOCOL_REVISION}: run compatible releases on all nodes`,
    );
  }
  if (encryption !== PLAINTEXT && encryption !== ENCRYPTED) {
    throw new DatagramError("malformed", `The datagram has unknown encryption type ${encryption}`);
  }

  return { isEncrypted: encryption === ENCRYPTED };
}

function decrypt(body: Uint8Array, cipher: PacketCipher | undefined): Uint8Array {
  if (cipher === undefined) {
    throw new DatagramError(
      "missing-key",
      "The datagram is encrypted, but this node has no key: give it the cluster's key file",
    );
  }

  const plaintext = cipher.decrypt(body);
  if (plaintext === undefined) {
    throw new DatagramError(
      "wrong-key",
      "The datagram is encrypted with an unknown key: use the same key file on all nodes",
    );
  }
  return plaintext;
}
