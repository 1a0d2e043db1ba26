// A list in the function of `transact()`: the stored keys of a range, with the function's own
// writes in place of what they replace. Unlike a page, it is never short, so a caller that looks
// only at its items cannot take a part of the range for the whole.
import {
  checkLimit,
  checkOptions,
  compareKeys,
  invalidArgument,
  type OptionTypes,
  type Page,
  type TransactionListOptions,
} from "@dnd/api";
import type { RawItem } from "./own_writes.ts";

/** The keys to list, and their order. */
export type Range = Omit<TransactionListOptions, "cursor" | "raw">;

interface Sources {
  writtenKeys: ReadonlySet<string>;
  listStored: (range: Range) => AsyncIterable<RawItem>;
  /** Returns a written key's state after the writes so far. */
  readOwn: (key: string) => Promise<RawItem | undefined>;
}

const OPTION_TYPES: OptionTypes<TransactionListOptions> = {
  prefix: "a string",
  start: "a string",
  end: "a string",
  reverse: "a boolean",
  values: "a boolean",
  raw: "a boolean",
  limit: "a number",
  cursor: "a string",
};

/** A cursor is this mark and the last key. The mark tells it from the cursor of `list()`. */
const CURSOR_MARK = "after:";

/** @throws {DndError} `invalid-argument` */
export function checkListOptions(options: TransactionListOptions, protection: unknown): void {
  const guard = (protection as { guard?: unknown } | undefined)?.guard;
  if (typeof guard !== "string") {
    throw invalidArgument(
      "Cannot list in transact() without a guard, the key that stands for the range. Pass the " +
        'same one wherever the range is listed, as in tx.list({ prefix }, { guard: "guards/7" })',
    );
  }
  checkOptions("the guard of tx.list()", protection, { guard: "a string" });
  checkOptions("tx.list()", options ?? null, OPTION_TYPES);
  checkLimit(options.limit ?? Infinity);

  // The commit creates an absent guard, which later lists would take for an item.
  if (contains(options, guard)) {
    throw invalidArgument(
      `Cannot list with the guard ${JSON.stringify(guard)}, because it would be listed itself. ` +
        "Choose a key outside the range",
    );
  }

  if (options.cursor?.startsWith(CURSOR_MARK) === false) {
    const shown = JSON.stringify(options.cursor);
    throw invalidArgument(`Invalid cursor ${shown}: expected that of an earlier tx.list()`);
  }
}

export async function listWithOwnWrites(
  options: TransactionListOptions,
  { writtenKeys, listStored, readOwn }: Sources,
): Promise<Pick<Page<Uint8Array>, "items" | "cursor">> {
  const { prefix = "", reverse = false, values, limit = Infinity, cursor } = options;
  const after = cursor?.slice(CURSOR_MARK.length);
  const compare = (a: string, b: string) => (reverse ? compareKeys(b, a) : compareKeys(a, b));
  const isInRange = (key: string) =>
    contains(options, key) && (after === undefined || compare(key, after) > 0);

  const ownKeys = [...writtenKeys].filter(isInRange);
  const ownItems = await Promise.all(ownKeys.map(readOwn));
  const items = ownItems.filter((item) => item !== undefined);

  // One key more than the limit shows that the range goes on. The cursor's own key is listed again.
  const storedLimit = limit + 1 + ownKeys.length + (after === undefined ? 0 : 1);
  const start = reverse ? options.start : (after ?? options.start);
  const end = reverse ? (after ?? options.end) : options.end;
  for await (const item of listStored({
    prefix,
    start,
    end,
    reverse,
    values,
    limit: storedLimit,
  })) {
    if (isInRange(item.key) && !writtenKeys.has(item.key)) {
      items.push(item);
    }
  }

  items.sort((a, b) => compare(a.key, b.key));
  const last = items.length > limit ? items[limit - 1] : undefined;
  return { items: items.slice(0, limit), ...(last && { cursor: CURSOR_MARK + last.key }) };
}

/** Returns whether a key lies in a range. */
export function contains({ prefix = "", start = "", end }: Range, key: string): boolean {
  return (
    key.startsWith(prefix) &&
    compareKeys(key, start) >= 0 &&
    (end === undefined || compareKeys(key, end) < 0)
  );
}
