// How many large requests may be in flight. A distant node needs many. On a narrow link, many
// connections starve each other: some lose packet after packet, fall silent, and time out. The
// limit therefore adapts as TCP's congestion window does.

export const INITIAL_TRANSFER_LIMIT = 4;
const MIN_TRANSFER_LIMIT = 2;
const MAX_TRANSFER_LIMIT = 250;

/** A request that takes longer has mostly waited for bandwidth, and not for a round trip. */
const SLOW_MS = 1_000;

/** Returns the limit after a large request has ended. It grows only while it holds calls back. */
export function nextTransferLimit(
  limit: number,
  { durationMs, hasBacklog }: { durationMs: number; hasBacklog: boolean },
): number {
  if (durationMs > SLOW_MS) {
    return Math.max(limit / 2, MIN_TRANSFER_LIMIT);
  }
  return hasBacklog ? Math.min(limit + 1, MAX_TRANSFER_LIMIT) : limit;
}
