// A replica's side of a lookup, the first step of a client's read (coordinator/key_read.ts).
// A coordinator batches the lookups of many reads into one RPC, so the response must stay small. It
// has the smallest of the wanted values, and only the headers of the others.
import { contentTypeOf } from "@dnd/api";
import type { Entry, EntryHeader, KeyVersion } from "@dnd/protocol";
import type { VersionedMap } from "@dnd/store";
import { compareVersions, hasValue, headerOf } from "@dnd/store/replica";
import { TINY_VALUE_BYTES } from "../rpc/size_classes.ts";
import { type KeyRecord, omitsValue, valueSizeOf } from "./replica.ts";

/** The limit on the total size of the values in a response, apart from tiny ones. */
const MAX_INLINE_BYTES = 32 * 1024;

/** How many keys the first read covers. It is few, because their values may all be large. */
const FIRST_CHUNK_KEYS = 4;
const CHUNK_KEYS = 64;

type Reader = VersionedMap["reader"];
type OnUnreadable = ((key: string) => void) | undefined;

/** Returns the records that the store has. A value is wanted if it is newer than `version`. */
export async function lookUp(
  reader: Reader,
  lookups: readonly KeyVersion[],
  onUnreadable: OnUnreadable,
): Promise<KeyRecord[]> {
  const records: KeyRecord[] = [];
  const unknownKeys: string[] = [];
  const uncached: KeyVersion[] = [];
  const wanted: KeyRecord[] = [];
  function compare(header: EntryHeader | undefined, version: string): void {
    if (header !== undefined) {
      (compareVersions(header.version, version) > 0 ? wanted : records).push(header);
    }
  }

  for (const lookup of lookups) {
    if (lookup.version === "") {
      unknownKeys.push(lookup.key);
      continue;
    }
    const cached = reader.peek(lookup.key, "header");
    if (cached === undefined) {
      uncached.push(lookup);
    } else {
      compare(cached.record, lookup.version);
    }
  }
  if (uncached.length > 0) {
    const keys = uncached.map(({ key }) => key);
    const headers = await reader.readAll(keys, "header", onUnreadable);
    uncached.forEach(({ version }, position) => compare(headers[position], version));
  }
  if (unknownKeys.length > 0) {
    wanted.push(...(await readWhileSmall(reader, unknownKeys, onUnreadable)));
  }
  if (wanted.length === 0) {
    return records;
  }

  const keysToRead = { entry: [] as string[], header: [] as string[] };
  let bytes = 0;
  for (const record of wanted.sort((a, b) => chargeOf(a) - chargeOf(b))) {
    bytes += chargeOf(record);
    const fits = bytes <= MAX_INLINE_BYTES;
    if (fits && omitsValue(record)) {
      keysToRead.entry.push(record.key);
    } else if (!fits && !omitsValue(record)) {
      // The value does not fit, so return its header. Reading the header from the store caches it,
      // so that the next lookup can skip the value.
      keysToRead.header.push(record.key);
    } else {
      records.push(record);
    }
  }

  for (const form of ["entry", "header"] as const) {
    if (keysToRead[form].length > 0) {
      const found = await reader.readAll(keysToRead[form], form, onUnreadable);
      if (form === "header" && found.includes(undefined)) {
        await fillFromValueRows(reader, keysToRead.header, found, onUnreadable);
      }
      records.push(...found.filter((record) => record !== undefined));
    }
  }
  return records;
}

/**
 * Reads entries until they would fill a response, and headers from then on. Beginning with the
 * headers would double the disk reads of small values.
 */
async function readWhileSmall(
  reader: Reader,
  keys: readonly string[],
  onUnreadable: OnUnreadable,
): Promise<KeyRecord[]> {
  const records: KeyRecord[] = [];
  const unread: string[] = [];
  for (const key of keys) {
    // Use a cached entry or header. If the cache only knows that the index row is missing, read the
    // key anyway, because its value row may still exist.
    const hit = reader.peek(key, "entry");
    const record = (hit ?? reader.peek(key, "header"))?.record;
    if (record !== undefined) {
      records.push(record);
    } else if (hit === undefined) {
      unread.push(key);
    }
  }

  let bytes = 0;
  for (let count = FIRST_CHUNK_KEYS; unread.length > 0; count = CHUNK_KEYS) {
    const form = bytes > MAX_INLINE_BYTES ? "header" : "entry";
    const chunk = unread.splice(0, count);
    const found = await reader.readAll(chunk, form, onUnreadable);
    if (form === "header" && found.includes(undefined)) {
      await fillFromValueRows(reader, chunk, found, onUnreadable);
    }

    for (const record of found) {
      if (record !== undefined) {
        bytes += chargeOf(record);
        records.push(record);
      }
    }
  }
  return records;
}

/** Adds the header of each key that has a value row, although damage hides its index row. */
async function fillFromValueRows(
  reader: Reader,
  keys: readonly string[],
  headers: (KeyRecord | undefined)[],
  onUnreadable: OnUnreadable,
): Promise<void> {
  const missing = keys.filter((_, position) => headers[position] === undefined);
  const entries = await reader.readAll(missing, "entry", onUnreadable);
  headers.push(...entries.map((entry) => entry && headerOf(entry)));
}

function chargeOf(record: KeyRecord): number {
  const size = valueSizeOf(record);
  return size <= TINY_VALUE_BYTES ? 0 : size;
}

/** Returns the header of an entry with the content type, which the index does not store. */
export function typedHeaderOf(entry: Entry): EntryHeader {
  return { ...headerOf(entry), contentType: hasValue(entry) ? contentTypeOf(entry) : undefined };
}
