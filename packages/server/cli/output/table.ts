// Tables have no borders, as in kubectl, so that they work with grep and awk. Nothing is truncated,
// because operators copy names and addresses from them.
import Table from "cli-table3";

export const COLUMN_GAP = "  ";

const CORNERS = ["top-left", "top-right", "bottom-left", "bottom-right"];
const JUNCTIONS = ["top-mid", "bottom-mid", "left-mid", "right-mid", "mid-mid"];
const BORDERS = [...CORNERS, ...JUNCTIONS, "top", "bottom", "left", "right", "mid"];

/** Formats rows as left-aligned columns. A cell may have several lines. */
export function formatTable(rows: readonly string[][]): string {
  const table = new Table({
    chars: { ...Object.fromEntries(BORDERS.map((name) => [name, ""])), middle: COLUMN_GAP },
    style: { "padding-left": 0, "padding-right": 0, border: [] },
  });
  table.push(...rows);
  return table.toString().replace(/ +$/gm, "");
}
