// The timers and the monotonic clock of all packages, which use these instead of the globals.
//
// An application's tests may replace the globals with fake timers. Disks and sockets keep running
// in real time, so a write would wait forever for its batch to start, and a loop that was sleeping
// when the real timers returned would never wake up. `Date` is left alone, so that such a test can
// make a key expire. The named imports of `node:timers/promises` are not replaced either.

/** Where timers and the monotonic time come from. `globalThis` is one such source. */
export interface TimerSource {
  setTimeout(callback: () => void, delayMs?: number): Timer;
  clearTimeout(timer: Timer | undefined): void;
  setInterval(callback: () => void, delayMs: number): Timer;
  clearInterval(timer: Timer | undefined): void;
  setImmediate?(callback: () => void): unknown;
  performance: { now(): number };
}

type Timer = ReturnType<typeof globalThis.setTimeout>;

let source = findRealTimers();

/**
 * Replaces the real timers in the whole process, and returns the previous source. A simulation,
 * whose disks and network also run in virtual time, passes `globalThis`.
 */
export function setTimerSource(next: TimerSource = findRealTimers()): TimerSource {
  const previous = source;
  source = next;
  return previous;
}

export const performance: TimerSource["performance"] = { now: () => source.performance.now() };

/** Treats a negative delay, as until a past deadline, as 0. Node.js 24 would print a warning. */
export function setTimeout(callback: (value: undefined) => void, delayMs = 0): Timer {
  return source.setTimeout(callback as () => void, Math.max(delayMs, 0));
}

export function clearTimeout(timer: Timer | undefined): void {
  source.clearTimeout(timer);
}

export function setInterval(callback: () => void, delayMs: number): Timer {
  return source.setInterval(callback, delayMs);
}

export function clearInterval(timer: Timer | undefined): void {
  source.clearInterval(timer);
}

/** Browsers have no `setImmediate`, and their timers are too slow, so they use a microtask. */
export function setImmediate(callback: (value: undefined) => void): void {
  if (source.setImmediate === undefined) {
    queueMicrotask(callback as () => void);
  } else {
    source.setImmediate(callback as () => void);
  }
}

/** The modules are looked up instead of imported, so that bundlers for browsers never see them. */
function findRealTimers(): TimerSource {
  const runtime = (globalThis as { process?: Partial<NodeJS.Process> }).process;
  const timers = runtime?.getBuiltinModule?.("node:timers");
  const hooks = runtime?.getBuiltinModule?.("node:perf_hooks");
  // The functions are copied, because fake timers also replace those of the module.
  return timers && hooks ? { ...timers, performance: hooks.performance } : globalThis;
}
