// What the coordinator's own replica has of a key. It may be stale, so it decides nothing: it only
// saves work, and an update goes on without it if the disk is slow.
import { resultWithin } from "@dnd/async";
import { type Entry, ownerOf, partitionOf } from "@dnd/protocol";
import type { NodeContext } from "../context.ts";
import { prefetchForPrepares } from "../replica/acceptor.ts";

const LOCAL_READ_TIMEOUT_MS = 50;

/** `record` is undefined if the replica has neither an entry nor a tombstone. */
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

  const read = async () => {
    // The other rows of the key's round share this trip to the disk.
    await prefetchForPrepares(map, [ownerOf(key)]);
    return { record: await map.reader.read(key, "entry") };
  };
  return map.reader.peek(key, "entry") ?? resultWithin(read(), LOCAL_READ_TIMEOUT_MS);
}
