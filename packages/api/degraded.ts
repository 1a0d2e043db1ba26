// Tells an application of its degraded answers. An adapter's host never looks at the mark, and a
// result that cannot carry it, such as the value of `get()`, is refused unless a level was named.
import { DndError } from "./errors.ts";
import type { Degradable, Item } from "./results.ts";

const WARNING_INTERVAL_MS = 60_000;

/** An answer that has come from less than a majority of the replicas. */
export interface DegradedAnswer {
  /** `get` includes `entry()`, `list` is one page, and `watch` is the initial keys of a watch. */
  op: "get" | "put" | "delete" | "list" | "watch";
  /** Absent for a list or a watch. */
  key?: string;
}

/** The option that `createClient()` and `createNode()` share. */
export interface DegradedOptions {
  /**
   * Is called for each degraded answer, before its caller gets it. That includes an absent key,
   * each operation of a batch, and the calls of adapters. An error that it throws is logged, and
   * does not fail the call. Default: a warning, at most once a minute.
   */
  onDegraded?: ((answer: DegradedAnswer) => unknown) | undefined;
}

/**
 * Returns the error for a degraded answer whose result could not say so.
 *
 * @param alternative the method whose result has the mark
 */
export function unmarkedAnswerError(subject: string, alternative: "entry" | "list"): DndError {
  const message =
    `${subject}no majority of the replicas is reachable, so the answer may be stale. To accept ` +
    `that, pass r: "prefer-quorum", or use ${alternative}(), whose result says degraded`;
  return new DndError("quorum-unavailable", message);
}

/**
 * Yields the items of `entries()`, and marks those of a degraded page.
 *
 * @throws {DndError} `quorum-unavailable` at the end if a page was degraded, but had no item to say
 * so, unless the caller has named a level
 */
export async function* markedItems<T>(
  pages: AsyncIterable<Degradable & { items: Item<T>[] }>,
  { namesLevel }: { namesLevel: boolean },
): AsyncGenerator<Item<T>, void> {
  let isDegraded = false;
  let hasSaidSo = false;
  for await (const { items, degraded } of pages) {
    isDegraded ||= degraded === true;
    hasSaidSo ||= degraded === true && items.length > 0;
    yield* degraded === true ? items.map((item) => ({ ...item, degraded })) : items;
  }

  if (isDegraded && !hasSaidSo && !namesLevel) {
    throw unmarkedAnswerError("Cannot list keys: ", "list");
  }
}

/** Returns the function to call for each degraded answer. It never throws. */
export function createDegradedReporter(
  { onDegraded }: DegradedOptions,
  warn: (message: string) => void = (message) => console.warn(message),
): (answer: DegradedAnswer) => void {
  if (onDegraded !== undefined) {
    const report = async (answer: DegradedAnswer) => await onDegraded(answer);
    return (answer) =>
      void report(answer).catch((error: unknown) => {
        warn(`The onDegraded callback of dnd has failed: ${String(error)}`);
      });
  }

  let warnedAt = -Infinity;
  return ({ op }) => {
    // The absolute value keeps a clock that is set back from silencing the warning.
    if (Math.abs(Date.now() - warnedAt) >= WARNING_INTERVAL_MS) {
      warnedAt = Date.now();
      // Leave out the key, which may be a secret such as a session id.
      warn(
        `dnd has given a degraded answer to a ${op}: no majority of the replicas was reachable, ` +
          "so reads may be stale, and writes are on fewer disks. To handle each such answer, set " +
          'onDegraded. To get an error instead, set consistency to "quorum"',
      );
    }
  };
}
