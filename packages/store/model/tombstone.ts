// A tombstone is an entry without a value. It records a delete, so that an older value on another
// replica loses to it instead of coming back. An expired value becomes a tombstone with the same
// version, so every replica can expire it independently without changing its digests.
//
// Tombstones are purged after a grace period (Cassandra's `gc_grace_seconds`). A replica that is
// absent for longer can resurrect deleted values. A replication layer can end the grace early, by
// naming a *purge horizon*: a time before which all deletes have reached all replicas.
//
// Keeping a week of tombstones for every expired cache entry would cost more than the live data. An
// entry with a TTL may therefore be marked `shortTombstone`, if it outlives whatever its writer has
// seen it replace. It is purged at the first full hour that is at least an hour after its expiry.
// A replica that has an older value with a longer life removes the mark. Degraded writes never set
// it, and of the atomic updates only an increment at `w=one` does.
import type { Entry, EntryHeader } from "@dnd/protocol";
import { AGREEMENT_MS, type Clock, type ClockReading, RESOLUTION_MS } from "./clock.ts";
import { hasValue, tombstoneOf } from "./header.ts";
import { versionTime } from "./version.ts";

/** One hour in milliseconds. Tombstones are purged at multiples of it. */
export const HOUR_MS = 3_600_000;

/** How long a tombstone is kept so that absent replicas learn of the delete: 7 days, in ms. */
export const TOMBSTONE_GRACE_MS: number = 7 * 24 * HOUR_MS;

const SHORT_TOMBSTONE_GRACE_MS = HOUR_MS;

/** Returns a record unchanged, or its tombstone if it has expired by `now`. */
export function applyExpiry<T extends Entry | EntryHeader>(record: T, now: number): T | Entry {
  return record.expiresAt === undefined || record.expiresAt > now ? record : tombstoneOf(record);
}

/**
 * Like `applyExpiry`, for a write that depends on the record. Overwriting a value as if it had
 * expired cannot be undone, so a clock that has jumped ahead must not cause that. Expiry is
 * therefore judged by the confirmed time.
 *
 * There are two exceptions, which use the unconfirmed time. A value that was written after the
 * clock came into doubt got its expiry time from that clock. And before the first confirmation
 * there is no confirmed time, so on a node that has restarted alone, updates would otherwise never
 * see a value expire.
 */
export function stateForUpdate<T extends Entry | EntryHeader>(
  record: T | undefined,
  time: ClockReading,
): T | Entry | undefined {
  if (record?.expiresAt === undefined) {
    return record;
  }

  const predatesDoubt = versionTime(record.version) <= time.lastConfirmedAt + RESOLUTION_MS;
  return applyExpiry(record, predatesDoubt ? time.confirmed : time.earliest);
}

/** Whether a record exists, and is neither a tombstone nor expired by `now`. */
export function isLive(record: Entry | EntryHeader | undefined, now: number): boolean {
  return record !== undefined && hasValue(applyExpiry(record, now));
}

/**
 * Whether a value may only seem to have expired, because a standalone clock started or jumped past
 * its expiry. Such a clock cannot tell a day of downtime from being a day ahead. The expiry is
 * certain once the clock has run for the value's whole TTL since.
 */
export function mayBeUnexpired({ version, expiresAt }: EntryHeader, clock: Clock): boolean {
  const { isStandalone, settledAt = 0 } = clock;
  if (!isStandalone || expiresAt === undefined || expiresAt > settledAt) {
    return false;
  }
  return clock.confirmed() - settledAt < expiresAt - versionTime(version);
}

/** Whether a value was discarded before its time, by a replica whose confirmed time was wrong. */
export function hasExpiredEarly(record: Entry | EntryHeader, clock: Clock): boolean {
  return !hasValue(record) && isClearlyAhead(record.expiresAt ?? 0, clock);
}

/** Whether a time is known to lie in the future, beyond any disagreement between good clocks. */
export function isClearlyAhead(time: number, clock: Clock): boolean {
  return time > clock.now() + AGREEMENT_MS && clock.isConfirmed;
}

/**
 * Restarts the grace period of a delete that arrives late, or whose writer had a slow clock. Other
 * replicas may still have the entry that it replaces. If the tombstone were purged on its original
 * schedule, they could bring that entry back.
 */
export function restartGraceIfLate(entry: Entry, now: number): Entry {
  const isNeverPurged = entry.value !== undefined && entry.expiresAt === undefined;
  const isLate = !isNeverPurged && now - graceStartOf(entry) >= HOUR_MS;
  return isLate && entry.shortTombstone !== true
    ? { ...entry, receivedAt: Math.floor(now) }
    : entry;
}

/**
 * Returns when the garbage collector must next handle an entry: the expiry time of a value, or the
 * purge time of a tombstone. Returns undefined for a value without a TTL.
 *
 * A tombstone before the horizon still gets the short grace, in case the horizon stems from a wrong
 * clock. Writes in flight and the versions of absent keys rely on that hour.
 */
export function nextGcAt(entry: Entry | EntryHeader, purgeHorizon = 0): number | undefined {
  if (hasValue(entry)) {
    return entry.expiresAt;
  }

  const isShort = entry.shortTombstone === true || isBehindHorizon(entry, purgeHorizon);
  const graceMs = isShort ? SHORT_TOMBSTONE_GRACE_MS : TOMBSTONE_GRACE_MS;
  // Rounding up to the hour makes all replicas purge together, which keeps their digests equal.
  return Math.ceil((graceStartOf(entry) + graceMs) / HOUR_MS) * HOUR_MS;
}

/** Whether a tombstone predates the purge horizon (0 for none), so all replicas have had it. */
export function isBehindHorizon(tombstone: Entry | EntryHeader, purgeHorizon: number): boolean {
  return purgeHorizon > 0 && graceStartOf(tombstone) <= purgeHorizon;
}

function graceStartOf({ version, expiresAt, receivedAt }: Entry | EntryHeader): number {
  return receivedAt ?? expiresAt ?? versionTime(version);
}

/** Whether an entry is a value that has expired, or a tombstone that has outlived its grace. */
export function isDueForGc(entry: Entry | EntryHeader, now: number, purgeHorizon = 0): boolean {
  const gcAt = nextGcAt(entry, purgeHorizon);
  return gcAt !== undefined && gcAt <= now;
}

/**
 * Whether an entry that expires at `expiresAt` may leave a short tombstone. That is safe only if no
 * older value can outlive it: it must replace either nothing, or an entry that has a short
 * tombstone itself and expires no later.
 */
export function allowsShortTombstone(
  expiresAt: number | undefined,
  replaced: Entry | EntryHeader | undefined,
): boolean {
  if (expiresAt === undefined) {
    return false;
  }
  if (replaced === undefined) {
    return true;
  }

  const expiresNoLater = replaced.expiresAt !== undefined && replaced.expiresAt <= expiresAt;
  return replaced.shortTombstone === true && expiresNoLater;
}
