// Base64 with the fastest implementation of the runtime: `Buffer` on servers, the methods of
// `Uint8Array` in recent browsers, and `btoa` and `atob` elsewhere. All accept the same input.

/** Browsers have no `Buffer`, so it is looked up instead of imported. */
const NodeBuffer = (globalThis as { Buffer?: typeof Buffer }).Buffer;

/** How many bytes one call of `String.fromCharCode` takes as arguments. */
const CHUNK_BYTES = 8192;

/** Encodes bytes in base64, with padding. */
export function encodeBase64(bytes: Uint8Array & { toBase64?: () => string }): string {
  if (NodeBuffer !== undefined) {
    return NodeBuffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString("base64");
  }
  if (bytes.toBase64 !== undefined) {
    return bytes.toBase64();
  }

  let binary = "";
  for (let start = 0; start < bytes.length; start += CHUNK_BYTES) {
    binary += String.fromCharCode(...bytes.subarray(start, start + CHUNK_BYTES));
  }
  return btoa(binary);
}

/** Decodes base64, and throws if it is malformed. Whitespace and missing padding are accepted. */
export function decodeBase64(text: string): Uint8Array<ArrayBuffer> {
  if (NodeBuffer !== undefined) {
    // `Buffer` skips invalid characters. A round trip is the fastest proof that there were none.
    const buffer = NodeBuffer.from(text, "base64");
    if (buffer.toString("base64") === text) {
      return new Uint8Array(buffer);
    }
    return new Uint8Array(NodeBuffer.from(normalize(text), "base64"));
  }

  const { fromBase64 } = Uint8Array as { fromBase64?: (text: string) => Uint8Array<ArrayBuffer> };
  if (fromBase64 !== undefined) {
    return fromBase64(text);
  }

  const binary = atob(text);
  const bytes = new Uint8Array(binary.length);
  for (let index = 0; index < bytes.length; index++) {
    bytes[index] = binary.charCodeAt(index);
  }
  return bytes;
}

/** Removes whitespace and padding, by the "forgiving-base64 decode" of the Infra Standard. */
function normalize(text: string): string {
  const compact = text.replace(/[\t\n\f\r ]+/g, "");
  const digits = compact.length % 4 === 0 ? compact.replace(/==?$/, "") : compact;
  if (digits.length % 4 === 1 || /[^A-Za-z0-9+/]/.test(digits)) {
    throw new SyntaxError("The text is not valid base64");
  }
  return digits;
}
