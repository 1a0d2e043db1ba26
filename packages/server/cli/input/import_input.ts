// Reads, verifies and filters the input of `dnd import`, without a node.
import type { Readable } from "node:stream";
import {
  addImportFailure,
  ExportVerifier,
  findJsonError,
  type ImportResult,
  invalidArgument,
  readImportLines,
  scanJson,
} from "@dnd/api";
import type { Progress } from "../output/progress.ts";

/** Turns indented entries, arrays and the pages of a list into one entry per line. */
const JQ_COMMAND = "jq -c '[.] | flatten[] | (.items // [.])[]'";

const EXAMPLE_ENTRY = '{"key": "user/1", "encoding": "json", "value": {"name": "Jack"}}';

/**
 * Yields the entries of the input. Markers and entries without the prefix become blank lines, which
 * preserves the line numbers.
 *
 * @throws {DndError} `invalid-argument` if the input is empty, is not UTF-8, does not begin with an
 * entry or a header, or has a damaged export
 */
export async function* readEntryLines(
  input: Readable,
  { prefix, progress }: { prefix?: string | undefined; progress: Progress },
): AsyncGenerator<string, void> {
  const verifier = new ExportVerifier();
  let lineNumber = 0;
  let isEmpty = true;

  for await (const rawLine of readImportLines(input)) {
    lineNumber++;
    progress.add(Buffer.byteLength(rawLine) + 1);

    const line = rawLine.trim();
    const isEntry = verifier.read(line) === "entry";
    if (isEmpty && line !== "") {
      checkFirstLine(line, lineNumber);
      isEmpty = false;
    }
    yield isEntry && (prefix === undefined || mayHavePrefix(line, prefix)) ? line : "";
  }

  // Even the export of an empty cluster has a header and a trailer.
  if (isEmpty) {
    throw invalidArgument("Cannot import: the input is empty. Check that the export succeeded");
  }
  verifier.end();
}

/** Predicts the result of an import, apart from what a node's limits and tokens would refuse. */
export async function checkEntries(lines: AsyncIterable<string>): Promise<ImportResult> {
  // Only a dry run needs these modules, which are slow to load.
  const { checkContent, checkTtl } = await import("@dnd/store/replica");
  const { toDndError } = await import("../../services/errors.ts");
  const { parseImportLine } = await import("../../services/backup/import_line.ts");
  const result: ImportResult = { imported: 0, failed: [] };
  let lineNumber = 0;

  for await (const line of lines) {
    lineNumber++;
    if (line === "") {
      continue;
    }

    try {
      const entry = parseImportLine(line, Infinity);
      checkContent(entry);
      if (entry.expiresAt !== undefined) {
        const ttlMs = entry.expiresAt - Date.now();
        if (ttlMs <= 0) {
          result.skipped = (result.skipped ?? 0) + 1;
          continue;
        }
        checkTtl(ttlMs);
      }
      result.imported++;
    } catch (error) {
      const { code, message, outcome } = toDndError(error);
      addImportFailure(result, { line: lineNumber, code, detail: message, outcome });
    }
  }
  return result;
}

/** A line without a readable key passes, so that the import reports it instead of dropping it. */
function mayHavePrefix(line: string, prefix: string): boolean {
  const { key } = parseFields(line);
  return typeof key !== "string" || key.startsWith(prefix);
}

/** An indented array would otherwise be imported in part, as far as its lines are entries. */
function checkFirstLine(line: string, lineNumber: number): void {
  const { key, dnd, items } = parseFields(line);
  if (key !== undefined || dnd !== undefined) {
    return;
  }

  const syntaxError = findJsonError(line);
  const beginsDocument = /^\[\s*(?:[{\]]|$)|^\{$|^\{\s*"items"\s*:/.test(line);
  // The first line of a longer document is not valid by itself, which is no typo.
  const hasTypo = syntaxError !== undefined && closesDocument(line);
  if ((beginsDocument && !hasTypo) || items !== undefined) {
    throw invalidArgument(
      `Cannot import: expected one JSON entry per line, but line ${lineNumber} begins with ` +
        `${JSON.stringify(line.slice(0, 40))}. To convert an array, a page of a list or indented ` +
        `JSON, run: ${JQ_COMMAND} <file> | dnd import`,
    );
  }

  const reason =
    syntaxError === undefined ? 'has no field "key"' : `is not valid JSON: ${syntaxError}`;
  throw invalidArgument(
    `Cannot import: line ${lineNumber} ${reason}. Each line must be one entry, such as ${EXAMPLE_ENTRY}`,
  );
}

function closesDocument(line: string): boolean {
  let isClosed = false;
  scanJson(line, (start, _end, depth) => {
    isClosed ||= depth === 1 && "]}".includes(line.charAt(start));
  });
  return isClosed;
}

function parseFields(line: string): { key?: unknown; dnd?: unknown; items?: unknown } {
  try {
    return (JSON.parse(line) as object | null) ?? {};
  } catch {
    // The callers treat malformed JSON like an object without these fields.
    return {};
  }
}
