// Reads, verifies and filters the input of `dnd import`, without a node.
import type { Readable } from "node:stream";
import {
  addImportFailure,
  decodeText,
  ExportVerifier,
  findJsonError,
  type ImportResult,
  invalidArgument,
  scanJson,
  splitLines,
} from "@dnd/api";
import type { Progress } from "../output/progress.ts";

/** Turns indented entries, arrays and the pages of a list into one entry per line. */
const JQ_COMMAND = "jq -c '[.] | flatten[] | (.items // [.])[]'";

const EXAMPLE_ENTRY = '{"key": "user/1", "encoding": "json", "value": {"name": "Jack"}}';

/** The first bytes of the formats in which a backup is commonly compressed, read as Latin-1. */
const COMPRESSIONS = [
  { magic: "\x1f\x8b", command: "gzip -dc" },
  { magic: "\x28\xb5\x2f\xfd", command: "zstd -dc" },
  { magic: "\xfd7zXZ", command: "xz -dc" },
  { magic: "BZh", command: "bzip2 -dc" },
  { magic: "PK\x03\x04", command: "unzip -p" },
];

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

  // Read one character for each byte, because the stream would silently replace invalid UTF-8.
  for await (const rawLine of splitLines(input.setEncoding("latin1"))) {
    const bytes = Buffer.from(rawLine, "latin1");
    lineNumber++;
    progress.add(bytes.length + 1);

    if (lineNumber === 1) {
      checkUncompressed(rawLine);
    }
    const line = decodeText(bytes, `Cannot import: line ${lineNumber}`).trim();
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

/** Compressed input would otherwise be reported as text in the wrong encoding. */
function checkUncompressed(start: string): void {
  const compression = COMPRESSIONS.find(({ magic }) => start.startsWith(magic));
  if (compression !== undefined) {
    throw invalidArgument(
      `Cannot import: the input is compressed. Run: ${compression.command} <file> | dnd import`,
    );
  }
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
