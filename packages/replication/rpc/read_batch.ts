import type { Entry, EntryHeader } from "@dnd/protocol";
import type { VersionedMap } from "@dnd/store";
import { MAX_MESSAGE_BYTES, MAX_MESSAGE_ENTRIES } from "./transport.ts";

/** Value sizes are unknown before the first read, so it covers only a few keys. */
const INITIAL_CONCURRENCY = 4;
const MAX_CONCURRENCY = 64;

interface Batch {
  entries: Entry[];
  /** The keys that did not fit. */
  remainingKeys: string[];
}

/**
 * Reads the entries and tombstones of as many keys as fit into one RPC message, and always of at
 * least one. Keys that the store does not have are skipped.
 */
export async function readBatch(map: VersionedMap, keys: readonly string[]): Promise<Batch> {
  const limit = Math.min(keys.length, MAX_MESSAGE_ENTRIES);
  const entries: Entry[] = [];
  let keysRead = 0;
  let bytes = 0;
  let concurrency = INITIAL_CONCURRENCY;

  while (keysRead < limit) {
    const chunk = keys.slice(keysRead, Math.min(keysRead + concurrency, limit));
    for (const entry of await map.reader.readAll(chunk, "entry")) {
      bytes += entry?.value?.length ?? 0;
      if (bytes > MAX_MESSAGE_BYTES && entries.length > 0) {
        return { entries, remainingKeys: keys.slice(keysRead) };
      }
      if (entry !== undefined) {
        entries.push(entry);
      }
      keysRead++;
    }

    const averageBytes = bytes / keysRead;
    const expectedToFit = Math.floor(MAX_MESSAGE_BYTES / averageBytes) - keysRead;
    concurrency = Math.max(1, Math.min(MAX_CONCURRENCY, expectedToFit));
  }
  return { entries, remainingKeys: keys.slice(limit) };
}

/** Reads the headers of the keys that the store has. Headers are small, so all fit one message. */
export async function readHeaders(
  map: VersionedMap,
  keys: readonly string[],
): Promise<{ headers: EntryHeader[] }> {
  const headers = await map.reader.readAll(keys, "header");
  return { headers: headers.filter((header) => header !== undefined) };
}
