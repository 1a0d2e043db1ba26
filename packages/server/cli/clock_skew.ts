import type { Member } from "@dnd/api";

/**
 * The largest clock skew that is not reported. Versions are timestamps, so with a larger skew
 * last-write-wins can prefer the earlier of two writes.
 */
export const MAX_CLOCK_SKEW_MS = 1_000;

/** Returns one line for each member whose clock skew exceeds {@linkcode MAX_CLOCK_SKEW_MS}. */
export function describeClockSkew(members: readonly Member[]): string[] {
  return members.flatMap(({ name, clockOffsetMs }) => {
    if (clockOffsetMs === null || Math.abs(clockOffsetMs) <= MAX_CLOCK_SKEW_MS) {
      return [];
    }

    const seconds = Math.round(Math.abs(clockOffsetMs) / 1000);
    const direction = clockOffsetMs > 0 ? "ahead of" : "behind";
    return [`${name} is ${seconds} s ${direction} this node`];
  });
}
