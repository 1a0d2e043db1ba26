// Estimates of encoded sizes, with which long work fills a message up to its limit.
import type { KeyVersion } from "@dnd/protocol";

/** The tags, lengths and times of an entry. */
const FRAMING_BYTES = 12;

/** The size of a header, or of a tombstone. */
export function headerBytes({ key, version }: KeyVersion): number {
  return FRAMING_BYTES + Buffer.byteLength(key) + version.length;
}

/** How many of the first items fit into a message. It is at least one, unless there are none. */
export function countFitting<T>(
  items: readonly T[],
  maxBytes: number,
  sizeOf: (item: T) => number,
): number {
  let bytes = 0;
  const excess = items.findIndex((item) => (bytes += sizeOf(item)) > maxBytes);
  return excess === -1 ? items.length : Math.max(excess, 1);
}
