const MAX_MILLISECONDS = 999_999_999_999;

/** From the largest to the smallest. The digits allow for at most 317 years, the longest TTL. */
const UNITS = [
  { name: "d", unitMs: 86_400_000, maxDigits: 5 },
  { name: "h", unitMs: 3_600_000, maxDigits: 6 },
  { name: "m", unitMs: 60_000, maxDigits: 8 },
  { name: "s", unitMs: 1000, maxDigits: 10 },
  { name: "ms", unitMs: 1, maxDigits: 12 },
];

const positiveAmount = (maxDigits: number) => `0*[1-9][0-9]{0,${maxDigits - 1}}`;

/** For each unit, the durations that begin with it. Only smaller units may follow. */
const PATTERNS_BY_FIRST_UNIT = UNITS.map(({ name, maxDigits }, index) => {
  const smallerParts = UNITS.slice(index + 1).map((smaller) => `([0-9]{1,3}${smaller.name})?`);
  return positiveAmount(maxDigits) + name + smallerParts.join("");
});

/**
 * Matches exactly what {@linkcode parseDuration} takes. It has no lookahead, because it also serves
 * in JSON schemas, whose validators in Go and Rust have none.
 */
export const DURATION_PATTERN: RegExp = new RegExp(
  `^(${[positiveAmount(10), ...PATTERNS_BY_FIRST_UNIT].join("|")})$`,
);

/**
 * Parses a duration such as `500ms`, `15m`, `1h30m` or `7d`. A number alone is in seconds.
 *
 * @returns milliseconds, or undefined if the text is malformed, or the duration zero or too long
 */
export function parseDuration(text: string): number | undefined {
  if (!DURATION_PATTERN.test(text)) {
    return undefined;
  }

  let durationMs = 0;
  for (const [, amount, name] of text.matchAll(/(\d+)(\D*)/g)) {
    const unitMs = UNITS.find((unit) => unit.name === name)?.unitMs ?? 1000;
    durationMs += Number(amount) * unitMs;
  }
  return durationMs;
}

/**
 * Formats milliseconds for {@linkcode parseDuration}. It rounds up to a whole millisecond, or to a
 * whole second if the milliseconds would have too many digits, which is from about 31 years on.
 */
export function formatDuration(durationMs: number): string {
  const needsSeconds = durationMs % 1000 === 0 || durationMs > MAX_MILLISECONDS;
  return needsSeconds ? `${Math.ceil(durationMs / 1000)}s` : `${Math.ceil(durationMs)}ms`;
}
