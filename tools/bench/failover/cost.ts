import { type Call, isAcknowledged, latencyMsOf } from "./load.ts";

export const TIMELINE_STEP_MS = 100;

/** What the calls of a trial show. Those that ended before the fault are only in the timeline. */
export interface Cost {
  callCount: number;
  slowestMs: number;
  /** The longest time without an acknowledgement for one worker, whose calls may fail quickly. */
  gapMs: number;
  failedCount: number;
  /** How many calls have failed with each message. */
  errors: Record<string, number>;
  /** The slowest call that began in each step. A step in which none began is left out. */
  timeline: { atMs: number; slowestMs: number }[];
}

/** Takes the calls of each worker, in their order. */
export function costOf(workers: readonly Call[][]): Cost {
  const affected = workers.map((calls) => calls.filter(({ endedAtMs }) => endedAtMs >= 0));
  const calls = affected.flat();
  const failures = calls.filter((call) => !isAcknowledged(call));

  const errors: Cost["errors"] = {};
  for (const { outcome, error = outcome } of failures) {
    errors[error] = (errors[error] ?? 0) + 1;
  }

  return {
    callCount: calls.length,
    slowestMs: calls.reduce((slowestMs, call) => Math.max(slowestMs, latencyMsOf(call)), 0),
    gapMs: Math.max(...affected.map(longestGapMs)),
    failedCount: failures.length,
    errors,
    timeline: timelineOf(workers.flat()),
  };
}

function longestGapMs(calls: readonly Call[]): number {
  let longestMs = 0;
  let acknowledgedAtMs = 0;
  for (const call of calls) {
    longestMs = Math.max(longestMs, call.endedAtMs - acknowledgedAtMs);
    if (isAcknowledged(call)) {
      acknowledgedAtMs = call.endedAtMs;
    }
  }
  return longestMs;
}

function timelineOf(calls: readonly Call[]): Cost["timeline"] {
  const steps = new Map<number, Cost["timeline"][number]>();
  for (const call of calls) {
    const atMs = TIMELINE_STEP_MS * Math.floor(call.startedAtMs / TIMELINE_STEP_MS);
    const step = steps.get(atMs) ?? { atMs, slowestMs: 0 };
    step.slowestMs = Math.max(step.slowestMs, latencyMsOf(call));
    steps.set(atMs, step);
  }
  return [...steps.values()].sort((a, b) => a.atMs - b.atMs);
}
