/** Splits a stream of text into lines, without their line feeds. A line may span several chunks. */
export async function* splitLines(chunks: AsyncIterable<string>): AsyncGenerator<string, void> {
  let currentLine = "";

  for await (const chunk of chunks) {
    const [continuation = "", ...newLines] = chunk.split("\n");
    currentLine += continuation;

    for (const line of newLines) {
      yield currentLine;
      currentLine = line;
    }
  }

  if (currentLine !== "") {
    yield currentLine;
  }
}

/** Returns the lines of one item of an import, which is an entry or a text of whole lines. */
export function splitImportItem(item: object | string): string[] {
  if (typeof item !== "string") {
    return [JSON.stringify(item)];
  }

  // Escape lone surrogates, so that the node sees them. UTF-8 would replace them with U+FFFD.
  const text = item.replace(/\p{Surrogate}/gu, (unit) => JSON.stringify(unit).slice(1, -1));
  return (text.endsWith("\n") ? text.slice(0, -1) : text).split("\n");
}
