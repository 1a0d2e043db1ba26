// Draws the latency of calls over time while a machine dies, with one panel for each system.
import { COLORS, svgDocument } from "../pages.ts";
import { countOf, DUPLICATES } from "./audit.ts";
import { TIMELINE_STEP_MS } from "./cost.ts";
import type { Trial } from "./measure.ts";

const WIDTH = 760;
const PLOT = { left: 52, right: 745, top: 76, height: 56, pitch: 96 };

/** The time axis. The machine dies at 0. */
const TIME = { fromMs: -2_000, toMs: 8_000, tickMs: 1_000 };

/** The latency axis is logarithmic, and starts at 1 ms. */
const LATENCY = { maxMs: 10_000, ticks: { "1 ms": 1, "0.1 s": 100, "10 s": 10_000 } };

interface Panel {
  title: string;
  color: string;
  /** The panel draws the one whose slowest call is the median, and counts the calls of all. */
  trials: readonly Trial[];
}

/** Returns an SVG document. */
export function renderChart(panels: readonly Panel[], conditions: string): string {
  const bottom = PLOT.top + (panels.length - 1) * PLOT.pitch + PLOT.height;
  const elements = [
    `<text y="37" font-size="12">The slowest call in progress, on a logarithmic scale. ` +
      `Each panel draws its median trial, and counts the calls of all its trials.</text>`,
    ...panels.flatMap((panel, index) => renderPanel(panel, PLOT.top + index * PLOT.pitch)),
  ];
  for (let atMs = TIME.fromMs; atMs <= TIME.toMs; atMs += TIME.tickMs) {
    const label = atMs === 0 ? "It dies" : `${atMs / 1000} s`;
    elements.push(`<text x="${xOf(atMs)}" y="${bottom + 20}" text-anchor="middle">${label}</text>`);
  }
  elements.push(`<text y="${bottom + 42}" font-size="12">Measured on ${conditions}</text>`);

  const title = "The latency of calls while one machine of a cluster dies";
  return svgDocument({ title, width: WIDTH, height: bottom + 48 }, elements);
}

function renderPanel({ title, color, trials }: Panel, top: number): string[] {
  const { left, right, height } = PLOT;
  const yOf = (latencyMs: number) => {
    const share = Math.log(Math.max(latencyMs, 1)) / Math.log(LATENCY.maxMs);
    return Math.round(top + height * (1 - Math.min(share, 1)));
  };

  const drawn = trials.toSorted((a, b) => a.slowestMs - b.slowestMs)[trials.length >> 1] as Trial;
  let outline = `M${left} ${top + height}`;
  for (let atMs = TIME.fromMs; atMs < TIME.toMs; atMs += TIMELINE_STEP_MS) {
    outline += `V${yOf(slowestInProgressMs(drawn, atMs))}H${xOf(atMs + TIMELINE_STEP_MS)}`;
  }

  const failedCount = trials.reduce((sum, trial) => sum + trial.failedCount, 0);
  const findings = trials.flatMap((trial) => trial.findings);
  const summary =
    `slowest ${(drawn.slowestMs / 1000).toFixed(2)} s, ` +
    `${failedCount.toLocaleString("en-US")} failed, ${countOf(findings, DUPLICATES)} duplicated`;

  return [
    `<text x="${left}" y="${top - 9}" font-weight="bold">${title}</text>`,
    `<text x="${right}" y="${top - 9}" text-anchor="end">${summary}</text>`,
    ...Object.entries(LATENCY.ticks).flatMap(([label, latencyMs]) => [
      `<path d="M${left} ${yOf(latencyMs)}H${right}" stroke="${COLORS.text}" stroke-opacity="0.3"/>`,
      `<text x="${left - 6}" y="${yOf(latencyMs) + 4}" text-anchor="end" font-size="12">${label}</text>`,
    ]),
    `<path d="${outline}V${top + height}" fill="${color}"/>`,
    `<path d="M${xOf(0)} ${top}v${height}" stroke="${COLORS.variant}" stroke-dasharray="3 2"/>`,
  ];
}

/** Returns the whole duration of the slowest call that was in progress during a step. */
function slowestInProgressMs({ timeline }: Trial, atMs: number): number {
  const inProgress = timeline.filter(
    (step) => step.atMs <= atMs && atMs <= step.atMs + step.slowestMs,
  );
  return Math.max(0, ...inProgress.map(({ slowestMs }) => slowestMs));
}

function xOf(atMs: number): number {
  const share = (atMs - TIME.fromMs) / (TIME.toMs - TIME.fromMs);
  return Math.round(PLOT.left + share * (PLOT.right - PLOT.left));
}
