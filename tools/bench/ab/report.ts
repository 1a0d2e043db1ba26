import { sum } from "@dnd/harness";
import { joinBlocks, table } from "@dnd/reference/markdown";
import { formatNumber } from "../pages.ts";
import type { Cost, Results } from "./measure.ts";

/** A run with a greater error cannot show the small losses that add up over many commits. */
const MAX_ERROR = 0.03;

const FIGURES: Record<string, (cost: Cost) => number> = {
  "Server CPU µs": serverCpuUs,
  "With V8's threads": (cost) => serverCpuUs(cost) + (1000 * cost.v8CpuMs) / cost.requestCount,
  "Client CPU µs": ({ clientCpuMs, requestCount }) => (1000 * clientCpuMs) / requestCount,
  "Requests a second": ({ elapsedMs, requestCount }) => (1000 * requestCount) / elapsedMs,
};

/** Returns Markdown, with the mean of each build's clusters. */
export function renderReport(results: Results): string {
  const rows: string[][] = [];
  let error = 0;

  for (const [name, costs] of results) {
    const builds = Map.groupBy(costs, ({ build }) => build);
    const [baseline = []] = builds.values();

    for (const [build, clusters] of builds) {
      const cells = Object.values(FIGURES).map((figureOf) => {
        const figure = mean(clusters.map(figureOf));
        return `${formatNumber(figure)} (${(figure / mean(baseline.map(figureOf))).toFixed(2)})`;
      });
      const samples = clusters.map(serverCpuUs);
      rows.push([name, build, ...cells, samples.map((us) => formatNumber(us)).join(" / ")]);
      error = Math.max(error, Math.max(...samples) / Math.min(...samples) - 1);
    }
  }

  const advice = error < MAX_ERROR ? "" : " Stop other programs, or raise --rounds.";
  return joinBlocks([
    table(["Case", "Build", ...Object.keys(FIGURES), "Server CPU of each cluster"], rows),
    "The ratios are relative to the first build.\n" +
      `Error: the server CPU of one build's clusters differed by up to ${(100 * error).toFixed(1)}%.` +
      advice,
  ]);
}

function serverCpuUs({ serverCpuMs, requestCount }: Cost): number {
  return (1000 * serverCpuMs) / requestCount;
}

function mean(samples: number[]): number {
  return sum(samples) / samples.length;
}
