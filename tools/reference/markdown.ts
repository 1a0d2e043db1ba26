// Builds Markdown in the style that Prettier produces, so that formatting leaves it unchanged.

/** Separates blocks with blank lines. Empty blocks are omitted. */
export function joinBlocks(blocks: readonly string[]): string {
  return blocks.filter((block) => block !== "").join("\n\n");
}

export function inlineCode(text: string): string {
  return `\`${text}\``;
}

/** Links to a heading of the same page, whose id is derived as on GitHub. */
export function linkToHeading(heading: string, text: string = heading): string {
  const id = heading
    .toLowerCase()
    .replace(/[^\w\s-]/g, "")
    .replaceAll(" ", "-");
  return `[${text}](#${id})`;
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
