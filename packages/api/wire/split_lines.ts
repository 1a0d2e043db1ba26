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
