// Draws figures against the offered load, in two panels, with one colour for each system.
import { COLORS, svgDocument } from "./pages.ts";

const SIZE = { width: 760, height: 330 };
const PANEL = { width: 295, top: 66, bottom: 280, lefts: [62, 435] };
const LATENCY_TICKS = ["1 ms", "10 ms", "100 ms", "1 s", "≥ 10 s"];
const TICK_FRACTIONS = [0, 0.25, 0.5, 0.75, 1];

interface ChartPoint {
  system: string;
  offeredRate: number;
}

export interface Panel<Point> {
  title: string;
  /** One label for each of the {@linkcode TICK_FRACTIONS}. */
  ticks: string[];
  /** `heightOf` returns a fraction of the panel's height. */
  lines: { heightOf: (point: Point) => number; dashes: string }[];
}

/** Returns a panel with a logarithmic scale. */
export function latencyPanel(title: string): Panel<{ p50Ms: number; p99Ms: number }> {
  const heightOf = (latencyMs: number) => Math.log10(latencyMs) / (LATENCY_TICKS.length - 1);
  const lines: Panel<{ p50Ms: number; p99Ms: number }>["lines"] = [
    { heightOf: ({ p50Ms }) => heightOf(p50Ms), dashes: "none" },
    { heightOf: ({ p99Ms }) => heightOf(p99Ms), dashes: "5 4" },
  ];
  return { title, ticks: LATENCY_TICKS, lines };
}

export function linearPanel<Point>(
  title: string,
  max: number,
  valueOf: (point: Point) => number,
): Panel<Point> {
  const ticks = TICK_FRACTIONS.map((fraction) => String(fraction * max));
  return { title, ticks, lines: [{ heightOf: (point) => valueOf(point) / max, dashes: "none" }] };
}

/** Returns an SVG document. */
export function renderLineChart<Point extends ChartPoint>(
  title: string,
  panels: readonly Panel<Point>[],
  points: readonly Point[],
): string {
  const legend = systemsOf(points).map(
    (system, index) =>
      `<text x="${530 + 70 * index}" y="18" fill="${colorOf(system)}">● ${system}</text>`,
  );
  const elements = panels.flatMap((panel, index) =>
    renderPanel(panel, PANEL.lefts[index] ?? 0, points),
  );
  return svgDocument({ title, ...SIZE }, [...legend, ...elements]);
}

function renderPanel<Point extends ChartPoint>(
  { title, ticks, lines }: Panel<Point>,
  left: number,
  points: readonly Point[],
): string[] {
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
      label(
        Math.round(fraction * maxRate).toLocaleString("en-US"),
        xOf(fraction),
        PANEL.bottom + 20,
      ),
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

function colorOf(system: string): string {
  if (system === "etcd") {
    return COLORS.secondary;
  }
  return system === "dnd" ? COLORS.primary : COLORS.variant;
}

function systemsOf(points: readonly ChartPoint[]): string[] {
  return [...new Set(points.map(({ system }) => system))];
}

function label(text: string, x: number, y: number): string {
  return `<text x="${x}" y="${y}" text-anchor="middle">${text}</text>`;
}

function interpolate(from: number, to: number, fraction: number): number {
  return Math.round(from + (to - from) * Math.min(Math.max(fraction, 0), 1));
}
