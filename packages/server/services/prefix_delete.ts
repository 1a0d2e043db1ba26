// Deleting all keys with a prefix, for `DELETE /kv`, the embedded node and FLUSHDB. It lists the
// keys, and deletes them page by page.
//
// A writer can add keys faster than they are deleted, and the delete must still end. It cannot skip
// the keys that seem new, because a clock that is ahead would then save an old one. Instead:
//
// - The list stops at the key that was the last one at the start. That leaves out appended keys.
// - The list runs ahead of the deletes, which are much slower, and so passes a writer in between.
// - If the keys still outgrow the list, the delete fails: see `scanToEnd`.
import {
  compareKeys,
  BulkWrite,
  checkLevel,
  type DeletePrefixOptions,
  invalidArgument,
  PACED_TIMEOUT_MS,
  rethrowUnapplied,
} from "@dnd/api";
import type { Task, TaskList } from "@dnd/async";
import { type Operation, strictLevel } from "@dnd/replication";
import type { Core } from "../core/core.ts";
import { startBulkDelete } from "./audit.ts";
import { type Origin, runBulkBatch } from "./bulk_batch.ts";
import { scanEntries, scanToEnd } from "./list.ts";

/** How far the list runs ahead of the deletes: about 100,000 short keys. Deletes share this. */
const MAX_LISTED_BYTES = 8 * 1024 * 1024;

/** The memory that a listed key takes, besides its characters. */
const KEY_OVERHEAD_BYTES = 48;

interface Options extends Omit<DeletePrefixOptions, "onProgress">, Origin {
  /** Called before a page is deleted. If it throws, the delete ends with that error. */
  beforePage?: (() => void) | undefined;
}

interface PageOptions extends Options {
  /** The task that shows the progress. */
  kind: "delete" | "flush";
  /** Keys to leave alone. */
  except?: ReadonlySet<string> | undefined;
  /** Called with the number of keys that each step has deleted. */
  onDeleted: (count: number) => void;
  /** Receives the result of every delete. */
  bulkWrite?: BulkWrite;
}

/**
 * Deletes all keys with a prefix, and records that in the log. After each page, it yields the
 * number of keys deleted so far. `timeoutMs` applies to each step.
 *
 * @throws {DndError} `invalid-argument` if the prefix is empty, or the error of a failed step, with
 *   the outcome of the whole delete
 */
export async function* deletePrefix(
  core: Core,
  prefix: string,
  { caller, ...options }: Options & { caller: string },
): AsyncGenerator<number, void> {
  // A JavaScript caller may pass undefined by mistake, which must not delete every key.
  if (typeof prefix !== "string" || prefix === "") {
    throw invalidArgument("Cannot delete by prefix: the prefix must not be empty");
  }
  checkLevel(options.w);

  const audited = { operation: "A prefix delete", prefixes: [prefix], caller };
  const record = startBulkDelete(core, audited);
  const { onDeleted } = record;
  const bulkWrite = new BulkWrite();
  let outcome: "completed" | "failed" = "failed";
  try {
    yield* deletePages(core, prefix, { ...options, kind: "delete", onDeleted, bulkWrite });
    outcome = "completed";
  } catch (error) {
    throw bulkWrite.wrapError(error);
  } finally {
    record.end(outcome);
  }
}

/** Runs a prefix delete to its end, and returns the number of deleted keys. */
export async function finishDelete(
  progress: AsyncIterable<number>,
  onProgress?: (deleted: number) => void,
): Promise<number> {
  let deletedCount = 0;
  for await (deletedCount of progress) {
    onProgress?.(deletedCount);
  }
  return deletedCount;
}

/**
 * The steps of {@linkcode deletePrefix}, for a caller that keeps its own record.
 *
 * @throws {DndError} the error of a failed step. It is `not-applied` unless a delete is in doubt.
 */
export async function* deletePages(
  core: Core,
  prefix: string,
  { kind, except, beforePage, onDeleted, bulkWrite, ...options }: PageOptions,
): AsyncGenerator<number, void> {
  using task = core.tasks.start(kind, 0);
  let deletedCount = 0;
  const countDeleted = (count: number) => {
    deletedCount += count;
    onDeleted(count);
  };

  for await (const keys of readAhead(listKeys(core, prefix, task, options), core.tasks)) {
    const deletes = keys
      .filter((key) => except?.has(key) !== true)
      .map((key): Operation => ({ op: "delete", key }));
    if (deletes.length === 0) {
      continue;
    }

    beforePage?.();
    const countBefore = deletedCount;
    const results = await runBulkBatch(core, deletes, { ...options, onDeleted: countDeleted });
    const errors = results.map(({ error }) => error);
    bulkWrite?.record(errors);
    task.advance(keys.length);

    const failures = errors.filter((error) => error !== undefined);
    const failure = failures.find(({ outcome }) => outcome !== "not-applied") ?? failures[0];
    if (failure === undefined || deletedCount > countBefore) {
      yield deletedCount;
    }
    if (failure !== undefined) {
      throw failure;
    }
  }
}

/** Yields pages with at least every key that had the prefix at the start. */
async function* listKeys(
  core: Core,
  prefix: string,
  task: Task,
  { w, client, signal, timeoutMs = PACED_TIMEOUT_MS }: Options,
): AsyncGenerator<string[], void> {
  // A weaker list could miss keys that were written at this level, and they would survive.
  const options = { r: strictLevel(w), repairsDeletes: true, client, signal, timeoutMs };
  let lastKey: string | undefined;
  let pageCount = 0;

  try {
    for await (const entries of scanToEnd(core, prefix, task, options)) {
      yield entries.map(({ key }) => key);

      // Look for the last key only now, because most prefixes have a single page.
      if (++pageCount === 2) {
        const backwards = { ...options, reverse: true, limit: 1, priority: "paced" } as const;
        const last = await scanEntries(core, prefix, backwards).next();
        lastKey = last.value?.entries[0]?.key ?? prefix;
      }
      if (lastKey !== undefined && compareKeys(entries.at(-1)?.key ?? "", lastKey) >= 0) {
        return;
      }
    }
  } catch (error) {
    if (error === signal?.reason) {
      throw error;
    }
    // A list deletes nothing, even if it has timed out, so the client may turn to another node.
    rethrowUnapplied(error);
  }
}

/** Yields the same pages, but reads as many as fit in memory before it yields the first. */
async function* readAhead(
  pages: AsyncIterable<string[]>,
  tasks: TaskList,
): AsyncGenerator<string[], void> {
  const listed: string[][] = [];
  let bytes = 0;

  for await (const keys of pages) {
    listed.push(keys);
    bytes += keys.reduce((sum, key) => sum + key.length + KEY_OVERHEAD_BYTES, 0);
    const deletes = tasks.running.filter(({ kind }) => kind === "delete" || kind === "flush");
    if (bytes > MAX_LISTED_BYTES / deletes.length) {
      yield* listed.splice(0);
      bytes = 0;
    }
  }
  yield* listed;
}
