// Builds Markdown in the style that Prettier produces, so that formatting leaves it unchanged.

/** Separates blocks with blank lines. Empty blocks are omitted. */
export function joinBlocks(blocks: readonly string[]): string {
  return blocks.filter((block) => block !== "").join("\n\n");
}

/**
 * Replaces the generated part of a page that is otherwise written by hand.
 *
 * @throws if the page lacks the comments that mark the part
 */
export function replaceGenerated(
  page: string,
  { subject, markdown }: { subject: string; markdown: string },
): string {
  const startMarker = `<!-- Start of the generated ${subject}. Do not edit them. -->`;
  const endMarker = `<!-- End of the generated ${subject}. -->`;
  const start = page.indexOf(startMarker);
  const end = page.indexOf(endMarker);
  if (start === -1 || end < start) {
    const [title] = page.split("\n");
    throw new Error(`The page "${title}" must contain ${startMarker}, followed by ${endMarker}`);
  }

  return joinBlocks([page.slice(0, start) + startMarker, markdown, page.slice(end)]);
}

export function inlineCode(text: string): string {
  return `\`${text}\``;
}

export function codeBlock(text: string): string {
  return `\`\`\`text\n${text}\n\`\`\``;
}

/** Renders a table with aligned columns. A table without rows is an empty block. */
export function table(header: readonly string[], rows: readonly string[][]): string {
  if (rows.length === 0) {
    return "";
  }

  const body = rows.map((row) => row.map((cell) => cell.replaceAll("|", "\\|")));
  const widths = header.map((title, column) =>
    Math.max(title.length, ...body.map((row) => row[column]?.length ?? 0)),
  );
  const separator = widths.map((width) => "-".repeat(width));

  const formatRow = (cells: readonly string[]) => {
    const padded = widths.map((width, column) => (cells[column] ?? "").padEnd(width));
    return `| ${padded.join(" | ")} |`;
  };
  return [header, separator, ...body].map(formatRow).join("\n");
}
