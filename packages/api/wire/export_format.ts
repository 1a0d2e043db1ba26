// NDJSON that is truncated at a line boundary is still valid NDJSON. An export therefore encloses
// its entries in two marker lines, and a reader that sees the header must also find the trailer:
//
//     {"dnd":"export","format":1}
//     {"key":"user/1", ...}
//     {"dnd":"end","entries":1}
import { DndError } from "../errors.ts";
import type { BytesAsText } from "./bytes_as_text.ts";

const FORMAT_VERSION = 1;
/** A longer line cannot be a marker, so the verifier does not parse it. */
const MAX_MARKER_LENGTH = 200;
const CHUNK_LENGTH = 65_536;

/** One entry of an export. It preserves the stored bytes exactly. */
export interface ExportLine extends BytesAsText {
  key: string;
  contentType: string;
  /** When the key expires, in RFC 3339 format. */
  expires?: string;
  /** The exported version, as an entity tag. An import assigns a new version. */
  etag?: string;
}

/**
 * Serializes entries as the text of an export file, whose truncation `import()` detects. Yields
 * chunks of whole lines. If `entries` throws, the trailer is not written.
 *
 * @example
 * ```ts
 * for await (const chunk of serializeExport(dnd.export())) {
 *   console.log(chunk);
 * }
 * ```
 */
export async function* serializeExport(
  entries: AsyncIterable<ExportLine>,
): AsyncGenerator<string, void> {
  let chunk = `${JSON.stringify({ dnd: "export", format: FORMAT_VERSION })}\n`;
  let count = 0;

  for await (const entry of entries) {
    chunk += `${JSON.stringify(entry)}\n`;
    count++;

    if (chunk.length >= CHUNK_LENGTH) {
      yield chunk;
      chunk = "";
    }
  }

  yield `${chunk}${JSON.stringify({ dnd: "end", entries: count })}\n`;
}

/**
 * Checks that every export in a sequence of lines is complete. Lines outside an export, such as
 * hand-written NDJSON, always pass. Both methods throw a {@linkcode DndError} `invalid-argument`.
 *
 * @example
 * ```ts
 * import { ExportVerifier } from "@dnd/api";
 *
 * const verifier = new ExportVerifier();
 * console.log(verifier.read('{"key":"a","value":"1"}')); // entry
 * verifier.end();
 * ```
 */
export class ExportVerifier {
  readonly #progress: { readonly imported: number };
  #isInsideExport = false;
  #entryCount = 0;

  /** @param progress the running result of an import, so that errors can say what was stored */
  constructor(progress: { readonly imported: number } = { imported: 0 }) {
    this.#progress = progress;
  }

  /** Classifies the next line. Pass undefined for a line that could not be decoded. */
  read(line: string | undefined): "header" | "entry" | "trailer" | "blank" {
    if (line?.trim() === "") {
      return "blank";
    }

    const marker = parseMarker(line);
    if (marker?.dnd === "export") {
      // In concatenated exports, the previous one must be complete.
      this.end();
      if (marker.format !== FORMAT_VERSION) {
        const format = JSON.stringify(marker.format);
        throw this.#importError(`The export has the unsupported format ${format}. Upgrade dnd`);
      }

      this.#isInsideExport = true;
      this.#entryCount = 0;
      return "header";
    }

    if (marker?.dnd === "end") {
      if (!this.#isInsideExport) {
        throw this.#truncationError("its header is missing");
      }
      if (marker.entries !== this.#entryCount) {
        const expected = JSON.stringify(marker.entries);
        throw this.#truncationError(`it has ${this.#entryCount} entries instead of ${expected}`);
      }

      this.#isInsideExport = false;
      return "trailer";
    }

    this.#entryCount++;
    return "entry";
  }

  /** Marks the end of the input, and throws if a trailer is still missing. */
  end(): void {
    if (this.#isInsideExport) {
      throw this.#truncationError(`it ends without a trailer after ${this.#entryCount} entries`);
    }
  }

  #truncationError(reason: string): DndError {
    const remedy = 'Export again, or remove the {"dnd":...} lines to import it as it is';
    return this.#importError(`The export is truncated or was edited: ${reason}. ${remedy}`);
  }

  #importError(message: string): DndError {
    const { imported } = this.#progress;
    return new DndError("invalid-argument", `${message} (${imported} entries were imported)`, {
      status: 400,
      outcome: imported > 0 ? "partial" : "not-applied",
    });
  }
}

function parseMarker(line: string | undefined): Record<string, unknown> | undefined {
  if (line === undefined || line.trim().length > MAX_MARKER_LENGTH || !line.includes('"dnd"')) {
    return undefined;
  }

  try {
    return JSON.parse(line.trim()) as Record<string, unknown>;
  } catch {
    // The import reports the line as an invalid entry.
    return undefined;
  }
}
