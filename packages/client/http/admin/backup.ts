import {
  addImportFailure,
  BulkWrite,
  DndError,
  type ExportLine,
  type ExportOptions,
  ExportVerifier,
  type ImportOptions,
  type ImportResult,
  type ImportSource,
  PACED_TIMEOUT_MS,
  parseExportFailure,
  readImportLines,
  splitLines,
  withImportProgress,
} from "@dnd/api";
import { Backoff } from "@dnd/async";
import { decodeObject } from "../decode.ts";
import { withQuery } from "../paths.ts";
import { bulkOptions } from "../request.ts";
import { streamBytes, toText } from "../stream.ts";
import type { Transport } from "../transport.ts";

// An import is sent in chunks, because not every `fetch` can stream a request body and a single
// large request would outlast its timeout.
const MAX_CHUNK_LINES = 1000;

/** The default limit of nginx on a request body. */
const MAX_CHUNK_BYTES = 2 ** 20;

/** An overloaded node slows down within a chunk, so a chunk needs more time than other calls. */
const MIN_CHUNK_TIMEOUT_MS = 120_000;

const INVALID_EXPORT_MESSAGE = "Cannot export: the response is truncated or malformed. Try again";

type Failure = ImportResult["failed"][number];

/** Streams the entries of `GET /export`. */
export async function* exportEntries(
  transport: Transport,
  options: ExportOptions,
): AsyncGenerator<ExportLine, void> {
  const defaultTimeoutMs = Math.max(transport.defaultTimeoutMs, PACED_TIMEOUT_MS);
  const { prefix, r, signal, timeoutMs = defaultTimeoutMs } = options;
  const path = withQuery("/export", { prefix, r });
  const request = {
    action: "export",
    method: "GET",
    isWrite: false,
    path,
    signal,
    timeoutMs,
    ...bulkOptions(options),
  };
  const verifier = new ExportVerifier();
  let hasTrailer = false;

  const chunks = toText(streamBytes(transport, request));
  for await (const line of splitLines(chunks)) {
    let entry: ExportLine | undefined;
    try {
      const kind = verifier.read(line);
      hasTrailer ||= kind === "trailer";
      entry = kind === "entry" ? (JSON.parse(line) as ExportLine) : undefined;
    } catch (cause) {
      const { code = "invalid-response", detail = INVALID_EXPORT_MESSAGE } =
        parseExportFailure(line) ?? {};
      throw new DndError(code, detail, { cause });
    }

    if (entry !== undefined) {
      yield entry;
    }
  }

  // A proxy can turn an interrupted response into one that ends cleanly.
  if (!hasTrailer) {
    throw new DndError("invalid-response", INVALID_EXPORT_MESSAGE);
  }
}

/** Sends lines to `POST /import` in chunks, and combines the results. */
export async function importEntries(
  transport: Transport,
  lines: ImportSource,
  options: ImportOptions = {},
): Promise<ImportResult> {
  const total: ImportResult = { imported: 0, failed: [] };
  const bulkWrite = new BulkWrite();
  let linesSent = 0;

  for await (const chunk of splitIntoChunks(verifyLines(lines, total))) {
    const result = await importChunk(transport, chunk, { ...options, bulkWrite });
    total.imported += result.imported;
    addSkipped(total, result);
    if (result.omittedFailures !== undefined) {
      total.omittedFailures = (total.omittedFailures ?? 0) + result.omittedFailures;
    }
    for (const failure of result.failed) {
      addImportFailure(total, { ...failure, line: linesSent + failure.line });
    }
    linesSent += chunk.length;
  }

  return total;
}

/** Sends one chunk, and then again the lines that an overloaded node has rejected. */
async function importChunk(
  transport: Transport,
  chunk: readonly string[],
  { bulkWrite, ...options }: ImportOptions & { bulkWrite: BulkWrite },
): Promise<ImportResult> {
  const defaultTimeoutMs = Math.max(transport.defaultTimeoutMs, MIN_CHUNK_TIMEOUT_MS);
  const { signal, timeoutMs = defaultTimeoutMs } = options;
  const { overloadTimeoutMs } = bulkOptions(options);
  const backoff = new Backoff(overloadTimeoutMs ?? timeoutMs);
  const total: ImportResult = { imported: 0, failed: [] };
  let lines = chunk;

  while (true) {
    const request = {
      action: "import",
      method: "POST",
      path: withQuery("/import", { w: options.w ?? transport.defaultLevel }),
      headers: { "content-type": "application/x-ndjson" },
      body: lines.join("\n"),
      isWrite: true,
      signal,
      timeoutMs,
      overloadTimeoutMs,
    };
    const response = await transport.send(request).catch((error: unknown) => {
      throw bulkWrite.wrapError(error);
    });
    const result = decodeObject<ImportResult>(response, "imported");
    bulkWrite.record(result.failed, result.imported);

    const { retries, supersededCount, final } = classifyFailures(lines, result);
    total.imported += result.imported + supersededCount;
    addSkipped(total, result);
    total.omittedFailures ??= result.omittedFailures;
    total.failed.push(...final);

    const delayMs = retries.length === 0 ? undefined : backoff.nextDelayMs();
    if (delayMs === undefined) {
      total.failed.push(...retries);
      total.failed.sort((a, b) => a.line - b.line);
      return total;
    }
    await transport.sleep(delayMs, signal);

    // Lines that need no retry are sent as blank lines, which preserves the line numbers.
    const retriedLines = new Set(retries.map(({ line }) => line));
    lines = lines.map((text, index) => (retriedLines.has(index + 1) ? text : ""));
  }
}

/**
 * Decides which failed lines to send again. A rejected line must not overwrite a later line with
 * the same key. If that later line was stored, the key already has its final value, so the rejected
 * line counts as imported.
 */
function classifyFailures(
  lines: readonly string[],
  { failed, omittedFailures }: ImportResult,
): { retries: Failure[]; supersededCount: number; final: Failure[] } {
  // If the node has omitted some failures, an unlisted line may not have been stored. It is then
  // unknown which lines are superseded, so none is retried.
  if (omittedFailures !== undefined || !failed.some(isRejected)) {
    return { retries: [], supersededCount: 0, final: [...failed] };
  }

  const failureByLine = new Map(failed.map((failure) => [failure.line, failure]));
  const storedKeys = new Set<unknown>();
  const possiblyStoredKeys = new Set<unknown>();
  const result = { retries: [] as Failure[], supersededCount: 0, final: [] as Failure[] };

  for (const [index, text] of [...lines.entries()].reverse()) {
    const failure = failureByLine.get(index + 1);
    if (failure === undefined) {
      storedKeys.add(parseLine(text).key);
    } else if (!isRejected(failure)) {
      result.final.push(failure);
      if (failure.outcome !== "not-applied") {
        possiblyStoredKeys.add(parseLine(text).key);
      }
    } else if (storedKeys.has(parseLine(text).key)) {
      result.supersededCount++;
    } else if (possiblyStoredKeys.has(parseLine(text).key)) {
      result.final.push(failure);
    } else {
      result.retries.push(failure);
    }
  }
  return result;
}

function addSkipped(total: ImportResult, { skipped }: ImportResult): void {
  if (skipped !== undefined) {
    total.skipped = (total.skipped ?? 0) + skipped;
  }
}

function isRejected({ code, outcome }: Failure): boolean {
  return code === "too-many-requests" && outcome === "not-applied";
}

/** Parses a line that a node has found valid, or a blank one. */
function parseLine(text: string): Partial<ExportLine> {
  const json = text.trim();
  return json === "" ? {} : (JSON.parse(json) as ExportLine);
}

/**
 * A node never sees the whole export, so the client checks the header and trailer itself. It
 * replaces them with blank lines, which preserves line numbers.
 */
async function* verifyLines(
  source: ImportSource,
  progress: ImportResult,
): AsyncGenerator<string, void> {
  const verifier = new ExportVerifier();
  try {
    for await (const line of readImportLines(source)) {
      yield verifier.read(line) === "entry" ? line : "";
    }
    verifier.end();
  } catch (error) {
    throw withImportProgress(error, progress);
  }
}

/** Groups lines into request-sized chunks. */
async function* splitIntoChunks(lines: AsyncIterable<string>): AsyncGenerator<string[], void> {
  const encoder = new TextEncoder();
  let chunk: string[] = [];
  let chunkBytes = 0;

  for await (const line of lines) {
    const lineBytes = encoder.encode(line).length + "\n".length;

    const isFull = chunk.length >= MAX_CHUNK_LINES || chunkBytes + lineBytes > MAX_CHUNK_BYTES;
    if (isFull && chunk.length > 0) {
      yield chunk;
      chunk = [];
      chunkBytes = 0;
    }
    chunk.push(line);
    chunkBytes += lineBytes;
  }

  if (chunk.length > 0) {
    yield chunk;
  }
}
