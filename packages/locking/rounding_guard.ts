// `JSON.parse` rounds a number that a double cannot hold, such as a 64-bit id. A function that
// changes one field of a document would store that id rounded, and nothing would show the loss.
import {
  decodeUtf8,
  decodeValue,
  DndError,
  inexactNumbersOf,
  isBytes,
  isJsonType,
  scanJson,
  stringifyJson,
} from "@dnd/api";

/** Matches a number such as -0.0, which `JSON.stringify` writes as 0 without changing its value. */
const ZERO_PATTERN = /^-?[0.]+(e|$)/i;

/** Decodes the reads of one attempt, and refuses a write of a number that they have rounded. */
export class RoundingGuard {
  /** The stored numbers, by the rounded ones, both as text. */
  readonly #rounded = new Map<string, string>();

  /** Decodes stored bytes, and remembers the numbers that this rounds. */
  decode(bytes: Uint8Array, contentType: string): unknown {
    const value = decodeValue(bytes, contentType);
    if (isJsonType(contentType) && !isBytes(value)) {
      for (const literal of inexactNumbersOf(decodeUtf8(bytes) ?? "")) {
        if (!ZERO_PATTERN.test(literal)) {
          this.#rounded.set(String(Number(literal)), literal);
        }
      }
    }
    return value;
  }

  /**
   * Checks a value that is about to be written. A string may be JSON that the caller has
   * serialized. Bytes always pass, because they are the way to write exact numbers.
   *
   * @throws {DndError} `invalid-argument`
   */
  check(key: string, value: unknown): void {
    if (this.#rounded.size === 0 || isBytes(value)) {
      return;
    }

    const json = typeof value === "string" ? value : stringifyJson(value);
    scanJson(json, (start, end) => {
      const number = json.slice(start, end);
      const stored = this.#rounded.get(number);
      if (stored !== undefined) {
        const message =
          `Cannot write ${JSON.stringify(key)}: a read has rounded ${stored} to ${number}. ` +
          "Use patch() with only the fields that change, or read with the option raw";
        throw new DndError("invalid-argument", message, { outcome: "not-applied" });
      }
    });
  }
}
