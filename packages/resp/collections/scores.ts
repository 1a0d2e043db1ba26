// The scores of sorted sets are doubles, which Redis reads with `strtod` and prints with `%.17g`.
import { type Reply, ReplyError, toText } from "../reply.ts";

const DECIMAL = /^[+-]?(\d+(\.\d*)?|\.\d+)(e[+-]?\d+)?$/i;
const INFINITY = /^[+-]?inf(inity)?$/i;

const SIGNIFICANT_DIGITS = 17;
const MIN_PLAIN_EXPONENT = -4;
const MAX_STORED_INTEGER = 2 ** 62;

/** Matches the exact digits of a number that C rounds down to even, and JavaScript rounds up. */
const TIE_AFTER_EVEN_DIGIT = /^(\d\.\d{15}[02468])50*(e.*)/;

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

export function scoreReply(score: number | undefined): Reply {
  return score === undefined ? null : { double: formatScore(score) };
}

/** ZSCAN returns a score as Redis stores it in a small sorted set: as an integer, if it fits. */
export function formatStoredScore(score: number): string {
  const isStoredAsInteger = Number.isInteger(score) && Math.abs(score) <= MAX_STORED_INTEGER;
  return isStoredAsInteger ? String(BigInt(score)) : formatScore(score);
}

function formatScore(score: number): string {
  if (score < 0 || Object.is(score, -0)) {
    return `-${formatScore(-score)}`;
  }
  if (score === Infinity) {
    return "inf";
  }
  if (Number.isSafeInteger(score)) {
    return String(score);
  }

  const tie = TIE_AFTER_EVEN_DIGIT.exec(score.toExponential(3 * SIGNIFICANT_DIGITS));
  const scientific = tie?.slice(1).join("") ?? score.toExponential(SIGNIFICANT_DIGITS - 1);
  const [digits = "", exponentText] = scientific.replace(".", "").split("e");
  const exponent = Number(exponentText);

  if (exponent < MIN_PLAIN_EXPONENT || exponent >= SIGNIFICANT_DIGITS) {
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
