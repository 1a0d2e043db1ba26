import { joinBlocks, table } from "@dnd/reference/markdown";
import { formatNumber } from "../pages.ts";
import type { Cost, Results } from "./measure.ts";

/** A run with a greater error cannot show the small losses that add up over many commits. */
const MAX_ERROR = 0.03;

const FIGURES: Record<string, (cost: Cost) => number> = {
  "Server CPU µs": ({ serverCpuMs, requestCount }) => (1000 * serverCpuMs) / requestCount,
  "With V8's threads": (cost) => (1000 * totalCpuMs(cost)) / cost.requestCount,
  "Client CPU µs": ({ clientCpuMs, requestCount }) => (1000 * clientCpuMs) / requestCount,
  "Requests a second": ({ elapsedMs, requestCount }) => (1000 * requestCount) / elapsedMs,
};

/** Returns Markdown. The first two builds of each case must be identical. */
export function renderReport(results: Results): string {
  const rows: string[][] = [];
  let error = 0;
  let totalError = 0;

  for (const [name, costs] of results) {
    const [baseline, control] = costs as [Cost, Cost];
    error = Math.max(error, Math.abs(control.serverCpuMs / baseline.serverCpuMs - 1));
    totalError = Math.max(totalError, Math.abs(totalCpuMs(control) / totalCpuMs(baseline) - 1));
    for (const cost of costs) {
      const cells = Object.values(FIGURES).map((figureOf) => {
        const ratio = (2 * figureOf(cost)) / (figureOf(baseline) + figureOf(control));
        return `${formatNumber(figureOf(cost))} (${ratio.toFixed(2)})`;
      });
      rows.push([name, cost.build, ...cells]);
    }
  }

  const advice = error < MAX_ERROR ? "" : " Stop other programs, or raise --rounds.";
  return joinBlocks([
    table(["Case", "Build", ...Object.keys(FIGURES)], rows),
    "The ratios are relative to the mean of the two identical builds.\n" +
      `Error: their server CPU differed by up to ${(100 * error).toFixed(1)}%, ` +
      `and with V8's threads by ${(100 * totalError).toFixed(1)}%.${advice}`,
  ]);
}

function totalCpuMs({ serverCpuMs, v8CpuMs }: Cost): number {
  return serverCpuMs + v8CpuMs;
}
