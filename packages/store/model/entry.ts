// How entries are created, and how a conflict between two entries of one key is resolved.
import { createHash } from "node:crypto";
import type { StoredValue } from "@dnd/api";
import type { Entry, EntryHeader, KeyVersion } from "@dnd/protocol";
import type { Clock } from "./clock.ts";
import { hasValue } from "./header.ts";
import {
  allowsShortTombstone,
  applyExpiry,
  hasExpiredEarly,
  restartGraceIfLate,
} from "./tombstone.ts";
import { checkContent, checkTtl } from "./validation.ts";
import {
  ballotOf,
  compareVersions,
  firstStamp,
  isMarkedDegraded,
  lastStamp,
  markDegraded,
  nextVersion,
  versionAt,
  withoutBallot,
} from "./version.ts";

/** More than a stamp has room for, and few enough for a safe integer. */
const HASH_BYTES = 6;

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
  /**
   * The time of the write in microseconds since the Unix epoch, if its client has chosen one. The
   * version and the expiry time then depend only on this and the content, so the entry need not
   * supersede `replaces`.
   */
  timestamp?: number | undefined;
  /**
   * Whether `replaces` was looked up on less than a majority. The version is then marked, so that
   * the entry loses to every later update. Default: false.
   */
  isDegraded?: boolean;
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
  { ttlMs, expiresAt, replaces, timestamp, isDegraded = false }: NewEntryOptions = {},
): Entry {
  const { key, value, contentType } = content;
  checkContent(content);

  if (ttlMs !== undefined) {
    checkTtl(ttlMs);
    expiresAt = Math.ceil((timestamp === undefined ? requestedAt : timestamp / 1000) + ttlMs);
  }

  // A marked version competes with the last stamp of an update, so it must exceed that one too.
  const replacedVersion = replaces && isDegraded ? lastStamp(replaces.version) : replaces?.version;
  const stamp =
    timestamp === undefined
      ? nextVersion(requestedAt, replacedVersion)
      : versionAt(timestamp, hashOfWrite(timestamp, { key, value, contentType, expiresAt }));
  const version = isDegraded ? markDegraded(stamp) : stamp;
  if (expiresAt === undefined) {
    return { key, version, value, contentType };
  }

  const shortTombstone = allowsShortTombstone(expiresAt, replaces);
  return { key, version, value, contentType, expiresAt, shortTombstone };
}

/**
 * Tells the writes with one timestamp apart. Replicas take equal versions for equal entries, so
 * this must not be a checksum, whose collisions are systematic. It includes the timestamp and the
 * key, so that no two values collide wherever they meet.
 */
function hashOfWrite(timestamp: number, content: Omit<Entry, "version">): number {
  const { key, value, contentType, expiresAt } = content;
  const fields = [timestamp, expiresAt, value?.length, Buffer.byteLength(key), key, contentType];
  return createHash("sha256")
    .update(fields.join(" "))
    .update(value ?? "")
    .digest()
    .readUIntBE(0, HASH_BYTES);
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
 * Whether an entry replaces another of the same key. The newer version wins. A value also wins
 * over its own tombstone, because one of the two replicas may have expired it too early.
 */
export function supersedes(
  entry: Entry | EntryHeader,
  other: Entry | EntryHeader | undefined,
): boolean {
  if (entry.version === other?.version) {
    return hasValue(entry) && !hasValue(other);
  }
  return other === undefined || compareVersions(entry.version, other.version) > 0;
}

/**
 * Whether storing an entry changes nothing that a client can see. A round of consensus that applies
 * no update may still have to commit the key's state, or its absence, under a new ballot. And
 * the marked and the unmarked copy of a degraded write may replace each other.
 */
export function isRestatement(entry: Entry, replaced: EntryHeader | undefined): boolean {
  const hadValue = replaced !== undefined && hasValue(replaced);
  if (hasValue(entry) !== hadValue) {
    return false;
  }
  if (ballotOf(entry.version) === "") {
    return isUnmarkedCopy(entry, replaced) || isUnmarkedCopy(replaced, entry);
  }

  const version = withoutBallot(entry.version);
  const isAbsence = !hadValue && entry.expiresAt === undefined && version === firstStamp(version);
  return isAbsence || version === withoutBallot(replaced?.version ?? "");
}

/** Whether two records are the same write, of which only the second is marked as degraded. */
export function isUnmarkedCopy(
  record: KeyVersion | undefined,
  { version }: Partial<KeyVersion> = {},
): boolean {
  return (
    version !== undefined && isMarkedDegraded(version) && record?.version === firstStamp(version)
  );
}
