import { join } from "node:path";
import { median, sum } from "@dnd/harness";
import { joinBlocks, table } from "@dnd/reference/markdown";
import { type Environment, renderEnvironment } from "../comparison/environment.ts";
import { replaceResults, ROOT } from "../pages.ts";
import { isAcknowledged, type Write } from "./load.ts";
import type { Trial } from "./measure.ts";

/** A writer has not resumed if all of its last writes have failed. */
const LAST_WRITE_COUNT = 10;

const SLOW_CALL_MS = 1_000;

export interface Report extends Environment {
  faultMs: number;
  trials: Trial[];
}

/** The gap is that of the worst writer, or healthy shards would hide one that is down. */
export function costOf(writers: Trial["writers"], faultMs: number) {
  const histories = writers.map(({ writes }) => writes);

  return {
    gapMs: Math.max(...histories.map((writes) => longestGapMs(writes, faultMs))),
    hasResumed: histories.every((writes) => writes.slice(-LAST_WRITE_COUNT).some(isAcknowledged)),
    failed: histories.flat().filter((write) => !isAcknowledged(write)).length,
    slow: histories.flat().filter(isAcknowledged).filter(isSlow).length,
    lost: sum(writers.map(({ lostKeys }) => lostKeys.length)),
  };
}

function isSlow({ dueAtMs, endedAtMs }: Write): boolean {
  return endedAtMs - dueAtMs >= SLOW_CALL_MS;
}

function longestGapMs(writes: Write[], faultMs: number): number {
  const times = writes
    .filter((write) => isAcknowledged(write) && write.endedAtMs > 0)
    .map(({ endedAtMs }) => endedAtMs)
    .sort((a, b) => a - b);
  return Math.max(...[...times, faultMs].map((time, index) => time - (times[index - 1] ?? 0)));
}

/** Formats the median, and the range unless it rounds to one number. */
function describe(values: number[], decimals = 0, unit = ""): string {
  const [low, middle, high] = [Math.min(...values), median(values), Math.max(...values)].map(
    (value) => value.toFixed(decimals),
  );
  return `${middle}${unit}${low === high ? "" : ` (${low} to ${high})`}`;
}

export function renderTable({ trials, faultMs }: Report): string {
  const cases = [...new Map(trials.map((trial) => [trial.fault + trial.system, trial])).values()];
  const rows = cases.map(({ fault, system }, index) => {
    const costs = trials
      .filter((trial) => trial.fault === fault && trial.system === system)
      .map(({ writers }) => costOf(writers, faultMs));
    const gap = describe(
      costs.map(({ gapMs }) => gapMs / 1000),
      1,
      " s",
    );
    return [
      fault === cases[index - 1]?.fault ? "" : fault,
      system,
      costs.every(({ hasResumed }) => hasResumed) ? gap : `${gap}, did not resume`,
      describe(costs.map(({ failed }) => failed)),
      describe(costs.map(({ slow }) => slow)),
      describe(costs.map(({ lost }) => lost)),
    ];
  });

  return table(
    [
      "One node is",
      "System and client",
      "Longest gap",
      "Failed calls",
      "Slower than 1 s",
      "Acknowledged, but lost",
    ],
    rows,
  );
}

export async function publish(report: Report): Promise<void> {
  const environment = renderEnvironment(
    report,
    "Each cell has the median and the range of three trials.",
  );
  const page = join(ROOT, "packages/docs/benchmarks.md");
  await replaceResults(page, "failover", joinBlocks([environment, renderTable(report)]));
}
