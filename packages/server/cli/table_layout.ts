// Fits tables into 80 columns. Nothing is truncated, because operators copy names and addresses
// from them. A table with a header is split into several that each repeat the first column, as R
// and pandas do. A cell is only wrapped if that is not enough.

const LINE_WIDTH = 80;
const COLUMN_SEPARATOR = "  ";
const CONTINUATION_INDENT = "  ";

/** The limit of the repeated column. It leaves room for the longest IPv6 address with a port. */
const MAX_KEY_WIDTH = 31;

type Row = readonly string[];

interface Column {
  index: number;
  width: number;
}

export interface TableOptions {
  /** Without a header, the table is never split, and only its last column is wrapped. */
  header?: Row;
  /** Adds invisible styles to a line of a cell. */
  decorate?: (text: string, position: { isHeader: boolean }) => string;
}

/** Returns the lines of a table with left-aligned columns. */
export function layOutTable(body: readonly Row[], options: TableOptions = {}): string[] {
  const { header, decorate = (text) => text } = options;
  const rows = header === undefined ? body : [header, ...body];
  const columns = measureColumns(rows);
  const tables = header === undefined ? [narrowLastColumn(columns)] : splitColumns(columns);

  return tables.flatMap((table, index) => {
    const lines = rows.flatMap((row) =>
      layOutRow(row, table, (text) => decorate(text, { isHeader: row === header })),
    );
    return index === 0 ? lines : ["", ...lines];
  });
}

/** Breaks text at spaces, or within a word that is too long. Indents all lines but the first. */
export function wrap(text: string, width = LINE_WIDTH): string[] {
  const lines: string[] = [];
  let indent = "";
  let rest = text;

  while (indent.length + rest.length > width) {
    const room = Math.max(1, width - indent.length);
    const space = rest.lastIndexOf(" ", room);
    const end = space > 0 ? space : room;
    lines.push(indent + rest.slice(0, end));
    rest = rest.slice(end).trimStart();
    indent = CONTINUATION_INDENT;
  }
  return [...lines, indent + rest];
}

function measureColumns(rows: readonly Row[]): Column[] {
  return (rows[0] ?? []).map((_, index) => ({
    index,
    width: Math.max(...rows.map((row) => row[index]?.length ?? 0)),
  }));
}

function totalWidth(columns: readonly Column[]): number {
  const separators = (columns.length - 1) * COLUMN_SEPARATOR.length;
  return columns.reduce((sum, { width }) => sum + width, separators);
}

function narrowLastColumn(columns: readonly Column[]): Column[] {
  const excess = Math.max(0, totalWidth(columns) - LINE_WIDTH);
  return columns.map((column) =>
    column === columns.at(-1) ? { ...column, width: column.width - excess } : column,
  );
}

function splitColumns(columns: Column[]): Column[][] {
  const [first, ...others] = columns;
  if (first === undefined || totalWidth(columns) <= LINE_WIDTH) {
    return [columns];
  }

  const key = { ...first, width: Math.min(first.width, MAX_KEY_WIDTH) };
  const tables: Column[][] = [];
  for (const column of others) {
    const table = tables.at(-1);
    if (table !== undefined && totalWidth([...table, column]) <= LINE_WIDTH) {
      table.push(column);
    } else {
      tables.push(narrowLastColumn([key, column]));
    }
  }
  return tables;
}

function layOutRow(
  row: Row,
  columns: readonly Column[],
  decorate: (text: string) => string,
): string[] {
  const cells = columns.map(({ index, width }) => ({
    width,
    lines: wrap(row[index] ?? "", width),
  }));
  const height = Math.max(...cells.map(({ lines }) => lines.length));

  return Array.from({ length: height }, (_, lineIndex) => {
    const parts = cells.map(({ width, lines }) => {
      const text = lines[lineIndex] ?? "";
      // `padEnd` would count the invisible colour codes.
      return decorate(text) + " ".repeat(Math.max(0, width - text.length));
    });
    return parts.join(COLUMN_SEPARATOR).trimEnd();
  });
}
