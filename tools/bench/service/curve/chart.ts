import { latencyPanel, linearPanel, renderLineChart } from "../../line_chart.ts";
import type { Point } from "./points.ts";

/** Draws the latency and the CPU of a load curve, as an SVG document. */
export function renderChart(title: string, points: readonly Point[]): string {
  const maxCores = Math.ceil(Math.max(1, ...points.map(({ serverCores }) => serverCores)));
  const panels = [
    latencyPanel("Median and 99th percentile (dashed)"),
    linearPanel<Point>("Cores used by all servers together", maxCores, (each) => each.serverCores),
  ];
  return renderLineChart(title, panels, points);
}
