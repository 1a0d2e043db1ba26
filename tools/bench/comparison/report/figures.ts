// Summarizes the rounds of a run.
import { median } from "@dnd/harness";
import type { Measurement, Result } from "../measure.ts";

export function valuesOf({ rounds }: Result, figure: keyof Measurement): number[] {
  return rounds.map((round) => round[figure]);
}

export function medianOf(result: Result, figure: keyof Measurement): number {
  return median(valuesOf(result, figure));
}

/** Formats a figure with at least three significant digits. */
export function formatNumber(value: number): string {
  return value >= 100 ? Math.round(value).toLocaleString("en-US") : value.toPrecision(3);
}

export function formatRange(values: readonly number[], format = formatNumber): string {
  return `${format(Math.min(...values))} to ${format(Math.max(...values))}`;
}
