// The scores of sorted sets are doubles, which Redis reads with `strtod` and prints with `%.17g`.
import { type Reply, ReplyError, toText } from "../reply.ts";

const DECIMAL = /^[+-]?(\d+(\.\d*)?|\.\d+)(e[+-]?\d+)?$/i;
const INFINITY = /^[+-]?inf(inity)?$/i;

const SIGNIFICANT_DIGITS = 17;
const MIN_PLAIN_EXPONENT = -4;
const MAX_STORED_INTEGER = 2 ** 62;

/** Matches the digits of a number that C may round down to even, and JavaScript rounds up. */
const TIE_AFTER_EVEN_DIGIT = /(?<=[02468]\.?)5(?=e)/;
const MAX_FRACTION_DIGITS = 100;

/** Returns undefined unless the text is a decimal number or an infinity. */
export function parseDouble(text: string): number | undefined {
  if (INFINITY.test(text)) {
    return text.startsWith("-") ? -Infinity : Infinity;
  }
  return DECIMAL.test(text) ? Number(text) : undefined;
}

export function toScore(
  argument: Buffer,
  complaint: string = "value is not a valid float",
): number {
  const text = toText(argument);
  const score = parseDouble(text);
  const hasNonZeroDigit = /^[^e]*[1-9]/i.test(text);
  const isOutOfRange = hasNonZeroDigit && (score === 0 || !Number.isFinite(score));
  if (score === undefined || isOutOfRange) {
    throw new ReplyError(`ERR ${complaint}`);
  }
  return score;
}

/** JSON has no negative zero, and neither has a small sorted set in Redis. */
export function toStoredScore(score: number): number {
  return score === 0 ? 0 : score;
}

export function scoreReply(score: number | undefined): Reply {
  return score === undefined ? null : { double: formatDouble(score, SIGNIFICANT_DIGITS) };
}

/** ZSCAN returns a score as Redis stores it in a small sorted set: as an integer, if it fits. */
export function formatStoredScore(score: number): string {
  const isStoredAsInteger = Number.isInteger(score) && Math.abs(score) <= MAX_STORED_INTEGER;
  return isStoredAsInteger ? String(BigInt(score)) : formatDouble(score, SIGNIFICANT_DIGITS);
}

/** Formats a number other than NaN as C's `%g` does, with this many significant digits. */
export function formatDouble(number: number, precision: number): string {
  if (number < 0 || Object.is(number, -0)) {
    return `-${formatDouble(-number, precision)}`;
  }
  if (number === Infinity) {
    return "inf";
  }
  // A double holds 15 digits exactly, so up to those, C prints the same as JavaScript.
  const shortest = String(number);
  const isExact = precision <= 15 ? number >= 0.001 : Number.isSafeInteger(number);
  if (isExact && shortest.length <= precision && !shortest.includes("e")) {
    return shortest;
  }

  const longer = number.toExponential(precision);
  const isTie =
    TIE_AFTER_EVEN_DIGIT.test(longer) &&
    number.toExponential(MAX_FRACTION_DIGITS).replace(/0*e/, "e") === longer;
  const scientific = isTie ? longer.replace("5e", "e") : number.toExponential(precision - 1);
  const [digits = "", exponentText] = scientific.replace(".", "").split("e");
  const exponent = Number(exponentText);

  if (exponent < MIN_PLAIN_EXPONENT || exponent >= precision) {
    const magnitude = String(Math.abs(exponent)).padStart(2, "0");
    return `${withPoint(digits, 1)}e${exponent < 0 ? "-" : "+"}${magnitude}`;
  }
  return exponent < 0
    ? withPoint("0".repeat(-exponent) + digits, 1)
    : withPoint(digits, exponent + 1);
}

function withPoint(digits: string, position: number): string {
  return digits.slice(0, position) + `.${digits.slice(position)}`.replace(/\.?0*$/, "");
}
