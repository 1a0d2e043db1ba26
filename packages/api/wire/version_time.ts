// The layout of a version, as defined by `@dnd/store`.
const STAMP_LENGTH = 19;
const TIME_DIGITS = 11;
const TICKS_PER_MS = 1024;

/**
 * Returns when a version was written, in milliseconds since the Unix epoch. `Last-Modified` is
 * accurate only to the second, but the version's last stamp starts with the exact time in base 36.
 */
export function versionTime(version: string): number {
  const lastStamp = version.slice(-STAMP_LENGTH);
  const ticks = parseInt(lastStamp.slice(0, TIME_DIGITS), 36);
  return ticks / TICKS_PER_MS;
}

/** Returns the lowest version that a write with a timestamp, in microseconds, can have. */
export function versionAt(timestamp: number): string {
  const ticks = Math.floor((timestamp / 1000) * TICKS_PER_MS);
  return ticks.toString(36).padStart(TIME_DIGITS, "0").padEnd(STAMP_LENGTH, "0");
}
