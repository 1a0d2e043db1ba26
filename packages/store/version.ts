// A version is a string of 19 characters: eleven digits of time in base 36, in 1/1024 ms since 1970,
// then eight of its writer. So `a > b` compares two, in any language and in any database.
const TIME_DIGITS = 11;
const WRITER_DIGITS = 8;
const FORM = /^[0-9a-z]{19}$/;
const LATEST = toDigits(Date.UTC(2200, 0) * 1024, TIME_DIGITS);

/** Random for each process, so that nothing is issued twice, and greater each time: so versions of the same moment are in order. */
let writer = Math.random() * 36 ** WRITER_DIGITS;

/**
 * A version for a write: the present time, or one more than the version that it replaces if that is later. So a node
 * can always overwrite what it holds, whatever the clocks say.
 *
 * @param now milliseconds since 1970
 * @param replaced the version that is replaced, if there is one
 */
export function nextVersion(now: number, replaced = ""): string {
  const time = toDigits(now * 1024, TIME_DIGITS);
  const last = replaced.slice(0, TIME_DIGITS);
  const next = time > last ? time : toDigits(Number.parseInt(last, 36) + 1, TIME_DIGITS);
  writer = (writer + 1) % 36 ** WRITER_DIGITS;
  return next + toDigits(writer, WRITER_DIGITS);
}

/** When a version was given, in milliseconds since 1970. */
export function versionTime(version: string): number {
  return Number.parseInt(version.slice(0, TIME_DIGITS), 36) / 1024;
}

/** Whether this is a version that can be taken from outside. One of the far future would win for ever. */
export function isVersion(text: string): boolean {
  return FORM.test(text) && text < LATEST;
}

/** A whole number in base 36, with zeros in front, so that texts sort as the numbers do. */
export function toDigits(number: number, length: number): string {
  return Math.floor(number).toString(36).padStart(length, "0");
}
