/**
 * Splits a stream of text into lines, without their line feeds. A line may span several chunks.
 * Characters beyond `maxLength` in a line are discarded. By default there is no limit.
 */
export async function* splitLines(
  chunks: AsyncIterable<string>,
  { maxLength = Infinity }: { maxLength?: number } = {},
): AsyncGenerator<string, void> {
  let currentLine = "";

  for await (const chunk of chunks) {
    const [continuation = "", ...newLines] = chunk.split("\n");
    currentLine += continuation.slice(0, maxLength - currentLine.length);

    for (const line of newLines) {
      yield currentLine;
      currentLine = line.slice(0, maxLength);
    }
  }

  if (currentLine !== "") {
    yield currentLine;
  }
}
