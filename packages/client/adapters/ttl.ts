/** About 274 years, the longest duration that the HTTP API takes in every unit. */
export const MAX_TTL_MS: number = 99_999 * 86_400_000;

/** Converts a library's duration, which may be fractional, past or infinite, to a valid TTL. */
export function toTtl(durationMs: number): number {
  return Math.min(Math.max(Math.ceil(durationMs), 1), MAX_TTL_MS);
}
