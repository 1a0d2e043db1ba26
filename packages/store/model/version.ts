// Versions order the writes of a key. `compareVersions` has that order.
//
// A *stamp* has 19 base-36 digits: 11 for the time, in 1/1024 ms since the Unix epoch, and 8 that
// identify the writer. An unconditional write has one stamp. A read-modify-write has two: the first
// stamp of the value it read, then its own. It therefore sorts directly after that value, and an
// unconditional write that supersedes the value also supersedes everything derived from it. With a
// single fresh stamp, refreshing a session on a replica that has not seen the logout yet would undo
// the logout.
//
// The result of a consensus round has three stamps, with the round's ballot in the middle, so that
// it supersedes whatever earlier rounds have proposed on top of the same value. A state may be
// proposed again under a higher ballot without having changed, so clients never see the ballot.
//
// These are the carstamps of Burke, Cheng and Lloyd, "Gryff: Unifying Consensus and Shared
// Registers", NSDI 2020, section 3. They replace Dynamo's vector clocks: of two concurrent writes
// the greater version wins, and the other is discarded.
//
// So far, versions compare as strings. That lets a write win over every update that has missed it,
// which is right if the two were concurrent. But a *degraded* write, whose coordinator could not
// reach a majority, can be hours old when it arrives, and would erase all updates since. Its
// version is therefore marked, with the lowest ballot, and competes by the last stamp alone. A
// write that degrades only after it was sent is *demoted*: the marked copy replaces the unmarked
// one.
//
// The price is that the order is not transitive. If an update has missed a write, and a degraded
// write is dated between the two, each of the three supersedes one of the others. Replicas still
// converge, because a version spreads only from a replica that has it: once one of the three has
// been replaced everywhere, the other two are ordered. Which remains depends on the order of
// arrival, so never sort versions, and never assume that a key's version grows as a string.
import { assertInvariant } from "./invariant.ts";

const TIME_DIGITS = 11;
const WRITER_DIGITS = 8;
const STAMP_LENGTH = TIME_DIGITS + WRITER_DIGITS;
const LOW_DIGITS = { count: 5, range: 36 ** 5 };
const TICKS_PER_MS = 1024;
const WRITER_ID_COUNT = 36 ** WRITER_DIGITS;
const VERSION_PATTERN = /^(?:[0-9a-z]{19}){1,3}$/;
const DEGRADED_MARK = "0".repeat(STAMP_LENGTH);
const MAX_TIME = toSortableDigits(Date.UTC(2200, 0) * TICKS_PER_MS, TIME_DIGITS);

/**
 * Starts at a random value, so that processes are unlikely to create the same stamp. It increases
 * with every stamp, which orders the stamps that one process creates within the same tick.
 */
let writerId = Math.random() * WRITER_ID_COUNT;

/**
 * Draws a new writer id, as a new process would, so that the seed of a simulation determines its
 * versions. Never call this while a store is open: stamps could repeat, or sort out of order.
 *
 * @param random returns a number from 0 to less than 1, like `Math.random`
 */
export function resetWriterId(random: () => number): void {
  writerId = random() * WRITER_ID_COUNT;
}

/**
 * Compares two versions of one key, as replicas store them. An empty string stands for an absent
 * key, and precedes every version.
 *
 * @returns a positive number if `a` supersedes `b`, a negative one if `b` supersedes `a`, and 0 if
 *   they are equal
 */
export function compareVersions(a: string, b: string): number {
  if (isMarkedDegraded(a) === isMarkedDegraded(b)) {
    return compareStrings(a, b);
  }
  // Equal last stamps belong to copies of one write, of which the unmarked one wins.
  return compareStrings(lastStamp(a), lastStamp(b)) || (isMarkedDegraded(a) ? -1 : 1);
}

/** Marks the version of an unconditional write as degraded. Clients do not see the mark. */
export function markDegraded(version: string): string {
  return withBallot(version, DEGRADED_MARK);
}

export function isMarkedDegraded(version: string): boolean {
  return version.startsWith(DEGRADED_MARK, STAMP_LENGTH);
}

/**
 * Returns the version for an unconditional write. It is greater than the replaced version and than
 * every version derived from it, even if the local clock is behind.
 *
 * @param now milliseconds since the Unix epoch
 * @param replaced the version being replaced, if any
 */
export function nextVersion(now: number, replaced?: string): string {
  const previousStamp = replaced ? firstStamp(replaced) : undefined;
  const version = stampAfter(previousStamp, now);
  assertInvariant(
    compareVersions(version, replaced ?? "") > 0,
    "a write supersedes the version that it replaces",
  );
  return version;
}

/**
 * Returns the version for an unconditional write whose client has chosen its time. Unlike the other
 * versions, it is the same on every node that creates it.
 *
 * @param timestamp whole microseconds since the Unix epoch
 * @param hash of the content, so that two different writes do not share a version
 */
export function versionAt(timestamp: number, hash: number): string {
  // Convert the fraction separately, because the whole product would not be a safe integer.
  const fraction = ((timestamp % 1000) * TICKS_PER_MS) / 1000;
  const ticks = Math.floor(timestamp / 1000) * TICKS_PER_MS + Math.floor(fraction);
  return (
    toSortableDigits(ticks, TIME_DIGITS) + toSortableDigits(hash % WRITER_ID_COUNT, WRITER_DIGITS)
  );
}

/**
 * Returns the version for a read-modify-write. It is greater than `base`, and less than every
 * unconditional write that is greater than `base`. It inherits the ballot of `base`, if there is
 * one.
 *
 * @param now milliseconds since the Unix epoch
 * @param base the version of the value that was read
 */
export function derivedVersion(now: number, base: string): string {
  const version = firstStamp(base) + ballotOf(base) + stampAfter(lastStamp(base), now);
  assertInvariant(
    compareVersions(version, base) > 0,
    "an update supersedes the version that it has read",
  );
  return version;
}

/** Returns the ballot of the round that has proposed a version, or else an empty string. */
export function ballotOf(version: string): string {
  return hasBallot(version) && !isMarkedDegraded(version) ? secondStamp(version) : "";
}

/** Returns the version of the same state when it is proposed under a ballot, which is a stamp. */
export function withBallot(version: string, ballot: string): string {
  return firstStamp(version) + ballot + lastStamp(version);
}

/** Returns a version as clients see it, and as `If-Match` compares it: without ballot or mark. */
export function withoutBallot(version: string): string {
  if (!hasBallot(version)) {
    return version;
  }
  const [first, last] = [firstStamp(version), lastStamp(version)];
  return first === last ? first : first + last;
}

/**
 * Returns the stamp that orders the updates of one value. An unconditional write has an empty
 * string or the mark, and so precedes them all.
 */
export function secondStamp(version: string): string {
  return version.slice(STAMP_LENGTH, 2 * STAMP_LENGTH);
}

/** Returns when a version was written, in milliseconds since the Unix epoch. */
export function versionTime(version: string): number {
  return ticksOf(lastStamp(version)) / TICKS_PER_MS;
}

/**
 * Like `versionTime`, for the first stamp. An unconditional write from then on supersedes the
 * version.
 */
export function baseTime(version: string): number {
  return versionTime(firstStamp(version));
}

/** Checks an untrusted version. Stamps from 2200 onwards are rejected, as they would always win. */
export function isVersion(text: string): boolean {
  if (!VERSION_PATTERN.test(text)) {
    return false;
  }
  for (let start = 0; start < text.length; start += STAMP_LENGTH) {
    if (text.slice(start, start + TIME_DIGITS) >= MAX_TIME) {
      return false;
    }
  }
  return true;
}

/**
 * Formats a number as a fixed number of base-36 digits, so that the strings sort like the numbers.
 *
 * @param length at least 6
 */
export function toSortableDigits(value: number, length: number): string {
  // Convert two halves. V8 formats a number beyond 31 bits with a slow floating-point loop.
  const whole = Math.floor(value);
  const high = Math.floor(whole / LOW_DIGITS.range);
  const low = (whole - high * LOW_DIGITS.range) | 0;
  return (
    high.toString(36).padStart(length - LOW_DIGITS.count, "0") +
    low.toString(36).padStart(LOW_DIGITS.count, "0")
  );
}

function stampAfter(previousStamp: string | undefined, now: number): string {
  const earliestTicks = previousStamp === undefined ? 0 : ticksOf(previousStamp) + 1;
  const ticks = Math.max(now * TICKS_PER_MS, earliestTicks);

  writerId = (writerId + 1) % WRITER_ID_COUNT;
  return toSortableDigits(ticks, TIME_DIGITS) + toSortableDigits(writerId, WRITER_DIGITS);
}

function compareStrings(a: string, b: string): number {
  return Number(a > b) - Number(a < b);
}

function hasBallot(version: string): boolean {
  return version.length === 3 * STAMP_LENGTH;
}

/** Returns the version of the unconditional write from which a version derives. */
export function firstStamp(version: string): string {
  return version.slice(0, STAMP_LENGTH);
}

/** Returns the stamp of the write or update that has produced a version. */
export function lastStamp(version: string): string {
  return version.slice(-STAMP_LENGTH);
}

function ticksOf(stamp: string): number {
  return Number.parseInt(stamp.slice(0, TIME_DIGITS), 36);
}
