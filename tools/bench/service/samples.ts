// What a run records every few seconds, and the figures that follow from consecutive samples.
import { median } from "@dnd/harness";
import type { Levels } from "./levels.ts";
import { countErrors, type Sample } from "./report.ts";

/** Returns one line, in which each figure has a value for each node. */
export function formatSample(sample: Sample, previous: Sample | undefined): string {
  const { second, phase, commands, p50Ms, maxMs } = sample;
  const nodes = Object.entries(sample.nodes);
  const each = (figure: Exclude<keyof Levels, "tasks" | "compactions">, digits = 0) =>
    nodes.map(([, levels]) => levels[figure]?.toFixed(digits) ?? "-").join(" ");
  const written = nodes.map(([name, { writtenBytes = NaN }]) => {
    const bytes = writtenBytes - (previous?.nodes[name]?.writtenBytes ?? NaN);
    return bytes >= 0 ? (bytes / 1000 / commands).toFixed(1) : "-";
  });
  const load = [
    `${countErrors(sample)} of ${commands} failed`,
    `p50 ${p50Ms.toFixed(1)}, max ${maxMs.toFixed()} ms`,
    `kB written per command ${written.join(" ")}`,
  ];
  const tasks = nodes.flatMap(([name, levels]) =>
    Object.entries(levels.tasks).map(
      ([kind, { done, backlog }]) => `${name} ${kind} ${done}/${done + backlog}`,
    ),
  );

  return [
    `  ${second.toFixed()} s, ${phase}`,
    ...(commands > 0 ? load : []),
    `private MB ${each("privateMegabytes")}`,
    `disk MB ${each("diskMegabytes")}`,
    `tombstones ${each("tombstones")}`,
    `horizon s ${each("horizonAgeSeconds")}`,
    `share ${each("pacerShare", 2)}`,
    `hints ${each("hints")}`,
    `pending ${each("pendingPartitions")}`,
    ...tasks,
  ].join(" | ");
}

/**
 * Compares the median sample in which a node's tombstones fell with that of the others. Only steady
 * phases count, because a node also drops tombstones with the partitions that it gives up.
 */
export function formatPurgeLatency(samples: readonly Sample[]): string {
  const purging: Sample[] = [];
  const steady: Sample[] = [];
  samples.forEach((sample, index) => {
    if (sample.phase === "steady" && sample.commands > 0) {
      const before = samples[index - 1]?.nodes;
      const hasPurged = Object.entries(sample.nodes).some(
        ([name, { tombstones = Infinity }]) => tombstones < (before?.[name]?.tombstones ?? 0),
      );
      (hasPurged ? purging : steady).push(sample);
    }
  });
  if (purging.length === 0) {
    return "No purge was seen in a steady phase.";
  }

  const ratio = (figure: "p50Ms" | "p99Ms") => {
    const typical = (group: Sample[]) => median(group.map((sample) => sample[figure]));
    return (typical(purging) / typical(steady)).toFixed(1);
  };
  return (
    `Latency while purging, relative to steady: p50 ${ratio("p50Ms")}, p99 ${ratio("p99Ms")} ` +
    `(${purging.length} of ${purging.length + steady.length} samples)`
  );
}
