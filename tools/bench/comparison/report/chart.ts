// Draws throughput as bar charts: one panel for each case that compares systems.
//
// The colours are mid-tones that are legible on light and dark backgrounds. A media query would
// follow the operating system instead of the embedding page, and needs an inline style sheet, which
// the Content Security Policy of the documentation forbids.
import type { Result } from "../measure.ts";
import { formatNumber, medianOf } from "./figures.ts";

const TEXT_COLOR = "#777d86";
const DND_COLOR = "#3f7fe8";
const RIVAL_COLOR = "#8f969f";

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
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" ` +
      `viewBox="0 0 ${width} ${height}" role="img" font-family="system-ui, sans-serif" ` +
      `font-size="14" fill="${TEXT_COLOR}">`,
    `<title>${TITLE}</title>`,
    `<text y="18">${TITLE}</text>`,
    ...panels,
    "</svg>\n",
  ].join("\n");
}

function renderBars(results: readonly Result[]): string[] {
  const maximum = Math.max(...results.map((result) => medianOf(result, "opsPerSecond")));

  return results.flatMap((result, index) => {
    const opsPerSecond = medianOf(result, "opsPerSecond");
    const baseline = (index + 1) * LINE_HEIGHT;
    const width = Math.round((MAX_BAR_WIDTH * opsPerSecond) / maximum);
    const color = result.driver.startsWith("dnd") ? DND_COLOR : RIVAL_COLOR;

    return [
      `<text y="${baseline}">${result.driver}</text>`,
      `<rect x="${LABEL_WIDTH}" y="${baseline - BAR_HEIGHT + 2}" width="${width}" ` +
        `height="${BAR_HEIGHT}" rx="2" fill="${color}"/>`,
      `<text x="${LABEL_WIDTH + width + 6}" y="${baseline}">` +
        `${formatNumber(opsPerSecond)}</text>`,
    ];
  });
}
