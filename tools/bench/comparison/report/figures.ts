// Summarizes the rounds of a run.
import { median } from "@dnd/harness";
import { formatNumber } from "../../pages.ts";
import type { Measurement, Result } from "../measure.ts";

export function valuesOf({ rounds }: Result, figure: keyof Measurement): number[] {
  return rounds.map((round) => round[figure]);
}

export function medianOf(result: Result, figure: keyof Measurement): number {
  return median(valuesOf(result, figure));
}

export function formatRange(values: readonly number[]): string {
  return `${formatNumber(Math.min(...values))} to ${formatNumber(Math.max(...values))}`;
}
