// The clock of the connected node. The page shows the times of the cluster, so it must not compare
// them with the browser's clock, which may be wrong by any amount.

/** The `Date` header has whole seconds, and is rounded down. */
const DATE_RESOLUTION_MS = 1000;

/** How far the node's clock is ahead of the browser's. */
let offsetMs = 0;

/**
 * Corrects the estimate of the node's clock by a response that has just arrived. A response only
 * bounds the offset, so an estimate within those bounds stays, and a slow response does no harm.
 *
 * @param sentAt when the request was sent, by the browser's clock
 */
export function observeNodeClock({ headers }: Response, sentAt: number): void {
  const date = Date.parse(headers.get("date") ?? "");
  if (Number.isNaN(date)) {
    return;
  }

  const lowestMs = date - Date.now();
  const highestMs = date + DATE_RESOLUTION_MS - sentAt;
  offsetMs = Math.min(Math.max(offsetMs, lowestMs), highestMs);
}

/** Converts a time of the browser's clock to the node's. */
export function toNodeTime(browserTime: number): number {
  return browserTime + offsetMs;
}

/** Returns the current time on the node, in milliseconds since the Unix epoch. */
export function nodeNow(): number {
  return toNodeTime(Date.now());
}
