// How entries are created, and how a conflict between two entries of one key is resolved.
import type { StoredValue } from "@dnd/api";
import type { Entry, EntryHeader } from "@dnd/protocol";
import type { Clock } from "./clock.ts";
import { hasValue } from "./header.ts";
import {
  allowsShortTombstone,
  applyExpiry,
  hasExpiredEarly,
  restartGraceIfLate,
} from "./tombstone.ts";
import { checkContent, checkTtl } from "./validation.ts";
import { nextVersion } from "./version.ts";

/** An entry that is neither deleted nor expired. */
export type LiveEntry = Entry & StoredValue;

/** Determines the version and the expiry time of a new entry. */
export interface NewEntryOptions {
  /** Time to live in milliseconds. Default: no expiry. */
  ttlMs?: number;
  /** The expiry time if there is no `ttlMs`, in whole milliseconds since the Unix epoch. */
  expiresAt?: number;
  /** The entry or tombstone that the new entry must supersede. */
  replaces?: Entry | EntryHeader;
}

/**
 * Validates content and assigns it a version. Content without a value creates a tombstone.
 *
 * @param requestedAt when the write was requested, in milliseconds since the Unix epoch
 * @throws {DndError} `invalid-key`, `key-too-large` or `invalid-value`
 */
export function createEntry(
  content: Omit<Entry, "version">,
  requestedAt: number,
  { ttlMs, expiresAt, replaces }: NewEntryOptions = {},
): Entry {
  const { key, value, contentType } = content;
  checkContent(content);

  const version = nextVersion(requestedAt, replaces?.version);

  if (ttlMs !== undefined) {
    checkTtl(ttlMs);
    expiresAt = Math.ceil(requestedAt + ttlMs);
  }
  if (expiresAt === undefined) {
    return { key, version, value, contentType };
  }

  const shortTombstone = allowsShortTombstone(expiresAt, replaces);
  return { key, version, value, contentType, expiresAt, shortTombstone };
}

/**
 * Applies the last-write-wins rule to an entry from another replica.
 *
 * @returns the entry to store, or undefined if `current` is at least as new
 */
export function mergeEntry(
  incoming: Entry,
  current: EntryHeader | undefined,
  clock: Clock,
): Entry | undefined {
  // Ignore the tombstone of a value that the sender expired too early. It has the value's version,
  // so if it were stored, the digests would match and anti-entropy would not fetch the value.
  if (hasExpiredEarly(incoming, clock)) {
    return undefined;
  }
  if (current === undefined) {
    return incoming;
  }
  if (!supersedes(applyExpiry(incoming, clock.now()), current)) {
    return undefined;
  }

  // The writer chose a short tombstone, but may not have seen `current`. If `current` outlives the
  // incoming entry, another replica could bring it back once the short tombstone is purged. Use the
  // full grace period in that case.
  const needsFullGrace =
    incoming.shortTombstone === true && !allowsShortTombstone(incoming.expiresAt, current);
  const entry = needsFullGrace ? { ...incoming, shortTombstone: false } : incoming;
  return restartGraceIfLate(entry, clock.now());
}

/**
 * Whether an entry replaces another of the same key. The greater version wins. A value also wins
 * over its own tombstone, because one of the two replicas may have expired it too early.
 */
export function supersedes(
  entry: Entry | EntryHeader,
  other: Entry | EntryHeader | undefined,
): boolean {
  if (entry.version === other?.version) {
    return hasValue(entry) && !hasValue(other);
  }
  return other === undefined || entry.version > other.version;
}
