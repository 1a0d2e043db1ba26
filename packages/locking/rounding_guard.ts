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

/** Matches digits that are too many for a double, and so hardly part of a text by chance. */
const LONG_INTEGER_PATTERN = /\d{16,}/g;

/** Half of the smallest integer that can be rounded, which leaves room for a subtraction. */
const MIN_LARGE_NUMBER = 2 ** 52;

/** Decodes the reads of one attempt, and refuses a write of a number that they have rounded. */
export class RoundingGuard {
  /** The stored numbers, by the rounded ones, both as text. */
  readonly #rounded = new Map<string, string>();
  /** The stored integers, by the digits that `String()` or `BigInt()` gives for the rounded one. */
  readonly #roundedDigits = new Map<string, string>();
  #largestRounded = 0;
  /** The large numbers that have been read, apart from those in the documents `#unscanned`. */
  readonly #largeNumbers = new Set<number>();
  readonly #unscanned: string[] = [];

  /** Decodes stored bytes, and remembers the numbers that this rounds. */
  decode(bytes: Uint8Array, contentType: string): unknown {
    const value = decodeValue(bytes, contentType);
    if (isJsonType(contentType) && !isBytes(value)) {
      const json = decodeUtf8(bytes) ?? "";
      this.#unscanned.push(json);
      for (const literal of inexactNumbersOf(json)) {
        if (!ZERO_PATTERN.test(literal)) {
          this.#remember(literal);
        }
      }
    }
    return value;
  }

  #remember(literal: string): void {
    const number = Number(literal);
    this.#rounded.set(String(number), literal);
    if (Number.isInteger(number) && !Number.isSafeInteger(number)) {
      const magnitude = Math.abs(number);
      this.#largestRounded = Math.max(this.#largestRounded, magnitude);
      const spellings = [String(magnitude), String(BigInt(magnitude))];
      for (const digits of spellings.filter((each) => each !== literal.replace("-", ""))) {
        this.#roundedDigits.set(digits, literal);
      }
    }
  }

  /**
   * Checks a key that is about to be read or written, which may have been made from an id.
   *
   * @throws {DndError} `invalid-argument`
   */
  checkKey(key: string): void {
    this.#checkDigits(key, key);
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
      refuseIfRounded(key, number, this.#rounded);
    });
    this.#checkDigits(key, json);
    if (typeof value !== "string" || /^\s*[[{]/.test(value)) {
      this.#checkComputed(key, json);
    }
  }

  /** A new number of the magnitude of a rounded integer was probably computed from it. */
  #checkComputed(key: string, json: string): void {
    const [stored] = this.#roundedDigits.values();
    if (stored === undefined) {
      return;
    }

    for (const number of this.#unscanned.splice(0).flatMap(largeNumbersOf)) {
      this.#largeNumbers.add(number);
    }
    const computed = largeNumbersOf(json).find(
      (number) => number < 2 * this.#largestRounded && !this.#largeNumbers.has(number),
    );
    if (computed !== undefined) {
      refuse(key, `a read has rounded ${stored}, so ${computed} may be inexact too`);
    }
  }

  #checkDigits(key: string, text: string): void {
    if (this.#roundedDigits.size > 0) {
      for (const [digits] of text.matchAll(LONG_INTEGER_PATTERN)) {
        refuseIfRounded(key, digits, this.#roundedDigits);
      }
    }
  }
}

function refuseIfRounded(key: string, number: string, rounded: ReadonlyMap<string, string>): void {
  const stored = rounded.get(number);
  if (stored !== undefined) {
    refuse(key, `a read has rounded ${stored} to ${number}`);
  }
}

function refuse(key: string, reason: string): never {
  const message =
    `Cannot use ${JSON.stringify(key)}: ${reason}. ` +
    "Use patch() with only the fields that change, or read with the option raw";
  throw new DndError("invalid-argument", message, { outcome: "not-applied" });
}

/** Returns the magnitudes of the large numbers in JSON text. */
function largeNumbersOf(json: string): number[] {
  const numbers: number[] = [];
  scanJson(json, (start, end) => {
    const number = Math.abs(Number(json.slice(start, end)));
    if (number >= MIN_LARGE_NUMBER) {
      numbers.push(number);
    }
  });
  return numbers;
}
