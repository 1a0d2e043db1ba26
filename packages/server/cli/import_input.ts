// Turns the input of `dnd import` into one line for each entry. An export has that form already. A
// list with values is a page or an array instead, which may be indented, and of any length.
//
// A streaming JSON parser would not do: it stops at the first malformed line, which an import must
// report and pass over. So this only finds where entries end, and the node validates them.
import { DndError, scanJson } from "@dnd/api";

/** A node rejects a line of this length, so the rest of such an entry need not be kept. */
const MAX_ENTRY_LENGTH = 24 * 1024 * 1024 + 1;

/** The entries are deepest in an array of pages, or of their items. */
const MAX_OPEN_ARRAYS = 2;

/** A character that can affect where an entry ends, or a run of others. */
const PIECE = /[\\"\n{}[\],]|[^\\"\n{}[\],]+/g;

const ITEMS_FIELD = /"items"\s*:\s*$/;
const CURSOR_FIELD = /"cursor"\s*:\s*"/;

/**
 * Yields the items of each page and array as lines, and any other line as it is.
 *
 * @param options.onIncomplete is called at the end if the last page had a cursor
 * @throws {DndError} `invalid-argument` if the input ends inside a JSON document
 */
export async function* readImportLines(
  chunks: AsyncIterable<string> | Iterable<string>,
  { onIncomplete }: { onIncomplete?: () => void } = {},
): AsyncGenerator<string, void> {
  const splitter = new EntrySplitter();
  for await (const chunk of chunks) {
    yield* splitter.write(chunk);
  }

  yield* splitter.end();
  if (splitter.hasMorePages) {
    onIncomplete?.();
  }
}

/** What is being read: an entry, or the fields of a page around its items. */
interface Value {
  text: string;
  /** The number of open arrays and objects. */
  depth: number;
  /** A `line` ends with its line, even if it is malformed. The others end with their last brace. */
  kind: "line" | "document" | "page";
  quoting: "none" | "string" | "escape";
}

class EntrySplitter {
  hasMorePages = false;

  /** The open arrays of entries, each with the page that it is in, if any. */
  readonly #arrays: { page?: Value }[] = [];
  #value: Value | undefined;
  #isLineBlank = true;
  /** After an entry on a line of its own, a line that opens a document is taken as damaged. */
  #isExport = false;
  readonly #lines: string[] = [];

  write(chunk: string): string[] {
    for (const piece of chunk.match(PIECE) ?? []) {
      if (this.#value === undefined) {
        this.#readBetweenValues(piece);
      } else {
        this.#readValue(this.#value, piece);
      }
      this.#isLineBlank = piece === "\n" || (this.#isLineBlank && piece.trim() === "");
    }
    return this.#lines.splice(0);
  }

  end(): string[] {
    if (this.#arrays.length > 0 || (this.#value !== undefined && this.#value.kind !== "line")) {
      const message =
        "Cannot import: the input ends inside a JSON document. If it came from a pipe, its " +
        "earlier entries may have been imported";
      throw new DndError("invalid-argument", message, { outcome: "unknown" });
    }
    return this.#value === undefined ? [] : [this.#value.text];
  }

  #readBetweenValues(piece: string): void {
    const isInArray = this.#arrays.length > 0;

    if (piece === "\n" && this.#isLineBlank && !isInArray) {
      // Blank lines count towards the line numbers of errors.
      this.#lines.push("");
    } else if (piece === "[" && !this.#isExport && this.#arrays.length < MAX_OPEN_ARRAYS) {
      this.#arrays.push({});
    } else if (piece === "]" && isInArray) {
      this.#value = this.#arrays.pop()?.page;
    } else if (piece.trim() !== "" && !(piece === "," && isInArray)) {
      this.#value = { text: "", depth: 0, kind: isInArray ? "document" : "line", quoting: "none" };
      this.#readValue(this.#value, piece);
    }
  }

  #readValue(value: Value, piece: string): void {
    if (piece === "\n") {
      value.quoting = "none";
      if (value.kind === "line" && (this.#isExport || value.text.trim() !== "{")) {
        this.#finish(value);
        return;
      }
      value.kind = value.kind === "line" ? "document" : value.kind;
    } else if (value.quoting === "escape") {
      value.quoting = "string";
    } else if (piece === '"') {
      value.quoting = value.quoting === "none" ? "string" : "none";
    } else if (value.quoting === "string") {
      value.quoting = piece === "\\" ? "escape" : "string";
    } else if (piece === "[" && this.#isBeforeItems(value)) {
      this.#arrays.push({ page: { ...value, kind: "page" } });
      this.#value = undefined;
      return;
    } else if (value.kind === "document" && value.depth === 0 && (piece === "," || piece === "]")) {
      // This element of an array is not an object.
      this.#finish(value);
      this.#readBetweenValues(piece);
      return;
    } else if (piece === "{" || piece === "[") {
      value.depth++;
    } else if (piece === "}" || piece === "]") {
      value.depth--;
    }

    value.text += piece.slice(0, MAX_ENTRY_LENGTH - value.text.length);
    if (value.kind !== "line" && piece === "}" && value.quoting === "none" && value.depth <= 0) {
      this.#finish(value);
    }
  }

  #isBeforeItems({ depth, text }: Value): boolean {
    return depth === 1 && this.#arrays.length < MAX_OPEN_ARRAYS && ITEMS_FIELD.test(text);
  }

  #finish({ kind, text }: Value): void {
    this.#value = undefined;
    this.#isExport ||= kind === "line" && text.startsWith("{");
    if (kind === "page") {
      this.hasMorePages = CURSOR_FIELD.test(text);
    } else {
      this.#lines.push(text.includes("\n") ? toOneLine(text) : text);
    }
  }
}

/** Removes the indentation. Serializing the parsed text instead would round large numbers. */
function toOneLine(text: string): string {
  try {
    JSON.parse(text);
  } catch {
    // Joining the tokens could hide the mistake, which the node is to report.
    return text.replaceAll("\n", "\t");
  }

  let line = "";
  scanJson(text, (start, end) => (line += text.slice(start, end)));
  return line;
}
