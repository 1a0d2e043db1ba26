// The checks of arguments that every implementation of `KeyValue` makes, so that all of them refuse
// the same calls with the same codes.
import { DndError, invalidArgument } from "./errors.ts";
import { MAX_KEY_BYTES } from "./limits.ts";
import type { ConsistencyLevel, Increment, PreconditionOptions, Preconditions } from "./options.ts";

/** The consistency levels that have a name, from the weakest to the strongest. */
export const LEVEL_NAMES = ["one", "prefer-quorum", "quorum", "all"] as const;

const MAX_LEVEL = 255;

/** How much of an invalid key an error message quotes. */
const MAX_QUOTED_LENGTH = 100;

/**
 * Checks that a key is well-formed text of 1 to 2,048 bytes in UTF-8.
 *
 * @throws {DndError} `invalid-key` or `key-too-large`
 */
export function checkKeyText(key: string): void {
  const isText = typeof key === "string" && key !== "" && key.isWellFormed();
  if (!isText || exceedsKeySize(key)) {
    throw new DndError(
      isText ? "key-too-large" : "invalid-key",
      `Invalid key ${quote(key)}: expected well-formed text of 1 to 2,048 bytes`,
    );
  }
}

/**
 * Checks that a key could start with a prefix, or equal the bound of a range.
 *
 * @param name what the error calls the argument
 * @throws {DndError} `invalid-argument` or `key-too-large`
 */
export function checkPrefix(prefix: string = "", name: string = "prefix"): void {
  const isText = typeof prefix === "string" && prefix.isWellFormed();
  if (!isText || exceedsKeySize(prefix)) {
    throw new DndError(
      isText ? "key-too-large" : "invalid-argument",
      `Invalid ${name} ${quote(prefix)}: expected well-formed text of at most 2,048 bytes`,
    );
  }
}

/** @throws {DndError} `invalid-argument` unless the level is absent or well-formed */
export function checkLevel(level: ConsistencyLevel = "one"): void {
  const isValid =
    typeof level === "number"
      ? Number.isInteger(level) && level >= 1 && level <= MAX_LEVEL
      : LEVEL_NAMES.includes(level);
  if (!isValid) {
    const remedy = `use ${LEVEL_NAMES.join(", ")}, or an integer from 1 to ${MAX_LEVEL}`;
    throw invalidArgument(`Cannot use the consistency level ${String(level)}: ${remedy}`);
  }
}

/** @throws {DndError} `invalid-argument` unless the `limit` of `entries()` is a number of keys */
export function checkLimit(limit: number): void {
  if (limit !== Infinity && !(Number.isInteger(limit) && limit >= 0)) {
    throw invalidArgument(`Invalid limit ${limit}: expected an integer of 0 or more`);
  }
}

/** Replaces `ifMatch: null` by `ifNoneMatch: "*"`, which implies any other `ifNoneMatch`. */
export function normalizePreconditions<T extends object>(
  options: T & PreconditionOptions,
): T & Preconditions {
  return options.ifMatch === null
    ? { ...options, ifMatch: undefined, ifNoneMatch: "*" }
    : (options as T & Preconditions);
}

/**
 * Refuses an ETag with its quotes, and a blank `ifNoneMatch`. They match no version, so
 * `ifNoneMatch` would allow any write.
 *
 * @throws {DndError} `invalid-argument`
 */
export function checkPreconditions({ ifMatch, ifNoneMatch }: Preconditions): void {
  for (const version of [ifMatch, ifNoneMatch]) {
    if (version !== undefined && (typeof version !== "string" || version.includes('"'))) {
      const remedy = "expected * or a version, as a string without quotes";
      throw invalidArgument(`Invalid precondition ${quote(version)}: ${remedy}`);
    }
  }
  if (ifNoneMatch?.trim() === "") {
    throw invalidArgument(`Invalid ifNoneMatch ${quote(ifNoneMatch)}: expected * or a version`);
  }
}

/**
 * Checks that the amount and the bounds of an increment are safe integers, where they are given,
 * and that some number is within the bounds.
 *
 * @throws {DndError} `invalid-argument`
 */
export function checkIncrement({ by, min, max }: Increment): void {
  checkInteger("by", by);
  checkInteger("min", min);
  checkInteger("max", max);
  if (min !== undefined && max !== undefined && min > max) {
    throw invalidArgument(`Invalid min ${min}: it must not be greater than max, which is ${max}`);
  }
}

function checkInteger(name: string, value: number | undefined): void {
  if (value !== undefined && !Number.isSafeInteger(value)) {
    throw invalidArgument(`Invalid ${name} ${quote(value)}: expected a safe integer`);
  }
}

/** A UTF-16 code unit takes one to three bytes, so most keys need not be encoded. */
function exceedsKeySize(text: string): boolean {
  if (text.length <= MAX_KEY_BYTES / 3) {
    return false;
  }
  return text.length > MAX_KEY_BYTES || new TextEncoder().encode(text).length > MAX_KEY_BYTES;
}

function quote(text: unknown): string {
  // Show a 64-bit id that was read from a value by its digits, because `String()` throws on it.
  const digits = (text as { rawJSON?: string } | undefined)?.rawJSON;
  const start = String(digits ?? text).slice(0, MAX_QUOTED_LENGTH);
  return typeof text === "string" ? JSON.stringify(start) : `${start} (${typeof text})`;
}
