// Before commands can use a collection, it has to be decoded, sorted and copied. This setup takes
// time for each member, but later commands of the same operation share it. If it counted towards
// their time limits, the first command would use up the time slice, and each command of a pipeline
// would need its own setup and rewrite.
import { startStopwatch } from "../stopwatch.ts";

/**
 * One decoding, two orders and one copy. Commands can cause more, for example by discarding their
 * edits, and that counts as their own work.
 */
const MAX_SETUP_STEPS = 4;

export interface Setup {
  stepCount: number;
  cpuMs: number;
}

/** Operations compute synchronously, so only one is measured at a time. */
let current: Setup | undefined;

/** Runs the commands of an operation, and keeps `setup` up to date meanwhile. */
export function measureSetup<T>(run: (setup: Readonly<Setup>) => T): T {
  current = { stepCount: 0, cpuMs: 0 };
  try {
    return run(current);
  } finally {
    current = undefined;
  }
}

/** Runs one step of the setup. Steps must not be nested. */
export function asSetup<T>(step: () => T): T {
  if (current === undefined || current.stepCount >= MAX_SETUP_STEPS) {
    return step();
  }

  const readCpuMs = startStopwatch();
  const result = step();
  current.stepCount++;
  current.cpuMs += readCpuMs();
  return result;
}
