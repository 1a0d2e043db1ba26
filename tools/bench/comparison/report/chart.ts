// Draws throughput as bar charts: a row for each workload, and a column for each consistency level.
//
// The colours are mid-tones that are legible on light and dark backgrounds. A media query would
// follow the operating system instead of the embedding page, and needs an inline style sheet, which
// the Content Security Policy of the documentation forbids.
import { type CaseResult, LEVELS } from "../run_suite.ts";
import { formatNumber } from "./results.ts";

const TEXT_COLOR = "#777d86";
const DND_COLOR = "#3f7fe8";
const RIVAL_COLOR = "#8f969f";

const COLUMN_WIDTH = 380;
const LABEL_WIDTH = 92;
const MAX_BAR_WIDTH = 210;
const BAR_HEIGHT = 13;
const LINE_HEIGHT = 19;
const HEADER_HEIGHT = 54;
const ROW_GAP = 14;

const TITLE =
  "Operations per second on three nodes. Longer is better; each panel has its own scale.";

/** Returns an SVG document. */
export function renderChart(cases: readonly CaseResult[]): string {
  // Only dnd runs the increments, so there is nothing to compare them with.
  const workloads = [...new Set(cases.map(({ workload }) => workload))].filter(
    (workload) => workload !== "Increment",
  );

  const panels: string[] = [];
  let top = HEADER_HEIGHT;
  for (const workload of workloads) {
    let barCount = 0;
    for (const [column, level] of LEVELS.entries()) {
      const bars = cases.filter((each) => each.workload === workload && each.level === level);
      barCount = Math.max(barCount, bars.length);
      panels.push(
        `<g transform="translate(${column * COLUMN_WIDTH} ${top})">`,
        `<text font-weight="bold">${workload}, ${level}</text>`,
        ...renderBars(bars),
        "</g>",
      );
    }
    top += (barCount + 1) * LINE_HEIGHT + ROW_GAP;
  }

  const width = LEVELS.length * COLUMN_WIDTH;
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

function renderBars(cases: readonly CaseResult[]): string[] {
  const maximum = Math.max(1, ...cases.map(({ opsPerSecond }) => opsPerSecond));

  return cases.flatMap(({ system, opsPerSecond, errorCount }, index) => {
    const baseline = (index + 1) * LINE_HEIGHT;
    const width = Math.round((MAX_BAR_WIDTH * opsPerSecond) / maximum);
    const color = system === "dnd" ? DND_COLOR : RIVAL_COLOR;
    const note = errorCount > 0 ? " (errors)" : "";

    return [
      `<text y="${baseline}">${system}</text>`,
      `<rect x="${LABEL_WIDTH}" y="${baseline - BAR_HEIGHT + 2}" width="${width}" ` +
        `height="${BAR_HEIGHT}" rx="2" fill="${color}"/>`,
      `<text x="${LABEL_WIDTH + width + 6}" y="${baseline}">` +
        `${formatNumber(opsPerSecond)}${note}</text>`,
    ];
  });
}
