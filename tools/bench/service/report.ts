// The JSON report, and its rows on the terminal. A command belongs to the phase and the second in
// which it was due. Latencies include those of failed commands, and are null without commands.
import type { Curve } from "./curve/points.ts";
import type { Levels } from "./levels.ts";
import type { Outcome } from "./load.ts";
import type { Options } from "./options.ts";
import type { Usage } from "./usage.ts";

/** The summary and the failures are of the replies since the previous sample. */
export interface Sample extends Summary {
  time: string;
  second: number;
  phase: string;
  failures: Outcome[];
  nodes: Record<string, Levels>;
}

export interface Summary {
  commands: number;
  /** The number of failed commands, by the kind of error. */
  errors: Record<string, number>;
  p50Ms: number;
  p99Ms: number;
  p999Ms: number;
  maxMs: number;
}

export interface PhaseNotes {
  /** The CPU time of the `dnd` command that the phase has run. */
  commandCpuMs?: number;
  /** For how long a snapshot has paused the commits of its node. */
  pauseMs?: number;
  curve?: Curve;
}

export interface PhaseReport extends Summary, PhaseNotes {
  name: string;
  result: "ended" | "did not end" | `failed: ${string}`;
  /** On the time axis of {@linkcode Report.seconds}. */
  startSecond: number;
  durationSeconds: number;
  /** Milestones, in seconds since the start of the phase. */
  marks: Record<string, number>;
  byCommand: Record<string, Summary>;
  nodes: Record<string, Usage>;
  generatorCpuMs: number;
}

export interface Report {
  options: Options;
  phases: PhaseReport[];
  /** A second in which the phase changes has an entry for each phase. */
  seconds: (Summary & { second: number; phase: string })[];
  /** Every ten seconds, and after each phase. */
  levels: Sample[];
}

export function summarize(outcomes: readonly Outcome[]): Summary {
  const errors: Summary["errors"] = {};
  for (const { error } of outcomes) {
    if (error !== undefined) {
      errors[error] = (errors[error] ?? 0) + 1;
    }
  }

  // A typed array sorts much faster, which matters because the load shares this thread.
  const sorted = new Float64Array(outcomes.map(({ latencyMs }) => latencyMs)).sort();
  const at = (fraction: number) => sorted[Math.ceil(sorted.length * fraction) - 1] ?? NaN;
  return {
    commands: outcomes.length,
    errors,
    p50Ms: at(0.5),
    p99Ms: at(0.99),
    p999Ms: at(0.999),
    maxMs: at(1),
  };
}

const NAME_WIDTH = 11;
const MIN_COLUMN_WIDTH = 7;
const COLUMNS: [title: string, digits: number, valueOf: (phase: PhaseReport) => number][] = [
  ["seconds", 1, (phase) => phase.durationSeconds],
  ["commands", 0, (phase) => phase.commands],
  ["errors", 0, countErrors],
  ["p50 ms", 1, (phase) => phase.p50Ms],
  ["p99 ms", 0, (phase) => phase.p99Ms],
  ["p99.9 ms", 0, (phase) => phase.p999Ms],
  ["read MB", 1, (phase) => total(phase, "readBytes") / 1e6],
  ["written MB", 1, (phase) => total(phase, "writtenBytes") / 1e6],
  ["CPU s", 1, (phase) => total(phase, "cpuMs") / 1000],
  ["command s", 1, (phase) => (phase.commandCpuMs ?? NaN) / 1000],
  ["generator s", 1, (phase) => phase.generatorCpuMs / 1000],
];

export const HEADER = [
  "phase".padEnd(NAME_WIDTH),
  ...COLUMNS.map(([title]) => title.padStart(MIN_COLUMN_WIDTH)),
  "peak private MB",
].join("  ");

export function formatRow(phase: PhaseReport): string {
  const cells = COLUMNS.map(([title, digits, valueOf]) => {
    const value = valueOf(phase);
    const text = Number.isNaN(value) ? "-" : value.toFixed(digits);
    return text.padStart(Math.max(title.length, MIN_COLUMN_WIDTH));
  });
  const peaks = Object.values(phase.nodes).map((node) => node.peakPrivateMegabytes.toFixed());

  return [
    [phase.name.padEnd(NAME_WIDTH), ...cells, peaks.join(" ")].join("  "),
    ...(phase.result === "ended" ? [] : [phase.result]),
    ...Object.entries(phase.marks).map(([name, seconds]) => `${name} at ${seconds.toFixed(1)} s`),
    ...(phase.pauseMs === undefined ? [] : [`commits paused for ${phase.pauseMs.toFixed(1)} ms`]),
    ...Object.entries(phase.errors).map(([kind, count]) => `${count} × ${kind}`),
  ].join("\n  ");
}

export function countErrors({ errors }: Pick<Summary, "errors">): number {
  return Object.values(errors).reduce((sum, count) => sum + count, 0);
}

export function total({ nodes }: PhaseReport, counter: keyof Usage): number {
  return Object.values(nodes).reduce((sum, usage) => sum + usage[counter], 0);
}
