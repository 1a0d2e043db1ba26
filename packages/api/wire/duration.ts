const DURATION_PATTERN = /^(\d{1,12})(ms|s|m|h|d)?$/;
const MAX_AMOUNT = 999_999_999_999;

const MS_PER_UNIT = {
  ms: 1,
  s: 1000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
};

/**
 * Parses a duration such as `500ms`, `15m`, `2h` or `7d`. A number without a unit is in seconds.
 *
 * @returns milliseconds, or undefined if the text is malformed or the duration is zero
 */
export function parseDuration(text: string): number | undefined {
  const match = DURATION_PATTERN.exec(text);
  if (match === null) {
    return undefined;
  }

  const [, amount, unit = "s"] = match;
  const durationMs = Number(amount) * MS_PER_UNIT[unit as keyof typeof MS_PER_UNIT];
  return durationMs > 0 ? durationMs : undefined;
}

/**
 * Formats milliseconds for {@linkcode parseDuration}. It rounds up to a whole millisecond, or to a
 * whole second if the milliseconds would have too many digits, which is from about 31 years on.
 */
export function formatDuration(durationMs: number): string {
  const needsSeconds = durationMs % 1000 === 0 || durationMs > MAX_AMOUNT;
  return needsSeconds ? `${Math.ceil(durationMs / 1000)}s` : `${Math.ceil(durationMs)}ms`;
}
