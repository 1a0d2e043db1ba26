// Turns what a caller passes to `import()` into lines. That is either a sequence of entries and
// lines, or a file that arrives in pieces, which may end anywhere.
import { invalidArgument } from "../errors.ts";
import { isBytes } from "../value/codec.ts";
import { decodeText } from "../value/text.ts";
import type { ExportLine } from "./export_format.ts";

/**
 * Entries, lines without their line feeds, or the pieces of a file, as from `createReadStream()`.
 * Bytes and the text of a Node.js stream are pieces. So are other strings, from the first that has
 * a line feed.
 */
export type ImportSource =
  Iterable<ExportLine | string | Uint8Array> | AsyncIterable<ExportLine | string | Uint8Array>;

const LINE_FEED = 0x0a;

/** The first bytes of the formats in which a backup is commonly compressed, read as Latin-1. */
const COMPRESSIONS = [
  { magic: "\x1f\x8b", command: "gzip -dc" },
  { magic: "\x28\xb5\x2f\xfd", command: "zstd -dc" },
  { magic: "\xfd7zXZ", command: "xz -dc" },
  { magic: "BZh", command: "bzip2 -dc" },
  { magic: "PK\x03\x04", command: "unzip -p" },
];
const MAX_MAGIC_BYTES = 5;

/**
 * Yields the lines of a source, without their line feeds.
 *
 * @throws {DndError} `invalid-argument` if its bytes are compressed, or are not UTF-8, or if it is
 * a Node.js stream without any
 */
export async function* readImportLines(source: ImportSource): AsyncGenerator<string, void> {
  const isFile = (source as { readableObjectMode?: boolean }).readableObjectMode === false;
  let hasPieces = isFile;
  let isEmpty = true;
  const line = new PartialLine();

  for await (const item of source) {
    isEmpty = false;
    if (isBytes(item)) {
      let start = 0;
      for (let end = item.indexOf(LINE_FEED); end !== -1; end = item.indexOf(LINE_FEED, start)) {
        yield line.add(item.subarray(start, end)).finish();
        start = end + 1;
      }
      // Copy the rest, because the source may fill the same buffer again.
      line.add(new Uint8Array(item.subarray(start)));
    } else if (typeof item === "string") {
      const parts = item.split("\n");
      hasPieces ||= parts.length > 1;
      const rest = hasPieces ? (parts.pop() as string) : "";
      for (const part of parts) {
        yield line.add(part).finish();
      }
      line.add(rest);
    } else {
      if (!line.isEmpty) {
        yield line.finish();
      }
      yield line.add(JSON.stringify(item ?? null)).finish();
    }
  }

  // Even the export of an empty cluster has a header and a trailer.
  if (isFile && isEmpty) {
    throw invalidArgument("Cannot import: the input is empty. Check that the export succeeded");
  }
  if (!line.isEmpty) {
    yield line.finish();
  }
}

/** The line that is being read. Its bytes are decoded at its end, as a piece may split a letter. */
class PartialLine {
  #number = 1;
  #text = "";
  #bytes: Uint8Array[] = [];

  get isEmpty(): boolean {
    return this.#text === "" && this.#bytes.length === 0;
  }

  add(part: string | Uint8Array): this {
    if (typeof part === "string") {
      this.#text += this.#takeBytes() + part;
    } else if (part.length > 0) {
      this.#bytes.push(part);
    }
    return this;
  }

  /** Returns the line, and begins the next. */
  finish(): string {
    const text = this.#text + this.#takeBytes();
    this.#text = "";
    this.#number++;
    // Escape lone surrogates, so that the node sees them. UTF-8 would replace them with U+FFFD.
    return text.isWellFormed()
      ? text
      : text.replace(/\p{Surrogate}/gu, (unit) => JSON.stringify(unit).slice(1, -1));
  }

  #takeBytes(): string {
    if (this.#bytes.length === 0) {
      return "";
    }

    const bytes = concat(this.#bytes);
    this.#bytes = [];
    if (this.#number === 1) {
      checkUncompressed(bytes);
    }
    return decodeText(bytes, `Cannot import: line ${this.#number}`);
  }
}

function concat(parts: readonly Uint8Array[]): Uint8Array {
  if (parts.length === 1) {
    return parts[0] as Uint8Array;
  }

  const whole = new Uint8Array(parts.reduce((sum, { length }) => sum + length, 0));
  let offset = 0;
  for (const part of parts) {
    whole.set(part, offset);
    offset += part.length;
  }
  return whole;
}

/** Compressed input would otherwise be reported as text in the wrong encoding. */
function checkUncompressed(bytes: Uint8Array): void {
  const start = String.fromCharCode(...bytes.subarray(0, MAX_MAGIC_BYTES));
  const compression = COMPRESSIONS.find(({ magic }) => start.startsWith(magic));
  if (compression !== undefined) {
    throw invalidArgument(
      `Cannot import: the input is compressed. Run: ${compression.command} <file> | dnd import`,
    );
  }
}
