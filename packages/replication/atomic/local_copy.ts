// Reads the coordinator's own copy of a key. The copy may be stale, so an update uses it only to
// save work, and continues without it if the disk is slow.
import { resultWithin } from "@dnd/async";
import { type Entry, partitionOf } from "@dnd/protocol";
import type { NodeContext } from "../context.ts";

const LOCAL_READ_TIMEOUT_MS = 50;

/** The result of a local read. `record` is undefined if the key has no entry or tombstone. */
export interface LocalCopy {
  record: Entry | undefined;
}

/**
 * Reads a key or a register. Resolves to undefined if this node is not an in-sync replica of it, or
 * if the disk is slow or fails.
 */
export async function readLocalCopy(
  { map, placement }: NodeContext,
  key: string,
): Promise<LocalCopy | undefined> {
  if (!placement.states.isInSync(partitionOf(key)) || map.writer.isStalled) {
    return undefined;
  }

  const read = async () => ({ record: await map.reader.read(key, "entry") });
  return map.reader.peek(key, "entry") ?? resultWithin(read(), LOCAL_READ_TIMEOUT_MS);
}
