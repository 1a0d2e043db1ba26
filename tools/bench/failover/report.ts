import { join } from "node:path";
import { sum } from "@dnd/harness";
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

export function renderTable({ trials, faultMs }: Report): string {
  const rows = trials.map(({ fault, system, writers }, index) => {
    const { gapMs, hasResumed, failed, slow, lost } = costOf(writers, faultMs);
    return [
      fault === trials[index - 1]?.fault ? "" : fault,
      system,
      `${(gapMs / 1000).toFixed(1)} s${hasResumed ? "" : ", did not resume"}`,
      String(failed),
      String(slow),
      String(lost),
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
  const environment = renderEnvironment(report, "Each row is one trial.");
  const page = join(ROOT, "packages/docs/benchmarks.md");
  await replaceResults(page, "failover", joinBlocks([environment, renderTable(report)]));
}
