// JSON.parse and JSON.stringify are not inverses. The parser accepts any depth, while the
// serializer overflows the stack. The parser rounds numbers, and the serializer silently writes a
// Map as {} and NaN as null. This file detects each of these cases.
import { invalidArgument } from "../errors.ts";
import { rawNumberOf } from "./raw_numbers.ts";

/** The maximum nesting of arrays and objects in a value. RFC 8259, section 9 permits a limit. */
export const MAX_JSON_DEPTH = 512;

/** A double preserves every decimal number with this many significant digits. */
const EXACT_DIGITS = 15;

/** Matches the start of every integer beyond the safe ones. */
const LONG_INTEGER = /(?<![\d."])\d{16}/;

/** How much of the text before a typo an error quotes. */
const EXCERPT_LENGTH = 30;

/**
 * Visits the tokens of valid JSON text in order, without recursion. `depth` counts the arrays and
 * objects around the token; a bracket belongs to the container that it opens or closes.
 *
 * @param visit receives each token as the range `text.slice(start, end)`
 */
export function scanJson(
  text: string,
  visit: (start: number, end: number, depth: number) => void,
): void {
  let depth = 0;
  let end: number;

  for (let start = 0; start < text.length; start = end) {
    end = start + 1;
    switch (text[start]) {
      case " ":
      case "\t":
      case "\r":
      case "\n":
        break;
      case "[":
      case "{":
        visit(start, end, ++depth);
        break;
      case "]":
      case "}":
        visit(start, end, depth--);
        break;
      case ",":
      case ":":
        visit(start, end, depth);
        break;
      case '"':
        end = endOfString(text, start);
        visit(start, end, depth);
        break;
      default:
        while (end < text.length && !",]} \t\r\n".includes(text.charAt(end))) {
          end++;
        }
        visit(start, end, depth);
    }
  }
}

/** Returns the index after the string that starts at `start`. */
function endOfString(text: string, start: number): number {
  let quote = text.indexOf('"', start + 1);
  while (quote !== -1) {
    let backslashes = 0;
    while (text[quote - backslashes - 1] === "\\") {
      backslashes++;
    }
    if (backslashes % 2 === 0) {
      return quote + 1;
    }
    quote = text.indexOf('"', quote + 1);
  }
  return text.length;
}

/** Whether parsing and serializing this valid JSON text would change the value of a number. */
export function hasInexactNumber(text: string): boolean {
  return hasNumber(text, (literal) => !isExact(literal));
}

/** Whether valid JSON text has a number whose source text matches. */
export function hasNumber(text: string, matches: (literal: string) => boolean): boolean {
  let isFound = false;
  scanJson(text, (start, end) => {
    const first = text.charAt(start);
    const isNumber = first === "-" || (first >= "0" && first <= "9");
    isFound ||= isNumber && matches(text.slice(start, end));
  });
  return isFound;
}

/**
 * Which numbers become a `JSON.rawJSON`, instead of being rounded:
 *
 * - `integers`: every integer beyond the safe ones, even if it would be printed again as it was
 *   written. Its double may still have another value, and adding 1 to it changes nothing.
 * - `all`: those, and any other number that a double cannot hold.
 * - `foreign-integers`: only the integers that JavaScript cannot have printed, so that a library
 *   gets each of its own numbers back as a number.
 */
export type RawNumbers = "integers" | "all" | "foreign-integers";

const IS_KEPT_RAW: Record<RawNumbers, (literal: string) => boolean> = {
  integers: isUnsafeInteger,
  all: wouldRound,
  "foreign-integers": (literal) => isUnsafeInteger(literal) && !isExact(literal),
};

/** Parses JSON text, in which an integer beyond the safe ones becomes a `JSON.rawJSON`. */
export function keepLargeIntegers(text: string): unknown {
  return parseWithRawNumbers(text, "integers");
}

/** Like `JSON.parse`. Equal digits give the same `JSON.rawJSON`, so that `===` compares them. */
export function parseWithRawNumbers(text: string, rawNumbers: RawNumbers): unknown {
  const isKeptRaw = IS_KEPT_RAW[rawNumbers];
  // A reviver makes parsing several times slower, so look for a cause first.
  const mayHaveOne = rawNumbers === "all" || LONG_INTEGER.test(text);
  if (!mayHaveOne || !hasNumber(text, isKeptRaw)) {
    return JSON.parse(text);
  }

  return JSON.parse(text, (_name, value: unknown, { source = "" }: { source?: string } = {}) =>
    typeof value === "number" && isKeptRaw(source) ? rawNumberOf(source) : value,
  );
}

function isUnsafeInteger(literal: string): boolean {
  return /^-?\d+$/.test(literal) && !Number.isSafeInteger(Number(literal));
}

function wouldRound(literal: string): boolean {
  // -0.0 is printed as 0, which is the same value.
  return isUnsafeInteger(literal) || (!isExact(literal) && significantDigits(literal) !== "0");
}

/** Whether a JSON number keeps its value when it is parsed as a double and printed again. */
function isExact(literal: string): boolean {
  const parsed = Number(literal);
  if (!Number.isFinite(parsed) || Object.is(parsed, -0)) {
    return false;
  }

  const isShort = literal.length <= EXACT_DIGITS && !/e/i.test(literal);
  return isShort || significantDigits(literal) === significantDigits(String(parsed));
}

/** Strips the sign, decimal point, exponent, and leading and trailing zeros from a number. */
function significantDigits(literal: string): string {
  const digits = literal.replace(/e.*|[-.]/gi, "");
  return /[1-9](\d*[1-9])?/.exec(digits)?.[0] ?? "0";
}

/** Returns why a text is not valid JSON, or `undefined` if it is. It has no limit of depth. */
export function findJsonError(text: string): string | undefined {
  const parserError = tryParse(text);
  if (parserError === undefined) {
    return undefined;
  }

  // The parser's message does not name a trailing comma. That is the cause only if the text is
  // valid without such commas.
  const commas = findTrailingCommas(text);
  const [first] = commas;
  const pieces = [-1, ...commas].map((comma, index) => text.slice(comma + 1, commas[index]));
  if (first === undefined || tryParse(pieces.join("")) !== undefined) {
    return parserError;
  }

  const before = text.slice(Math.max(0, first - EXCERPT_LENGTH), first).replace(/\s+/g, " ");
  return `it has a trailing comma after \`${before.trim()}\``;
}

function tryParse(text: string): string | undefined {
  try {
    JSON.parse(text);
    return undefined;
  } catch (error) {
    return (error as Error).message;
  }
}

/** Returns the indexes of the commas that precede a closing bracket, or the end of the text. */
function findTrailingCommas(text: string): number[] {
  const commas: number[] = [];
  let comma: number | undefined;
  scanJson(text, (start) => {
    const token = text.charAt(start);
    if (comma !== undefined && "]}".includes(token)) {
      commas.push(comma);
    }
    comma = token === "," ? start : undefined;
  });
  return comma === undefined ? commas : [...commas, comma];
}

/**
 * Throws a `RangeError` if JSON text is nested too deeply. The text may be malformed, so this can
 * run before `JSON.parse`, for which deep nesting is very expensive.
 */
export function checkJsonDepth(text: string, maxDepth: number = MAX_JSON_DEPTH): void {
  // Each level takes two brackets, so short documents need no scan.
  if (text.length <= 2 * maxDepth) {
    return;
  }

  scanJson(text, (_start, _end, depth) => {
    if (depth > maxDepth) {
      throw new RangeError(`it is nested more than ${maxDepth} levels deep`);
    }
  });
}

/** Serializes a value, and throws a {@linkcode DndError} if that would lose data. */
export function stringifyJson(value: unknown): string {
  let isRoot = true;

  function rejectLoss(this: Record<string, unknown>, key: string, item: unknown): unknown {
    // An undefined property may be omitted, because it reads back as undefined. In an array, JSON
    // would turn undefined into null, which loses data.
    const isOmitted = item === undefined && !isRoot && !Array.isArray(this);
    const loss = isOmitted ? undefined : describeLoss(item, this[key]);
    if (loss !== undefined) {
      const location = isRoot ? "" : ` at ${JSON.stringify(key)}`;
      throw new TypeError(`JSON cannot express ${loss}${location}`);
    }

    isRoot = false;
    return item;
  }

  try {
    const text = JSON.stringify(value, rejectLoss);
    checkJsonDepth(text);
    return text;
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    const remedy = `Use a string, a Uint8Array, or plain data of up to ${MAX_JSON_DEPTH} levels`;
    throw invalidArgument(`Cannot store the value: ${reason}. ${remedy}`, cause);
  }
}

/**
 * Names what serializing `item` would lose, if anything. `original` is the item before toJSON().
 */
function describeLoss(item: unknown, original: unknown): string | undefined {
  if (original instanceof Date && Number.isNaN(original.getTime())) {
    return "an invalid date";
  }
  if (ArrayBuffer.isView(original)) {
    return `binary data (${tagOf(original)})`;
  }

  switch (typeof item) {
    case "string":
    case "boolean":
      return undefined;
    case "number":
      return Number.isFinite(item) ? undefined : String(item);
    case "undefined":
      return "undefined";
    case "object":
      return item === null || Array.isArray(item) ? undefined : describeObjectLoss(item);
    default:
      return `a ${typeof item}`;
  }
}

function describeObjectLoss(object: object): string | undefined {
  // A stream of Node.js has public fields, which would be stored instead of its content.
  if (Symbol.asyncIterator in object) {
    return "a stream";
  }

  const tag = tagOf(object);
  if (tag !== "Object") {
    return `an instance of ${tag}`;
  }

  // A deep copy, as by lodash, turns a raw number into an object, which would be stored instead.
  if (isCopyOfRawNumber(object)) {
    return "a copy of a JSON.rawJSON";
  }

  // Class instances, such as sessions, are stored by their public fields. An instance without any
  // probably keeps its state in private fields, and would silently be stored as `{}`.
  const prototype: unknown = Object.getPrototypeOf(object);
  const isPlain = prototype === null || Object.getPrototypeOf(prototype) === null;
  return isPlain || Object.keys(object).length > 0
    ? undefined
    : "an instance without public fields";
}

function isCopyOfRawNumber(object: object): boolean {
  const { rawJSON: literal } = object as { rawJSON?: unknown };
  return (
    typeof literal === "string" &&
    Object.keys(object).length === 1 &&
    /^-?\d+(\.\d+)?(e[+-]?\d+)?$/i.test(literal) &&
    wouldRound(literal) &&
    (JSON as { isRawJSON?: (value: unknown) => boolean }).isRawJSON?.(object) === false
  );
}

/** The name of a value's built-in type. Unlike instanceof, this works across realms. */
export function tagOf(value: unknown): string {
  return Object.prototype.toString.call(value).slice("[object ".length, -1);
}
