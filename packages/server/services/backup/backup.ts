// Export and import of entries as NDJSON.
import {
  addImportFailure,
  bytesToText,
  checkLevel,
  checkPrefix,
  DndError,
  type ExportLine,
  type ExportOptions,
  ExportVerifier,
  hasCode,
  type ImportOptions,
  type ImportResult,
  invalidArgument,
  TEXT_TYPE,
  withImportProgress,
  writeEtag,
} from "@dnd/api";
import { nextIteration, SLICE_ENTRIES } from "@dnd/async";
import type { Entry, ListedEntry } from "@dnd/protocol";
import { needsQuorum, strictLevel, type NetworkClient, type Operation } from "@dnd/replication";
import { checkTtl } from "@dnd/store/replica";
import { z } from "zod";
import type { Core } from "../../core/core.ts";
import { runBulkBatch } from "../bulk_batch.ts";
import { toDndError } from "../errors.ts";
import { requestFor, requireCluster } from "../execute.ts";
import { toItem } from "../item.ts";
import { scanToEnd } from "../list.ts";
import { exportEntrySchema, parseImportLine } from "./import_line.ts";

/**
 * A batch of large values ends at this size, before it has the lines of a whole slice. Its copies
 * for all replicas must cross a slow link within the timeout.
 */
const MAX_BATCH_CHARACTERS = 1024 * 1024;

/** Refuses an entry that would expire at once, and take the key's current value with it. */
const EXPIRED = invalidArgument("Cannot import an entry that has expired");

/** Any line of an export: an entry, the header, the trailer or a failure. */
export const exportLineSchema = z.union([
  exportEntrySchema,
  z.strictObject({ dnd: z.literal("export"), format: z.int() }),
  z.strictObject({ dnd: z.literal("end"), entries: z.int(), checksum: z.string() }),
  z.strictObject({ dnd: z.literal("error"), code: z.string(), detail: z.string() }),
]);

/**
 * Yields a line for each entry with a key prefix, and then, except at `one`, the lines that keep
 * concurrent transactions whole. `timeoutMs` applies to each page of entries.
 *
 * @throws {DndError} `quorum-unavailable`, `timeout`, `not-ready`, `invalid-argument`
 */
export async function* exportLines(
  core: Core,
  { prefix = "", ...options }: ExportOptions & { client?: NetworkClient | undefined },
): AsyncGenerator<ExportLine, void> {
  checkLevel(options.r);
  checkPrefix(prefix);
  const r = strictLevel(options.r);
  await requireCluster(core, requestFor(options));
  const { signal = new AbortController().signal } = options;
  using journal = needsQuorum(r) ? core.replicator.exportJournal({ prefix, signal }) : undefined;
  using task = core.tasks.start("export", 0);

  try {
    await journal?.follow();
    const pages = scanToEnd(core, prefix, task, { ...options, r, values: true });
    for await (const entries of pages) {
      yield* await core.pacer.run(async () => entries.map(toExportLine), options);
      task.advance(entries.length);
      await journal?.follow();
    }
    for await (const entry of journal?.corrections() ?? []) {
      yield* toCorrectionLines(entry);
    }

    // An export at `one` may be stale, and must not hide that the backups have stopped.
    if (prefix === "" && needsQuorum(r)) {
      core.lastBackupAt.set("export", core.map.clock.now());
    }
  } catch (cause) {
    signal.throwIfAborted();
    // The journal's own error already has the advice.
    const lacksAdvice = hasCode(cause, "quorum-unavailable") && !String(cause).includes("r=one");
    if (r === "quorum" && lacksAdvice) {
      const message =
        `Cannot export: ${(cause as DndError).message}. Try another node, or rescue what is left with r=one ` +
        "(--consistency one), which may miss writes and deletes";
      throw new DndError("quorum-unavailable", message, { cause });
    }
    throw cause;
  }
}

function* toCorrectionLines(entry: Entry): Generator<ExportLine, void> {
  // An import skips an entry that has expired by then, which must not leave the key's earlier line.
  if (entry.value === undefined || entry.expiresAt !== undefined) {
    yield { key: entry.key, encoding: "utf8", value: "", contentType: TEXT_TYPE, deleted: true };
  }
  if (entry.value !== undefined) {
    yield toExportLine(entry);
  }
}

function toExportLine(entry: Entry | ListedEntry): ExportLine {
  const { key, version, contentType, expiresAt } = toItem(entry);
  const { encoding, value } = bytesToText(entry.value ?? new Uint8Array());

  const line: ExportLine = { key, encoding, value, contentType };
  if (expiresAt !== undefined) {
    line.expires = new Date(expiresAt).toISOString();
  }
  line.etag = writeEtag(version);
  return line;
}

interface ImportHooks {
  /** Throws if the caller may not write an entry. */
  authorize?: (operation: Operation) => void;
  /** Receives the statuses of the entries, as each batch of them has been written. */
  onBatch?: (results: readonly { status: number }[]) => void;
}

/**
 * Stores the lines of an export as new writes, in batches. A line that is invalid or cannot be
 * stored is listed in the result and does not stop the import. The import slows down while the
 * node is overloaded. `timeoutMs` applies to each batch.
 *
 * The last line of a key wins, which in an export has its newest state.
 *
 * The exported versions are ignored, because they would lose to the writes and deletes that a
 * restore is meant to undo. At `quorum`, each line supersedes the newest version in a quorum, and a
 * node that reaches none stores nothing that could overwrite the majority's writes later.
 *
 * @param lines has an error in place of a line that was unreadable
 * @throws {DndError} `invalid-argument` if the export is truncated or damaged
 */
export async function importLines(
  core: Core,
  lines: AsyncIterable<string | DndError> | Iterable<string>,
  { w = "quorum", authorize, onBatch, ...options }: ImportOptions & ImportHooks = {},
): Promise<ImportResult> {
  checkLevel(w);
  await requireCluster(core, requestFor(options));
  const result: ImportResult = { imported: 0, failed: [] };
  const verifier = new ExportVerifier();
  let batch: (Operation & { lineNumber: number })[] = [];
  let batchFailures: ImportResult["failed"] = [];
  let batchCharacters = 0;
  let batchLines = 0;
  // The length of a stream is unknown, so the task has no total.
  using task = core.tasks.start("import", 0);

  const recordFailure = (lineNumber: number, { code, message, outcome }: DndError) => {
    batchFailures.push({ line: lineNumber, code, detail: message, outcome });
  };

  const writeBatch = async () => {
    options.signal?.throwIfAborted();
    const check = (operation: Operation) => checkExpiry(core, operation);
    const results = await runBulkBatch(core, batch, { ...options, w, check });
    for (const [index, { lineNumber }] of batch.entries()) {
      const error = results[index]?.error;
      if (error === undefined) {
        result.imported++;
      } else if (error === EXPIRED) {
        result.skipped = (result.skipped ?? 0) + 1;
      } else {
        recordFailure(lineNumber, error);
      }
    }
    for (const failure of batchFailures.sort((a, b) => a.line - b.line)) {
      addImportFailure(result, failure);
      core.failures.recordIfRefusal({ code: failure.code, message: failure.detail });
    }

    onBatch?.(results);
    task.advance(batch.length);
    batch = [];
    batchFailures = [];
    batchCharacters = 0;
    batchLines = 0;
    // A batch of invalid or blank lines performs no I/O. Yield, or a long series of such batches
    // would block the event loop.
    await nextIteration();
  };

  let lineNumber = 0;
  const readLine = (text: string | DndError) => {
    if (verifier.read(text instanceof DndError ? undefined : text) !== "entry") {
      return;
    }
    if (text instanceof DndError) {
      recordFailure(lineNumber, text);
      return;
    }

    try {
      const { expiresAt, deleted, ...content } = parseImportLine(text, core.settings.maxValueBytes);
      const operation: Operation = deleted
        ? { op: "delete", key: content.key }
        : { op: "put", absoluteExpiry: expiresAt, ...content };
      authorize?.(operation);
      batch.push({ ...operation, lineNumber });
    } catch (error) {
      recordFailure(lineNumber, toDndError(error));
    }
  };

  try {
    for await (const text of lines) {
      lineNumber++;
      readLine(text);

      batchLines++;
      batchCharacters += typeof text === "string" ? text.length : 0;
      if (batchLines >= SLICE_ENTRIES || batchCharacters >= MAX_BATCH_CHARACTERS) {
        await writeBatch();
      }
    }

    verifier.end();
    await writeBatch();
    return result;
  } catch (error) {
    throw withImportProgress(error, result);
  }
}

/** @throws {DndError} `EXPIRED`, or `invalid-value` if the expiry time is too far away */
function checkExpiry({ map }: Core, operation: Operation): void {
  if (operation.op !== "put" || operation.absoluteExpiry === undefined) {
    return;
  }

  const ttlMs = operation.absoluteExpiry - map.clock.now();
  if (ttlMs <= 0) {
    throw EXPIRED;
  }
  checkTtl(ttlMs);
}
