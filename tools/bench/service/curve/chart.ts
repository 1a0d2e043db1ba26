// Draws a load curve in two panels: latency on a logarithmic scale, and CPU on a linear one.
import { COLORS, svgDocument } from "../../pages.ts";
import type { Point } from "./points.ts";

const SIZE = { width: 760, height: 330 };
const PANEL = { width: 295, top: 66, bottom: 280 };
const LATENCY_TICKS = ["1 ms", "10 ms", "100 ms", "1 s", "≥ 10 s"];
const TICK_FRACTIONS = [0, 0.25, 0.5, 0.75, 1];

interface Panel {
  title: string;
  left: number;
  /** One label for each of the {@linkcode TICK_FRACTIONS}. */
  ticks: string[];
  /** `heightOf` returns a fraction of the panel's height. */
  lines: { heightOf: (point: Point) => number; dashes: string }[];
}

/** Returns an SVG document. */
export function renderChart(title: string, points: readonly Point[]): string {
  const maxCores = Math.ceil(Math.max(1, ...points.map(({ serverCores }) => serverCores)));
  const latencyHeight = (latencyMs: number) => Math.log10(latencyMs) / (LATENCY_TICKS.length - 1);

  const panels: Panel[] = [
    {
      title: "Median and 99th percentile (dashed)",
      left: 62,
      ticks: LATENCY_TICKS,
      lines: [
        { heightOf: ({ p50Ms }) => latencyHeight(p50Ms), dashes: "none" },
        { heightOf: ({ p99Ms }) => latencyHeight(p99Ms), dashes: "5 4" },
      ],
    },
    {
      title: "Cores used by all servers together",
      left: 435,
      ticks: TICK_FRACTIONS.map((fraction) => String(fraction * maxCores)),
      lines: [{ heightOf: ({ serverCores }) => serverCores / maxCores, dashes: "none" }],
    },
  ];

  const legend = systemsOf(points).map(
    (system, index) =>
      `<text x="${530 + 70 * index}" y="18" fill="${colorOf(system)}">● ${system}</text>`,
  );
  const elements = panels.flatMap((panel) => renderPanel(panel, points));
  return svgDocument({ title, ...SIZE }, [...legend, ...elements]);
}

function renderPanel({ title, left, ticks, lines }: Panel, points: readonly Point[]): string[] {
  const maxRate = Math.max(...points.map(({ offeredRate }) => offeredRate));
  const xOf = (fraction: number) => interpolate(left, left + PANEL.width, fraction);
  const yOf = (fraction: number) => interpolate(PANEL.bottom, PANEL.top, fraction);

  const elements = [
    label(title, xOf(0.5), PANEL.top - 16),
    label("Commands offered per second", xOf(0.5), PANEL.bottom + 42),
  ];
  for (const [index, fraction] of TICK_FRACTIONS.entries()) {
    const y = yOf(fraction);
    elements.push(
      `<path d="M${left} ${y}h${PANEL.width}" stroke="${COLORS.text}" stroke-opacity="0.3"/>`,
      `<text x="${left - 6}" y="${y + 5}" text-anchor="end">${ticks[index]}</text>`,
      label((fraction * maxRate).toLocaleString("en-US"), xOf(fraction), PANEL.bottom + 20),
    );
  }

  for (const system of systemsOf(points)) {
    const color = colorOf(system);
    for (const { heightOf, dashes } of lines) {
      const positions = points
        .filter((point) => point.system === system)
        .map((point) => [xOf(point.offeredRate / maxRate), yOf(heightOf(point))]);
      elements.push(
        `<polyline points="${positions.join(" ")}" fill="none" stroke="${color}" ` +
          `stroke-width="2" stroke-dasharray="${dashes}"/>`,
        ...positions.map(([x, y]) => `<circle cx="${x}" cy="${y}" r="2.5" fill="${color}"/>`),
      );
    }
  }
  return elements;
}

function colorOf(system: Point["system"]): string {
  if (system === "etcd") {
    return COLORS.secondary;
  }
  return system === "dnd" ? COLORS.primary : COLORS.variant;
}

function systemsOf(points: readonly Point[]): Point["system"][] {
  return [...new Set(points.map(({ system }) => system))];
}

function label(text: string, x: number, y: number): string {
  return `<text x="${x}" y="${y}" text-anchor="middle">${text}</text>`;
}

function interpolate(from: number, to: number, fraction: number): number {
  return Math.round(from + (to - from) * Math.min(Math.max(fraction, 0), 1));
}
