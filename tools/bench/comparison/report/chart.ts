// Draws throughput as bar charts: one panel for each case that compares systems.
import { COLORS, formatNumber, svgDocument } from "../../pages.ts";
import type { Result } from "../measure.ts";
import { medianOf } from "./figures.ts";

const COLUMN_COUNT = 2;
const COLUMN_WIDTH = 380;
const LABEL_WIDTH = 118;
const MAX_BAR_WIDTH = 180;
const BAR_HEIGHT = 13;
const LINE_HEIGHT = 19;
const HEADER_HEIGHT = 54;
const ROW_GAP = 14;

const TITLE = "Median operations per second. Longer is better; each panel has its own scale.";

/** Returns an SVG document. */
export function renderChart(results: readonly Result[]): string {
  const comparisons = [...new Set(results.map(({ title }) => title))]
    .map((title) => ({ title, bars: results.filter((result) => result.title === title) }))
    .filter(({ bars }) => bars.length > 1);

  const panels: string[] = [];
  let top = HEADER_HEIGHT;
  for (let start = 0; start < comparisons.length; start += COLUMN_COUNT) {
    const row = comparisons.slice(start, start + COLUMN_COUNT);
    for (const [column, { title, bars }] of row.entries()) {
      panels.push(
        `<g transform="translate(${column * COLUMN_WIDTH} ${top})">`,
        `<text font-weight="bold">${title}</text>`,
        ...renderBars(bars),
        "</g>",
      );
    }
    top += (Math.max(...row.map(({ bars }) => bars.length)) + 1) * LINE_HEIGHT + ROW_GAP;
  }

  const width = COLUMN_COUNT * COLUMN_WIDTH;
  const height = top - LINE_HEIGHT;
  return svgDocument({ title: TITLE, width, height }, panels);
}

function renderBars(results: readonly Result[]): string[] {
  const maximum = Math.max(...results.map((result) => medianOf(result, "opsPerSecond")));

  return results.flatMap((result, index) => {
    const opsPerSecond = medianOf(result, "opsPerSecond");
    const baseline = (index + 1) * LINE_HEIGHT;
    const width = Math.round((MAX_BAR_WIDTH * opsPerSecond) / maximum);
    const color = result.driver.startsWith("dnd") ? COLORS.primary : COLORS.secondary;

    return [
      `<text y="${baseline}">${result.driver}</text>`,
      `<rect x="${LABEL_WIDTH}" y="${baseline - BAR_HEIGHT + 2}" width="${width}" ` +
        `height="${BAR_HEIGHT}" rx="2" fill="${color}"/>`,
      `<text x="${LABEL_WIDTH + width + 6}" y="${baseline}">` +
        `${formatNumber(opsPerSecond)}</text>`,
    ];
  });
}
