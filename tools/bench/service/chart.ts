// Draws latency over time on a logarithmic scale, with a band for each phase.
import { median } from "@dnd/harness";
import { COLORS, svgDocument } from "../pages.ts";
import { phasesUnderLoad, type Report } from "./report.ts";

const SIZE = { width: 760, height: 370 };
const PLOT = { left: 64, right: 745, top: 84, bottom: 340 };
const LATENCY_TICKS = ["1 ms", "10 ms", "100 ms", "1 s", "10 s"];
const SECONDS_PER_POINT = 10;
const MAX_TIME_TICKS = 8;

/** The names of short phases would overlap in a single row. */
const LABEL_ROWS = 3;
const LINE_HEIGHT = 16;

/** Returns an SVG document. */
export function renderChart(report: Report): string {
  const phases = phasesUnderLoad(report);
  const start = Math.min(...phases.map(({ startSecond }) => startSecond));
  const end = Math.max(...phases.map((phase) => phase.startSecond + phase.durationSeconds));
  const xOf = (second: number) =>
    interpolate(PLOT.left, PLOT.right, (second - start) / (end - start));

  const bands = phases.flatMap(({ name, startSecond, durationSeconds }, index) => {
    const x = xOf(startSecond);
    const top = PLOT.top - LINE_HEIGHT * (LABEL_ROWS - (index % LABEL_ROWS));
    return [
      `<path d="M${x} ${top}V${PLOT.bottom}H${xOf(startSecond + durationSeconds)}V${top}" ` +
        `fill-opacity="${index % 2 === 0 ? 0.06 : 0.18}"/>`,
      `<text x="${x + 2}" y="${top + LINE_HEIGHT - 3}" font-size="12">${name}</text>`,
    ];
  });

  const axes = LATENCY_TICKS.flatMap((label, exponent) => {
    const y = yOf(10 ** exponent);
    return [
      `<path d="M${PLOT.left} ${y}H${PLOT.right}" stroke="${COLORS.text}" stroke-opacity="0.3"/>`,
      `<text x="${PLOT.left - 6}" y="${y + 5}" text-anchor="end">${label}</text>`,
    ];
  });
  const minutesPerTick = 5 * Math.ceil((end - start) / 60 / MAX_TIME_TICKS / 5);
  for (let minute = 0; start + 60 * minute <= end; minute += minutesPerTick) {
    const x = xOf(start + 60 * minute);
    axes.push(`<text x="${x}" y="${PLOT.bottom + 20}" text-anchor="middle">${minute} min</text>`);
  }

  const typical: string[] = [];
  const slowest: string[] = [];
  for (let index = 0; index < report.seconds.length; index += SECONDS_PER_POINT) {
    const seconds = report.seconds.slice(index, index + SECONDS_PER_POINT);
    const x = xOf(median(seconds.map(({ second }) => second)));
    typical.push(`${x},${yOf(median(seconds.map(({ p50Ms }) => p50Ms)))}`);
    slowest.push(`${x},${yOf(Math.max(...seconds.map(({ maxMs }) => maxMs)))}`);
  }

  const title =
    `Median (blue) and slowest command (grey) of every ${SECONDS_PER_POINT} s, ` +
    `at ${report.options.rate} commands a second.`;
  const lines = [line(slowest, COLORS.secondary), line(typical, COLORS.primary)];
  return svgDocument({ title, ...SIZE }, [...bands, ...axes, ...lines]);
}

function line(points: string[], color: string): string {
  return `<polyline points="${points.join(" ")}" fill="none" stroke="${color}" stroke-width="1.5"/>`;
}

function yOf(latencyMs: number): number {
  return interpolate(PLOT.bottom, PLOT.top, Math.log10(latencyMs) / (LATENCY_TICKS.length - 1));
}

function interpolate(from: number, to: number, fraction: number): number {
  return Math.round(from + (to - from) * Math.min(Math.max(fraction, 0), 1));
}
