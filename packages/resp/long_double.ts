// The arithmetic of INCRBYFLOAT. Redis adds in C's `long double` and prints 17 decimal places,
// which is why 0.1 + 0.2 gives 0.3 there. This emulates the x86 format, with its 64-bit
// significand. A number is held exactly, as a multiple of the smallest positive one.

const SIGNIFICAND_BITS = 64;
const ONE = 1n << 16445n;
const OVERFLOW = ONE << 16384n;
const DECIMAL_PLACES = 17;

/** Redis refuses a number whose text has this many bytes or more. */
export const FLOAT_BUFFER_BYTES: number = 5 * 1024;

const DECIMAL = /^([+-]?)(?=\.?\d)(\d*)(?:\.(\d*))?(?:e([+-]?\d+))?$/i;

/** Beyond this exponent, any digits overflow or underflow. */
const MAX_EXPONENT = 11_000;

export type LongDouble = bigint | "infinite";

/** Parses decimal text as `strtold` does. Returns undefined if it is malformed or out of range. */
export function parseLongDouble(text: string): LongDouble | undefined {
  if (/^[+-]?inf(inity)?$/i.test(text)) {
    return "infinite";
  }

  const [, sign, whole, fraction = "", exponentText = "0"] = DECIMAL.exec(text) ?? [];
  if (whole === undefined) {
    return undefined;
  }

  const digits = BigInt(whole + fraction);
  const exponent = Number(exponentText) - fraction.length;
  const scale = 10n ** BigInt(Math.min(Math.abs(exponent), MAX_EXPONENT));
  const magnitude = exponent < 0 ? round(digits * ONE, scale) : round(digits * ONE * scale, 1n);
  if (magnitude >= OVERFLOW || (magnitude === 0n && digits !== 0n)) {
    return undefined;
  }
  return sign === "-" ? -magnitude : magnitude;
}

/** Returns the sum as Redis prints it, or undefined if it is not finite. */
export function formatSum(a: LongDouble, b: LongDouble): string | undefined {
  if (a === "infinite" || b === "infinite") {
    return undefined;
  }

  const isNegative = a + b < 0n;
  const magnitude = round(isNegative ? -(a + b) : a + b, 1n);
  if (magnitude >= OVERFLOW) {
    return undefined;
  }

  const scaled = divideToEven(magnitude * 10n ** BigInt(DECIMAL_PLACES), ONE);
  const digits = String(scaled).padStart(DECIMAL_PLACES + 1, "0");
  const sign = isNegative && scaled > 0n ? "-" : "";
  const fraction = `.${digits.slice(-DECIMAL_PLACES)}`.replace(/\.?0*$/, "");
  return sign + digits.slice(0, -DECIMAL_PLACES) + fraction;
}

/** Rounds a quotient to the nearest integer that fits the significand. */
function round(numerator: bigint, denominator: bigint): bigint {
  const bits = (numerator / denominator).toString(2).length;
  const droppedBits = BigInt(Math.max(0, bits - SIGNIFICAND_BITS));
  return divideToEven(numerator, denominator << droppedBits) << droppedBits;
}

/** Divides, rounding to the nearest integer and breaking ties to even (IEEE 754, section 4.3.1). */
function divideToEven(numerator: bigint, denominator: bigint): bigint {
  const quotient = numerator / denominator;
  const excess = 2n * (numerator % denominator) - denominator;
  return excess > 0n || (excess === 0n && quotient % 2n === 1n) ? quotient + 1n : quotient;
}
