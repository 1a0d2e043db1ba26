// Before commands can use a collection, it has to be decoded, sorted and copied. This setup takes
// time for each member, but later commands of the same operation share it. If it counted towards
// their time limits, the first command would use up the time slice, and each command of a pipeline
// would need its own setup and rewrite.
import assert from "node:assert/strict";
import { startStopwatch } from "../stopwatch.ts";

/**
 * One decoding, two orders and one copy of each key. Commands can cause more, for example by
 * discarding their edits, and that counts as their own work.
 */
const SETUP_STEPS_PER_KEY = 4;

/** An operation keeps this many decoded collections, for a script that alternates between them. */
const MAX_DECODED = 16;

export interface Setup {
  remainingSteps: number;
  cpuMs: number;
  decoded?: Map<object, unknown>;
}

/** Operations compute synchronously, so only one is measured at a time. */
let current: Setup | undefined;

/** Runs the commands of an operation, and keeps `setup` up to date meanwhile. */
export function measureSetup<T>(keyCount: number, run: (setup: Readonly<Setup>) => T): T {
  assert(current === undefined, "only one operation computes at a time");
  current = { remainingSteps: SETUP_STEPS_PER_KEY * keyCount, cpuMs: 0 };
  try {
    return run(current);
  } finally {
    current = undefined;
  }
}

/** Returns what `decode` has made of a value earlier in the same operation, or else calls it. */
export function decodeOnce<T>(value: object, decode: () => T): T {
  if (current === undefined) {
    return decode();
  }

  const decoded = (current.decoded ??= new Map());
  const members = (decoded.get(value) as T | undefined) ?? decode();
  if (decoded.size >= MAX_DECODED && !decoded.has(value)) {
    decoded.clear();
  }
  decoded.set(value, members);
  return members;
}

/** Runs one step of the setup. Steps must not be nested. */
export function asSetup<T>(step: () => T): T {
  if (current === undefined || current.remainingSteps === 0) {
    return step();
  }

  const readCpuMs = startStopwatch();
  const result = step();
  current.remainingSteps--;
  current.cpuMs += readCpuMs();
  return result;
}
