// The points of a load curve, and their rows on the terminal and in the documentation.
import { table } from "@dnd/reference/markdown";
import type { Environment } from "../../comparison/environment.ts";
import { formatNumber } from "../../pages.ts";

/** Below this share of the offered rate, a system's backlog grows for as long as the load lasts. */
const MIN_ACHIEVED_SHARE = 0.95;

/** One system at one rate. Rates are in commands a second. */
export interface Point {
  /** Includes the size of the cache, unless that is the default. */
  system: "dnd" | `dnd, ${string}` | "etcd";
  offeredRate: number;
  /** Counts only the commands that have succeeded. */
  achievedRate: number;
  failed: number;
  /** The number of failed commands, by the kind of error. */
  errors: Record<string, number>;
  p50Ms: number;
  p99Ms: number;
  /** For all servers together. */
  serverCores: number;
  generatorCores: number;
}

export interface Curve extends Environment {
  points: Point[];
}

const COLUMNS: Record<string, (point: Point) => string> = {
  System: (point) => point.system,
  Offered: (point) => point.offeredRate.toLocaleString("en-US"),
  Achieved: (point) => Math.round(point.achievedRate).toLocaleString("en-US"),
  Failed: (point) => point.failed.toLocaleString("en-US"),
  "p50 ms": (point) => formatNumber(point.p50Ms),
  "p99 ms": (point) => formatNumber(point.p99Ms),
  "Server cores": (point) => point.serverCores.toFixed(2),
  "Client cores": (point) => point.generatorCores.toFixed(2),
};

export function isSaturated({ offeredRate, achievedRate }: Point): boolean {
  return achievedRate < MIN_ACHIEVED_SHARE * offeredRate;
}

export function formatPoint(point: Point): string {
  return Object.entries(COLUMNS)
    .map(([title, format]) => `${title}: ${format(point)}`)
    .join("  ");
}

/** Returns a Markdown table. */
export function renderPoints(points: readonly Point[]): string {
  const rows = points
    .toSorted((a, b) => a.system.localeCompare(b.system))
    .map((point) => Object.values(COLUMNS).map((format) => format(point)));
  return table(Object.keys(COLUMNS), rows);
}
