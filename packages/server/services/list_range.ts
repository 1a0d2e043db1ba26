// Where a list begins and ends: the bounds that a user names, and the cursors between pages.
import { checkPrefix, invalidArgument, type ListOptions, MAX_KEY_BYTES } from "@dnd/api";
import { afterCommonPrefix, commonPrefixOf, type ListRequest, orderOf } from "@dnd/replication";
import { AFTER_ALL_KEYS } from "@dnd/store/replica";

/** The first characters of a cursor name its direction, and keep it from being empty. */
const CURSOR_MARKS = { forward: "_", reverse: "r_" };

/** The syntax of a cursor, or of the empty string for none, for the OpenAPI document. */
export const CURSOR_PATTERN = "^(r?_[A-Za-z0-9_-]*)?$";

/** How much of a malformed cursor an error message quotes. */
const MAX_QUOTED_LENGTH = 40;

const FIRST_SURROGATE = 0xd800;
const LAST_SURROGATE = 0xdfff;

export type RangeOptions = Pick<ListOptions, "prefix" | "start" | "end" | "reverse" | "delimiter">;

export type ListRange = Pick<ListRequest, "prefix" | "after" | "upTo" | "reverse" | "delimiter">;

/**
 * Converts a user's range to that of the replicas, which excludes its first bound and includes its
 * last one, in the order of the list.
 *
 * @throws {DndError} `invalid-argument` or `key-too-large` if no key could be such a bound
 */
export function toListRange(options: RangeOptions): ListRange {
  const { prefix = "", start = "", end, reverse = false, delimiter } = options;
  checkPrefix(prefix);
  checkPrefix(start, "start");
  checkPrefix(end, "end");
  checkPrefix(delimiter, "delimiter");

  if (reverse) {
    // An empty `after` would mean no bound. No key sorts before U+0000 either.
    const after = end === "" ? "\0" : (end ?? "");
    return { prefix, delimiter, reverse, after, upTo: start === "" ? undefined : start };
  }
  const upTo = end === undefined ? undefined : lastKeyBefore(end);
  return { prefix, delimiter, after: lastKeyBefore(start), upTo };
}

/** Returns a text that sorts before a bound, but not before any key that does. */
function lastKeyBefore(bound: string): string {
  const characters = [...bound];
  const last = characters.pop()?.codePointAt(0) ?? 0;
  if (last === 0) {
    return characters.join("");
  }
  const previous = last === LAST_SURROGATE + 1 ? FIRST_SURROGATE - 1 : last - 1;
  return characters.join("") + String.fromCodePoint(previous) + AFTER_ALL_KEYS;
}

/** Returns the part of a range that follows a key, or all the keys of a common prefix. */
export function rangeAfter(position: string, range: ListRange): ListRange {
  const isCommonPrefix = commonPrefixOf(position, range) === position;
  const after = isCommonPrefix ? afterCommonPrefix(position, range) : position;
  const isAhead = range.after === "" || orderOf(range)(after, range.after) > 0;
  return isAhead ? { ...range, after } : range;
}

/** A cursor omits the prefix, because a URL with both could exceed the 8 KiB that proxies allow. */
export function encodeCursor(position: string, { prefix, reverse }: ListRange): string {
  const mark = reverse === true ? CURSOR_MARKS.reverse : CURSOR_MARKS.forward;
  return mark + Buffer.from(position.slice(prefix.length)).toString("base64url");
}

/**
 * Returns the key or common prefix at which the previous page has ended.
 *
 * @throws {DndError} `invalid-argument` unless a list in this direction could have returned it
 */
export function decodeCursor(cursor: string, range: ListRange): string {
  const reverse = cursor.startsWith(CURSOR_MARKS.reverse);
  const suffix = Buffer.from(cursor.slice(cursor.indexOf("_") + 1), "base64url");
  const position = range.prefix + suffix.toString();

  // Both decoders skip or replace what is invalid, so compare the cursor with its own encoding.
  const isWellFormed =
    position !== "" &&
    suffix.length <= MAX_KEY_BYTES &&
    encodeCursor(position, { ...range, reverse }) === cursor;
  if (!isWellFormed) {
    throw invalidArgument(
      `Invalid cursor ${JSON.stringify(cursor.slice(0, MAX_QUOTED_LENGTH))}: ` +
        "pass the cursor of the previous page, or omit it for the first page",
    );
  }
  if (reverse !== (range.reverse === true)) {
    throw invalidArgument(
      `Invalid cursor: it is from a list with reverse=${reverse}. Keep the direction of that list`,
    );
  }
  return position;
}
